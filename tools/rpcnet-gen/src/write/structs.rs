//! types.h: a struct for each type.

use super::{declare, Text};
use crate::model::{Id, Kind, Member, Service, Type};

fn fields(t: &mut Text, s: &Service, members: &[Member], indent: usize, with_docs: bool) {
    for m in members {
        let Some(id) = m.ty else { continue };
        t.comment(indent, if with_docs { &m.docs } else { &[] });
        line!(t, "{:indent$}{};", "", declare(&s.c_type(id), &m.c_name));
    }
}

fn tags(t: &mut Text, ty: &Type) {
    line!(t, "enum {}_tag {{", ty.name);
    for variant in ty.members() {
        t.comment(2, &variant.docs);
        line!(t, "  {},", variant.tag);
    }
    t.line("};\n");
}

fn definition(t: &mut Text, s: &Service, id: Id) {
    let ty = &s.types[id];
    t.line("");
    if matches!(&ty.kind, Kind::Enum(variants) if !variants.is_empty()) {
        tags(t, ty);
    }
    t.comment(0, &ty.docs);
    line!(t, "struct {} {{", ty.name);
    match &ty.kind {
        Kind::Items(_, item) => line!(t, "  {}items;\n  size_t len;", s.pointer_to(*item)),
        Kind::Array(item, count) if *count > 0 => line!(t, "  {}[{count}];", declare(&s.c_type(*item), "items")),
        Kind::Option(item) => line!(t, "  bool some;\n  {};", declare(&s.c_type(*item), "value")),
        Kind::Record { fields: members, .. } if !members.is_empty() => fields(t, s, members, 2, true),
        Kind::Enum(variants) if variants.is_empty() => t.line("  uint32_t tag; /* no value is valid */"),
        Kind::Enum(variants) => {
            line!(t, "  enum {}_tag tag;", ty.name);
            if !ty.parts().is_empty() {
                t.line("  union {");
                fields(t, s, variants, 4, false);
                t.line("  };");
            }
        }
        _ => t.line("  char unused; /* C has no empty struct */"),
    }
    t.line("};");
}

pub fn header(s: &Service) -> Text {
    Text::header(
        s,
        "types",
        "its types; rpcnet/codec.h explains them",
        "#include <stdbool.h>\n\n#include <rpcnet/codec.h>",
        |t| {
            let is_struct = |id: &Id| !matches!(s.types[*id].kind, Kind::Scalar(_) | Kind::Box(_));
            // C takes "const struct NAME *" in a struct as a declaration, so no list of names comes first.
            for id in s.own_types().filter(is_struct) {
                definition(t, s, id);
            }
            let public = || s.own_types().filter(|&id| s.types[id].public);
            t.line("\n/* Print a value as Rust's {:?} does, and a newline. Return RPCNET_OK or RPCNET_ERROR. */");
            for id in public() {
                line!(t, "int {}_print(FILE *file, {}value);", s.types[id].name, s.pointer_to(id));
            }
            t.line("\n/* For rpcnet_encode, rpcnet_decode and rpcnet_format. */");
            for id in public() {
                line!(t, "extern const struct rpcnet_type {}_type;", s.types[id].name);
            }
        },
    )
}
