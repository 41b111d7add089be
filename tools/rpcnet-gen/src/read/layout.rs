//! The order and the sizes of types in C, and the errors that only whole types show.

use std::collections::HashSet;

use proc_macro2::Span;
use syn::Result;

use super::refuse;
use crate::model::{Codec, Collection, Id, Kind, Type};

/// C's stack has to hold a few values.
const VALUE_BYTES_MAX: usize = 1 << 20;

#[derive(Clone, Copy, Default)]
pub struct Size {
    /// The least that it takes in bincode.
    pub least_bytes: usize,
    /// All its values take that many bytes, and none can be wrong.
    pub fixed: bool,
    /// Without padding.
    c_bytes: usize,
}

#[derive(Default)]
pub struct Layout {
    /// The types that are used. Each comes after those that it holds by value, as C needs it.
    pub order: Vec<Id>,
    /// Of each type; None unless it is in `order`.
    pub sizes: Vec<Option<Size>>,
}

/// What `Layout::extend` works with.
struct Sorter<'a> {
    layout: &'a mut Layout,
    types: &'a [Type],
    places: &'a [Span],
    open: HashSet<Id>,
    later: Vec<Id>,
}

impl Sorter<'_> {
    fn visit(&mut self, id: Id) -> Result<()> {
        if self.layout.sizes[id].is_some() {
            return Ok(());
        }
        if !self.open.insert(id) {
            return refuse(self.places[id], "this type contains itself, so its size has no end: use a Box");
        }
        let ty = &self.types[id];
        if ty.only_points() {
            self.later.extend(ty.parts());
        } else {
            ty.parts().into_iter().try_for_each(|part| self.visit(part))?;
        }
        self.layout.order.push(id);
        self.layout.sizes[id] = Some(Size::default());
        Ok(())
    }
}

/// Types before `first` do not lead to later ones.
fn reaches_itself(types: &[Type], start: Id, first: Id) -> bool {
    let (mut seen, mut next) = (vec![false; types.len() - first], types[start].parts());
    while let Some(id) = next.pop() {
        if id >= first && !std::mem::replace(&mut seen[id - first], true) {
            next.extend(types[id].parts());
        }
    }
    seen[start - first]
}

/// Marks each struct and enum of a circle. With only one, a long circle would overflow C's stack.
fn mark_circles(types: &mut [Type], first: Id) {
    for id in first..types.len() {
        let is_declared = types[id].public && types[id].rust_name.is_some();
        types[id].recursive = is_declared && reaches_itself(types, id, first);
    }
}

fn can_be_json_key(types: &[Type], mut id: Id) -> bool {
    for _ in types {
        match &types[id].kind {
            Kind::Scalar(scalar) => return !matches!(scalar.kind, "UNIT" | "FLOAT" | "BYTES"),
            Kind::Form(form) => return form.can_be_key,
            Kind::Enum(variants) => return variants.iter().all(|variant| variant.ty.is_none()),
            Kind::Box(_) | Kind::Record { transparent: true, .. } => id = types[id].parts()[0],
            _ => break,
        }
    }
    false
}

impl Layout {
    /// Adds the types that have come since the last call. After an error, the layout is as before.
    pub fn extend(&mut self, types: &mut [Type], places: &[Span], codec: Codec) -> Result<()> {
        let (first, placed) = (self.sizes.len(), self.order.len());
        self.sizes.resize(types.len(), None);
        mark_circles(types, first);
        let later = (first..types.len()).rev().filter(|&id| types[id].public).collect();
        let result = self.sort(types, places, later).and_then(|()| self.check(types, places, placed, codec));
        if result.is_err() {
            self.order.drain(placed..).for_each(|id| self.sizes[id] = None);
            self.sizes.truncate(first);
        }
        result
    }

    fn sort(&mut self, types: &[Type], places: &[Span], later: Vec<Id>) -> Result<()> {
        let mut sorter = Sorter { layout: self, types, places, open: HashSet::new(), later };
        while let Some(id) = sorter.later.pop() {
            sorter.visit(id)?;
        }
        Ok(())
    }

    /// Measures the types of `order` from `placed` on. A Box may come before its type, so this takes
    /// several passes.
    fn check(&mut self, types: &[Type], places: &[Span], placed: usize, codec: Codec) -> Result<()> {
        let mut changed = true;
        while std::mem::take(&mut changed) {
            for &id in &self.order[placed..] {
                let size = self.measure(&types[id]);
                if size.c_bytes > VALUE_BYTES_MAX {
                    return refuse(places[id], "a value of this type takes more than 1 MiB: use a Vec");
                }
                changed |= self.sizes[id].replace(size).unwrap_or_default().least_bytes != size.least_bytes;
            }
        }
        for &id in self.order[placed..].iter().filter(|_| codec == Codec::Json) {
            let Kind::Items(Collection::Map, entry) = types[id].kind else { continue };
            if !can_be_json_key(types, types[entry].parts()[0]) {
                let why = "a key in JSON must be a string, a char, an integer, a bool, an enum without values, an \
                           address, a Uuid, a date or a time of day";
                return refuse(places[id], why);
            }
        }
        Ok(())
    }

    fn measure(&self, ty: &Type) -> Size {
        let parts: Vec<Size> = ty.parts().into_iter().map(|part| self.sizes[part].unwrap_or_default()).collect();
        let least: usize = parts.iter().map(|part| part.least_bytes).sum();
        let in_c: usize = parts.iter().map(|part| part.c_bytes).sum();
        let all_fixed = parts.iter().all(|part| part.fixed);
        let (least_bytes, fixed, c_bytes) = match &ty.kind {
            Kind::Scalar(scalar) => (scalar.bytes, !matches!(scalar.name, "char" | "string" | "bytes"), scalar.bytes),
            Kind::Form(form) => (form.least_bytes, false, form.least_bytes),
            Kind::Items(..) => (8, false, 16),
            Kind::Array(_, count) => (least * count + if ty.binary { 8 } else { 0 }, all_fixed, in_c * count),
            Kind::Option(_) => (1, false, 1 + in_c),
            Kind::Box(_) => (least.min(8), false, 8), // a circle must not grow for ever
            Kind::Record { .. } => (least, all_fixed, in_c),
            Kind::Enum(_) => (4, false, 4 + parts.iter().map(|part| part.c_bytes).max().unwrap_or(0)),
        };
        Size { least_bytes, fixed, c_bytes: c_bytes.max(1) } // C has no empty struct
    }
}
