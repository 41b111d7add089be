//! The part of server.c that hands the descriptions of the methods to the node.

use super::{Text, quoted};
use crate::description;
use crate::model::Service;

/// RN_ATTACH_METHODS_MAX of lib/attach/hello.h. The describer counts as a method.
const METHODS_MAX: usize = 256;
const PIECE_CHARS: usize = 64;
/// The node answers from its copy while handlers block. A plugin never blocks, and so still loads into older nodes.
const COPY_FOR_NODE: &str = "#ifndef RPCNET_PLUGIN\nfor (size_t i = 0; descriptions[i][0] != NULL; i++)\n  \
    (void)rpcnet_app_describe(app, descriptions[i][0], descriptions[i][1], rpcnet_text(descriptions[i][1]).len);\n#endif\n";

fn has_room(s: &Service) -> bool {
    s.methods.len() < METHODS_MAX
}

pub fn define(t: &mut Text, s: &Service) {
    if !has_room(s) {
        return;
    }
    t.line("\n#pragma GCC diagnostic push\n#pragma GCC diagnostic ignored \"-Woverlength-strings\"");
    t.line("static const char *const descriptions[][2] = {");
    for (name, text) in description::all(s) {
        line!(t, "  {{ {},", quoted(&name));
        for piece in text.chars().collect::<Vec<_>>().chunks(PIECE_CHARS) {
            // Not with `line`, which takes an escaped quote for the end of the string.
            let escaped = String::from_iter(piece).replace('\\', "\\\\").replace('"', "\\\"").replace('?', "\\?");
            t.0 += &format!("    \"{escaped}\"\n");
        }
        t.line("  },");
    }
    t.line("  { NULL, NULL },\n};\n#pragma GCC diagnostic pop\n");
    t.line("static void describe(struct rpcnet_call *c, const void *name, size_t len) {");
    t.line("  size_t i = 0;\n  const struct rpcnet_str wanted = { name, len };");
    t.line("  while (descriptions[i][0] != NULL && !rpcnet_str_is(wanted, descriptions[i][0]))\n    i++;");
    t.line("  if (descriptions[i][0] != NULL)");
    t.line("    rpcnet_call_reply(c, descriptions[i][1], rpcnet_text(descriptions[i][1]).len);\n  else");
    t.line("    rpcnet_call_error(c, \"No description: the service has none of this method\");\n}");
}

/// The statement that serves it. It comes before the methods, so that none is ever without its description.
/// The application may serve it already, if it has removed the methods and now adds them again.
pub fn serve(s: &Service) -> String {
    let statement = format!("(void)rpcnet_app_idempotent(app, {}, describe);\n", quoted(&description::served_as(s)));
    if has_room(s) { COPY_FOR_NODE.to_owned() + &statement } else { String::new() }
}
