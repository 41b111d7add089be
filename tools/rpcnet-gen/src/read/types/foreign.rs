//! From the types of std and of other crates to those of the model. known.rs has their paths.

use proc_macro2::Span;
use syn::spanned::Spanned;
use syn::{GenericArgument, Result};

use super::{Types, Written, tuple};
use crate::model::{Collection, Id, Kind, Member, Style};
use crate::names::snake;
use crate::read::attributes::{self, With};
use crate::read::known::{self, Known};
use crate::read::paths::{Space, Target};
use crate::read::refuse;

impl<'a> Types<'a> {
    /// name: that of the type in its own crate.
    pub(super) fn foreign(&mut self, at: &Written<'a>, name: &str, known: Known) -> Result<Id> {
        let (place, given) = (at.ty.span(), at.arguments());
        Ok(match (known, &given[..]) {
            // A further parameter is a hasher, an allocator or a capacity: it does not change the bytes.
            (Known::Plain(plain), _) => self.plain(plain, place),
            (Known::Seq, [item, ..]) => self.read(item).map(|item| self.seq(item, place))?,
            (Known::Set, [item, ..]) => {
                let item = self.read(item)?;
                self.built_in("set", &[item], Kind::Items(Collection::Set, item), place)
            }
            (Known::Map, [key, value, ..]) => {
                let parts = [self.read(key)?, self.read(value)?];
                let fields = tuple(["key", "value"].map(String::from).into_iter().zip(parts), true);
                let entry = self.built_in("entry", &parts, fields, place);
                self.built_in("map", &parts, Kind::Items(Collection::Map, entry), place)
            }
            (Known::Option, [item]) => self.read(item).map(|item| self.option(item, place))?,
            (Known::Result, [ok, error]) => {
                let parts = [self.read(ok)?, self.read(error)?];
                self.once("result", &parts, |types, name| types.result(name, parts[0], parts[1], place))
            }
            (Known::Pointer | Known::Cow, [item]) => match self.unsized_type(item, place)? {
                Some(id) => id,
                None if known == Known::Cow => self.read(item)?,
                None => self.read(item).map(|item| self.built_in("box", &[item], Kind::Box(item), place))?,
            },
            (Known::Same, [item]) => self.read(item)?,
            (Known::Struct(fields, pattern), [item]) => {
                let item = self.read(item)?;
                self.foreign_struct(name, fields, pattern, item, place)
            }
            (Known::Bound, [item]) => {
                let item = self.read(item)?;
                let variants = [("Unbounded", None), ("Included", Some(item)), ("Excluded", Some(item))];
                self.once("bound", &[item], |types, name| types.foreign_enum(name, &variants, place))
            }
            (Known::NonZero, [item]) => match self.known(item)? {
                Some((_, Known::Plain(number))) if crate::model::form(&format!("non_zero_{number}")).is_some() => {
                    self.plain(&format!("non_zero_{number}"), place)
                }
                _ => return refuse(item.ty, "the parameter of NonZero is an integer"),
            },
            (Known::Phantom, [_]) => {
                let kind = Kind::Record { style: Style::Unit, fields: Vec::new(), transparent: false, strict: false };
                let id = self.built_in("phantom_data", &[], kind, place);
                self.all[id].pattern = Some("PhantomData");
                id
            }
            (Known::Infallible, []) => self.built_in("infallible", &[], Kind::Enum(Vec::new()), place),
            (Known::DateTime, [zone]) => match self.known(zone)? {
                Some((_, Known::Zone(form))) => self.plain(form, place),
                _ => {
                    return refuse(zone.ty, "unknown time zone: use chrono::Utc, chrono::FixedOffset or chrono::Local");
                }
            },
            (Known::ByteBuf, []) => self.byte_buf(place),
            (Known::ByteArray, _) => {
                let count = self.byte_array_length(at)?;
                self.byte_array(count, place)?
            }
            (Known::Unsized(_), _) => return refuse(place, format!("{name} has no size: put it into a Box")),
            (Known::Zone(_) | Known::Timestamp(_), _) => {
                return refuse(place, format!("{name} cannot be in a message"));
            }
            (Known::Refused(why), _) => return refuse(place, format!("{name} cannot be in a message: {why}")),
            (Known::Result, _) => return refuse(place, "write both parameters of this Result, the error too"),
            _ => return refuse(place, format!("{name} does not have {} type parameters", given.len())),
        })
    }

    fn option(&mut self, item: Id, place: Span) -> Id {
        self.built_in("option", &[item], Kind::Option(item), place)
    }

    /// Behind a pointer, a slice is a Vec, and `str` is a String.
    fn unsized_type(&mut self, item: &Written<'a>, place: Span) -> Result<Option<Id>> {
        let (at, _) = self.expand(item)?;
        Ok(match (at.ty, self.known(&at)?) {
            (syn::Type::Slice(slice), _) => Some(self.read(&at.inner(&slice.elem)).map(|item| self.seq(item, place))?),
            (_, Some((_, Known::Unsized(plain)))) => Some(self.plain(plain, place)),
            _ => None,
        })
    }

    fn foreign_struct(&mut self, name: &str, fields: &[&str], pattern: &'static str, item: Id, place: Span) -> Id {
        let member = |name: &str| Member {
            rust_name: (!fields.is_empty()).then(|| name.into()),
            c_name: name.into(),
            ty: Some(item),
            ..Member::default()
        };
        let kind = match fields {
            [] => Kind::Record { style: Style::Tuple, fields: vec![member("value")], transparent: true, strict: false },
            _ => {
                let fields = fields.iter().copied().map(member).collect();
                Kind::Record { style: Style::Named, fields, transparent: false, strict: true }
            }
        };
        let id = self.built_in(&snake(name), &[item], kind, place);
        self.all[id].pattern = Some(pattern);
        id
    }

    // ---- bytes that serde writes as one piece ----

    fn byte_buf(&mut self, place: Span) -> Id {
        let id = self.built_in("byte_buf", &[], super::scalar("bytes"), place);
        self.all[id].binary = true;
        id
    }

    fn byte_array(&mut self, count: usize, place: Span) -> Result<Id> {
        if count == 0 {
            return refuse(place, "an array of serde_bytes needs a length of 1 or more");
        }
        let byte = self.plain("u8", place);
        let id = self.built_in(&format!("byte_array{count}"), &[], Kind::Array(byte, count), place);
        self.all[id].binary = true;
        Ok(id)
    }

    fn byte_array_length(&self, at: &Written<'a>) -> Result<usize> {
        match at.given()[..] {
            [GenericArgument::Const(count)] => self.length(count, at.env.module),
            [GenericArgument::Type(syn::Type::Path(count))] => {
                self.constant(&count.path, at.env.module, &mut 0).map(|count| count as usize)
            }
            _ => refuse(at.ty, "ByteArray has one parameter, its length"),
        }
    }

    fn as_binary(&mut self, id: Id, place: Span) -> Result<Id> {
        match self.all[id].kind {
            Kind::Scalar(scalar) if scalar.name == "bytes" => Ok(self.byte_buf(place)),
            Kind::Array(item, count) if self.is_byte(item) => self.byte_array(count, place),
            Kind::Option(item) => self.as_binary(item, place).map(|item| self.option(item, place)),
            _ => refuse(place, "serde_bytes is for Vec<u8>, Box<[u8]>, Cow<[u8]>, [u8; N], and an Option of these"),
        }
    }

    /// Reads the type of a field, which may have `#[serde(with)]`.
    pub(super) fn read_field(&mut self, field: &Written<'a>, with: Option<&With>) -> Result<Id> {
        let Some(with) = with else { return self.read(field) };
        let place = field.ty.span();
        let Target::Foreign(module) = self.paths.resolve(field.env.module, &with.module, Space::Types)? else {
            return Err(attributes::refuse_with(with.place));
        };
        match known::find(&module) {
            Some(Known::Timestamp(optional)) => {
                let number = self.plain("i64", place);
                Ok(if optional { self.option(number, place) } else { number })
            }
            _ if module == ["serde_bytes"] => self.read(field).and_then(|id| self.as_binary(id, place)),
            _ => Err(attributes::refuse_with(with.place)),
        }
    }
}
