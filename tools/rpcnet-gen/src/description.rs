//! The description of a method, as JSON: what `rpcnet.describe` answers. docs/reference/describe.md has the format.

use std::collections::HashMap;
use std::fmt::Write;

use crate::model::{Collection, Id, Kind, Member, Method, Service, Style};

const FORMAT: u32 = 1;
/// RN_DESCRIPTION_BYTES_MAX of lib/codec/description.h.
const BYTES_MAX: usize = 1 << 20;

/// The name of the hidden method with which a server hands its descriptions to its node.
pub fn served_as(s: &Service) -> String {
    format!("{}.rpcnet.describe", s.name)
}

/// Returns the full name and the description of each method, but for those that no client would accept.
pub fn all(s: &Service) -> Vec<(String, String)> {
    let described = s.methods.iter().map(|m| {
        let name = format!("{}.{}", s.name, m.rust_name);
        let text = method(s, &name, m);
        (name, text)
    });
    described.filter(|(_, text)| text.len() <= BYTES_MAX).collect()
}

/// A string of JSON, in ASCII.
fn string(text: &str) -> String {
    let mut out = String::from('"');
    for unit in text.encode_utf16() {
        let _ = match char::from_u32(unit.into()) {
            Some(c @ ('"' | '\\')) => write!(out, "\\{c}"),
            Some('\n') => write!(out, "\\n"),
            Some(c @ ' '..='~') => write!(out, "{c}"),
            _ => write!(out, "\\u{unit:04x}"),
        };
    }
    out + "\""
}

fn list(items: impl IntoIterator<Item = String>) -> String {
    format!("[{}]", items.into_iter().collect::<Vec<_>>().join(","))
}

/// An object of JSON. A field that has its default is left out.
#[derive(Default)]
struct Object(Vec<String>);

impl Object {
    fn json(mut self, key: &str, value: impl Into<Option<String>>) -> Object {
        self.0.extend(value.into().map(|value| format!("\"{key}\":{value}")));
        self
    }

    fn text<'a>(self, key: &str, value: impl Into<Option<&'a str>>) -> Object {
        self.json(key, value.into().map(string))
    }

    fn flag(self, key: &str, value: bool) -> Object {
        self.json(key, value.then(|| "true".to_string()))
    }

    fn docs(self, lines: &[String]) -> Object {
        self.json("docs", (!lines.is_empty()).then(|| string(&lines.join("\n"))))
    }

    fn end(self) -> String {
        format!("{{{}}}", self.0.join(","))
    }
}

/// The types that one method needs, numbered in the order in which they are first named.
struct Table<'a> {
    s: &'a Service,
    ids: Vec<Id>,
    numbers: HashMap<Id, usize>,
}

impl Table<'_> {
    /// The name of a type that every reader knows, or else its number.
    fn reference(&mut self, id: Id) -> String {
        match self.s.types[id].kind {
            Kind::Scalar(_) if self.s.types[id].binary => string("byte_buf"),
            Kind::Scalar(scalar) => string(scalar.name),
            Kind::Form(form) => string(form.name),
            _ => {
                let number = self.numbers.entry(id).or_insert_with(|| {
                    self.ids.push(id);
                    self.ids.len() - 1
                });
                number.to_string()
            }
        }
    }

    fn member(&mut self, m: &Member) -> String {
        Object::default()
            .text("name", m.rust_name.as_deref())
            .text("wire_name", m.wire_name.as_deref().filter(|_| m.wire_name != m.rust_name))
            .json("aliases", (!m.aliases.is_empty()).then(|| list(m.aliases.iter().map(|alias| string(alias)))))
            .json("type", m.ty.map(|id| self.reference(id)))
            .flag("optional", m.optional)
            .flag("own_fields", m.own_fields)
            .docs(&m.docs)
            .end()
    }

    fn entry(&mut self, id: Id) -> String {
        let ty = &self.s.types[id];
        let head = |kind: &str| Object::default().text("kind", kind).text("name", ty.rust_name.as_deref());
        let mut members = || list(ty.members().iter().map(|m| self.member(m)));
        let object = match ty.kind {
            Kind::Record { style, transparent, strict, .. } => {
                let kind = match style {
                    Style::Unit => "unit_struct",
                    Style::Tuple => "tuple",
                    Style::Named => "struct",
                };
                head(kind).json("members", members()).flag("transparent", transparent).flag("strict", strict)
            }
            Kind::Enum(_) => head("enum").json("members", members()),
            Kind::Items(Collection::Map, entry) => {
                let parts = self.s.types[entry].parts();
                head("map").json("key", self.reference(parts[0])).json("value", self.reference(parts[1]))
            }
            Kind::Items(Collection::Seq, item) => head("seq").json("item", self.reference(item)),
            Kind::Items(Collection::Set, item) => head("set").json("item", self.reference(item)),
            Kind::Array(item, count) => {
                head("array").json("item", self.reference(item)).json("count", count.to_string())
            }
            Kind::Option(item) => head("option").json("item", self.reference(item)),
            Kind::Box(item) => head("box").json("item", self.reference(item)),
            Kind::Scalar(_) | Kind::Form(_) => unreachable!("these have a name, and no entry"),
        };
        object.flag("binary", ty.binary).text("pattern", ty.pattern).docs(&ty.docs).end()
    }

    /// The types that were named, and all that these need.
    fn entries(&mut self) -> String {
        let mut entries = Vec::new();
        while let Some(&id) = self.ids.get(entries.len()) {
            entries.push(self.entry(id));
        }
        list(entries)
    }
}

/// Has only the types of this method: a caller may not be allowed to call the others.
fn method(s: &Service, name: &str, m: &Method) -> String {
    let mut table = Table { s, ids: Vec::new(), numbers: HashMap::new() };
    let head = Object::default()
        .json("method", format!("\"{name}\"")) // no escapes, so that a reader can find the line without a parser
        .json("format", FORMAT.to_string())
        .text("codec", s.codec.name())
        .docs(&m.docs)
        .flag("idempotent", m.idempotent)
        .flag("takes_stream", m.takes_stream)
        .flag("gives_stream", m.gives_stream)
        .flag("response_is_result", m.result.is_some())
        .json("request", table.reference(m.request))
        .json("response", table.reference(m.response))
        .json("error", table.reference(m.error));
    head.json("types", table.entries()).end()
}

/// A description without a method. Its list "values" has these types, in this order.
pub fn of_types(s: &Service, ids: &[Id]) -> String {
    let mut table = Table { s, ids: Vec::new(), numbers: HashMap::new() };
    let values = list(ids.iter().map(|&id| table.reference(id)));
    Object::default().json("format", FORMAT.to_string()).json("values", values).json("types", table.entries()).end()
}
