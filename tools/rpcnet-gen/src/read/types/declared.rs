//! The structs, enums and aliases that the file declares.

use std::rc::Rc;

use syn::ext::IdentExt;
use syn::spanned::Spanned;
use syn::{Attribute, Error, Fields, Generics, Ident, Item, ItemEnum, ItemImpl, Path, Result};

use super::written::{Env, Param, bind};
use super::{Types, Written};
use crate::model::{Id, Kind, Member, Style};
use crate::names::{Scope, snake};
use crate::read::attributes::{self, Serde};
use crate::read::paths::{ModuleId, Space, Target};
use crate::read::refuse;

fn head(item: &Item) -> Option<(&Ident, &Generics, &[Attribute])> {
    match item {
        Item::Struct(i) => Some((&i.ident, &i.generics, &i.attrs)),
        Item::Enum(i) => Some((&i.ident, &i.generics, &i.attrs)),
        Item::Type(i) => Some((&i.ident, &i.generics, &i.attrs)),
        _ => None,
    }
}

impl<'a> Types<'a> {
    /// Each item of the file and its module. Those at the top come first.
    fn items(&self) -> impl Iterator<Item = (ModuleId, &'a Item)> + use<'a> {
        self.paths.modules.iter().enumerate().flat_map(|(id, module)| module.items.iter().map(move |item| (id, item)))
    }

    /// Finds the types that have an `impl Serialize` or an `impl Deserialize`.
    pub(super) fn refuse_own_serde(&mut self) {
        for (module, item) in self.items() {
            let Item::Impl(ItemImpl { trait_: Some((_, path, _)), self_ty, .. }) = item else { continue };
            let is_serde = match self.paths.resolve(module, path, Space::Types) {
                Ok(Target::Foreign(names) | Target::Elsewhere(names)) => {
                    names.last().is_some_and(|last| last == "Serialize" || last == "Deserialize")
                }
                _ => false,
            };
            if let (true, Ok((_, Some(Target::Item(_, owner))))) =
                (is_serde, self.expand(&Written::new(self_ty, module)))
            {
                let why = "C cannot follow code that is written by hand: derive this";
                self.refused.entry(owner).or_insert(Error::new(path.span(), why));
            }
        }
        self.paths.take_assumption();
    }

    /// Adds the types that no method uses. Programs may still want to store them. Returns a warning for
    /// each that cannot be generated.
    pub fn add_declared(&mut self) -> Vec<Error> {
        let mut warnings = Vec::new();
        for (module, item) in self.items() {
            let Some((ident, generics, attrs)) = head(item) else { continue };
            let has_serde = attributes::derives(attrs, "Serialize") || attributes::derives(attrs, "Deserialize");
            if !has_serde || generics.type_params().next().is_some() || self.paths.modules[module].conditional {
                continue;
            }
            let path = Path::from(ident.clone());
            let result = self.attempt(|types| {
                types.paths.resolve(module, &path, Space::Types)?; // refuses a name that comes twice
                types.declaration(&path, module, item, Vec::new())
            });
            if let Err(why) = result {
                warnings.push(Error::new(why.span(), format!("{ident} is left out, and no method uses it: {why}")));
            }
        }
        warnings
    }

    pub(super) fn declaration(&mut self, used: &Path, module: ModuleId, item: &'a Item, args: Vec<Id>) -> Result<Id> {
        if let Some(why) = self.refused.get(&std::ptr::from_ref(item)) {
            return Err(why.clone());
        }
        let (ident, generics, _) = head(item).expect("only types are declared");
        let mut env = bind(used, generics, module, args.iter().copied().map(Param::Read).collect())?;
        let mut args = args;
        for param in generics.type_params().skip(args.len()) {
            let name = param.ident.unraw().to_string();
            let Some(Param::Unread(default, _)) = env.params.remove(&name) else { continue };
            args.push(self.read(&default)?);
            env.params.insert(name, Param::Read(args[args.len() - 1]));
        }
        let key = (format!("{module} {}", ident.unraw()), args);
        if let Some(&id) = self.known.get(&key) {
            return Ok(id);
        }
        let is_generic = !key.1.is_empty();
        // Without this, each unused type that leads here would take the whole way again.
        self.declare(item, env, key)
            .inspect_err(|why| self.refused.extend((!is_generic).then(|| (item as _, why.clone()))))
    }

    fn declare(&mut self, item: &'a Item, mut env: Env<'a>, key: (String, Vec<Id>)) -> Result<Id> {
        if let Item::Type(alias) = item {
            let id = self.read(&Written { ty: &alias.ty, env: Rc::new(env) })?;
            self.known.insert(key, id);
            return Ok(id);
        }
        let (ident, _, attrs) = head(item).expect("only types are declared");
        let rust_name = ident.unraw().to_string();
        let words: Vec<_> =
            self.paths.modules[env.module].path.iter().chain([&rust_name]).map(|word| snake(word)).collect();
        let id = self.add(&self.name_of(self.short(&words.join("_")), &key.1), Kind::Enum(Vec::new()), ident.span());
        self.known.insert(key, id);
        env.params.insert("Self".into(), Param::Read(id));
        let (serde, env) = (Serde::of(attrs)?, Rc::new(env));
        if let Some(with) = serde.with {
            return Err(attributes::refuse_with(with.place));
        }
        let (kind, default_idx) = match item {
            Item::Enum(e) => (
                self.variants(id, e, &serde, &env)?,
                e.variants.iter().position(|v| attributes::has(&v.attrs, "default")),
            ),
            Item::Struct(s) => (self.record(&s.fields, &serde, &env)?, Some(0)),
            _ => unreachable!("aliases have returned"),
        };
        self.derived_default.extend(default_idx.filter(|_| attributes::derives(attrs, "Default")).map(|idx| (id, idx)));
        self.defaults.extend(serde.default.then_some((id, ident.span())));
        let ty = &mut self.all[id];
        (ty.kind, ty.rust_name, ty.docs, ty.public) = (kind, Some(rust_name), attributes::docs(attrs), true);
        Ok(id)
    }

    fn record(&mut self, given: &'a Fields, outer: &Serde, env: &Rc<Env<'a>>) -> Result<Kind> {
        let style = match given {
            Fields::Named(_) => Style::Named,
            Fields::Unnamed(_) => Style::Tuple,
            Fields::Unit => Style::Unit,
        };
        let is_newtype = style == Style::Tuple && given.len() == 1;
        let (mut fields, mut names) = (Vec::new(), Scope::default());
        for (i, field) in given.iter().enumerate() {
            let serde = Serde::of(&field.attrs)?;
            if serde.skip && !is_newtype {
                continue;
            }
            let ty = self.read_field(&Written { ty: &field.ty, env: env.clone() }, serde.with.as_ref())?;
            self.defaults.extend(serde.default.then_some((ty, field.ty.span())));
            let rust_name = field.ident.as_ref().map(|ident| ident.unraw().to_string());
            fields.push(Member {
                c_name: rust_name.as_ref().map_or_else(
                    || if is_newtype { "value".into() } else { format!("_{i}") },
                    |name| names.field(name),
                ),
                wire_name: serde
                    .rename
                    .or_else(|| Some(attributes::rename_field(rust_name.as_ref()?, outer.rename_all.as_ref()?))),
                rust_name,
                aliases: serde.aliases,
                ty: Some(ty),
                optional: serde.default || outer.default,
                docs: attributes::docs(&field.attrs),
                ..Member::default()
            });
        }
        if outer.transparent && fields.len() != 1 {
            return refuse(given, "serde's transparent needs exactly one field");
        }
        Ok(Kind::Record { style, fields, transparent: is_newtype || outer.transparent, strict: outer.strict })
    }

    fn variants(&mut self, id: Id, given: &'a ItemEnum, outer: &Serde, env: &Rc<Env<'a>>) -> Result<Kind> {
        let (mut variants, mut names) = (Vec::new(), Scope::default());
        names.field("tag");
        for variant in &given.variants {
            let (serde, rust_name) = (Serde::of(&variant.attrs)?, variant.ident.unraw().to_string());
            let only = variant.fields.iter().next().filter(|field| variant.fields.len() == 1 && field.ident.is_none());
            if serde.skip || only.map_or(Ok(false), |field| Serde::of(&field.attrs).map(|serde| serde.skip))? {
                return refuse(
                    &variant.ident,
                    "serde's skip is not supported on a variant, or on its only field: the two directions would differ",
                );
            }
            if let (Some(with), None) = (&serde.with, only) {
                return Err(attributes::refuse_with(with.place));
            }
            let ty = match (&variant.fields, only) {
                (Fields::Unit, _) => None,
                (_, Some(field)) => {
                    let with = Serde::of(&field.attrs)?.with;
                    let written = Written { ty: &field.ty, env: env.clone() };
                    Some(self.read_field(&written, serde.with.as_ref().or(with.as_ref()))?)
                }
                (fields, None) => {
                    let rules = Serde {
                        rename_all: serde.rename_all.or(outer.rename_all_fields.clone()),
                        strict: outer.strict,
                        ..Serde::default()
                    };
                    let kind = self.record(fields, &rules, env)?;
                    let own = self.add(
                        &format!("{}_{}", self.short(&self.all[id].name), snake(&rust_name)),
                        kind,
                        variant.span(),
                    );
                    self.all[own].rust_name = Some(rust_name.clone());
                    Some(own)
                }
            };
            variants.push(Member {
                c_name: names.field(&rust_name),
                tag: self.tag(id, &rust_name),
                wire_name: serde
                    .rename
                    .or_else(|| Some(attributes::rename_variant(&rust_name, outer.rename_all.as_ref()?))),
                rust_name: Some(rust_name),
                aliases: serde.aliases,
                ty,
                optional: false,
                own_fields: ty.is_some() && only.is_none(),
                docs: attributes::docs(&variant.attrs),
            });
        }
        Ok(Kind::Enum(variants))
    }
}
