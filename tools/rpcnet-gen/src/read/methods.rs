//! The methods of the trait.

use proc_macro2::Span;
use syn::ext::IdentExt;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::{
    FnArg, GenericArgument, ItemTrait, PathArguments, Result, ReturnType, Token, TraitItem, TraitItemFn, Type,
    TypeParamBound,
};

use super::types::{arguments, Types};
use super::{attributes, refuse};
use crate::model::{Codec, Method, Service};
use crate::names::{snake, Scope};

const FORM: &str = "async fn NAME(&self, request: REQUEST) -> Result<RESPONSE, ERROR>";

/// What `write` makes of a method's name.
const FORMS: [&str; 16] = [
    "*",
    "struct *_answer",
    "*_done",
    "*_start",
    "*_reply",
    "*_fail",
    "*_open",
    "*_next",
    "*_write",
    "*_send",
    "*_send_error",
    "*_method",
    "*_deliver",
    "*_received",
    "*_ended",
    "*_cancelled",
];

fn item_of(bounds: &Punctuated<TypeParamBound, Token![+]>) -> Option<&Type> {
    bounds.iter().find_map(|bound| {
        let TypeParamBound::Trait(bound) = bound else { return None };
        let stream = bound.path.segments.last().filter(|last| last.ident == "Stream")?;
        let PathArguments::AngleBracketed(given) = &stream.arguments else { return None };
        match given.args.first()? {
            GenericArgument::AssocType(item) => Some(&item.ty),
            _ => None,
        }
    })
}

/// The name and the arguments of a type such as std::pin::Pin<T>.
fn outer(ty: &Type) -> Option<(String, Vec<&Type>)> {
    let Type::Path(path) = ty else { return None };
    path.path.segments.last().map(|last| (last.ident.to_string(), arguments(last)))
}

/// Whether a type is the first parameter of an alias.
fn is_parameter(ty: &Type, alias: &syn::ItemType) -> bool {
    alias.generics.type_params().next().zip(outer(ty)).is_some_and(|(param, (name, _))| param.ident == name)
}

/// The item of a stream, in any of the usual spellings. None: this is no stream.
fn stream_item<'a>(ty: &'a Type, types: &Types<'a>) -> Option<&'a Type> {
    match types.unaliased(ty) {
        Type::ImplTrait(opaque) => item_of(&opaque.bounds),
        other => match outer(other)? {
            (name, inner) if name == "Pin" => match outer(inner.first()?)?.1.first()? {
                Type::TraitObject(object) => item_of(&object.bounds),
                _ => None,
            },
            (name, inner) if name == "BoxStream" => inner.first().copied(),
            // type Items<T> = Pin<Box<dyn Stream<Item = T>>>
            (name, inner) => {
                let alias = types
                    .alias(&name)
                    .filter(|alias| outer(&alias.ty).is_none_or(|(next, _)| types.alias(&next).is_none()))?;
                let item = stream_item(&alias.ty, types)?;
                inner.first().copied().filter(|_| is_parameter(item, alias))
            }
        },
    }
}

/// The two sides of a Result. An alias such as `type Result<T> = std::result::Result<T, E>` is followed.
fn result_sides<'a>(ty: &'a Type, types: &Types<'a>) -> Option<(&'a Type, &'a Type)> {
    let (name, given) = outer(types.unaliased(ty))?;
    match (&given[..], types.alias(&name)) {
        (&[ok, error], _) if name == "Result" => Some((ok, error)),
        (&[ok], Some(alias)) => match outer(&alias.ty)? {
            (name, sides) if name == "Result" && sides.len() == 2 && is_parameter(sides[0], alias) => {
                Some((ok, sides[1]))
            }
            _ => None,
        },
        _ => None,
    }
}

fn method<'a>(f: &'a TraitItemFn, name: String, field: String, types: &mut Types<'a>) -> Result<Method> {
    let sig = &f.sig;
    if sig.asyncness.is_none() || sig.receiver().is_none() || !sig.generics.params.is_empty() {
        return refuse(sig, format!("a method has the form {FORM}"));
    }
    if let Some(extra) = sig.inputs.iter().nth(2) {
        return refuse(extra, "a method takes one request: put its parts into a struct");
    }
    let ReturnType::Type(_, returned) = &sig.output else {
        return refuse(sig, "a method returns Result<RESPONSE, ERROR>");
    };
    let Some((ok, error)) = result_sides(returned, types) else {
        return refuse(returned, "a method returns Result<RESPONSE, ERROR>");
    };
    let (takes_stream, request) = match sig.inputs.iter().nth(1) {
        Some(FnArg::Typed(given)) => {
            let item = stream_item(&given.ty, types);
            (item.is_some(), types.public(item.unwrap_or(&given.ty))?)
        }
        _ => (false, types.public_unit(sig.span())),
    };
    let (item, error_id) = (stream_item(ok, types), types.public(error)?);
    let sides = item.map_or(takes_stream.then_some((ok, error)), |item| result_sides(item, types));
    let result = sides.map(|(ok, error)| Ok::<_, syn::Error>((types.public(ok)?, types.public(error)?))).transpose()?;
    let response = match result {
        Some((ok, error)) => types.item(&name, ok, error, returned.span()),
        None => types.public(item.unwrap_or(ok))?,
    };
    let idempotent = attributes::has(&f.attrs, "idempotent");
    if idempotent && (takes_stream || item.is_some()) {
        return refuse(&sig.ident, "a method with a stream is never run again, so it cannot be idempotent");
    }
    Ok(Method {
        rust_name: sig.ident.to_string(), // with "r#", as the crate's generator sends it
        field,
        name,
        docs: attributes::docs(&f.attrs),
        idempotent,
        takes_stream,
        gives_stream: item.is_some(),
        request,
        response,
        result,
        error: error_id,
    })
}

pub fn read<'a>(definition: &'a ItemTrait, types: &mut Types<'a>) -> Result<(Vec<Method>, Vec<Span>)> {
    let mut functions: Vec<&TraitItemFn> = Vec::new();
    for item in &definition.items {
        let TraitItem::Fn(f) = item else { return refuse(item, "a service has only methods") };
        if functions.iter().any(|earlier| earlier.sig.ident == f.sig.ident) {
            return refuse(&f.sig.ident, "the service has this method already");
        }
        functions.push(f);
    }
    if functions.is_empty() {
        return refuse(&definition.ident, format!("the service has no method: {FORM}"));
    }
    // Methods get their names before types do: users write those of methods more often.
    let mut fields = Scope::default();
    let plain = functions.iter().map(|f| f.sig.ident.unraw().to_string());
    let names: Vec<_> = plain.map(|name| (types.take_name(&snake(&name), &FORMS), fields.field(&name))).collect();
    let methods = functions.iter().zip(names).map(|(f, (name, field))| method(f, name, field, types));
    Ok((methods.collect::<Result<_>>()?, functions.iter().map(|f| f.sig.ident.span()).collect()))
}

/// In a stream, an item of no bytes means the end.
pub fn check_items(s: &Service, places: &[Span]) -> Result<()> {
    let is_empty = |id: usize| s.codec == Codec::Bincode && s.fixed[id] && s.least_bytes[id] == 0;
    for (m, &place) in s.methods.iter().zip(places) {
        if m.takes_stream && is_empty(m.request) || m.gives_stream && is_empty(m.response) {
            return refuse(
                place,
                "an item of this method has no bytes in bincode, and a stream cannot carry that: give it a field",
            );
        }
    }
    Ok(())
}
