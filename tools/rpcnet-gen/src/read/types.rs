//! From Rust's types to those of the model. Each type exists once; one with parameters exists once
//! for each list of arguments.

mod declared;
mod foreign;
mod written;

use std::collections::{HashMap, HashSet};

use proc_macro2::Span;
use syn::spanned::Spanned;
use syn::{Error, Item, Result};

use super::layout::Layout;
use super::paths::{Paths, Space, Target};
use super::{known, refuse};
use crate::model::{self, Codec, Collection, Id, Kind, Member, Style, Type, SCALARS};
use crate::names::{snake, Scope};
use written::Param;
pub use written::Written;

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

pub struct Types<'a> {
    pub paths: &'a Paths<'a>,
    codec: Codec,
    layout: Layout,
    /// Declarations that cannot be generated, and why.
    refused: HashMap<*const Item, Error>,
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

fn scalar(name: &str) -> Kind {
    Kind::Scalar(SCALARS.iter().find(|scalar| scalar.name == name).expect("callers name a scalar"))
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
    pub fn new(paths: &'a Paths<'a>, prefix: String, codec: Codec) -> Self {
        let mut scope = Scope::with_c_library();
        scope.take(&prefix, &["struct *_service", "*_serve", "*_allow_retries"]);
        let (layout, refused, all, places, known, derived_default, defaults) = Default::default();
        let mut types = Types {
            paths,
            codec,
            layout,
            refused,
            prefix,
            scope,
            all,
            places,
            known,
            depth: 0,
            derived_default,
            defaults,
        };
        types.refuse_own_serde();
        types
    }

    pub fn take_name(&mut self, name: &str, forms: &[&str]) -> String {
        self.scope.take(&format!("{}_{name}", self.prefix), forms)
    }

    fn make_public(&mut self, id: Id) -> Id {
        self.all[id].public = true;
        id
    }

    /// Reads a type that a method names.
    pub fn public(&mut self, ty: &Written<'a>) -> Result<Id> {
        self.read(ty).map(|id| self.make_public(id))
    }

    pub fn public_unit(&mut self, place: Span) -> Id {
        let id = self.plain("unit", place);
        self.make_public(id)
    }

    /// The Result that is the item of a method's stream. It is named after the method.
    pub fn item(&mut self, method: &str, ok: Id, error: Id, place: Span) -> Id {
        let id = self.result(&format!("{}_item", self.short(method)), ok, error, place);
        self.make_public(id)
    }

    /// Checks the types that have come since the last call, and gives them their places in C.
    pub fn settle(&mut self) -> Result<()> {
        let mut seen = HashSet::new();
        if let Some(&(_, place)) = self.defaults.iter().find(|(id, _)| !self.default_is_zero(*id, &mut seen)) {
            return refuse(place, "serde's default is supported only where it is all zero in C: derive Default, with the first variant as #[default], and use no Box and no NaiveDate");
        }
        self.defaults.clear();
        self.layout.extend(&mut self.all, &self.places, self.codec)
    }

    /// Adds and settles types. After an error, none of them is left.
    fn attempt(&mut self, add: impl FnOnce(&mut Self) -> Result<Id>) -> Result<()> {
        let (first, mark) = (self.all.len(), self.scope.mark());
        add(self).and_then(|_| self.settle()).inspect_err(|_| {
            self.all.truncate(first);
            self.places.truncate(first);
            self.scope.go_back(mark);
            self.known.retain(|(_, args), id| *id < first && args.iter().all(|&arg| arg < first));
            self.derived_default.retain(|&id, _| id < first);
            self.defaults.clear();
            self.depth = 0;
        })
    }

    /// Returns the prefix, the types, and their layout.
    pub fn finish(self) -> (String, Vec<Type>, Layout) {
        (self.prefix, self.all, self.layout)
    }

    fn default_is_zero(&self, id: Id, seen: &mut HashSet<Id>) -> bool {
        let ty = &self.all[id];
        match &ty.kind {
            _ if !seen.insert(id) => true, // the first look decides
            Kind::Scalar(_) | Kind::Items(..) | Kind::Option(_) => true,
            Kind::Form(form) => form.default_is_zero,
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
        self.push(Type::new(kind, name), place)
    }

    fn push(&mut self, ty: Type, place: Span) -> Id {
        self.all.push(ty);
        self.places.push(place);
        self.all.len() - 1
    }

    /// "vec" of u32 is "vec_u32".
    fn name_of(&self, outer: &str, parts: &[Id]) -> String {
        let name =
            |id: Id| if let Kind::Form(form) = self.all[id].kind { form.name } else { self.short(&self.all[id].name) };
        let inner: String = parts.iter().flat_map(|&id| ["_", name(id)]).collect();
        outer.chars().chain(inner.chars().take(NAME_CHARS_MAX)).collect()
    }

    /// Returns the type of std that has this name and these parts. If it is new, `add` gets its name in C.
    fn once(&mut self, outer: &str, parts: &[Id], add: impl FnOnce(&mut Self, &str) -> Id) -> Id {
        let key = (format!("std {outer}"), parts.to_vec());
        if let Some(&id) = self.known.get(&key) {
            return id;
        }
        let id = add(self, &self.name_of(outer, parts));
        self.known.insert(key, id);
        id
    }

    fn built_in(&mut self, outer: &str, parts: &[Id], kind: Kind, place: Span) -> Id {
        self.once(outer, parts, |types, name| types.add(name, kind, place))
    }

    /// A scalar, or a type that the library describes.
    fn plain(&mut self, name: &str, place: Span) -> Id {
        let Some(form) = model::form(name) else { return self.built_in(name, &[], scalar(name), place) };
        self.once(name, &[], |types, _| types.push(Type::new(Kind::Form(form), format!("rpcnet_{name}")), place))
    }

    fn is_byte(&self, id: Id) -> bool {
        matches!(self.all[id].kind, Kind::Scalar(scalar) if scalar.name == "u8")
    }

    fn seq(&mut self, item: Id, place: Span) -> Id {
        if self.is_byte(item) {
            return self.plain("bytes", place);
        }
        self.built_in("vec", &[item], Kind::Items(Collection::Seq, item), place)
    }

    fn tag(&mut self, id: Id, variant: &str) -> String {
        self.scope.take(&format!("{}_{}", self.all[id].name, snake(variant)).to_uppercase(), &["*"])
    }

    fn result(&mut self, name: &str, ok: Id, error: Id, place: Span) -> Id {
        self.foreign_enum(name, &[("Ok", Some(ok)), ("Err", Some(error))], place)
    }

    fn foreign_enum(&mut self, name: &str, variants: &[(&str, Option<Id>)], place: Span) -> Id {
        let id = self.add(name, Kind::Enum(Vec::new()), place);
        let members = variants.iter().map(|&(name, ty)| Member {
            rust_name: Some(name.into()),
            c_name: name.to_lowercase(),
            tag: self.tag(id, name),
            ty,
            ..Member::default()
        });
        let kind = Kind::Enum(members.collect());
        self.all[id].kind = kind;
        id
    }

    // ---- types as they are used ----

    fn read(&mut self, at: &Written<'a>) -> Result<Id> {
        if self.depth == DEPTH_MAX || self.all.len() > TYPES_MAX {
            return refuse(at.ty, "this type does not end: it is nested too deep, or makes ever new types");
        }
        self.depth += 1;
        let id = self.read_shape(at)?;
        self.depth -= 1;
        Ok(id)
    }

    fn read_shape(&mut self, at: &Written<'a>) -> Result<Id> {
        if let Some(path) = at.path() {
            return self.read_path(at, path);
        }
        let place = at.ty.span();
        match at.ty {
            syn::Type::Paren(inner) => self.read(&at.inner(&inner.elem)),
            syn::Type::Tuple(t) if t.elems.is_empty() => Ok(self.plain("unit", place)),
            syn::Type::Tuple(t) => {
                let parts = t.elems.iter().map(|part| self.read(&at.inner(part))).collect::<Result<Vec<_>>>()?;
                let kind = tuple(parts.iter().enumerate().map(|(i, &id)| (format!("_{i}"), id)), false);
                Ok(self.built_in("tuple", &parts, kind, place))
            }
            syn::Type::Array(array) => {
                let count = self.length(&array.len, at.env.module)?;
                let item = if count > 0 { self.read(&at.inner(&array.elem))? } else { self.plain("unit", place) };
                Ok(self.built_in(&format!("array{count}"), &[item], Kind::Array(item, count), place))
            }
            syn::Type::Reference(_) => {
                refuse(place, "a message owns its data: use String, Vec or Box instead of a reference")
            }
            _ => refuse(place, "this kind of type cannot be in a message"),
        }
    }

    fn read_path(&mut self, at: &Written<'a>, path: &syn::Path) -> Result<Id> {
        match at.param() {
            Some(_) if path.segments.len() > 1 => {
                refuse(path, "rpcnet-gen does not follow traits: write the type itself")
            }
            Some(Param::Read(id)) => Ok(*id),
            Some(Param::Unread(arg, read)) => match read.get() {
                Some(&id) => Ok(id),
                None => self.read(arg).map(|id| *read.get_or_init(|| id)),
            },
            None => match self.paths.resolve(at.env.module, path, Space::Types)? {
                Target::Item(module, item @ (Item::Struct(_) | Item::Enum(_) | Item::Type(_))) => {
                    let args = at.arguments().iter().map(|arg| self.read(arg)).collect::<Result<_>>()?;
                    self.declaration(path, module, item, args)
                }
                Target::Foreign(names) => match known::find(&names) {
                    Some(known) => self.foreign(at, &names[names.len() - 1], known),
                    None => Err(self.unknown(path, &Target::Foreign(names))),
                },
                target => Err(self.unknown(path, &target)),
            },
        }
    }
}
