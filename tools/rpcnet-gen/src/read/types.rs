//! From Rust's types to those of the model. Each type exists once; one with parameters exists once
//! for each list of arguments.

use std::collections::{HashMap, HashSet};

use proc_macro2::Span;
use syn::ext::IdentExt;
use syn::spanned::Spanned;
use syn::{
    Attribute, Expr, ExprLit, Fields, File, GenericArgument, Generics, Ident, Item, ItemEnum, ItemType, Lit,
    PathArguments, PathSegment, Result,
};

use super::attributes::{self, Serde};
use super::refuse;
use crate::model::{Collection, Id, Kind, Member, Style, Type, SCALARS};
use crate::names::{snake, Scope};

const DEPTH_MAX: usize = 200;
const TYPES_MAX: usize = 20_000;
const NAME_CHARS_MAX: usize = 48; // of a name that is made up of other names

/// What `write` makes of a type's name.
const FORMS: [&str; 11] = [
    "struct *",
    "struct *_tag",
    "*_type",
    "*_print",
    "*_members",
    "*_size",
    "*_put",
    "*_get",
    "*_any_size",
    "*_any_put",
    "*_any_get",
];

/// What the parameters of the declaration that is being read stand for, and Self.
type Bound = HashMap<String, Id>;

pub struct Types<'a> {
    file: &'a File,
    declared: HashMap<String, &'a Item>,
    prefix: String,
    scope: Scope,
    all: Vec<Type>,
    places: Vec<Span>,
    /// By name in Rust, and arguments.
    known: HashMap<(String, Vec<Id>), Id>,
    depth: usize,
    /// Types of the file whose Default is derived, and the index of the variant that it chooses.
    derived_default: HashMap<Id, usize>,
    /// Types whose Default is needed.
    defaults: Vec<(Id, Span)>,
}

pub fn arguments(segment: &PathSegment) -> Vec<&syn::Type> {
    let PathArguments::AngleBracketed(given) = &segment.arguments else { return Vec::new() };
    given.args.iter().filter_map(|arg| if let GenericArgument::Type(ty) = arg { Some(ty) } else { None }).collect()
}

fn head(item: &Item) -> Option<(&Ident, &Generics, &[Attribute])> {
    match item {
        Item::Struct(i) => Some((&i.ident, &i.generics, &i.attrs)),
        Item::Enum(i) => Some((&i.ident, &i.generics, &i.attrs)),
        Item::Type(i) => Some((&i.ident, &i.generics, &i.attrs)),
        _ => None,
    }
}

fn tuple(parts: impl IntoIterator<Item = (String, Id)>, named: bool) -> Kind {
    let field = |(c_name, id): (String, Id)| Member {
        rust_name: named.then(|| c_name.clone()),
        c_name,
        ty: Some(id),
        ..Member::default()
    };
    Kind::Record {
        style: Style::Tuple,
        fields: parts.into_iter().map(field).collect(),
        transparent: false,
        strict: false,
    }
}

impl<'a> Types<'a> {
    pub fn new(file: &'a File, prefix: String) -> Result<Self> {
        let mut declared = HashMap::new();
        for item in &file.items {
            if let Some((ident, ..)) = head(item) {
                if declared.insert(ident.to_string(), item).is_some() {
                    return refuse(ident, "the file has a type of this name already");
                }
            }
            if let Item::Impl(syn::ItemImpl { trait_: Some((_, path, _)), .. }) = item {
                if path.segments.last().is_some_and(|last| last.ident == "Serialize" || last.ident == "Deserialize") {
                    return refuse(path, "C cannot follow code that is written by hand: derive this");
                }
            }
        }
        let mut scope = Scope::with_c_library();
        scope.take(&prefix, &["struct *_service", "*_serve", "*_allow_retries"]);
        let (all, places, known, derived_default, defaults) = Default::default();
        Ok(Types { file, declared, prefix, scope, all, places, known, depth: 0, derived_default, defaults })
    }

    pub fn take_name(&mut self, name: &str, forms: &[&str]) -> String {
        self.scope.take(&format!("{}_{name}", self.prefix), forms)
    }

    pub fn alias(&self, name: &str) -> Option<&'a ItemType> {
        if let Some(Item::Type(alias)) = self.declared.get(name) {
            Some(alias)
        } else {
            None
        }
    }

    /// Follows aliases that have no parameters.
    pub fn unaliased(&self, mut ty: &'a syn::Type) -> &'a syn::Type {
        for _ in 0..DEPTH_MAX {
            let syn::Type::Path(path) = ty else { break };
            let Some(alias) = path.path.get_ident().and_then(|name| self.alias(&name.to_string())) else { break };
            ty = &alias.ty;
        }
        ty
    }

    fn make_public(&mut self, id: Id) -> Id {
        self.all[id].public = true;
        id
    }

    /// Reads a type that a method names.
    pub fn public(&mut self, ty: &syn::Type) -> Result<Id> {
        self.read(ty, &Bound::new()).map(|id| self.make_public(id))
    }

    pub fn public_unit(&mut self, place: Span) -> Id {
        let id = self.scalar("unit", place);
        self.make_public(id)
    }

    /// The Result that is the item of a method's stream. It is named after the method.
    pub fn item(&mut self, method: &str, ok: Id, error: Id, place: Span) -> Id {
        let id = self.result(&format!("{}_item", self.short(method)), ok, error, place);
        self.make_public(id)
    }

    /// Adds the types that no method uses. Programs may still want to store them.
    pub fn add_declared(&mut self) -> Result<()> {
        for (ident, generics, attrs) in self.file.items.iter().filter_map(head) {
            if generics.params.is_empty()
                && (attributes::derives(attrs, "Serialize") || attributes::derives(attrs, "Deserialize"))
            {
                self.declaration(ident, Vec::new())?;
            }
        }
        Ok(())
    }

    /// Returns the prefix, the types, and where each is written.
    pub fn finish(self) -> Result<(String, Vec<Type>, Vec<Span>)> {
        if let Some(&(_, place)) = self.defaults.iter().find(|(id, _)| !self.default_is_zero(*id, &mut HashSet::new()))
        {
            return refuse(place, "serde's default is supported only where it is all zero in C: derive Default, with the first variant as #[default], and use no Box");
        }
        Ok((self.prefix, self.all, self.places))
    }

    fn default_is_zero(&self, id: Id, seen: &mut HashSet<Id>) -> bool {
        let ty = &self.all[id];
        match &ty.kind {
            _ if !seen.insert(id) => true, // the first look decides
            Kind::Scalar(_) | Kind::Items(..) | Kind::Option(_) => true,
            Kind::Box(_) => false,
            Kind::Enum(_) => self.derived_default.get(&id) == Some(&0),
            Kind::Array(..) | Kind::Record { .. } => {
                let derived = ty.rust_name.is_none() || self.derived_default.contains_key(&id);
                derived && ty.parts().into_iter().all(|part| self.default_is_zero(part, seen))
            }
        }
    }

    // ---- adding ----

    /// A name without the prefix: GreetingError of Greeting is greeting_error.
    fn short<'n>(&self, name: &'n str) -> &'n str {
        name.strip_prefix(&format!("{}_", self.prefix)).unwrap_or(name)
    }

    fn add(&mut self, name: &str, kind: Kind, place: Span) -> Id {
        let name = self.take_name(name, &FORMS);
        self.all.push(Type { kind, name, rust_name: None, docs: Vec::new(), public: false, recursive: false });
        self.places.push(place);
        self.all.len() - 1
    }

    /// "vec" of u32 is "vec_u32".
    fn name_of(&self, outer: &str, parts: &[Id]) -> String {
        let inner: String = parts.iter().flat_map(|&id| ["_", self.short(&self.all[id].name)]).collect();
        outer.chars().chain(inner.chars().take(NAME_CHARS_MAX)).collect()
    }

    /// Returns the type of std that has this name and these parts. Adds it if it is new.
    fn built_in(&mut self, outer: &str, parts: &[Id], kind: Kind, place: Span) -> Id {
        let key = (format!("std {outer}"), parts.to_vec());
        if let Some(&id) = self.known.get(&key) {
            return id;
        }
        let id = self.add(&self.name_of(outer, parts), kind, place);
        self.known.insert(key, id);
        id
    }

    fn scalar(&mut self, name: &str, place: Span) -> Id {
        let found = SCALARS.iter().find(|scalar| scalar.name == name).expect("callers name a scalar");
        self.built_in(name, &[], Kind::Scalar(found), place)
    }

    fn seq(&mut self, item: Id, place: Span) -> Id {
        match self.all[item].kind {
            Kind::Scalar(scalar) if scalar.name == "u8" => self.scalar("bytes", place),
            _ => self.built_in("vec", &[item], Kind::Items(Collection::Seq, item), place),
        }
    }

    fn tag(&mut self, id: Id, variant: &str) -> String {
        self.scope.take(&format!("{}_{}", self.all[id].name, snake(variant)).to_uppercase(), &["*"])
    }

    fn result(&mut self, name: &str, ok: Id, error: Id, place: Span) -> Id {
        let id = self.add(name, Kind::Enum(Vec::new()), place);
        let sides = [("Ok", ok), ("Err", error)].map(|(name, ty)| Member {
            rust_name: Some(name.into()),
            c_name: name.to_lowercase(),
            tag: self.tag(id, name),
            ty: Some(ty),
            ..Member::default()
        });
        self.all[id].kind = Kind::Enum(sides.into());
        id
    }

    // ---- types as they are used ----

    fn read(&mut self, ty: &syn::Type, bound: &Bound) -> Result<Id> {
        if self.depth == DEPTH_MAX || self.all.len() > TYPES_MAX {
            return refuse(ty, "this type does not end: it is nested too deep, or makes ever new types");
        }
        self.depth += 1;
        let id = self.read_shape(ty, bound)?;
        self.depth -= 1;
        Ok(id)
    }

    fn read_shape(&mut self, ty: &syn::Type, bound: &Bound) -> Result<Id> {
        let place = ty.span();
        match ty {
            syn::Type::Paren(inner) => self.read(&inner.elem, bound),
            syn::Type::Tuple(t) if t.elems.is_empty() => Ok(self.scalar("unit", place)),
            syn::Type::Tuple(t) => {
                let parts = t.elems.iter().map(|part| self.read(part, bound)).collect::<Result<Vec<_>>>()?;
                let kind = tuple(parts.iter().enumerate().map(|(i, &id)| (format!("_{i}"), id)), false);
                Ok(self.built_in("tuple", &parts, kind, place))
            }
            syn::Type::Array(array) => {
                let count = self.length(&array.len)?;
                let item = if count > 0 { self.read(&array.elem, bound)? } else { self.scalar("unit", place) };
                Ok(self.built_in(&format!("array{count}"), &[item], Kind::Array(item, count), place))
            }
            syn::Type::Path(path) if path.qself.is_none() => self.read_path(&path.path, bound),
            syn::Type::Reference(_) => {
                refuse(ty, "a message owns its data: use String, Vec or Box instead of a reference")
            }
            _ => refuse(ty, "this kind of type cannot be in a message"),
        }
    }

    fn length(&self, expr: &Expr) -> Result<usize> {
        let constant = self.file.items.iter().find_map(|item| match (item, expr) {
            (Item::Const(c), Expr::Path(path)) if path.path.is_ident(&c.ident) => Some(c),
            _ => None,
        });
        constant.map(|c| Serde::of(&c.attrs)).transpose()?; // refuses cfg
        match constant.map_or(expr, |c| &c.expr) {
            Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) => {
                number.base10_parse::<u32>().map(|count| count as usize)
            }
            _ => refuse(expr, "the length of an array must be a number, or a constant of this file that is a number"),
        }
    }

    /// Whether a path can name a type at the top of this file.
    fn is_local(&self, path: &syn::Path) -> bool {
        let Some(parent) = path.segments.iter().rev().nth(1) else { return true };
        let is_own_module = self.file.items.iter().any(|item| matches!(item, Item::Mod(m) if m.ident == parent.ident));
        !is_own_module && ["self", "super", "crate"].iter().any(|word| path.segments[0].ident == word)
    }

    fn read_path(&mut self, path: &syn::Path, bound: &Bound) -> Result<Id> {
        let (last, place) = (path.segments.last().expect("a path has a segment"), path.span());
        let (name, given) = (last.ident.to_string(), arguments(last));
        let is_local = self.is_local(path);
        if let Some(&id) = bound.get(&name).filter(|_| is_local) {
            return Ok(id);
        }
        if is_local && self.declared.contains_key(&name) {
            let args = given.iter().map(|arg| self.read(arg, bound)).collect::<Result<_>>()?;
            return self.declaration(&last.ident, args);
        }
        let args: Vec<_> = match (&*name, &given[..]) {
            ("Box" | "Rc" | "Arc", [syn::Type::Slice(slice)]) => {
                return self.read(&slice.elem, bound).map(|item| self.seq(item, place))
            }
            ("Box" | "Rc" | "Arc", [syn::Type::Path(p)]) if p.path.is_ident("str") => {
                return Ok(self.scalar("string", place))
            }
            _ => given.iter().map(|arg| self.read(arg, bound)).collect::<Result<_>>()?,
        };
        Ok(match (&*name, &args[..]) {
            ("String", []) => self.scalar("string", place),
            ("usize", []) => self.scalar("u64", place),
            ("isize", []) => self.scalar("i64", place),
            (_, [])
                if SCALARS.iter().any(|s| s.name == name && (s.is_number() || name == "bool" || name == "char")) =>
            {
                self.scalar(&name, place)
            }
            ("Infallible", []) => self.built_in("infallible", &[], Kind::Enum(Vec::new()), place),
            ("Vec" | "VecDeque" | "LinkedList" | "BinaryHeap", &[item]) => self.seq(item, place),
            ("HashSet" | "BTreeSet", &[item]) => self.built_in("set", &args, Kind::Items(Collection::Set, item), place),
            ("HashMap" | "BTreeMap", &[key, value]) => {
                let entry =
                    self.built_in("entry", &args, tuple([("key".into(), key), ("value".into(), value)], true), place);
                self.built_in("map", &args, Kind::Items(Collection::Map, entry), place)
            }
            ("Option", &[item]) => self.built_in("option", &args, Kind::Option(item), place),
            ("Box" | "Rc" | "Arc", &[item]) => self.built_in("box", &args, Kind::Box(item), place),
            ("Result", &[ok, error]) => {
                let key = ("std result".to_string(), args.clone());
                let id = self
                    .known
                    .get(&key)
                    .copied()
                    .unwrap_or_else(|| self.result(&self.name_of("result", &args), ok, error, place));
                *self.known.entry(key).or_insert(id)
            }
            _ => {
                return refuse(
                    path,
                    format!("unknown type {name}: define it in this file, or use one that rpcnet-gen --help lists"),
                )
            }
        })
    }

    // ---- types as they are declared ----

    fn declaration(&mut self, used: &Ident, args: Vec<Id>) -> Result<Id> {
        let item = self.declared[&used.to_string()];
        let (ident, generics, attrs) = head(item).expect("only types are declared");
        if generics.params.len() != generics.type_params().count() {
            return refuse(
                generics,
                "only types can be parameters: a message owns its data, and an array has a fixed length",
            );
        }
        if generics.params.len() != args.len() {
            return refuse(
                used,
                format!("{ident} has {} type parameters, and {} are given", generics.params.len(), args.len()),
            );
        }
        let mut bound: Bound =
            generics.type_params().map(|param| param.ident.to_string()).zip(args.iter().copied()).collect();
        let (key, rust_name) = ((ident.to_string(), args), ident.unraw().to_string());
        if let Some(&id) = self.known.get(&key) {
            return Ok(id);
        }
        if let Item::Type(alias) = item {
            let id = self.read(&alias.ty, &bound)?;
            self.known.insert(key, id);
            return Ok(id);
        }
        let id = self.add(&self.name_of(self.short(&snake(&rust_name)), &key.1), Kind::Enum(Vec::new()), ident.span());
        self.known.insert(key, id);
        bound.insert("Self".into(), id);
        let serde = Serde::of(attrs)?;
        let (kind, default_idx) = match item {
            Item::Enum(e) => (
                self.variants(id, e, &serde, &bound)?,
                e.variants.iter().position(|v| attributes::has(&v.attrs, "default")),
            ),
            Item::Struct(s) => (self.record(&s.fields, &serde, &bound)?, Some(0)),
            _ => unreachable!("aliases have returned"),
        };
        self.derived_default.extend(default_idx.filter(|_| attributes::derives(attrs, "Default")).map(|idx| (id, idx)));
        self.defaults.extend(serde.default.then_some((id, ident.span())));
        let ty = &mut self.all[id];
        (ty.kind, ty.rust_name, ty.docs, ty.public) = (kind, Some(rust_name), attributes::docs(attrs), true);
        Ok(id)
    }

    fn record(&mut self, given: &Fields, outer: &Serde, bound: &Bound) -> Result<Kind> {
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
            let ty = self.read(&field.ty, bound)?;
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

    fn variants(&mut self, id: Id, given: &ItemEnum, outer: &Serde, bound: &Bound) -> Result<Kind> {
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
            let ty = match (&variant.fields, only) {
                (Fields::Unit, _) => None,
                (_, Some(field)) => Some(self.read(&field.ty, bound)?),
                (fields, None) => {
                    let rules = Serde {
                        rename_all: serde.rename_all.or(outer.rename_all_fields.clone()),
                        strict: outer.strict,
                        ..Serde::default()
                    };
                    let kind = self.record(fields, &rules, bound)?;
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
