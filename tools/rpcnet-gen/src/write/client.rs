//! client.h and client.c: stubs that call the methods.

use super::{declare, quoted, Function, Text};
use crate::model::{Id, Method, Service};

const ANSWERS: [&str; 18] = [
    "Each method has an answer of its own, with these fields:",
    "",
    "  status          enum rpcnet_answer_status of rpcnet/client.h",
    "  may_have_run    as in struct rpcnet_answer",
    "  error_tag       if the service answered with a variant of its error enum: that tag; else -1",
    "  error           what went wrong, as a C string; \"\" with RPCNET_ANSWER_OK",
    "  code            enum rpcnet_code, as in struct rpcnet_answer",
    "  error_value     the service's error with all its fields. NULL if the call has failed in another",
    "                  way, if the server uses the Rust crate rpcnet, or if the encoded error has no",
    "                  bytes or more than 1,000",
    "  metadata        as in struct rpcnet_answer",
    "  metadata_count  of metadata",
    "  value           the response with RPCNET_ANSWER_OK; else all zero",
    "",
    "An answer that a function returns is one block of memory: give it to free(). It is NULL only if",
    "there is no memory, or where the function says so.",
    "",
    "Requests and items are encoded at once: they need not last.",
];

/// The response to a stream of requests. It travels in a Result, which the library takes off.
fn only_response(m: &Method) -> Option<Id> {
    m.result.filter(|_| !m.gives_stream).map(|(ok, _)| ok)
}

/// The type of the answer's `error_value`.
fn error_of(m: &Method) -> Id {
    m.result.filter(|_| !m.gives_stream).map_or(m.error, |(_, error)| error)
}

/// The name of a function that takes more than the one without "_with". A method may have that name, and keeps it.
pub fn with(s: &Service, name: &str) -> String {
    let mut name = format!("{name}_with");
    while s.methods.iter().any(|m| m.name == name) {
        name.push('_');
    }
    name
}

const OPTIONS: &str = "const struct rpcnet_call_options *options";
const SAME: &[&str] = &["The same with options, which may be NULL."];

fn unary(s: &Service, m: &Method) -> Vec<Function> {
    let (name, request) = (&m.name, s.pointer_to(m.request));
    vec![
        Function::new(
            &["Calls the method and waits, as rpcnet_client_call does."],
            format!("struct {name}_answer *{name}(struct rpcnet_client *cl, {request}request, uint32_t timeout_ms)"),
            format!("return rpcnet_typed_call(cl, &{name}_method, request, timeout_ms);"),
        ),
        Function::new(
            SAME,
            format!("struct {name}_answer *{}(struct rpcnet_client *cl, {request}request, {OPTIONS})", with(s, name)),
            format!("return rpcnet_typed_call_with(cl, &{name}_method, request, options);"),
        ),
        Function::new(
            &["Starts a call, as rpcnet_client_start does. Also returns 0 if the request cannot be encoded."],
            format!("uint64_t {name}_start(struct rpcnet_client *cl, {request}request, uint32_t timeout_ms, {name}_done *done, void *user)"),
            format!("return rpcnet_typed_start(cl, &{name}_method, request, timeout_ms, {name}_deliver, (rpcnet_function *)done, user);"),
        ),
        Function::new(
            SAME,
            format!("uint64_t {}(struct rpcnet_client *cl, {request}request, {OPTIONS}, {name}_done *done, void *user)", with(s, &format!("{name}_start"))),
            format!("return rpcnet_typed_start_with(cl, &{name}_method, request, options, {name}_deliver, (rpcnet_function *)done, user);"),
        ),
    ]
}

fn streaming(s: &Service, m: &Method) -> Vec<Function> {
    let (name, request) = (&m.name, s.pointer_to(m.request));
    let open = format!("rpcnet_stream_open_with(cl, {name}_method.name, options, ready, user)");
    let open_with = with(s, &format!("{name}_open"));
    let mut all = Vec::new();
    if m.takes_stream {
        all.push(Function::new(
            &["Starts a call, as rpcnet_stream_open does. rpcnet_stream_close frees the stream."],
            format!("struct rpcnet_stream *{name}_open(struct rpcnet_client *cl, rpcnet_ready *ready, void *user)"),
            format!("return {open_with}(cl, NULL, ready, user);"),
        ));
        all.push(Function::new(
            SAME,
            format!("struct rpcnet_stream *{open_with}(struct rpcnet_client *cl, {OPTIONS}, rpcnet_ready *ready, void *user)"),
            format!("return {open};"),
        ));
        all.push(Function::new(
            &["Sends an item, as rpcnet_stream_send does. Call rpcnet_stream_end after the last one."],
            format!("int {name}_write(struct rpcnet_stream *s, {request}item, uint32_t wait_ms)"),
            format!("return rpcnet_typed_write(s, &{name}_method, item, wait_ms);"),
        ));
    } else {
        all.push(Function::new(
            &["Starts a call, as rpcnet_stream_open does, and sends the request. Also returns NULL if the", "request cannot be encoded or is too long. rpcnet_stream_close frees the stream."],
            format!("struct rpcnet_stream *{name}_open(struct rpcnet_client *cl, {request}request, rpcnet_ready *ready, void *user)"),
            format!("return {open_with}(cl, request, NULL, ready, user);"),
        ));
        all.push(Function::new(
            SAME,
            format!("struct rpcnet_stream *{open_with}(struct rpcnet_client *cl, {request}request, {OPTIONS}, rpcnet_ready *ready, void *user)"),
            format!("struct rpcnet_stream *s = {open};\nreturn rpcnet_typed_ask(s, &{name}_method, request);"),
        ));
    }
    let more: &[_] = &[
        "Returns the next item; NULL if none came in wait_ms. Read on while the status is",
        "RPCNET_ANSWER_OK. It is RPCNET_ANSWER_END after the last item. If the whole call fails, a",
        "server of the Rust crate does not say why. An item that is a Result has its error in `value`.",
    ];
    all.push(Function::new(
        if m.gives_stream { more } else { &["Returns the response; NULL if it did not come in wait_ms."] },
        format!("struct {name}_answer *{name}_next(struct rpcnet_stream *s, uint32_t wait_ms)"),
        format!("return rpcnet_typed_next(s, &{name}_method, wait_ms);"),
    ));
    all
}

fn functions(s: &Service, m: &Method) -> Vec<Function> {
    if m.is_unary() {
        unary(s, m)
    } else {
        streaming(s, m)
    }
}

fn allow_retries(s: &Service) -> Option<Function> {
    let marked = s.methods.iter().filter(|m| m.idempotent);
    let steps: String = marked
        .map(|m| {
            format!(
                "if (rpcnet_client_idempotent(cl, {}) != RPCNET_OK)\n  return RPCNET_ERROR;\n",
                quoted(&format!("{}.{}", s.name, m.rust_name))
            )
        })
        .collect();
    let head = format!("int {}_allow_retries(struct rpcnet_client *cl)", s.prefix);
    (!steps.is_empty()).then(|| {
        Function::new(
            &["Does rpcnet_client_idempotent for each method that has #[rpcnet::idempotent]."],
            head,
            steps + "return RPCNET_OK;",
        )
    })
}

pub fn header(s: &Service) -> Text {
    Text::header(
        s,
        "client",
        "call its methods",
        "#include <stdlib.h>\n\n#include <rpcnet/client.h>\n\n#include \"types.h\"",
        |t| {
            t.line("");
            t.comment(0, &ANSWERS);
            allow_retries(s).iter().for_each(|f| f.declare(t));
            for m in &s.methods {
                t.section(&m.rust_name);
                t.line("");
                t.comment(0, &m.docs);
                line!(t, "struct {}_answer {{\n  int32_t status;\n  uint32_t may_have_run;\n  int32_t error_tag;\n  const char *error;", m.name);
                line!(t, "  int32_t code;\n  {}error_value;", s.pointer_to(error_of(m)));
                t.line("  const struct rpcnet_metadata *metadata;\n  size_t metadata_count;");
                line!(t, "  {};\n}};", declare(&s.c_type(only_response(m).unwrap_or(m.response)), "value"));
                if m.is_unary() {
                    t.line(
                        "\n/* Gets the answer of a started call. The answer is valid until the function returns. */",
                    );
                    line!(t, "typedef void {0}_done(void *user, const struct {0}_answer *answer);", m.name);
                }
                functions(s, m).iter().for_each(|f| f.declare(t));
            }
        },
    )
}

pub fn source(s: &Service) -> Text {
    let mut t = Text::file(s, "client.c", "call its methods");
    t.line("#include \"client.h\"\n\n#include <rpcnet/generated.h>");
    allow_retries(s).iter().for_each(|f| f.define(&mut t));
    for m in &s.methods {
        t.section(&m.rust_name);
        t.line("");
        let unwraps = only_response(m).map_or("", |_| "  .unwraps = true,\n");
        s.describe(&mut t, m, &format!("  .value_offset = offsetof(struct {}_answer, value),\n{unwraps}  .has_context = true,\n", m.name));
        if m.is_unary() {
            line!(t, "\nstatic void {0}_deliver(rpcnet_function *done, void *user, const void *answer) {{\n  (({0}_done *)done)(user, answer);\n}}", m.name);
        }
        functions(s, m).iter().for_each(|f| f.define(&mut t));
    }
    t
}
