//! From the text of a definition to a `Service`.

mod attributes;
mod methods;
mod types;

use proc_macro2::Span;
use syn::ext::IdentExt;
use syn::spanned::Spanned;
use syn::{Error, File, Item, ItemTrait, Result};

use crate::model::{Codec, Collection, Id, Kind, Service, Type};
use crate::names::snake;
use types::Types;

/// C's stack has to hold a few values.
const VALUE_BYTES_MAX: usize = 1 << 20;

fn refuse<T>(place: impl Spanned, why: impl std::fmt::Display) -> Result<T> {
    Err(Error::new(place.span(), why))
}

fn find_trait(file: &File) -> Result<&ItemTrait> {
    let mut found = file.items.iter().filter_map(|item| match item {
        Item::Trait(t) if attributes::has(&t.attrs, "service") || attributes::has(&t.attrs, "rpc_trait") => Some(t),
        _ => None,
    });
    match (found.next(), found.next()) {
        (None, _) => refuse(Span::call_site(), "no trait has #[rpcnet::service]"),
        (Some(first), Some(second)) => {
            refuse(&second.ident, format!("a file defines one service, and {} is the first", first.ident))
        }
        (Some(only), None) if !only.generics.params.is_empty() => {
            refuse(&only.generics, "a service cannot have type parameters")
        }
        (Some(only), None) => Ok(only),
    }
}

/// Puts each type after those that it holds by value, as C needs it.
struct Sorter<'a> {
    types: &'a [Type],
    places: &'a [Span],
    open: Vec<bool>,
    order: Vec<Id>,
    later: Vec<Id>,
}

impl Sorter<'_> {
    fn visit(&mut self, id: Id) -> Result<()> {
        if self.order.contains(&id) {
            return Ok(());
        }
        if std::mem::replace(&mut self.open[id], true) {
            return refuse(self.places[id], "this type contains itself, so its size has no end: use a Box");
        }
        let ty = &self.types[id];
        if ty.only_points() {
            self.later.extend(ty.parts());
        } else {
            ty.parts().into_iter().try_for_each(|part| self.visit(part))?;
        }
        self.order.push(id);
        Ok(())
    }
}

fn sort(types: &[Type], places: &[Span]) -> Result<Vec<Id>> {
    let later = (0..types.len()).rev().filter(|&id| types[id].public).collect();
    let mut sorter = Sorter { types, places, open: vec![false; types.len()], order: Vec::new(), later };
    while let Some(id) = sorter.later.pop() {
        sorter.visit(id)?;
    }
    Ok(sorter.order)
}

fn reaches_itself(types: &[Type], start: Id) -> bool {
    let (mut seen, mut next) = (vec![false; types.len()], types[start].parts());
    while let Some(id) = next.pop() {
        if !std::mem::replace(&mut seen[id], true) {
            next.extend(types[id].parts());
        }
    }
    seen[start]
}

/// Marks each struct and enum of a circle. With only one, a long circle would overflow C's stack.
fn mark_circles(types: &mut [Type]) {
    for id in 0..types.len() {
        let is_declared = types[id].public && types[id].rust_name.is_some();
        types[id].recursive = is_declared && reaches_itself(types, id);
    }
}

/// Fills in `least_bytes` and `fixed`. A Box may come before its type, so this takes several passes.
fn measure(s: &mut Service, places: &[Span]) -> Result<()> {
    loop {
        let before = s.least_bytes.clone();
        measure_once(s, places)?;
        if s.least_bytes == before {
            return Ok(());
        }
    }
}

fn measure_once(s: &mut Service, places: &[Span]) -> Result<()> {
    let mut c_bytes = vec![0usize; s.types.len()]; // without padding
    for &id in &s.order {
        let parts = s.types[id].parts();
        let sum = |bytes: &[usize]| parts.iter().map(|&part| bytes[part]).sum::<usize>();
        let all_fixed = parts.iter().all(|&part| s.fixed[part]);
        (s.least_bytes[id], s.fixed[id], c_bytes[id]) = match &s.types[id].kind {
            Kind::Scalar(scalar) => (scalar.bytes, !matches!(scalar.name, "char" | "string" | "bytes"), scalar.bytes),
            Kind::Items(..) => (8, false, 16),
            Kind::Array(_, count) => (sum(&s.least_bytes) * count, all_fixed, sum(&c_bytes) * count),
            Kind::Option(_) => (1, false, 1 + sum(&c_bytes)),
            Kind::Box(_) => (sum(&s.least_bytes).min(8), false, 8), // a circle must not grow for ever
            Kind::Record { .. } => (sum(&s.least_bytes), all_fixed, sum(&c_bytes)),
            Kind::Enum(_) => (4, false, 4 + parts.iter().map(|&part| c_bytes[part]).max().unwrap_or(0)),
        };
        c_bytes[id] = c_bytes[id].max(1); // C has no empty struct
        if c_bytes[id] > VALUE_BYTES_MAX {
            return refuse(places[id], "a value of this type takes more than 1 MiB: use a Vec");
        }
    }
    Ok(())
}

fn can_be_json_key(types: &[Type], mut id: Id) -> bool {
    for _ in types {
        match &types[id].kind {
            Kind::Scalar(scalar) => return !matches!(scalar.kind, "UNIT" | "FLOAT" | "BYTES"),
            Kind::Enum(variants) => return variants.iter().all(|variant| variant.ty.is_none()),
            Kind::Box(_) | Kind::Record { transparent: true, .. } => id = types[id].parts()[0],
            _ => break,
        }
    }
    false
}

fn check_json_keys(s: &Service, places: &[Span]) -> Result<()> {
    for &id in &s.order {
        if matches!(s.types[id].kind, Kind::Items(Collection::Map, entry) if !can_be_json_key(&s.types, s.types[entry].parts()[0]))
        {
            return refuse(
                places[id],
                "a key in JSON must be a string, a char, an integer, a bool, or an enum without values",
            );
        }
    }
    Ok(())
}

pub fn service(source: &str, file_name: &str, codec: Codec) -> Result<Service> {
    let file = syn::parse_file(source).map_err(|e| match source.parse::<proc_macro2::TokenStream>() {
        Err(_) => {
            Error::new(e.span(), "a bracket, a string or a comment is not closed here, or this character is not Rust")
        }
        Ok(_) => e,
    })?;
    let definition = find_trait(&file)?;
    let name = definition.ident.unraw().to_string();
    let mut types = Types::new(&file, snake(&name))?;
    let (methods, method_places) = methods::read(definition, &mut types)?;
    types.add_declared()?;
    let (prefix, mut types, places) = types.finish()?;
    mark_circles(&mut types);
    let mut s = Service {
        name,
        prefix,
        file_name: file_name.to_string(),
        docs: attributes::docs(&definition.attrs),
        codec,
        methods,
        order: sort(&types, &places)?,
        least_bytes: vec![0; types.len()],
        fixed: vec![false; types.len()],
        types,
    };
    measure(&mut s, &places)?;
    methods::check_items(&s, &method_places)?;
    if codec == Codec::Json {
        check_json_keys(&s, &places)?;
    }
    Ok(s)
}
