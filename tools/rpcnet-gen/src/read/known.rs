//! The types of other crates that C has too, by their full paths. docs/reference/types.md lists them for users.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

#[derive(Clone, Copy, PartialEq)]
pub enum Known {
    /// By its name in `model::SCALARS` or `model::FORMS`.
    Plain(&'static str),
    /// The same, for `str` and its like, which exist only behind a pointer.
    Unsized(&'static str),
    Seq,
    Set,
    Map,
    Option,
    Result,
    Pointer,
    Cow,
    /// Has the bytes, and the `{:?}`, of its parameter.
    Same,
    /// A struct whose fields all have the type of its parameter; none: a newtype. Then its `{:?}`.
    Struct(&'static [&'static str], &'static str),
    Bound,
    NonZero,
    Phantom,
    Infallible,
    DateTime,
    /// A time zone: the form of a DateTime that has it.
    Zone(&'static str),
    ByteBuf,
    ByteArray,
    /// A module for `#[serde(with)]` that writes a time as a number; true: an Option of a time.
    Timestamp(bool),
    /// The reason, and the fix.
    Refused(&'static str),
}

const NUMBERS: [(&str, &str); 12] = [
    ("u8", "u8"),
    ("u16", "u16"),
    ("u32", "u32"),
    ("u64", "u64"),
    ("u128", "u128"),
    ("usize", "u64"),
    ("i8", "i8"),
    ("i16", "i16"),
    ("i32", "i32"),
    ("i64", "i64"),
    ("i128", "i128"),
    ("isize", "i64"),
];

const PRIMITIVE: &str = "std::primitive std";
const CHRONO: &str = "chrono chrono::prelude";
const NAIVE: &str = "chrono chrono::prelude chrono::naive";
const ZONES: &str = "chrono chrono::prelude chrono::offset";
const TIMESTAMPS: &str = "chrono::serde chrono::naive::serde";

/// Modules, of which the first is the usual one; names that each of them has; what these are.
const TABLE: &[(&str, &str, Known)] = &[
    (PRIMITIVE, "bool", Known::Plain("bool")),
    (PRIMITIVE, "char", Known::Plain("char")),
    (PRIMITIVE, "f32", Known::Plain("f32")),
    (PRIMITIVE, "f64", Known::Plain("f64")),
    (PRIMITIVE, "str", Known::Unsized("string")),
    ("std::string heapless smartstring::alias", "String", Known::Plain("string")),
    ("std::vec heapless", "Vec", Known::Seq),
    ("std::collections std::collections::vec_deque", "VecDeque", Known::Seq),
    ("std::collections std::collections::linked_list", "LinkedList", Known::Seq),
    ("std::collections std::collections::binary_heap", "BinaryHeap", Known::Seq),
    ("std::collections std::collections::hash_set hashbrown hashbrown::hash_set ahash im", "HashSet", Known::Set),
    ("std::collections std::collections::btree_set", "BTreeSet", Known::Set),
    ("std::collections std::collections::hash_map hashbrown hashbrown::hash_map ahash im", "HashMap", Known::Map),
    ("std::collections std::collections::btree_map", "BTreeMap", Known::Map),
    ("indexmap indexmap::set", "IndexSet", Known::Set),
    ("indexmap indexmap::map", "IndexMap", Known::Map),
    ("rustc_hash fxhash", "FxHashSet", Known::Set),
    ("rustc_hash fxhash", "FxHashMap", Known::Map),
    ("ahash", "AHashSet", Known::Set),
    ("ahash", "AHashMap", Known::Map),
    ("std::option", "Option", Known::Option),
    ("std::result anyhow eyre color_eyre color_eyre::eyre miette", "Result", Known::Result),
    ("std::boxed", "Box", Known::Pointer),
    ("std::rc", "Rc", Known::Pointer),
    ("std::sync triomphe", "Arc", Known::Pointer),
    ("std::borrow", "Cow", Known::Cow),
    ("std::num", "Wrapping Saturating", Known::Same),
    ("std::num", "NonZero", Known::NonZero),
    ("std::sync::atomic", "AtomicBool", Known::Plain("bool")),
    ("std::cmp", "Reverse", Known::Struct(&[], "Reverse($)")),
    ("std::cell", "Cell", Known::Struct(&[], "Cell { value: $ }")),
    ("std::cell", "RefCell", Known::Struct(&[], "RefCell { value: $ }")),
    ("std::sync", "Mutex", Known::Struct(&[], "Mutex { data: $, poisoned: false, .. }")),
    ("std::sync", "RwLock", Known::Struct(&[], "RwLock { data: $, poisoned: false, .. }")),
    ("std::ops", "Range", Known::Struct(&["start", "end"], "$..$")),
    ("std::ops", "RangeInclusive", Known::Struct(&["start", "end"], "$..=$")),
    ("std::ops", "RangeFrom", Known::Struct(&["start"], "$..")),
    ("std::ops", "RangeTo", Known::Struct(&["end"], "..$")),
    ("std::ops std::collections", "Bound", Known::Bound),
    ("std::marker", "PhantomData", Known::Phantom),
    ("std::convert", "Infallible", Known::Infallible),
    ("std::time tokio::time", "Duration", Known::Plain("duration")),
    ("std::time", "SystemTime", Known::Plain("system_time")),
    ("std::net", "IpAddr", Known::Plain("ip_addr")),
    ("std::net", "Ipv4Addr", Known::Plain("ipv4_addr")),
    ("std::net", "Ipv6Addr", Known::Plain("ipv6_addr")),
    ("std::net", "SocketAddr", Known::Plain("socket_addr")),
    ("std::net", "SocketAddrV4", Known::Plain("socket_addr_v4")),
    ("std::net", "SocketAddrV6", Known::Plain("socket_addr_v6")),
    ("std::path", "PathBuf", Known::Plain("string")),
    ("std::path", "Path", Known::Unsized("string")),
    ("std::ffi", "CString", Known::Plain("c_string")),
    ("std::ffi", "CStr", Known::Unsized("c_string")),
    ("uuid", "Uuid", Known::Plain("uuid")),
    ("bytes", "Bytes BytesMut", Known::Plain("shared_bytes")),
    ("serde_bytes", "ByteBuf", Known::ByteBuf),
    ("serde_bytes", "ByteArray", Known::ByteArray),
    (CHRONO, "DateTime", Known::DateTime),
    (ZONES, "Utc", Known::Zone("date_time_utc")),
    (ZONES, "FixedOffset Local", Known::Zone("date_time_offset")),
    (NAIVE, "NaiveDateTime", Known::Plain("naive_date_time")),
    (NAIVE, "NaiveDate", Known::Plain("naive_date")),
    (NAIVE, "NaiveTime", Known::Plain("naive_time")),
    ("chrono", "TimeDelta Duration", Known::Plain("time_delta")),
    (TIMESTAMPS, "ts_seconds ts_milliseconds ts_microseconds ts_nanoseconds", Known::Timestamp(false)),
    (TIMESTAMPS, "ts_seconds_option ts_milliseconds_option", Known::Timestamp(true)),
    (TIMESTAMPS, "ts_microseconds_option ts_nanoseconds_option", Known::Timestamp(true)),
    ("std::time tokio::time", "Instant", Known::Refused("serde cannot write it: use SystemTime or Duration")),
    ("std::ffi", "OsString OsStr", Known::Refused("its bytes depend on the system: use PathBuf, String or Vec<u8>")),
    ("std::rc std::sync", "Weak", Known::Refused("Rust drops the value when it reads one: use an Option")),
    ("serde_json serde_json::value", "Value", Known::Refused("bincode cannot read it: put the JSON into a String")),
];

/// What a file may use without `use`, besides the numbers: Rust's prelude, and names that leave no doubt.
const UNIMPORTED: &str = "bool char f32 f64 str String Vec Option Result Box Rc Arc VecDeque LinkedList BinaryHeap \
    HashSet BTreeSet HashMap BTreeMap Infallible";

struct Index {
    /// What each path is, and whether it is the usual path of its type.
    paths: HashMap<String, (Known, bool)>,
    modules: HashSet<String>,
}

static INDEX: LazyLock<Index> = LazyLock::new(|| {
    let mut index = Index { paths: HashMap::new(), modules: HashSet::new() };
    let mut add = |modules: &str, name: &str, known: Known| {
        for (i, module) in modules.split(' ').enumerate() {
            index.paths.insert(format!("{module}::{name}"), (known, i == 0));
            index.modules.extend(module.match_indices("::").map(|(at, _)| module[..at].to_string()));
            index.modules.insert(module.into());
        }
    };
    for &(modules, names, known) in TABLE {
        names.split(' ').for_each(|name| add(modules, name, known));
    }
    for (name, scalar) in NUMBERS {
        let capital = name[..1].to_uppercase() + &name[1..];
        let non_zero = crate::model::form(&format!("non_zero_{scalar}")).expect("each integer has a NonZero");
        add(PRIMITIVE, name, Known::Plain(scalar));
        add("std::num", &format!("NonZero{capital}"), Known::Plain(non_zero.name));
        add("std::sync::atomic", &format!("Atomic{capital}"), Known::Plain(scalar));
    }
    index
});

fn key(path: &[String]) -> String {
    let krate = if path[0] == "core" || path[0] == "alloc" { "std" } else { &path[0] };
    path[1..].iter().fold(krate.into(), |all, name| all + "::" + name)
}

/// Finds a type by its path in another crate. A path of one name is one that the file does not bind.
pub fn find(path: &[String]) -> Option<Known> {
    match path {
        [name] => UNIMPORTED_TYPES.get(name).copied(),
        _ => INDEX.paths.get(&key(path)).map(|&(known, _)| known),
    }
}

static UNIMPORTED_TYPES: LazyLock<HashMap<String, Known>> = LazyLock::new(|| {
    let names = UNIMPORTED.split(' ').chain(NUMBERS.map(|(name, _)| name));
    names.map(|name| (name.to_string(), INDEX.paths[&usual_paths(name)[0]].0)).collect()
});

/// Whether a glob of the path's module brings a type or a module that is known here.
pub fn exists(path: &[String]) -> bool {
    INDEX.paths.contains_key(&key(path)) || INDEX.modules.contains(&key(path))
}

/// The paths of the known types that have this name, those of std first.
pub fn usual_paths(name: &str) -> Vec<String> {
    let ending = format!("::{name}");
    let found = INDEX.paths.iter().filter(|(path, (_, usual))| *usual && path.ends_with(&ending));
    let mut paths: Vec<String> = found.map(|(path, _)| path.clone()).collect();
    paths.sort_by_key(|path| (!path.starts_with("std::"), path.clone()));
    paths
}
