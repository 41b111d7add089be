//! From the text of a definition to a `Service`.

mod attributes;
mod known;
mod layout;
mod methods;
mod paths;
mod types;

use proc_macro2::Span;
use syn::ext::IdentExt;
use syn::spanned::Spanned;
use syn::{Error, File, Item, ItemTrait, Result};

use crate::model::{Codec, Service};
use crate::names::snake;
use crate::source::Note;
use paths::{Module, ModuleId, Paths, TOP};
use types::Types;

fn refuse<T>(place: impl Spanned, why: impl std::fmt::Display) -> Result<T> {
    Err(Error::new(place.span(), why))
}

fn services<'a>(module: &Module<'a>) -> impl Iterator<Item = &'a ItemTrait> {
    module.items.iter().filter_map(|item| match item {
        Item::Trait(t) if attributes::has(&t.attrs, "service") || attributes::has(&t.attrs, "rpc_trait") => Some(t),
        _ => None,
    })
}

/// A service in a module counts only if the top of the file has none.
fn find_trait<'a>(paths: &Paths<'a>) -> Result<(ModuleId, &'a ItemTrait)> {
    let searched = if services(&paths.modules[TOP]).next().is_some() { &paths.modules[..=TOP] } else { &paths.modules };
    let mut found = searched.iter().enumerate().flat_map(|(id, module)| services(module).map(move |t| (id, t)));
    match (found.next(), found.next()) {
        (None, _) => refuse(Span::call_site(), "no trait has #[rpcnet::service]"),
        (Some((_, first)), Some((_, second))) => {
            refuse(&second.ident, format!("a file defines one service, and {} is the first", first.ident))
        }
        (Some((_, only)), None) if !only.generics.params.is_empty() => {
            refuse(&only.generics, "a service cannot have type parameters")
        }
        (Some(only), None) => Ok(only),
    }
}

pub fn service(file: &File, file_name: &str, codec: Codec, warnings: &mut Vec<Note>) -> Result<Service> {
    let paths = Paths::new(file);
    let (module, definition) = find_trait(&paths)?;
    let name = definition.ident.unraw().to_string();
    let mut types = Types::new(&paths, snake(&name), codec);
    let (methods, method_places) = methods::read(definition, module, &mut types)?;
    for item in &definition.items {
        if let syn::TraitItem::Fn(method) = item {
            warnings.extend(attributes::without_effect(&method.attrs).map(Note::from));
        }
    }
    types.settle()?;
    let left_out = types.add_declared();
    warnings.extend(paths.take_assumption().into_iter().chain(left_out).map(Note::from));
    let (prefix, types, layout) = types.finish();
    let sizes = || layout.sizes.iter().map(|size| size.unwrap_or_default());
    let s = Service {
        name,
        prefix,
        file_name: file_name.to_string(),
        docs: attributes::docs(&definition.attrs),
        codec,
        methods,
        types,
        least_bytes: sizes().map(|size| size.least_bytes).collect(),
        fixed: sizes().map(|size| size.fixed).collect(),
        order: layout.order,
    };
    methods::check_items(&s, &method_places)?;
    Ok(s)
}
