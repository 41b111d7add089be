//! A dataclass for each struct. An enum is an enum.Enum, or a base class with a dataclass for each variant.

use super::names::Names;
use super::{docstring, quoted};
use crate::model::{Collection, Id, Kind, Member};

/// The argument of dataclasses.field for a field that may be left out.
fn default(n: &Names, m: &Member, hidden: &[String]) -> Option<String> {
    let factory = |class: &str| Some(format!("default_factory={}", n.spell(class, hidden)));
    let value = match n.s.types[m.ty?].kind {
        Kind::Option(_) => "None",
        _ if !m.optional => return None,
        Kind::Items(Collection::Seq, _) => return factory("list"),
        Kind::Items(Collection::Set, _) => return factory("set"),
        Kind::Items(Collection::Map, _) => return factory("dict"),
        Kind::Scalar(scalar) => match scalar.kind {
            "UNIT" => "None",
            "BOOL" => "False",
            "FLOAT" => "0.0",
            "CHAR" => "\"\\0\"",
            "STRING" => "\"\"",
            "BYTES" => "b\"\"",
            _ => "0",
        },
        _ => return None,
    };
    Some(format!("default={value}"))
}

/// A field with a default is keyword-only if one without follows it.
fn fields(t: &mut String, n: &Names, id: Id) {
    let (members, names) = (n.s.types[id].members(), n.attributes(id));
    let defaults: Vec<_> = members.iter().map(|m| m.rust_name.as_ref().and_then(|_| default(n, m, &names))).collect();
    let required = defaults.iter().rposition(Option::is_none).unwrap_or(0);
    for (i, m) in members.iter().enumerate() {
        let value = match defaults[i].as_deref().map(|given| (given, given.strip_prefix("default="))) {
            None => String::new(),
            Some((_, Some(plain))) if i >= required => format!(" = {plain}"),
            Some((given, _)) => {
                let keyword = if i < required { ", kw_only=True" } else { "" };
                format!(" = {}({given}{keyword})", n.spell("dataclasses.field", &names))
            }
        };
        line!(t, "    {}: {}{value}", names[i], n.annotation(m.ty.expect("a field has a type"), &names));
        docstring(t, 4, &m.docs);
    }
}

fn class(t: &mut String, head: &str, docs: &[String], body: &str) {
    line!(t, "\n\n{head}:");
    docstring(t, 4, docs);
    match (docs.is_empty(), body.is_empty()) {
        (true, true) => t.push_str("    pass\n"),
        (false, false) => t.push('\n'),
        _ => {}
    }
    t.push_str(body);
}

/// The decorator and the first line. id: the struct, or the enum of a variant.
fn dataclass(n: &Names, id: Id, name: &str, base: Option<&str>) -> String {
    let options = match (n.errors.contains(&id), n.hashed.contains(&id)) {
        (true, _) => "eq=False, repr=False",
        (false, true) => "slots=True, unsafe_hash=True",
        (false, false) => "slots=True",
    };
    let base = base.map(|base| format!("({base})")).unwrap_or_default();
    format!("@{}({options})\nclass {name}{base}", n.spell("dataclasses.dataclass", &[]))
}

fn family(t: &mut String, n: &Names, id: Id, base: Option<String>) {
    let (ty, name, classes) = (&n.s.types[id], &n.classes[&id], &n.variants[&id]);
    let (mut body, attributes) = (String::new(), n.attributes(id));
    for (attribute, variant) in attributes.iter().zip(classes) {
        line!(body, "    {attribute}: {} = {}", n.spell("typing.TypeAlias", &attributes), quoted(variant));
    }
    body += if base.is_none() { "    __slots__ = ()\n" } else { "" };
    class(t, &format!("class {name}{}", base.map(|base| format!("({base})")).unwrap_or_default()), &ty.docs, &body);
    for (m, variant) in ty.members().iter().zip(classes) {
        let mut body = String::new();
        match m.ty {
            Some(own) if m.own_fields => fields(&mut body, n, own),
            Some(value) => line!(body, "    value: {}", n.annotation(value, &[])),
            None => {}
        }
        class(t, &dataclass(n, id, variant, Some(name)), &m.docs, &body);
    }
}

pub fn all(t: &mut String, n: &Names) {
    for &id in n.s.order.iter().filter(|id| !n.owned.contains(id)) {
        let (Some(name), ty) = (n.classes.get(&id), &n.s.types[id]) else { continue };
        let base = n.errors.contains(&id).then(|| n.spell("rpcnet.ServiceError", &[]));
        let mut body = String::new();
        if n.variants.contains_key(&id) {
            family(t, n, id, base);
        } else if let Kind::Enum(members) = &ty.kind {
            for (i, (m, attribute)) in members.iter().zip(n.attributes(id)).enumerate() {
                line!(body, "    {attribute} = {i}");
                docstring(&mut body, 4, &m.docs);
            }
            class(t, &format!("class {name}({})", n.spell("enum.Enum", &[])), &ty.docs, &body);
        } else {
            fields(&mut body, n, id);
            class(t, &dataclass(n, id, name, base.as_deref()), &ty.docs, &body);
        }
    }
}
