//! Types and array lengths as they are written: what their names, aliases and parameters stand for.

use std::cell::OnceCell;
use std::collections::HashMap;
use std::rc::Rc;

use syn::ext::IdentExt;
use syn::{BinOp, Error, Expr, ExprLit, GenericArgument, Generics, Item, Lit, Path, PathArguments, Result};

use super::{DEPTH_MAX, Types};
use crate::model::Id;
use crate::read::attributes::Serde;
use crate::read::known::{self, Known};
use crate::read::paths::{ModuleId, Space, Target};
use crate::read::refuse;

/// The operations and constants of one array length.
const LENGTH_STEPS_MAX: usize = 1000;

/// A type in the file, and what the names in it mean.
#[derive(Clone)]
pub struct Written<'a> {
    pub ty: &'a syn::Type,
    pub env: Rc<Env<'a>>,
}

pub struct Env<'a> {
    pub module: ModuleId,
    /// The parameters of the declaration that is being read, and Self.
    pub params: HashMap<String, Param<'a>>,
}

#[derive(Clone)]
pub enum Param<'a> {
    Read(Id),
    /// It is read at its first use. It may be no value at all, but a stream.
    Unread(Written<'a>, OnceCell<Id>),
}

impl<'a> Written<'a> {
    /// A type outside of any declaration.
    pub fn new(ty: &'a syn::Type, module: ModuleId) -> Self {
        Written { ty, env: Rc::new(Env { module, params: HashMap::new() }) }
    }

    /// A type that is written within this one.
    pub fn inner(&self, ty: &'a syn::Type) -> Self {
        Written { ty, env: self.env.clone() }
    }

    pub fn path(&self) -> Option<&'a Path> {
        match self.ty {
            syn::Type::Path(path) if path.qself.is_none() => Some(&path.path),
            _ => None,
        }
    }

    /// What stands between `<` and `>`.
    pub fn given(&self) -> Vec<&'a GenericArgument> {
        match self.path().and_then(|path| path.segments.last()).map(|last| &last.arguments) {
            Some(PathArguments::AngleBracketed(given)) => given.args.iter().collect(),
            _ => Vec::new(),
        }
    }

    /// The types among these.
    pub fn arguments(&self) -> Vec<Self> {
        let types = self.given().into_iter();
        types.filter_map(|arg| if let GenericArgument::Type(ty) = arg { Some(self.inner(ty)) } else { None }).collect()
    }

    /// The parameter with which the path begins.
    pub fn param(&self) -> Option<&Param<'a>> {
        let first = self.path().filter(|path| path.leading_colon.is_none())?.segments.first()?;
        self.env.params.get(&first.ident.unraw().to_string())
    }
}

/// Gives the parameters of a declaration their arguments, or else their defaults.
pub fn bind<'a>(used: &Path, generics: &'a Generics, module: ModuleId, args: Vec<Param<'a>>) -> Result<Env<'a>> {
    if generics.const_params().next().is_some() {
        return refuse(generics, "only types can be parameters: write the length of an array as a number");
    }
    let (wanted, given) = (generics.type_params().count(), args.len());
    if given > wanted || generics.type_params().skip(given).any(|param| param.default.is_none()) {
        let name = &used.segments.last().expect("a path has a segment").ident;
        return refuse(name, format!("{name} has {wanted} type parameters, and {given} are given"));
    }
    let (mut params, mut args) = (HashMap::new(), args.into_iter());
    for param in generics.type_params() {
        let default = |ty| Written { ty, env: Rc::new(Env { module, params: params.clone() }) };
        let arg = args.next().or_else(|| Some(Param::Unread(default(param.default.as_ref()?), OnceCell::new())));
        params.extend(arg.map(|arg| (param.ident.unraw().to_string(), arg)));
    }
    Ok(Env { module, params })
}

impl<'a> Types<'a> {
    /// Follows aliases, parameters and parentheses. Returns the type, and what it names if it is a path.
    pub fn expand(&self, written: &Written<'a>) -> Result<(Written<'a>, Option<Target<'a>>)> {
        let mut at = written.clone();
        for _ in 0..DEPTH_MAX {
            at = match (at.ty, at.path(), at.param()) {
                (syn::Type::Paren(inner), ..) => at.inner(&inner.elem),
                (_, Some(path), Some(Param::Unread(arg, _))) if path.segments.len() == 1 => arg.clone(),
                (_, Some(path), None) => match self.paths.resolve(at.env.module, path, Space::Types)? {
                    Target::Item(module, Item::Type(alias)) => {
                        let args = at.arguments().into_iter().map(|arg| Param::Unread(arg, OnceCell::new()));
                        Written { ty: &alias.ty, env: Rc::new(bind(path, &alias.generics, module, args.collect())?) }
                    }
                    target => return Ok((at, Some(target))),
                },
                _ => break,
            };
        }
        Ok((at, None))
    }

    /// Returns the type of another crate that this one is.
    pub fn known(&self, written: &Written<'a>) -> Result<Option<(Written<'a>, Known)>> {
        Ok(match self.expand(written)? {
            (at, Some(Target::Foreign(path))) => known::find(&path).map(|known| (at, known)),
            _ => None,
        })
    }

    /// The error of a path that names no type of this file, and none that is known.
    pub fn unknown(&self, path: &Path, target: &Target) -> Error {
        let full = self.paths.describe(target);
        let name = full.rsplit("::").next().unwrap_or_default();
        let (own, usual) = (self.paths.namesakes(name), known::usual_paths(name));
        let cause = match target {
            Target::Module(_) => return Error::new_spanned(path, "this is a module, not a type"),
            Target::Item(..) => return Error::new_spanned(path, "only structs, enums and aliases can be in a message"),
            Target::Foreign(names) if names.len() == 1 => "this module neither defines nor imports it",
            Target::Foreign(_) => "it is not in this file, and rpcnet-gen --help does not list it",
            Target::Elsewhere(_) => "it is not in this file, and rpcnet-gen reads no other file",
        };
        let other = match (own.first(), usual.is_empty()) {
            (Some(own), _) => format!(". If the file's own {own} is meant, write the path to that"),
            (None, false) => format!(". If {} is meant, import that", usual.join(" or ")),
            (None, true) => String::new(),
        };
        Error::new_spanned(path, format!("unknown type {full}: {cause}. Copy its definition into this file{other}"))
    }

    /// The length of an array.
    pub fn length(&self, expr: &Expr, module: ModuleId) -> Result<usize> {
        self.evaluate(expr, module, &mut 0).map(|count| count as usize)
    }

    /// The same, for a constant that the parser has taken for a type.
    pub fn constant(&self, path: &Path, module: ModuleId, steps: &mut usize) -> Result<u32> {
        let Target::Item(home, Item::Const(constant)) = self.paths.resolve(module, path, Space::Values)? else {
            return refuse(path, "the length of an array must be a number, or a constant of this file");
        };
        Serde::of(&constant.attrs)?; // refuses cfg
        self.evaluate(&constant.expr, home, steps)
    }

    fn evaluate(&self, expr: &Expr, module: ModuleId, steps: &mut usize) -> Result<u32> {
        const ALLOWED: &str = "the length of an array may have numbers, constants of this file, and + - * / <<";
        *steps += 1;
        match expr {
            _ if *steps > LENGTH_STEPS_MAX => refuse(expr, "the length of an array does not end: write a number"),
            Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) => number.base10_parse(),
            Expr::Paren(inner) => self.evaluate(&inner.expr, module, steps),
            Expr::Path(path) if path.qself.is_none() => self.constant(&path.path, module, steps),
            Expr::Cast(cast) if matches!(&*cast.ty, syn::Type::Path(to) if to.path.is_ident("usize")) => {
                self.evaluate(&cast.expr, module, steps)
            }
            Expr::Binary(both) => {
                let (a, b) = (self.evaluate(&both.left, module, steps)?, self.evaluate(&both.right, module, steps)?);
                let result = match both.op {
                    BinOp::Add(_) => a.checked_add(b),
                    BinOp::Sub(_) => a.checked_sub(b),
                    BinOp::Mul(_) => a.checked_mul(b),
                    BinOp::Div(_) => a.checked_div(b),
                    BinOp::Shl(_) => 1u32.checked_shl(b).and_then(|factor| a.checked_mul(factor)),
                    _ => return refuse(both.op, ALLOWED),
                };
                result.map_or_else(|| refuse(expr, "the length of an array is out of range"), Ok)
            }
            _ => refuse(expr, ALLOWED),
        }
    }
}
