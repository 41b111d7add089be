//! The tables of types and methods. sdk/python/rpcnet/table.py reads them.

use std::collections::HashMap;

use super::names::{Names, distinct};
use super::quoted;
use crate::description;
use crate::model::{Collection, Id, Kind, Method};

/// table.VERSION of the package.
const VERSION: u32 = 1;

/// For each type that is used: its row.
fn rows(n: &Names) -> HashMap<Id, usize> {
    n.s.order.iter().enumerate().map(|(row, &id)| (id, row)).collect()
}

/// What makes the objects of a type, if the type alone does not say that.
fn maker(n: &Names, id: Id) -> Option<String> {
    if let Some(variants) = n.variants.get(&id) {
        return Some(format!("({}, {})", n.classes[&id], variants.join(", ")));
    }
    n.classes.get(&id).cloned().or_else(|| match n.s.types[id].kind {
        Kind::Form(form) => Some(quoted(form.name)),
        Kind::Items(Collection::Set, _) => Some(quoted("set")),
        Kind::Option(item) if n.has_none(item) => Some(quoted("some")),
        Kind::Enum(_) => Some(quoted("result")),
        _ => None,
    })
}

pub fn types(t: &mut String, n: &Names) {
    line!(t, "\n\n_types = _table.Types({VERSION}, {}, {}, {{", quoted(n.s.codec.name()), n.s.order.len());
    for (row, &id) in n.s.order.iter().enumerate() {
        maker(n, id).into_iter().for_each(|maker| line!(t, "    {row}: {maker},"));
    }
    line!(t, "}}, {})", quoted(&description::of_types(n.s, &n.s.order)));
    line!(t, "encode = _types.encode\ndecode = _types.decode");
}

/// The name of each method in Python. A client has the reserved ones for itself.
pub fn method_names(n: &Names) -> Vec<String> {
    let wanted = n.s.methods.iter().map(|m| m.rust_name.trim_start_matches("r#").to_string());
    distinct(wanted, &["client", "close"])
}

fn method(n: &Names, m: &Method, attribute: &str, rows: &HashMap<Id, usize>) -> String {
    let mut words = vec![quoted(&format!("{}.{}", n.s.name, m.rust_name)), quoted(attribute)];
    let parts = [("request", m.request), ("response", m.response), ("error", m.error)];
    words.extend(parts.map(|(name, id)| format!("{name}={}", rows[&id])));
    let flags = [
        ("takes_stream", m.takes_stream),
        ("gives_stream", m.gives_stream),
        ("in_result", m.result.is_some()),
        ("idempotent", m.idempotent),
    ];
    words.extend(flags.iter().filter(|(_, set)| *set).map(|(name, _)| format!("{name}=True")));
    format!("    _table.Method(_types, {}),", words.join(", "))
}

pub fn methods(t: &mut String, n: &Names) {
    let rows = rows(n);
    line!(t, "\n_methods = (");
    n.s.methods.iter().zip(method_names(n)).for_each(|(m, name)| line!(t, "{}", method(n, m, &name, &rows)));
    line!(t, ")");
}
