//! A dataclass for each struct. An enum is an enum.Enum, or a base class with a dataclass for each variant.

use super::names::Names;
use super::{docstring, quoted};
use crate::model::{Collection, Id, Kind, Member};

/// The value of a field that may be left out.
fn default(n: &Names, m: &Member, hidden: &[String]) -> Option<String> {
    let spell = |name: &str| n.spell(name, hidden);
    let factory = |class: &str| Some(format!("{}(default_factory={})", spell("dataclasses.field"), spell(class)));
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
    Some(value.into())
}

/// Returns whether the fields have to be keyword-only, because one without a default follows one with.
fn fields(t: &mut String, n: &Names, id: Id) -> bool {
    let (members, names) = (n.s.types[id].members(), n.attributes(id));
    let defaults: Vec<_> = members.iter().map(|m| m.rust_name.as_ref().and_then(|_| default(n, m, &names))).collect();
    for ((m, name), default) in members.iter().zip(&names).zip(&defaults) {
        let value = default.as_ref().map(|value| format!(" = {value}")).unwrap_or_default();
        line!(t, "    {name}: {}{value}", n.annotation(m.ty.expect("a field has a type"), &names));
        docstring(t, 4, &m.docs);
    }
    !defaults.is_sorted_by_key(Option::is_some)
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
fn dataclass(n: &Names, id: Id, name: &str, base: Option<&str>, by_keyword: bool) -> String {
    let options = match (n.errors.contains(&id), n.hashed.contains(&id)) {
        (true, _) => "eq=False, repr=False",
        (false, true) => "slots=True, unsafe_hash=True",
        (false, false) => "slots=True",
    };
    let base = base.map(|base| format!("({base})")).unwrap_or_default();
    let keyword = if by_keyword { ", kw_only=True" } else { "" };
    format!("@{}({options}{keyword})\nclass {name}{base}", n.spell("dataclasses.dataclass", &[]))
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
        if let Some(value) = m.ty.filter(|_| !m.own_fields) {
            line!(body, "    value: {}", n.annotation(value, &[]));
        }
        let by_keyword = m.ty.filter(|_| m.own_fields).is_some_and(|own| fields(&mut body, n, own));
        class(t, &dataclass(n, id, variant, Some(name), by_keyword), &m.docs, &body);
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
            let by_keyword = fields(&mut body, n, id);
            class(t, &dataclass(n, id, name, base.as_deref(), by_keyword), &ty.docs, &body);
        }
    }
}
