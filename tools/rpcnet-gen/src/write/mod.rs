//! From a `Service` to files, and what the writers of these files share.

/// Adds a line to a `Text`, as `format!` makes it.
macro_rules! line {
    ($text:expr, $($format:tt)*) => { $text.line(&format!($($format)*)) };
}

mod bincode;
mod client;
mod describer;
mod project;
mod server;
mod structs;
mod tables;

use crate::model::{Id, Kind, Method, Service};

const COLUMNS: usize = 100;
/// RPCNET_GENERATED_VERSION of rpcnet/generated.h.
const VERSION: u32 = 1;

#[derive(Clone, Copy)]
pub struct Parts {
    pub types: bool,
    pub server: bool,
    pub client: bool,
}

/// Returns the name and the text of each file.
pub fn files(s: &Service, parts: Parts) -> Vec<(String, String)> {
    let mut all = vec![(project::header_name(s), project::header(s, parts))];
    if parts.types {
        all.extend([("types.h".into(), structs::header(s)), ("types.c".into(), types_source(s))]);
    }
    if parts.server {
        all.extend([("server.h".into(), server::header(s)), ("server.c".into(), server::source(s))]);
        all.push(("skeleton.c".into(), project::skeleton(s)));
    }
    if parts.client {
        all.extend([("client.h".into(), client::header(s)), ("client.c".into(), client::source(s))]);
    }
    all.push(("meson.build".into(), project::meson(s, parts)));
    all.into_iter().map(|(name, text)| (name, text.0)).collect()
}

fn types_source(s: &Service) -> Text {
    let mut t = Text::file(s, "types.c", "how the types are encoded and printed");
    t.line("#include \"types.h\"\n\n#include <rpcnet/bincode.h>\n");
    line!(t, "#if RPCNET_GENERATED_VERSION != {VERSION}");
    t.line("#error \"librpcnet-codec is of another version: run its rpcnet-gen again\"\n#endif");
    bincode::functions(&mut t, s);
    tables::descriptions(&mut t, s);
    t
}

/// The text of a file.
#[derive(Default)]
pub struct Text(String);

impl Text {
    fn file(s: &Service, name: &str, about: &str) -> Text {
        let mut t = Text::default();
        t.comment(
            0,
            &[
                format!("{name} of {}: {about}.", s.name),
                format!("Made by rpcnet-gen from {}. Do not edit.", s.file_name),
            ],
        );
        t
    }

    /// `#pragma once` would take the equal headers of two services for the same file.
    fn header(s: &Service, name: &str, about: &str, includes: &str, body: impl FnOnce(&mut Text)) -> Text {
        let mut t = Text::file(s, &format!("{name}.h"), about);
        let guard = format!("{}_GENERATED_{name}_H", s.prefix).to_uppercase();
        line!(t, "#ifndef {guard}\n#define {guard}\n\n{includes}\n\n#ifdef __cplusplus\nextern \"C\" {{\n#endif");
        body(&mut t);
        t.line("\n#ifdef __cplusplus\n}\n#endif\n#endif");
        t
    }

    /// Adds one or more lines. A line that is too long is broken between arguments.
    fn line(&mut self, text: &str) {
        for line in text.split('\n') {
            self.0 += &wrap(line);
            self.0.push('\n');
        }
    }

    fn comment(&mut self, indent: usize, lines: &[impl AsRef<str>]) {
        for (i, line) in lines.iter().enumerate() {
            let printable: String = line.as_ref().chars().filter(|&c| !c.is_control() && !is_bidi(c)).collect();
            let safe = printable.replace("*/", "* /").replace("/*", "/ *").replace("??/", "?? /");
            let text = format!("{:indent$}{} {safe}", "", if i == 0 { "/*" } else { " *" });
            self.0 += text.trim_end().trim_end_matches('\\');
            self.0 += if i + 1 == lines.len() { " */\n" } else { "\n" };
        }
    }

    fn section(&mut self, title: &str) {
        line!(self, "\n/* ---- {title} ---- */");
    }
}

/// Compilers warn of these: they can make code look as if it were a comment.
fn is_bidi(c: char) -> bool {
    matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Breaks a line after the commas of its first list. What follows stands below the first argument.
fn wrap(line: &str) -> String {
    let indent = line.len() - line.trim_start().len();
    let (mut pieces, mut open, mut first_list) = (vec![String::new()], Vec::new(), None);
    let mut quoted = false;
    for (column, c) in line.chars().enumerate() {
        let piece = pieces.last_mut().expect("there is a piece");
        match c {
            '"' => quoted = !quoted,
            _ if quoted => {}
            '(' => open.push(column + 1),
            '{' => open.push(column + 2),
            ')' | '}' => drop(open.pop()),
            ' ' if piece.ends_with(',') && open.last().is_some_and(|&list| *first_list.get_or_insert(list) == list) => {
                pieces.push(String::new());
                continue;
            }
            _ => {}
        }
        piece.push(c);
    }
    let longest = pieces.iter().map(String::len).skip(1).max().unwrap_or(0);
    let below = first_list.filter(|column| column + longest <= COLUMNS).unwrap_or(indent + 4);
    let mut lines = vec![pieces.remove(0)];
    for piece in pieces {
        match lines.last_mut() {
            Some(last) if last.len() + 1 + piece.len() <= COLUMNS => *last += &format!(" {piece}"),
            _ => lines.push(format!("{:below$}{piece}", "")),
        }
    }
    lines.join("\n")
}

/// A string literal of C.
fn quoted(text: &str) -> String {
    let plain = |b: u8| matches!(b, b' '..=b'~') && !b"\"\\?".contains(&b);
    let inner: String =
        text.bytes().map(|b| if plain(b) { char::from(b).to_string() } else { format!("\\{b:03o}") }).collect();
    format!("\"{inner}\"")
}

/// "int" and "n" are "int n"; "int *" and "p" are "int *p".
fn declare(c_type: &str, name: &str) -> String {
    format!("{c_type}{}{name}", if c_type.ends_with('*') { "" } else { " " })
}

impl Service {
    /// The types of `order` that the generated code describes. The library describes the others.
    fn own_types(&self) -> impl Iterator<Item = Id> + '_ {
        self.order.iter().copied().filter(|&id| !matches!(self.types[id].kind, Kind::Form(_)))
    }

    fn c_type(&self, id: Id) -> String {
        match self.types[id].kind {
            Kind::Scalar(scalar) => scalar.c_type.into(),
            Kind::Form(form) => form.c_type.into(),
            Kind::Box(inner) => self.pointer_to(inner),
            _ => format!("struct {}", self.types[id].name),
        }
    }

    /// The type of a pointer that only reads.
    fn pointer_to(&self, id: Id) -> String {
        let c_type = self.c_type(id);
        if c_type.ends_with('*') {
            format!("{c_type}const *")
        } else {
            format!("const {c_type} *")
        }
    }

    /// The struct rpcnet_method that the library needs for a method.
    fn describe(&self, t: &mut Text, m: &Method, more: &str) {
        line!(t, "static const struct rpcnet_method {}_method = {{", m.name);
        line!(
            t,
            "  .name = {},\n  .codec = &rpcnet_{},",
            quoted(&format!("{}.{}", self.name, m.rust_name)),
            self.codec.name()
        );
        for (field, id) in [("request", m.request), ("response", m.response), ("error", m.error)] {
            line!(t, "  .{field} = &{}_type,", self.types[id].name);
        }
        line!(t, "{more}}};");
    }
}

/// A function of the generated interface. The header gets its comment and its head, the source its
/// head and its body.
struct Function {
    comment: Vec<&'static str>,
    head: String,
    body: String,
}

impl Function {
    fn new(comment: &[&'static str], head: String, body: String) -> Function {
        Function { comment: comment.to_vec(), head, body }
    }

    fn declare(&self, t: &mut Text) {
        t.line("");
        t.comment(0, &self.comment);
        line!(t, "{};", self.head);
    }

    fn define(&self, t: &mut Text) {
        line!(t, "\n{} {{\n  {}\n}}", self.head, self.body.replace('\n', "\n  "));
    }
}
