//! What helps to begin: the header that includes all others, a service to fill in, and meson.build.

use super::{quoted, server, Parts, Text};
use crate::model::{Method, Service};

/// A service named Client must not take the name of client.h.
pub fn header_name(s: &Service) -> String {
    let name = s.name.to_lowercase();
    if ["types", "server", "client"].contains(&&*name) {
        format!("{name}_service.h")
    } else {
        format!("{name}.h")
    }
}

pub fn header(s: &Service, parts: Parts) -> Text {
    let mut t = Text::file(s, &header_name(s), "all its headers");
    t.comment(0, &s.docs);
    for (wanted, name) in [(parts.client, "client"), (parts.server, "server"), (true, "types")] {
        if wanted {
            line!(t, "#include \"{name}.h\"");
        }
    }
    t
}

fn handlers(t: &mut Text, s: &Service, m: &Method) {
    const REFUSAL: &str = "  rpcnet_call_error(c, \"Internal error: not implemented\");";
    let (name, request) = (&m.name, s.pointer_to(m.request));
    let answer = [format!("Answer with {name}_reply, or with {name}_fail.")];
    let send = [
        format!("Send items with {name}_send, and look at its result. After RPCNET_AGAIN, go on in"),
        "the event `writable`. After any other error, stop. rpcnet_call_end finishes the call.".into(),
    ];
    t.line("");
    t.comment(0, &m.docs);
    if !m.takes_stream {
        line!(t, "static void on_{}(struct rpcnet_call *c, {request}request) {{\n  (void)request;", m.field);
        t.comment(2, if m.gives_stream { &send } else { &answer });
        return line!(t, "{REFUSAL}\n}}");
    }
    line!(t, "static int on_{}(struct rpcnet_call *c, {request}item) {{\n  (void)c, (void)item;", m.field);
    let keep = ["Keep what you need: rpcnet_call_alloc, rpcnet_call_set_state.".to_string()];
    t.comment(2, if m.gives_stream { &send } else { &keep });
    line!(t, "  return RPCNET_OK;\n}}\n\n/* The caller has sent all its items. */\nstatic void after_{}(struct rpcnet_call *c) {{", m.field);
    t.comment(2, if m.gives_stream { &[] } else { &answer[..] });
    line!(t, "{REFUSAL}\n}}");
}

pub fn skeleton(s: &Service) -> Text {
    let (mut t, prefix) = (Text::default(), &s.prefix);
    t.comment(
        0,
        &[
            format!("A server of {} whose methods all answer with an error. Copy it, and fill it in.", s.name),
            "It is an application with `pkg-config rpcnet-app`, and a plugin with `rpcnet-plugin`.".into(),
        ],
    );
    line!(t, "#include \"{}/server.h\"", s.name.to_lowercase());
    s.methods.iter().for_each(|m| handlers(&mut t, s, m));
    line!(t, "\nstatic int setup(struct rpcnet_app *app) {{\n  static const struct {prefix}_service service = {{");
    for m in &s.methods {
        line!(t, "    .{} = on_{},", server::main_handler(m), m.field);
        if m.takes_stream {
            line!(t, "    .{0}.end = after_{0},", m.field);
        }
    }
    line!(t, "  }};\n  return {prefix}_serve(app, &service);\n}}\n\nRPCNET_SERVICE({}, setup);", quoted(prefix));
    t
}

pub fn meson(s: &Service, parts: Parts) -> Text {
    let (mut t, name) = (Text::default(), s.name.to_lowercase());
    line!(t, "# Made by rpcnet-gen. Do not edit. After subdir() of this directory, write for example\n#");
    line!(t, "#   executable('server', 'server.c', dependencies: {name}_server_dep)\n#");
    line!(t, "# and in C: #include \"{name}/{}\"", header_name(s));
    let mut dependency = |kind: &str, file: &str, needs: String| {
        line!(t, "{name}_{kind}_dep = declare_dependency(\n  sources: files('{file}.c'),\n  include_directories: include_directories('..'),\n  dependencies: [{needs}])");
    };
    dependency("types", "types", "dependency('rpcnet-codec')".into());
    for (wanted, kind, file, package) in [
        (parts.server, "server", "server", "rpcnet-app"),
        (parts.server, "plugin", "server", "rpcnet-plugin"),
        (parts.client, "client", "client", "rpcnet"),
    ] {
        if wanted {
            dependency(kind, file, format!("{name}_types_dep, dependency('{package}')"));
        }
    }
    t
}
