//! --check-compatible: whether the clients of an old definition still work with a server of a new one.
//!
//! One side writes a message, and the other reads it. A change breaks the old clients if the reader refuses a
//! value that the writer can send, or takes it for another value. docs/reference/types.md has the rules as a table.

use std::collections::HashSet;

use crate::model::{Codec, Collection, Id, Kind, Member, Method, Scalar, Service, Style};

#[derive(Default)]
pub struct Report {
    pub breaks: Vec<String>,
    /// Changes that break no decoding, but that old clients may notice.
    pub notes: Vec<String>,
}

pub fn check(old: &Service, new: &Service) -> Report {
    let mut report = Report::default();
    for before in &old.methods {
        let name = format!("{}.{}", old.name, before.rust_name);
        match new.methods.iter().find(|m| m.rust_name == before.rust_name && new.name == old.name) {
            None => report.breaks.push(format!("{name}: the method is removed")),
            Some(after) => method(&mut report, &name, (old, before), (new, after)),
        }
    }
    report
}

fn method(report: &mut Report, name: &str, (old, before): (&Service, &Method), (new, after): (&Service, &Method)) {
    for (side, was, is) in
        [("request", before.takes_stream, after.takes_stream), ("response", before.gives_stream, after.gives_stream)]
    {
        if was != is {
            let change = if is { "has become" } else { "is no longer" };
            return report.breaks.push(format!("{name}: the {side} {change} a stream"));
        }
    }
    let mut compare = |message: &str, writer, written, reader, read| {
        let (method, writer_is_old) = (name, message == "request");
        let mut c = Comparison { writer, reader, writer_is_old, method, message, seen: HashSet::new(), report };
        c.value(written, read, &format!("the {message}"), true);
    };
    compare("request", old, before.request, new, after.request);
    compare("response", new, after.response, old, before.response);
    if before.result.is_none() {
        errors(report, name, old.types[before.error].members(), new.types[after.error].members());
    }
}

/// An error that is not part of the response travels as the text of `{:?}`. Clients know it by its name.
fn errors(report: &mut Report, method: &str, old: &[Member], new: &[Member]) {
    for m in new.iter().filter(|m| !m.tag.is_empty() && !has(old, m)) {
        let variant = label(m, 0);
        report.notes.push(format!("{method}: the error {variant} is new: old clients get it only as text"));
    }
}

fn wire_name(m: &Member) -> Option<&String> {
    m.wire_name.as_ref().or(m.rust_name.as_ref())
}

/// Whether a reader with the member `read` takes the name that `written` has on the wire.
fn accepts(read: &Member, written: &Member) -> bool {
    wire_name(written).is_some_and(|name| wire_name(read) == Some(name) || read.aliases.contains(name))
}

fn is_same(a: &Member, b: &Member) -> bool {
    a.rust_name.is_some() && a.rust_name == b.rust_name || accepts(a, b) || accepts(b, a)
}

fn has<'a>(members: impl IntoIterator<Item = &'a Member>, m: &Member) -> bool {
    members.into_iter().any(|other| is_same(other, m))
}

fn label(m: &Member, idx: usize) -> String {
    m.rust_name.clone().unwrap_or_else(|| idx.to_string())
}

/// A Box and a newtype have the bytes of what they hold.
fn unwrapped(s: &Service, mut id: Id) -> Id {
    for _ in &s.types {
        match s.types[id].kind {
            Kind::Box(_) | Kind::Record { transparent: true, .. } => id = s.types[id].parts()[0],
            _ => break,
        }
    }
    id
}

/// The name of a type, for people.
fn shown(s: &Service, id: Id) -> String {
    let ty = &s.types[id];
    match (&ty.rust_name, &ty.kind) {
        (Some(name), _) => name.clone(),
        (_, Kind::Scalar(scalar)) => scalar.name.into(),
        (_, Kind::Form(form)) => form.name.into(),
        (_, Kind::Items(Collection::Seq, _)) => "a sequence".into(),
        (_, Kind::Items(Collection::Set, _)) => "a set".into(),
        (_, Kind::Items(Collection::Map, _)) => "a map".into(),
        (_, Kind::Array(_, count)) => format!("an array of {count}"),
        (_, Kind::Option(_)) => "an Option".into(),
        (_, Kind::Enum(_)) => "an enum".into(),
        (_, Kind::Box(_) | Kind::Record { .. }) => "a tuple".into(),
    }
}

/// Whether MessagePack or JSON reads each value of one scalar as the same value of another.
fn widens(codec: Codec, from: &Scalar, to: &Scalar) -> bool {
    // MessagePack has 128 bits as binary data.
    let is_wider = to.bytes > from.bytes && (codec == Codec::Json || to.bytes < 16);
    match (from.kind, to.kind) {
        ("UINT", "UINT" | "INT") | ("INT", "INT") | ("FLOAT", "FLOAT") => is_wider,
        ("CHAR", "STRING") => true,
        _ => false,
    }
}

enum Difference {
    OnlyWritten,
    OnlyRead,
    Moved,
}

/// Where two lists of members that are told apart by their places first differ. A new name alone is no difference.
fn first_difference(written: &[&Member], read: &[&Member]) -> Option<(usize, Difference)> {
    (0..written.len().max(read.len())).find_map(|i| {
        let difference = match (written.get(i), read.get(i)) {
            (Some(w), Some(r)) if is_same(w, r) => return None,
            (Some(w), Some(r)) => match (has(read.iter().copied(), w), has(written.iter().copied(), r)) {
                (false, false) => return None,
                (false, true) => Difference::OnlyWritten,
                (true, false) => Difference::OnlyRead,
                (true, true) => Difference::Moved,
            },
            (Some(_), None) => Difference::OnlyWritten,
            (None, _) => Difference::OnlyRead,
        };
        Some((i, difference))
    })
}

/// Compares one message of one method.
struct Comparison<'a> {
    writer: &'a Service,
    reader: &'a Service,
    writer_is_old: bool,
    method: &'a str,
    /// "request" or "response".
    message: &'a str,
    seen: HashSet<(Id, Id, bool)>,
    report: &'a mut Report,
}

impl<'a> Comparison<'a> {
    fn breaks(&mut self, text: String) {
        let line = format!("{}, {}: {text}", self.method, self.message);
        if !self.report.breaks.contains(&line) {
            self.report.breaks.push(line);
        }
    }

    fn reader_name(&self) -> &'static str {
        if self.writer_is_old { "the new server" } else { "an old client" }
    }

    /// What happened to a member that only the writer has, or only the reader.
    fn change(&self, only_written: bool) -> &'static str {
        if only_written == self.writer_is_old { "is removed" } else { "is added" }
    }

    fn is_bincode(&self) -> bool {
        self.reader.codec == Codec::Bincode
    }

    fn has_no_bytes(&self, s: &Service, id: Id) -> bool {
        self.is_bincode() && s.fixed[id] && s.least_bytes[id] == 0
    }

    /// place: names the value. is_last: the reader reads nothing after it; bincode ignores the bytes that are left.
    fn value(&mut self, written: Id, read: Id, place: &str, is_last: bool) {
        let (written, read) = (unwrapped(self.writer, written), unwrapped(self.reader, read));
        let (w, r) = (&self.writer.types[written], &self.reader.types[read]);
        if self.has_no_bytes(self.reader, read) && (is_last || self.has_no_bytes(self.writer, written)) {
            return;
        }
        // Types may contain themselves. So a pair that has parts is compared only at its first place.
        if !r.parts().is_empty() && !self.seen.insert((written, read, is_last)) {
            return;
        }
        let (codec, owner) = (self.reader.codec, r.rust_name.as_deref().unwrap_or(place));
        let describes_itself = codec != Codec::Bincode;
        match (&w.kind, &r.kind) {
            (Kind::Scalar(a), Kind::Scalar(b)) if a.name == b.name && (w.binary == r.binary || !describes_itself) => {}
            (Kind::Scalar(a), Kind::Scalar(b)) if describes_itself && widens(codec, a, b) => {}
            (Kind::Form(a), Kind::Form(b)) if a.name == b.name => {}
            (Kind::Items(Collection::Map, a), Kind::Items(Collection::Map, b)) => {
                let parts = self.writer.types[*a].parts().into_iter().zip(self.reader.types[*b].parts());
                for ((a, b), part) in parts.zip(["a key", "a value"]) {
                    self.value(a, b, &format!("{part} of {place}"), false);
                }
            }
            (Kind::Items(Collection::Seq | Collection::Set, a), Kind::Items(Collection::Seq, b))
            | (Kind::Items(Collection::Set, a), Kind::Items(Collection::Set, b)) => {
                self.value(*a, *b, &format!("an item of {place}"), false);
            }
            (Kind::Array(a, count), Kind::Array(b, same)) if count == same && w.binary == r.binary => {
                self.value(*a, *b, &format!("an item of {place}"), false);
            }
            (Kind::Option(a), Kind::Option(b)) => self.value(*a, *b, place, is_last),
            (_, Kind::Option(b)) if describes_itself => self.value(written, *b, place, is_last),
            (Kind::Enum(a), Kind::Enum(b)) if describes_itself => self.variants_by_name(a, b, owner),
            (Kind::Enum(a), Kind::Enum(b)) => self.variants_by_place(a, b, owner, is_last),
            (Kind::Record { style: from, fields: a, .. }, Kind::Record { style: to, fields: b, strict, .. }) => {
                match (codec, from, to) {
                    (Codec::Json, Style::Named, Style::Named) => self.fields_by_name(a, b, owner, *strict),
                    (Codec::Json, ..) if from != to => self.other_type(written, read, place),
                    _ => self.fields_by_place(a, b, owner, is_last),
                }
            }
            _ => self.other_type(written, read, place),
        }
    }

    fn other_type(&mut self, written: Id, read: Id, place: &str) {
        let (w, r) = (shown(self.writer, written), shown(self.reader, read));
        let (old, new) = if self.writer_is_old { (w, r) } else { (r, w) };
        let change =
            if old == new { "has another encoding".into() } else { format!("has changed from {old} to {new}") };
        self.breaks(format!("{place} {change}"));
    }

    fn members(&mut self, written: &Member, read: &Member, place: &str, is_last: bool) {
        match (written.ty, read.ty) {
            (Some(w), Some(r)) => self.value(w, r, place, is_last),
            (None, None) => {}
            (Some(w), None) if self.has_no_bytes(self.writer, w) || self.is_bincode() && is_last => {}
            (None, Some(r)) if self.has_no_bytes(self.reader, r) => {}
            (w, _) => self.breaks(format!("the value of {place} {}", self.change(w.is_some()))),
        }
    }

    // ---- fields ----

    fn with_bytes(&self, s: &Service, fields: &'a [Member]) -> Vec<&'a Member> {
        fields.iter().filter(|m| !m.ty.is_some_and(|id| self.has_no_bytes(s, id))).collect()
    }

    fn fields_by_place(&mut self, written: &'a [Member], read: &'a [Member], owner: &str, is_last: bool) {
        let (written, read) = (self.with_bytes(self.writer, written), self.with_bytes(self.reader, read));
        let difference = first_difference(&written, &read);
        let same = difference.as_ref().map_or(read.len(), |(i, _)| *i);
        for i in 0..same {
            let place = format!("{owner}.{}", label(read[i], i));
            self.members(written[i], read[i], &place, is_last && i + 1 == read.len());
        }
        let (reader, codec) = (self.reader_name(), self.reader.codec.name());
        let shifted = format!("{reader} reads the fields that follow in wrong places, because {codec} has no names");
        let (field, change, why) = match difference {
            None => return,
            Some((i, Difference::Moved)) => {
                let why = format!("{reader} reads another field in its place, because {codec} has no names");
                (written[i], "has moved", why)
            }
            Some((i, Difference::OnlyWritten)) if i < read.len() => (written[i], self.change(true), shifted),
            Some((i, Difference::OnlyRead)) if i < written.len() => (read[i], self.change(false), shifted),
            Some((_, Difference::OnlyWritten)) if self.is_bincode() && is_last => return,
            Some((i, Difference::OnlyWritten)) if self.is_bincode() => {
                (written[i], self.change(true), format!("{reader} takes its bytes for the value that follows"))
            }
            Some((i, Difference::OnlyWritten)) => {
                (written[i], self.change(true), format!("{reader} refuses a struct with too many fields"))
            }
            Some((i, Difference::OnlyRead)) if self.is_bincode() => {
                let hint = if read[i].optional { "; #[serde(default)] has no effect in bincode" } else { "" };
                (read[i], self.change(false), format!("{reader} needs it{hint}"))
            }
            Some((i, Difference::OnlyRead)) => match read[i..].iter().find(|m| !m.optional) {
                None => return,
                Some(m) => (*m, self.change(false), format!("{reader} needs it, as it has no #[serde(default)]")),
            },
        };
        self.breaks(format!("the field {owner}.{} {change}: {why}", label(field, same)));
    }

    fn fields_by_name(&mut self, written: &[Member], read: &[Member], owner: &str, strict: bool) {
        let reader = self.reader_name();
        let mut dropped = None;
        for w in written {
            let place = format!("{owner}.{}", label(w, 0));
            if let Some(r) = read.iter().find(|r| accepts(r, w)) {
                self.members(w, r, &place, false);
            } else if has(read, w) {
                self.breaks(format!("the field {place} has another name in JSON: {reader} does not find it"));
            } else if strict {
                let change = self.change(true);
                self.breaks(format!("the field {place} {change}: {reader} refuses it, for deny_unknown_fields"));
            } else {
                dropped = Some(place);
            }
        }
        for r in read.iter().filter(|r| !has(written, r)) {
            let place = format!("{owner}.{}", label(r, 0));
            if !r.optional && !r.ty.is_some_and(|id| matches!(self.reader.types[id].kind, Kind::Option(_))) {
                let why = "needs it, as it is no Option and has no #[serde(default)]";
                self.breaks(format!("the field {place} {}: {reader} {why}", self.change(false)));
            } else if let Some(other) = &dropped {
                let (method, message) = (self.method, self.message);
                let why = "if one is the other with a new name, its value is lost";
                self.report
                    .notes
                    .push(format!("{method}, {message}: {reader} ignores {other} and misses {place}: {why}"));
            }
        }
    }

    // ---- variants ----

    fn unknown_variant(&mut self, owner: &str, variant: &Member, change: &str) {
        self.breaks(format!(
            "the variant {owner}::{} {change}: {} cannot read it",
            label(variant, 0),
            self.reader_name()
        ));
    }

    fn variants_by_place(&mut self, written: &[Member], read: &[Member], owner: &str, is_last: bool) {
        let difference = first_difference(&Vec::from_iter(written), &Vec::from_iter(read));
        for (w, r) in written.iter().zip(read).take(difference.as_ref().map_or(read.len(), |(i, _)| *i)) {
            self.members(w, r, &format!("{owner}::{}", label(r, 0)), is_last);
        }
        let (variant, change) = match difference {
            None => return,
            Some((i, Difference::OnlyRead)) if i >= written.len() => return,
            Some((i, Difference::OnlyWritten)) if i >= read.len() => {
                return self.unknown_variant(owner, &written[i], self.change(true));
            }
            Some((i, Difference::OnlyRead)) => (&read[i], self.change(false)),
            Some((i, Difference::OnlyWritten)) => (&written[i], self.change(true)),
            Some((i, Difference::Moved)) => (&written[i], "has moved"),
        };
        let why = format!("{} takes one variant for another, because bincode sends their numbers", self.reader_name());
        self.breaks(format!("the variant {owner}::{} {change}: {why}", label(variant, 0)));
    }

    fn variants_by_name(&mut self, written: &[Member], read: &[Member], owner: &str) {
        for w in written {
            match read.iter().find(|r| accepts(r, w)) {
                Some(r) => self.members(w, r, &format!("{owner}::{}", label(r, 0)), false),
                None if has(read, w) => self.unknown_variant(owner, w, "has another name on the wire"),
                None => self.unknown_variant(owner, w, self.change(true)),
            }
        }
    }
}
