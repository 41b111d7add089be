//! client.h and client.c: stubs that call the methods.

use super::{declare, quoted, Function, Text};
use crate::model::{Id, Method, Service};

const ANSWERS: [&str; 12] = [
    "Each method has an answer of its own, with these fields:",
    "",
    "  status        enum rpcnet_answer_status of rpcnet/client.h",
    "  may_have_run  as in struct rpcnet_answer",
    "  error_tag     if the service answered with a variant of its error enum: that tag; else -1",
    "  error         what went wrong, as a C string; \"\" with RPCNET_ANSWER_OK",
    "  value         the response with RPCNET_ANSWER_OK; else all zero",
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

fn unary(s: &Service, m: &Method) -> Vec<Function> {
    let (name, request) = (&m.name, s.pointer_to(m.request));
    vec![
        Function::new(
            &["Calls the method and waits, as rpcnet_client_call does."],
            format!("struct {name}_answer *{name}(struct rpcnet_client *cl, {request}request, uint32_t timeout_ms)"),
            format!("return rpcnet_typed_call(cl, &{name}_method, request, timeout_ms);"),
        ),
        Function::new(
            &["Starts a call, as rpcnet_client_start does. Also returns 0 if the request cannot be encoded."],
            format!("uint64_t {name}_start(struct rpcnet_client *cl, {request}request, uint32_t timeout_ms, {name}_done *done, void *user)"),
            format!("return rpcnet_typed_start(cl, &{name}_method, request, timeout_ms, {name}_deliver, (rpcnet_function *)done, user);"),
        ),
    ]
}

fn streaming(s: &Service, m: &Method) -> Vec<Function> {
    let (name, request) = (&m.name, s.pointer_to(m.request));
    let open = format!("rpcnet_stream_open(cl, {name}_method.name, ready, user)");
    let mut all = Vec::new();
    if m.takes_stream {
        all.push(Function::new(
            &["Starts a call, as rpcnet_stream_open does. rpcnet_stream_close frees the stream."],
            format!("struct rpcnet_stream *{name}_open(struct rpcnet_client *cl, rpcnet_ready *ready, void *user)"),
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
            format!("struct rpcnet_stream *s = {open};\nreturn rpcnet_typed_ask(s, &{name}_method, request);"),
        ));
    }
    let more: &[_] = &[
        "Returns the next item; NULL if none came in wait_ms. Read on while the status is",
        "RPCNET_ANSWER_OK. It is RPCNET_ANSWER_END after the last item. If the whole call fails, the",
        "protocol does not say why. An item that is a Result has an error with all its fields.",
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
        s.describe(&mut t, m, &format!("  .value_offset = offsetof(struct {}_answer, value),\n{unwraps}", m.name));
        if m.is_unary() {
            line!(t, "\nstatic void {0}_deliver(rpcnet_function *done, void *user, const void *answer) {{\n  (({0}_done *)done)(user, answer);\n}}", m.name);
        }
        functions(s, m).iter().for_each(|f| f.define(&mut t));
    }
    t
}
