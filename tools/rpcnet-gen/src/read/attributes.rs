//! Attributes: serde's, and comments.

use proc_macro2::Span;
use syn::meta::ParseNestedMeta;
use syn::spanned::Spanned;
use syn::{Attribute, Error, Expr, ExprLit, Lit, LitStr, Meta, Path, Result, Token};

const RULES: [&str; 8] = [
    "lowercase",
    "UPPERCASE",
    "PascalCase",
    "camelCase",
    "snake_case",
    "SCREAMING_SNAKE_CASE",
    "kebab-case",
    "SCREAMING-KEBAB-CASE",
];

/// `with = "module"`.
pub struct With {
    pub module: Path,
    pub place: Span,
}

pub fn refuse_with(place: Span) -> Error {
    let followed = "on a field, only serde_bytes and chrono's modules such as ts_seconds are followed";
    Error::new(place, format!("serde's with is not supported: {}; {followed}", why_not("with")))
}

#[derive(Default)]
pub struct Serde {
    pub with: Option<With>,
    pub rename: Option<String>,
    pub rename_all: Option<String>,
    pub rename_all_fields: Option<String>,
    pub aliases: Vec<String>,
    pub default: bool,
    pub skip: bool,
    pub transparent: bool,
    pub strict: bool,
}

fn text(meta: &ParseNestedMeta) -> Result<String> {
    if !meta.input.peek(Token![=]) {
        return Err(meta.error("write NAME = \"...\": a name has to be the same in both directions"));
    }
    Ok(meta.value()?.parse::<LitStr>()?.value())
}

fn rule(meta: &ParseNestedMeta) -> Result<String> {
    let found = text(meta)?;
    if !RULES.contains(&&*found) {
        return Err(meta.error(format!("unknown rule \"{found}\": use one of {}", RULES.join(", "))));
    }
    Ok(found)
}

fn why_not(name: &str) -> &'static str {
    match name {
        "flatten" | "untagged" | "tag" | "content" | "other" => "bincode cannot read what it writes",
        "skip_serializing" | "skip_deserializing" | "skip_serializing_if" => {
            "the two directions would differ; use skip, or an Option"
        }
        "with" | "serialize_with" | "deserialize_with" | "default" | "from" | "try_from" | "into" | "remote"
        | "getter" => "it names Rust code, which C does not have",
        _ => "rpcnet-gen --help lists the attributes that are followed",
    }
}

/// Macros of serde_with, and derives such as Serialize_repr or DeserializeFromStr.
fn is_other_macro(attr: &Attribute) -> bool {
    let is_other_derive = |word: &str| {
        ["Serialize", "Deserialize"].iter().any(|plain| word.strip_prefix(plain).is_some_and(|rest| !rest.is_empty()))
    };
    match &attr.meta {
        Meta::List(list) if list.path.is_ident("derive") || list.path.is_ident("cfg_attr") => {
            list.tokens.to_string().split(|c: char| !c.is_alphanumeric() && c != '_').any(is_other_derive)
        }
        _ => ["serde_as", "skip_serializing_none"].iter().any(|name| has(std::slice::from_ref(attr), name)),
    }
}

impl Serde {
    pub fn of(attrs: &[Attribute]) -> Result<Self> {
        let mut found = Serde::default();
        for attr in attrs {
            if attr.path().is_ident("serde") {
                attr.parse_nested_meta(|meta| found.add(&meta))?;
            } else if attr.path().is_ident("cfg") || attr.path().is_ident("cfg_attr") && mentions(attr, "serde (") {
                return super::refuse(attr, "the bytes would depend on how the Rust program is compiled");
            } else if is_other_macro(attr) {
                return super::refuse(attr, "this changes the bytes by Rust code, which C does not have");
            }
        }
        Ok(found)
    }

    fn add(&mut self, meta: &ParseNestedMeta) -> Result<()> {
        let name = meta.path.require_ident()?.to_string();
        match &*name {
            "rename" => self.rename = Some(text(meta)?),
            "rename_all" => self.rename_all = Some(rule(meta)?),
            "rename_all_fields" => self.rename_all_fields = Some(rule(meta)?),
            "alias" => self.aliases.push(text(meta)?),
            "default" if !meta.input.peek(Token![=]) => self.default = true,
            "with" => {
                // The parser recurses, and the file's limit on nesting has not looked into strings.
                let (place, module) = (meta.path.span(), text(meta)?);
                let is_plain = module.chars().all(|c| c.is_alphanumeric() || "_:".contains(c));
                let module =
                    is_plain.then(|| LitStr::new(&module, place).parse().ok()).flatten().ok_or(refuse_with(place))?;
                self.with = Some(With { module, place });
            }
            "borrow" => drop(meta.input.peek(Token![=]).then(|| text(meta)).transpose()?),
            "skip" => self.skip = true,
            "transparent" => self.transparent = true,
            "deny_unknown_fields" => self.strict = true,
            "bound" | "crate" | "expecting" => drop(text(meta)?), // they do not change the bytes
            _ => return Err(meta.error(format!("serde's {name} is not supported: {}", why_not(&name)))),
        }
        Ok(())
    }
}

pub fn mentions(attr: &Attribute, word: &str) -> bool {
    matches!(&attr.meta, Meta::List(list) if list.tokens.to_string().contains(word))
}

pub fn derives(attrs: &[Attribute], name: &str) -> bool {
    attrs.iter().any(|attr| attr.path().is_ident("derive") && mentions(attr, name))
}

/// Finds #[NAME] and #[rpcnet::NAME].
pub fn has(attrs: &[Attribute], name: &str) -> bool {
    attrs.iter().any(|attr| attr.path().segments.last().is_some_and(|last| last.ident == name))
}

/// Finds attributes of a method that are evidently meant for rpcnet-gen, and that it does not follow.
pub fn without_effect(attrs: &[Attribute]) -> impl Iterator<Item = Error> + '_ {
    let is_meant = |attr: &&Attribute| {
        let names: Vec<String> = attr.path().segments.iter().map(|s| s.ident.to_string()).collect();
        match &names[..] {
            [.., last] if last == "idempotent" => false,
            [only] if only == "cfg_attr" => mentions(attr, "idempotent"),
            [only] => only.to_ascii_lowercase().starts_with("idem"),
            _ => names.first().is_some_and(|first| first == "rpcnet"),
        }
    };
    let why = "this attribute has no effect: the only one for a method is #[rpcnet::idempotent]";
    attrs.iter().filter(is_meant).map(move |attr| Error::new(attr.path().span(), why))
}

pub fn docs(attrs: &[Attribute]) -> Vec<String> {
    let texts = attrs.iter().filter(|attr| attr.path().is_ident("doc")).filter_map(|attr| {
        match &attr.meta.require_name_value().ok()?.value {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
            _ => None,
        }
    });
    texts.flat_map(|text| text.split('\n').map(|line| line.trim().to_string()).collect::<Vec<_>>()).collect()
}

/// serde takes a field's name to be in snake_case.
pub fn rename_field(name: &str, rule: &str) -> String {
    let pascal = || name.split('_').map(|word| change_first(word, char::to_ascii_uppercase)).collect::<String>();
    match rule {
        "UPPERCASE" | "SCREAMING_SNAKE_CASE" => name.to_ascii_uppercase(),
        "PascalCase" => pascal(),
        "camelCase" => change_first(&pascal(), char::to_ascii_lowercase),
        "kebab-case" => name.replace('_', "-"),
        "SCREAMING-KEBAB-CASE" => name.replace('_', "-").to_ascii_uppercase(),
        _ => name.to_string(),
    }
}

/// serde takes a variant's name to be in PascalCase, and begins a word at each capital.
pub fn rename_variant(name: &str, rule: &str) -> String {
    match rule {
        "lowercase" => name.to_ascii_lowercase(),
        "UPPERCASE" => name.to_ascii_uppercase(),
        "PascalCase" => name.to_string(),
        "camelCase" => change_first(name, char::to_ascii_lowercase),
        _ => {
            let letters = name
                .char_indices()
                .flat_map(|(i, c)| [(i > 0 && c.is_uppercase()).then_some('_'), Some(c.to_ascii_lowercase())]);
            rename_field(&letters.flatten().collect::<String>(), rule)
        }
    }
}

fn change_first(word: &str, change: fn(&char) -> char) -> String {
    word.char_indices().map(|(i, c)| if i == 0 { change(&c) } else { c }).collect()
}
