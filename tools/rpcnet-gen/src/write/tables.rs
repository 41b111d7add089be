//! The part of types.c that describes each type. With these tables the library prints a value, and
//! reads and writes MessagePack and JSON.

use super::{quoted, Text};
use crate::model::{Collection, Id, Kind, Member, Service, Style};

fn member(s: &Service, owner: Id, m: &Member) -> String {
    let mut fields = Vec::new();
    fields.extend(m.rust_name.as_ref().map(|name| format!(".name = {}", quoted(name))));
    fields.extend(
        m.wire_name
            .as_ref()
            .filter(|_| m.wire_name != m.rust_name)
            .map(|name| format!(".wire_name = {}", quoted(name))),
    );
    if !m.aliases.is_empty() {
        let list: String = m.aliases.iter().map(|alias| quoted(alias) + ", ").collect();
        fields.push(format!(".aliases = (const char *const[]){{ {list}NULL }}"));
    }
    if let Some(id) = m.ty {
        fields.push(format!(
            ".type = &{}_type, .offset = offsetof({}, {})",
            s.types[id].name,
            s.c_type(owner),
            m.c_name
        ));
    }
    fields.extend(m.optional.then(|| ".optional = true".into()));
    fields.extend(m.own_fields.then(|| ".own_fields = true".into()));
    format!("  {{ {} }},", fields.join(", "))
}

fn kind(kind: &Kind) -> &'static str {
    match kind {
        Kind::Scalar(scalar) => scalar.kind,
        Kind::Form(_) => "FORM",
        Kind::Items(Collection::Seq, _) => "SEQ",
        Kind::Items(Collection::Set, _) => "SET",
        Kind::Items(Collection::Map, _) => "MAP",
        Kind::Array(..) => "ARRAY",
        Kind::Option(_) => "OPTION",
        Kind::Box(_) => "BOX",
        Kind::Record { style: Style::Unit, .. } => "UNIT_STRUCT",
        Kind::Record { style: Style::Tuple, .. } => "TUPLE",
        Kind::Record { style: Style::Named, .. } => "STRUCT",
        Kind::Enum(_) => "ENUM",
    }
}

fn description(t: &mut Text, s: &Service, id: Id) {
    let ty = &s.types[id];
    let (name, c_type) = (&ty.name, s.c_type(id));
    t.line("");
    if !ty.members().is_empty() {
        line!(t, "static const struct rpcnet_member {name}_members[] = {{");
        ty.members().iter().for_each(|m| t.line(&member(s, id, m)));
        t.line("};");
    }
    if ty.public {
        line!(t, "RPCNET_BINCODE_DEFINE({name})");
    }
    line!(t, "{}const struct rpcnet_type {name}_type = {{", if ty.public { "" } else { "static " });
    line!(t, "  .kind = RPCNET_KIND_{},\n  .size = sizeof({c_type}),", kind(&ty.kind));
    if let Some(rust_name) = &ty.rust_name {
        line!(t, "  .name = {},", quoted(rust_name));
    }
    if !ty.members().is_empty() {
        line!(t, "  .count = {},\n  .members = {name}_members,", ty.members().len());
    } else if let [item] = ty.parts()[..] {
        line!(t, "  .item = &{}_type,", s.types[item].name);
    }
    match ty.kind {
        Kind::Array(_, count) => line!(t, "  .count = {count},"),
        Kind::Option(_) => line!(t, "  .item_offset = offsetof({c_type}, value),"),
        Kind::Record { transparent: true, .. } => t.line("  .transparent = true,"),
        Kind::Record { strict: true, .. } => t.line("  .strict = true,"),
        _ => {}
    }
    if ty.binary {
        t.line("  .binary = true,");
    }
    if let Some(pattern) = ty.pattern {
        line!(t, "  .pattern = {},", quoted(pattern));
    }
    if ty.public {
        line!(t, "  RPCNET_BINCODE({name}),\n}};\n");
        line!(
            t,
            "int {name}_print(FILE *file, {}value) {{\n  return rpcnet_print(file, &{name}_type, value);\n}}",
            s.pointer_to(id)
        );
    } else {
        t.line("};");
    }
}

pub fn descriptions(t: &mut Text, s: &Service) {
    t.section("descriptions");
    t.line("");
    for id in s.own_types().filter(|&id| !s.types[id].public) {
        line!(t, "static const struct rpcnet_type {}_type;", s.types[id].name);
    }
    s.own_types().for_each(|id| description(t, s, id));
}
