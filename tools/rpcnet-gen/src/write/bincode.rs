//! The part of types.c that reads and writes bincode: NAME_size, NAME_put and NAME_get for each
//! type. They are made of the pieces in rpcnet/bincode.h.

use super::{declare, Function, Text};
use crate::model::{Id, Kind, Member, Service};

/// The expression for the address of a place, such as "v->name" or "*v".
fn address(place: &str) -> String {
    place.strip_prefix('*').map_or(format!("&{place}"), str::to_string)
}

fn field(m: &Member) -> Option<(Id, String)> {
    m.ty.map(|id| (id, format!("v->{}", m.c_name)))
}

/// Numbers lie in memory as they do in bincode, so an array of them is one copy.
fn is_number(s: &Service, id: Id) -> bool {
    matches!(s.types[id].kind, Kind::Scalar(scalar) if scalar.is_number())
}

fn each(count: impl std::fmt::Display, statement: String) -> String {
    format!("for (size_t i = 0; i < {count}; i++)\n  {statement}")
}

/// A switch with a case for each variant that has a statement.
fn switch(variants: &[Member], statement: impl Fn(&Member) -> Option<String>, default: &str) -> String {
    let cases: String =
        variants.iter().filter_map(|m| Some(format!("case {}:\n  {}\n", m.tag, statement(m)?))).collect();
    format!("switch (v->tag) {{\n{cases}default:\n  {default}\n}}")
}

// ---- size ----

fn size(s: &Service, id: Id, place: &str) -> String {
    match s.types[id].kind {
        _ if s.fixed[id] => s.least_bytes[id].to_string(),
        Kind::Scalar(scalar) if scalar.name == "char" => format!("rpcnet_char_size({place}, wrong)"),
        Kind::Scalar(_) if place.starts_with('*') => format!("8 + ({place}).len"),
        Kind::Scalar(_) => format!("8 + {place}.len"),
        Kind::Form(_) => format!("rpcnet_form_size(&{}_type, {}, wrong)", s.types[id].name, address(place)),
        _ => format!("{}_size({}, wrong)", s.types[id].name, address(place)),
    }
}

fn size_body(s: &Service, id: Id) -> String {
    let sum = |first: usize, additions: String| format!("size_t size = {first};\n{additions}\nreturn size;");
    match &s.types[id].kind {
        _ if s.fixed[id] => format!("return {};", s.least_bytes[id]),
        Kind::Scalar(_) | Kind::Form(_) => format!("return {};", size(s, id, "*v")),
        Kind::Items(_, item) if s.fixed[*item] => format!("return 8 + v->len * {};", s.least_bytes[*item]),
        Kind::Items(_, item) => sum(8, each("v->len", format!("size += {};", size(s, *item, "v->items[i]")))),
        Kind::Array(item, count) => sum(0, each(count, format!("size += {};", size(s, *item, "v->items[i]")))),
        Kind::Option(item) => format!("return v->some ? 1 + {} : 1;", size(s, *item, "v->value")),
        Kind::Box(item) => format!("*wrong |= *v == NULL;\nreturn *v != NULL ? {} : 0;", size(s, *item, "**v")),
        Kind::Record { fields, .. } => {
            let (fixed, others): (Vec<_>, Vec<_>) = fields.iter().filter_map(field).partition(|(id, _)| s.fixed[*id]);
            let additions: Vec<_> =
                others.iter().map(|(id, place)| format!("size += {};", size(s, *id, place))).collect();
            sum(fixed.iter().map(|(id, _)| s.least_bytes[*id]).sum(), additions.join("\n"))
        }
        Kind::Enum(variants) => {
            let returned = |m: &Member| {
                Some(field(m).map_or("return 4;".into(), |(id, place)| format!("return 4 + {};", size(s, id, &place))))
            };
            switch(variants, returned, "*wrong = true;\n  return 0;")
        }
    }
}

// ---- put ----

/// The expression that writes a value, and gives the end of its bytes.
fn put(s: &Service, id: Id, place: &str) -> String {
    match s.types[id].kind {
        Kind::Scalar(scalar) if scalar.name == "unit" => "p".into(),
        Kind::Scalar(scalar) => format!("rpcnet_put_{}(p, {place})", scalar.name),
        Kind::Form(_) => format!("rpcnet_form_put(p, &{}_type, {})", s.types[id].name, address(place)),
        _ => format!("{}_put(p, {})", s.types[id].name, address(place)),
    }
}

/// A statement that writes a value; none for ().
fn put_step(s: &Service, id: Id, place: &str) -> Option<String> {
    Some(put(s, id, place)).filter(|call| call != "p").map(|call| format!("p = {call};"))
}

fn put_items(s: &Service, item: Id, count: &str) -> String {
    match put_step(s, item, "v->items[i]") {
        _ if is_number(s, item) => format!("return rpcnet_put_raw(p, v->items, {count} * sizeof(v->items[0]));"),
        Some(step) => each(count, step) + "\nreturn p;",
        None => "return p;".into(),
    }
}

fn put_body(s: &Service, id: Id) -> String {
    match &s.types[id].kind {
        Kind::Scalar(_) | Kind::Form(_) => format!("return {};", put(s, id, "*v")),
        Kind::Items(_, item) => format!("p = rpcnet_put_u64(p, v->len);\n{}", put_items(s, *item, "v->len")),
        Kind::Array(item, count) if s.types[id].binary => {
            format!("p = rpcnet_put_u64(p, {count});\n{}", put_items(s, *item, &count.to_string()))
        }
        Kind::Array(item, count) => put_items(s, *item, &count.to_string()),
        Kind::Option(item) => {
            format!("p = rpcnet_put_bool(p, v->some);\nreturn v->some ? {} : p;", put(s, *item, "v->value"))
                .replace("v->some ? p : p", "p")
        }
        Kind::Box(item) => format!("return {};", put(s, *item, "**v")),
        Kind::Record { fields, .. } => {
            let steps = fields.iter().filter_map(field).filter_map(|(id, place)| put_step(s, id, &place));
            steps.map(|step| step + "\n").collect::<String>() + "return p;"
        }
        Kind::Enum(_) if s.types[id].parts().is_empty() => "return rpcnet_put_u32(p, v->tag);".into(),
        Kind::Enum(variants) => {
            let returned = |m: &Member| field(m).map(|(id, place)| format!("return {};", put(s, id, &place)));
            format!("p = rpcnet_put_u32(p, v->tag);\n{}", switch(variants, returned, "return p;"))
        }
    }
}

// ---- get ----

fn get(s: &Service, id: Id, place: &str) -> String {
    match s.types[id].kind {
        Kind::Scalar(scalar) if scalar.name == "unit" => format!("{place} = (struct rpcnet_unit){{ 0 }};"),
        Kind::Scalar(scalar) => format!("{place} = rpcnet_get_{}(r);", scalar.name),
        Kind::Form(_) => format!("rpcnet_form_get(r, &{}_type, {});", s.types[id].name, address(place)),
        _ => format!("{}_get(r, {});", s.types[id].name, address(place)),
    }
}

fn get_items(s: &Service, item: Id, items: &str, count: &str) -> String {
    if is_number(s, item) {
        return format!("rpcnet_get_copy(r, {items}, {count} * sizeof({items}[0]));");
    }
    each(count, get(s, item, &format!("{items}[i]")))
}

fn get_enum(s: &Service, id: Id, variants: &[Member]) -> String {
    let ty = &s.types[id];
    let refusal = format!(
        "rpcnet_reader_fail(r, \"{} has no variant with this tag\");",
        ty.rust_name.as_deref().unwrap_or("the enum")
    );
    if variants.is_empty() {
        return refusal;
    }
    let tag = format!("v->tag = rpcnet_get_u32(r);\nif ((uint32_t)v->tag >= {})\n  {refusal}", variants.len());
    if ty.parts().is_empty() {
        return tag;
    }
    format!("{tag}\n{}", switch(variants, |m| field(m).map(|(id, place)| get(s, id, &place) + "\n  break;"), "break;"))
}

fn get_body(s: &Service, id: Id) -> String {
    let pointer = |item: Id, name: &str| declare(&declare(&s.c_type(item), "*"), name);
    let body = match &s.types[id].kind {
        Kind::Scalar(_) | Kind::Form(_) => get(s, id, "*v"),
        Kind::Items(_, item) => format!(
            "size_t len;\n{} = rpcnet_get_items(r, &len, {}, sizeof(*items));\n{}\nv->items = items;\nv->len = len;",
            pointer(*item, "items"),
            s.least_bytes[*item],
            get_items(s, *item, "items", "len")
        ),
        Kind::Array(item, count) if s.types[id].binary => {
            format!("rpcnet_get_length(r, {count});\n{}", get_items(s, *item, "v->items", &count.to_string()))
        }
        Kind::Array(item, count) if *count > 0 => get_items(s, *item, "v->items", &count.to_string()),
        Kind::Option(item) => format!(
            "v->some = rpcnet_get_bool(r);\nif (v->some)\n  {}\nelse\n  memset(&v->value, 0, sizeof(v->value));",
            get(s, *item, "v->value")
        ),
        Kind::Box(item) => {
            format!(
                "{} = rpcnet_get_memory(r, 1, sizeof(*item));\nif (item != NULL)\n  {}\n*v = item;",
                pointer(*item, "item"),
                get(s, *item, "*item")
            )
        }
        Kind::Record { fields, .. } if !fields.is_empty() => {
            fields.iter().filter_map(field).map(|(id, place)| get(s, id, &place)).collect::<Vec<_>>().join("\n")
        }
        Kind::Enum(variants) => get_enum(s, id, variants),
        _ => "v->unused = 0;".into(),
    };
    if s.types[id].recursive {
        format!("if (!rpcnet_get_enter(r))\n  return;\n{body}\nrpcnet_get_leave(r);")
    } else {
        body
    }
}

// ---- functions ----

/// Marks the parameters that the body does not use.
fn function(head: String, parameters: &[&str], body: String) -> Function {
    let words: Vec<_> = body.split(|c: char| !c.is_alphanumeric() && !"_>.".contains(c)).collect();
    let unused: String =
        parameters.iter().filter(|name| !words.contains(name)).map(|name| format!("(void){name};\n")).collect();
    Function::new(&[], head, unused + &body)
}

fn functions_of(s: &Service, id: Id) -> Vec<Function> {
    let ty = &s.types[id];
    if matches!(ty.kind, Kind::Scalar(_)) && !ty.public {
        return Vec::new();
    }
    let (name, from, to) = (&ty.name, s.pointer_to(id), declare(&s.c_type(id), "*"));
    let size = function(format!("static size_t {name}_size({from}v, bool *wrong)"), &["v", "wrong"], size_body(s, id));
    let put = function(format!("static uint8_t *{name}_put(uint8_t *restrict p, {from}v)"), &["v"], put_body(s, id));
    let get = function(
        format!("static void {name}_get(struct rpcnet_reader *restrict r, {to}v)"),
        &["r", "v"],
        get_body(s, id),
    );
    (ty.public || !s.fixed[id]).then_some(size).into_iter().chain([put, get]).collect()
}

pub fn functions(t: &mut Text, s: &Service) {
    t.section("bincode");
    // Only a pointer can lead to a type that comes later.
    let mut needed = vec![false; s.types.len()];
    for id in s.own_types() {
        let comes_later = needed[id];
        s.types[id].parts().into_iter().for_each(|part| needed[part] = true);
        if !comes_later {
            continue;
        }
        let heads: String = functions_of(s, id).iter().map(|f| format!("\n{};", f.head)).collect();
        if !heads.is_empty() {
            t.line(&heads);
        }
    }
    s.own_types().flat_map(|id| functions_of(s, id)).for_each(|f| f.define(t));
}
