//! Names and annotations in Python.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap, HashSet};

use crate::model::{Collection, Id, Kind, Member, Service, Style};
use crate::names::{Scope, snake};

const KEYWORDS: &str = "False None True and as assert async await break class continue def del elif else except \
    finally for from global if import in is lambda nonlocal not or pass raise return try while with yield";
const BUILTINS: [&str; 9] = ["bool", "bytes", "dict", "float", "int", "list", "str", "tuple", "type"];
/// What the module defines or imports by itself.
const TOP: [&str; 12] = [
    "annotations",
    "dataclasses",
    "datetime",
    "decode",
    "encode",
    "enum",
    "ipaddress",
    "rpcnet",
    "typing",
    "uuid",
    "_table",
    "_types",
];
/// The attributes of rpcnet.ServiceError.
const OF_ERRORS: [&str; 10] = [
    "add_note",
    "args",
    "code",
    "details",
    "may_have_run",
    "metadata",
    "self",
    "status",
    "with_code",
    "with_traceback",
];

/// Python gives a meaning to names that begin with two underscores, and the generated code to some with one.
pub fn identifier(wanted: &str, reserved: &[&str]) -> String {
    let name = match wanted.trim_start_matches('_') {
        rest if rest.starts_with(|c: char| c.is_alphabetic()) && rest.len() < wanted.len() => format!("{rest}_"),
        rest => {
            if rest.starts_with(|c: char| c.is_alphabetic()) {
                rest.into()
            } else {
                format!("_{rest}")
            }
        }
    };
    let is_taken = KEYWORDS.split(' ').any(|word| word == name) || reserved.contains(&name.as_str());
    name + if is_taken { "_" } else { "" }
}

/// Distinct identifiers for one class.
pub fn distinct(wanted: impl Iterator<Item = String>, reserved: &[&str]) -> Vec<String> {
    let mut scope = Scope::default();
    wanted.map(|name| scope.take(&identifier(&name, reserved), &["*"])).collect()
}

/// "range_u8" becomes "RangeU8".
fn camel(name: &str) -> String {
    let capital = |word: &str| word.chars().take(1).flat_map(char::to_uppercase).chain(word.chars().skip(1)).collect();
    name.split('_').map(capital).collect::<Vec<String>>().concat()
}

pub struct Names<'a> {
    pub s: &'a Service,
    /// Of each type that has a class of its own. The fields of a variant have the variant's class.
    pub classes: HashMap<Id, String>,
    /// Of each enum that is a family of classes: those of its variants.
    pub variants: HashMap<Id, Vec<String>>,
    /// The types whose classes are exceptions.
    pub errors: HashSet<Id>,
    /// The types that occur in keys and in sets.
    pub hashed: HashSet<Id>,
    /// The types that are only the fields of a variant.
    pub owned: HashSet<Id>,
    imports: RefCell<BTreeSet<String>>,
}

impl<'a> Names<'a> {
    pub fn new(s: &'a Service) -> Self {
        let all = || s.order.iter().map(|&id| &s.types[id]);
        let owned = all().flat_map(|ty| ty.members()).filter(|m| m.own_fields).filter_map(|m| m.ty).collect();
        let errors = s.methods.iter().flat_map(|m| [m.error].into_iter().chain(m.result.map(|(_, error)| error)));
        let errors = errors.filter(|&id| s.types[id].rust_name.is_some()).collect();
        let (classes, variants, hashed, imports) = Default::default();
        let mut names = Names { s, classes, variants, errors, hashed, owned, imports };
        names.name_classes();
        let mut keys: Vec<Id> = all()
            .filter_map(|ty| match ty.kind {
                Kind::Items(Collection::Set, item) => Some(item),
                Kind::Items(Collection::Map, entry) => Some(s.types[entry].parts()[0]),
                _ => None,
            })
            .collect();
        while let Some(id) = keys.pop() {
            if names.hashed.insert(id) {
                keys.extend(s.types[id].parts());
            }
        }
        names
    }

    fn has_class(&self, id: Id) -> bool {
        let ty = &self.s.types[id];
        match ty.kind {
            Kind::Record { style, .. } => ty.rust_name.is_some() || style == Style::Named,
            Kind::Enum(_) => !self.is_result(id),
            _ => false,
        }
    }

    /// Types that share their name in Rust, because of modules or parameters, are named as in C.
    fn name_classes(&mut self) {
        let s = self.s;
        let mut ids: Vec<Id> = s.order.iter().copied().filter(|id| !self.owned.contains(id)).collect();
        ids.retain(|&id| self.has_class(id));
        ids.sort_unstable();
        let mut uses: HashMap<&str, usize> = HashMap::new();
        ids.iter()
            .filter_map(|&id| s.types[id].rust_name.as_deref())
            .for_each(|name| *uses.entry(name).or_default() += 1);
        let (mut scope, reserved) = (Scope::default(), [&BUILTINS[..], &TOP[..]].concat());
        scope.take(&s.name, &["*Client", "Async*Client", "*Server"]);
        for &id in &ids {
            let ty = &s.types[id];
            let in_c = || camel(ty.name.strip_prefix(&s.prefix).unwrap_or(&ty.name));
            let wanted = ty.rust_name.clone().filter(|name| uses[name.as_str()] == 1).unwrap_or_else(in_c);
            self.classes.insert(id, scope.take(&identifier(&wanted, &reserved), &["*"]));
        }
        for id in ids {
            let Kind::Enum(members) = &s.types[id].kind else { continue };
            if s.types[id].parts().is_empty() && !self.errors.contains(&id) {
                continue;
            }
            let name = |m: &Member| format!("{}_{}", self.classes[&id], m.rust_name.as_deref().unwrap_or_default());
            let classes: Vec<_> = members.iter().map(|m| scope.take(&name(m), &["*"])).collect();
            for (m, class) in members.iter().zip(&classes) {
                let Some(fields) = m.ty.filter(|_| m.own_fields) else { continue };
                self.classes.insert(fields, class.clone());
                self.errors.extend(self.errors.contains(&id).then_some(fields));
            }
            self.variants.insert(id, classes);
        }
    }

    pub fn is_result(&self, id: Id) -> bool {
        let ty = &self.s.types[id];
        ty.rust_name.is_none() && matches!(&ty.kind, Kind::Enum(members) if members.len() == 2)
    }

    /// The attributes that the class of a struct or an enum has for its members.
    pub fn attributes(&self, id: Id) -> Vec<String> {
        let ty = &self.s.types[id];
        let is_plain_enum = matches!(ty.kind, Kind::Enum(_)) && !self.variants.contains_key(&id);
        let wanted = ty.members().iter().map(|m| match &m.rust_name {
            Some(name) if is_plain_enum => snake(name).to_uppercase(),
            name => name.clone().unwrap_or(m.c_name.clone()),
        });
        distinct(wanted, if self.errors.contains(&id) { &OF_ERRORS } else { &["self"] })
    }

    /// Whether None is a value of the type.
    pub fn has_none(&self, mut id: Id) -> bool {
        loop {
            id = match &self.s.types[id].kind {
                _ if self.classes.contains_key(&id) => return false,
                Kind::Box(_) | Kind::Record { transparent: true, .. } => self.s.types[id].parts()[0],
                Kind::Scalar(scalar) => return scalar.name == "unit",
                kind => return matches!(kind, Kind::Option(_) | Kind::Record { style: Style::Unit, .. }),
            }
        }
    }

    /// Spells a builtin, or a name in a module, and notes its import. hidden: the attributes of the class
    /// in which it stands.
    pub fn spell(&self, name: &str, hidden: &[String]) -> String {
        let module = name.split_once('.').map(|(module, _)| module);
        let is_hidden = hidden.iter().any(|attribute| attribute == module.unwrap_or(name));
        let (import, spelled) = match module {
            None if !is_hidden => return name.into(),
            None => ("builtins as _builtins".into(), format!("_builtins.{name}")),
            Some(module) if is_hidden => (format!("{module} as _{module}"), format!("_{name}")),
            Some(module) => (module.into(), name.into()),
        };
        self.imports.borrow_mut().insert(import);
        spelled
    }

    pub fn imports(&self) -> String {
        let all = self.imports.borrow();
        let lines = |ours: bool| {
            let chosen = all.iter().filter(|module| module.starts_with("rpcnet") == ours);
            chosen.fold(String::new(), |text, module| text + "import " + module + "\n")
        };
        format!("{}\n{}from rpcnet import table as _table", lines(false), lines(true))
    }

    pub fn annotation(&self, id: Id, hidden: &[String]) -> String {
        self.annotate(id, hidden, false)
    }

    /// in_key: a list is a tuple there.
    fn annotate(&self, id: Id, hidden: &[String], in_key: bool) -> String {
        let ty = &self.s.types[id];
        let (spell, of) = (|name: &str| self.spell(name, hidden), |id: Id| self.annotate(id, hidden, in_key));
        let key = |id: Id| self.annotate(id, hidden, true);
        if let Some(class) = self.classes.get(&id) {
            return class.clone();
        }
        match ty.kind {
            Kind::Scalar(scalar) => spell(match scalar.kind {
                "UNIT" => "None",
                "BOOL" => "bool",
                "FLOAT" => "float",
                "CHAR" | "STRING" => "str",
                "BYTES" => "bytes",
                _ => "int",
            }),
            Kind::Form(form) => of_form(form.name).split(" | ").map(spell).collect::<Vec<_>>().join(" | "),
            Kind::Array(item, _) if matches!(self.s.types[item].kind, Kind::Scalar(s) if s.name == "u8") => {
                spell("bytes")
            }
            Kind::Array(item, _) | Kind::Items(Collection::Seq, item) => match in_key {
                true => format!("{}[{}, ...]", spell("tuple"), of(item)),
                false => format!("{}[{}]", spell("list"), of(item)),
            },
            Kind::Items(Collection::Set, item) => format!("{}[{}]", spell("typing.AbstractSet"), key(item)),
            Kind::Items(Collection::Map, entry) => {
                let parts = self.s.types[entry].parts();
                format!("{}[{}, {}]", spell("dict"), key(parts[0]), of(parts[1]))
            }
            Kind::Option(item) if self.has_none(item) => format!("{}[{}] | None", spell("rpcnet.Some"), of(item)),
            Kind::Option(item) => format!("{} | None", of(item)),
            Kind::Box(_) | Kind::Record { transparent: true, .. } => of(ty.parts()[0]),
            Kind::Record { style: Style::Unit, .. } => "None".into(),
            Kind::Record { .. } => {
                format!("{}[{}]", spell("tuple"), ty.parts().into_iter().map(of).collect::<Vec<_>>().join(", "))
            }
            Kind::Enum(_) => {
                let parts = ty.parts();
                format!("{}[{}] | {}[{}]", spell("rpcnet.Ok"), of(parts[0]), spell("rpcnet.Err"), of(parts[1]))
            }
        }
    }
}

fn of_form(name: &str) -> &'static str {
    match name {
        "duration" | "time_delta" => "datetime.timedelta",
        "system_time" | "date_time_utc" | "date_time_offset" | "naive_date_time" => "datetime.datetime",
        "naive_date" => "datetime.date",
        "naive_time" => "datetime.time",
        "ipv4_addr" => "ipaddress.IPv4Address",
        "ipv6_addr" => "ipaddress.IPv6Address",
        "ip_addr" => "ipaddress.IPv4Address | ipaddress.IPv6Address",
        "socket_addr" | "socket_addr_v4" | "socket_addr_v6" => "rpcnet.SocketAddr",
        "uuid" => "uuid.UUID",
        "shared_bytes" | "c_string" => "bytes",
        _ => "int",
    }
}
