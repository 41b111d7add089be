//! A service after reading: nothing of Rust's syntax is left, and everything has its name in C.

/// An index into `Service::types`.
pub type Id = usize;

#[derive(Clone, Copy, PartialEq)]
pub enum Codec {
    Bincode,
    Msgpack,
    Json,
}

impl Codec {
    pub fn name(self) -> &'static str {
        match self {
            Codec::Bincode => "bincode",
            Codec::Msgpack => "msgpack",
            Codec::Json => "json",
        }
    }
}

impl std::str::FromStr for Codec {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = [Codec::Bincode, Codec::Msgpack, Codec::Json].into_iter().find(|codec| codec.name() == name);
        found.ok_or(format!("unknown codec {name}: use bincode, msgpack or json"))
    }
}

/// A type that rpcnet/bincode.h reads and writes by itself.
pub struct Scalar {
    /// In rpcnet_get_NAME. Numbers have it in Rust too.
    pub name: &'static str,
    pub c_type: &'static str,
    /// In RPCNET_KIND_NAME.
    pub kind: &'static str,
    /// The least that it takes in bincode.
    pub bytes: usize,
}

impl Scalar {
    pub fn is_number(&self) -> bool {
        matches!(self.kind, "UINT" | "INT" | "FLOAT")
    }
}

const fn scalar(name: &'static str, c_type: &'static str, kind: &'static str, bytes: usize) -> Scalar {
    Scalar { name, c_type, kind, bytes }
}

pub static SCALARS: [Scalar; 17] = [
    scalar("unit", "struct rpcnet_unit", "UNIT", 0),
    scalar("bool", "bool", "BOOL", 1),
    scalar("u8", "uint8_t", "UINT", 1),
    scalar("u16", "uint16_t", "UINT", 2),
    scalar("u32", "uint32_t", "UINT", 4),
    scalar("u64", "uint64_t", "UINT", 8),
    scalar("u128", "rpcnet_u128", "UINT", 16),
    scalar("i8", "int8_t", "INT", 1),
    scalar("i16", "int16_t", "INT", 2),
    scalar("i32", "int32_t", "INT", 4),
    scalar("i64", "int64_t", "INT", 8),
    scalar("i128", "rpcnet_i128", "INT", 16),
    scalar("f32", "float", "FLOAT", 4),
    scalar("f64", "double", "FLOAT", 8),
    scalar("char", "uint32_t", "CHAR", 1),
    scalar("string", "struct rpcnet_str", "STRING", 8),
    scalar("bytes", "struct rpcnet_bytes", "BYTES", 8),
];

/// A type that librpcnet-codec describes, as rpcnet_NAME_type: lib/codec/form.h.
pub struct Form {
    pub name: &'static str,
    pub c_type: &'static str,
    /// In bincode.
    pub least_bytes: usize,
    /// Of a map in JSON.
    pub can_be_key: bool,
    /// Its Default in Rust is all zero in C.
    pub default_is_zero: bool,
}

const fn row(name: &'static str, c_type: &'static str, least_bytes: usize, can_be_key: bool, zero: bool) -> Form {
    Form { name, c_type, least_bytes, can_be_key, default_is_zero: zero }
}

static FORMS: [Form; 27] = [
    row("duration", "struct rpcnet_duration", 12, false, true),
    row("system_time", "struct rpcnet_duration", 12, false, false),
    row("time_delta", "struct rpcnet_time_delta", 12, false, true),
    row("date_time_utc", "struct rpcnet_date_time", 8, true, true),
    row("date_time_offset", "struct rpcnet_date_time", 8, true, true),
    row("naive_date_time", "struct rpcnet_date_time", 8, true, true),
    row("naive_date", "struct rpcnet_naive_date", 8, true, false),
    row("naive_time", "struct rpcnet_naive_time", 8, true, true),
    row("ipv4_addr", "struct rpcnet_ipv4_addr", 4, true, false),
    row("ipv6_addr", "struct rpcnet_ipv6_addr", 16, true, false),
    row("ip_addr", "struct rpcnet_ip_addr", 8, true, false),
    row("socket_addr_v4", "struct rpcnet_socket_addr_v4", 6, true, false),
    row("socket_addr_v6", "struct rpcnet_socket_addr_v6", 18, true, false),
    row("socket_addr", "struct rpcnet_socket_addr", 10, true, false),
    row("uuid", "struct rpcnet_uuid", 24, true, true),
    row("shared_bytes", "struct rpcnet_bytes", 8, false, true),
    row("c_string", "struct rpcnet_bytes", 8, false, true),
    row("non_zero_u8", "uint8_t", 1, true, false),
    row("non_zero_u16", "uint16_t", 2, true, false),
    row("non_zero_u32", "uint32_t", 4, true, false),
    row("non_zero_u64", "uint64_t", 8, true, false),
    row("non_zero_u128", "rpcnet_u128", 16, true, false),
    row("non_zero_i8", "int8_t", 1, true, false),
    row("non_zero_i16", "int16_t", 2, true, false),
    row("non_zero_i32", "int32_t", 4, true, false),
    row("non_zero_i64", "int64_t", 8, true, false),
    row("non_zero_i128", "rpcnet_i128", 16, true, false),
];

pub fn form(name: &str) -> Option<&'static Form> {
    FORMS.iter().find(|form| form.name == name)
}

/// A field, or a variant of an enum.
#[derive(Default)]
pub struct Member {
    /// None: a field of a tuple.
    pub rust_name: Option<String>,
    pub wire_name: Option<String>,
    pub aliases: Vec<String>,
    pub c_name: String,
    /// Of a variant: its constant in C.
    pub tag: String,
    /// None: a variant without a value.
    pub ty: Option<Id>,
    pub optional: bool,
    /// A variant whose type is only the list of its fields.
    pub own_fields: bool,
    pub docs: Vec<String>,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Style {
    Unit,
    Tuple,
    Named,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Collection {
    Seq,
    Set,
    /// Its item is a tuple of key and value.
    Map,
}

pub enum Kind {
    Scalar(&'static Scalar),
    Form(&'static Form),
    Items(Collection, Id),
    Array(Id, usize),
    Option(Id),
    Box(Id),
    Record { style: Style, fields: Vec<Member>, transparent: bool, strict: bool },
    Enum(Vec<Member>),
}

pub struct Type {
    pub kind: Kind,
    /// In C. Its functions and its description begin with this too.
    pub name: String,
    /// What `{:?}` prints before its fields.
    pub rust_name: Option<String>,
    pub docs: Vec<String>,
    /// Other files can use its description: it is a type of the definition, or of a method.
    pub public: bool,
    /// A struct or enum of the definition whose values can be nested without end.
    pub recursive: bool,
    /// Bytes, or an array of u8, that serde writes as one piece.
    pub binary: bool,
    /// What `{:?}` prints for a struct of std, with "$" for each field.
    pub pattern: Option<&'static str>,
}

impl Type {
    pub fn new(kind: Kind, name: String) -> Type {
        let (rust_name, docs, pattern) = Default::default();
        Type { kind, name, rust_name, docs, public: false, recursive: false, binary: false, pattern }
    }

    pub fn members(&self) -> &[Member] {
        match &self.kind {
            Kind::Record { fields: members, .. } | Kind::Enum(members) => members,
            _ => &[],
        }
    }

    pub fn parts(&self) -> Vec<Id> {
        match self.kind {
            Kind::Items(_, id) | Kind::Array(id, _) | Kind::Option(id) | Kind::Box(id) => vec![id],
            _ => self.members().iter().filter_map(|m| m.ty).collect(),
        }
    }

    pub fn only_points(&self) -> bool {
        matches!(self.kind, Kind::Items(..) | Kind::Box(_))
    }
}

pub struct Method {
    pub rust_name: String,
    /// As a field of the service's struct.
    pub field: String,
    /// In C. Its other functions begin with this too.
    pub name: String,
    pub docs: Vec<String>,
    pub idempotent: bool,
    pub takes_stream: bool,
    pub gives_stream: bool,
    /// Of a stream: its item.
    pub request: Id,
    /// What travels back. If the method has a stream, this may be a Result.
    pub response: Id,
    /// The two sides of that Result.
    pub result: Option<(Id, Id)>,
    pub error: Id,
}

impl Method {
    pub fn is_unary(&self) -> bool {
        !self.takes_stream && !self.gives_stream
    }
}

pub struct Service {
    pub name: String,
    pub prefix: String,
    pub file_name: String,
    pub docs: Vec<String>,
    pub codec: Codec,
    pub methods: Vec<Method>,
    pub types: Vec<Type>,
    /// The types that are used. Each comes after those that it holds by value.
    pub order: Vec<Id>,
    /// For each of these: the least that it takes in bincode.
    pub least_bytes: Vec<usize>,
    /// For each of these: all its values take that many bytes, and none can be wrong.
    pub fixed: Vec<bool>,
}
