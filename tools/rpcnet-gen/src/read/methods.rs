//! The methods of the trait.

use std::collections::HashSet;

use proc_macro2::Span;
use syn::ext::IdentExt;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::{
    FnArg, GenericArgument, ItemTrait, PathArguments, Result, ReturnType, Token, TraitItem, TraitItemFn, Type,
    TypeParamBound,
};

use super::known::Known;
use super::paths::{ModuleId, Target};
use super::types::{Types, Written};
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

/// The item of the bound that is a Stream.
fn item_of<'a>(bounds: &'a Punctuated<TypeParamBound, Token![+]>, at: &Written<'a>) -> Option<Written<'a>> {
    bounds.iter().find_map(|bound| {
        let TypeParamBound::Trait(bound) = bound else { return None };
        let stream = bound.path.segments.last().filter(|last| last.ident == "Stream")?;
        let PathArguments::AngleBracketed(given) = &stream.arguments else { return None };
        match given.args.first()? {
            GenericArgument::AssocType(item) => Some(at.inner(&item.ty)),
            _ => None,
        }
    })
}

/// The first argument of a type of another crate that has this name. Several crates offer each of them.
fn inside<'a>(name: &str, ty: &Written<'a>, types: &Types<'a>) -> Option<Written<'a>> {
    let (at, Some(Target::Foreign(path))) = types.expand(ty).ok()? else { return None };
    at.arguments().into_iter().next().filter(|_| path.last().is_some_and(|last| last == name))
}

/// The item of a stream, in any of the usual spellings. None: this is no stream.
fn stream_item<'a>(ty: &Written<'a>, types: &Types<'a>) -> Option<Written<'a>> {
    let boxed = inside("Pin", ty, types).and_then(|pointer| inside("Box", &pointer, types));
    let (at, _) = types.expand(boxed.as_ref().unwrap_or(ty)).ok()?;
    match at.ty {
        Type::ImplTrait(opaque) => item_of(&opaque.bounds, &at),
        Type::TraitObject(object) if boxed.is_some() => item_of(&object.bounds, &at),
        _ => inside("BoxStream", ty, types),
    }
}

/// The two sides of a Result. An alias such as `type Result<T> = std::result::Result<T, E>` is followed.
fn result_sides<'a>(ty: &Written<'a>, types: &Types<'a>) -> Option<[Written<'a>; 2]> {
    let (at, known) = types.known(ty).ok()??;
    at.arguments().try_into().ok().filter(|_| known == Known::Result)
}

/// The same for what a method returns. That is always a Result, so the name is enough, wherever it is from.
fn returned_sides<'a>(ty: &Written<'a>, types: &Types<'a>) -> Result<[Written<'a>; 2]> {
    let is_result = ty.path().and_then(|path| path.segments.last()).is_some_and(|last| last.ident == "Result");
    if let Some(sides) = result_sides(ty, types).or_else(|| ty.arguments().try_into().ok().filter(|_| is_result)) {
        return Ok(sides);
    }
    match types.expand(ty)? {
        (_, Some(target @ (Target::Foreign(_) | Target::Elsewhere(_)))) if is_result => {
            let path = types.paths.describe(&target);
            refuse(ty.ty, format!("the error of this {path} is not in the file: write Result<RESPONSE, ERROR>"))
        }
        _ => refuse(ty.ty, "a method returns Result<RESPONSE, ERROR>"),
    }
}

fn method<'a>(
    f: &'a TraitItemFn,
    module: ModuleId,
    name: String,
    field: String,
    types: &mut Types<'a>,
) -> Result<Method> {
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
    let [ok, error] = returned_sides(&Written::new(returned, module), types)?;
    let (takes_stream, request) = match sig.inputs.iter().nth(1) {
        Some(FnArg::Typed(given)) => {
            let given = Written::new(&given.ty, module);
            let item = stream_item(&given, types);
            (item.is_some(), types.public(&item.unwrap_or(given))?)
        }
        _ => (false, types.public_unit(sig.span())),
    };
    let (item, error_id) = (stream_item(&ok, types), types.public(&error)?);
    let sides = item.as_ref().map_or(takes_stream.then(|| [ok.clone(), error]), |item| result_sides(item, types));
    let result =
        sides.map(|[ok, error]| Ok::<_, syn::Error>((types.public(&ok)?, types.public(&error)?))).transpose()?;
    let response = match result {
        Some((ok, error)) => types.item(&name, ok, error, returned.span()),
        None => types.public(item.as_ref().unwrap_or(&ok))?,
    };
    let idempotent = attributes::has(&f.attrs, "idempotent");
    if idempotent && (takes_stream || item.is_some()) {
        return refuse(&sig.ident, "a stream cannot be idempotent here: only a client or a route can mark it");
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

pub fn read<'a>(
    definition: &'a ItemTrait,
    module: ModuleId,
    types: &mut Types<'a>,
) -> Result<(Vec<Method>, Vec<Span>)> {
    let mut functions: Vec<&TraitItemFn> = Vec::new();
    let mut taken = HashSet::new();
    for item in &definition.items {
        let TraitItem::Fn(f) = item else { return refuse(item, "a service has only methods") };
        if !taken.insert(f.sig.ident.to_string()) {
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
    let methods = functions.iter().zip(names).map(|(f, (name, field))| method(f, module, name, field, types));
    Ok((methods.collect::<Result<_>>()?, functions.iter().map(|f| f.sig.ident.span()).collect()))
}

/// To the Rust crate, which shares these definitions, an item of no bytes means the end.
pub fn check_items(s: &Service, places: &[Span]) -> Result<()> {
    let is_empty = |id: usize| s.codec == Codec::Bincode && s.fixed[id] && s.least_bytes[id] == 0;
    for (m, &place) in s.methods.iter().zip(places) {
        if m.takes_stream && is_empty(m.request) || m.gives_stream && is_empty(m.response) {
            return refuse(
                place,
                "an item of this method has no bytes in bincode, and the Rust crate cannot carry that: give it a field",
            );
        }
    }
    Ok(())
}
