//! A type of each kind, and a method of each kind: for the tests of rpcnet-gen and the codecs.
use serde::{Deserialize, Serialize};

const DIGEST_BYTES: usize = 4;
type Id = u16;
type Items<T> = Pin<Box<dyn Stream<Item = T> + Send>>;

#[derive(Serialize, Deserialize, Debug, Default)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Point {
    pub x_pos: i8,
    #[serde(default, alias = "height")]
    pub y_pos: u8,
    #[serde(skip)]
    pub seen: std::time::Instant,
    pub label: Option<String>,
}

#[derive(Serialize, Deserialize, Debug)]
pub enum Shape {
    Dot,
    Circle(f32),
    Line(Point, Point),
    Text { letter: char, default: bool },
}

#[derive(Serialize, Deserialize, Debug)]
pub enum Tree {
    Leaf,
    Node(Box<Tree>),
    Many(Vec<Tree>),
}

/// Gets deeper without a byte of JSON.
#[derive(Serialize, Deserialize, Debug)]
pub struct Chain(Option<Box<Chain>>);

/// Names itself only as Self.
#[derive(Serialize, Deserialize, Debug)]
pub struct Link(Option<Box<Self>>);

/// A circle of two types. Each is a level of nesting.
#[derive(Serialize, Deserialize, Debug)]
pub struct Ping(Option<Box<Pong>>);

#[derive(Serialize, Deserialize, Debug)]
pub struct Pong(Option<Box<Ping>>);

/// C gets the Boxes before what they point to.
#[derive(Serialize, Deserialize, Debug)]
pub struct Boxes(Vec<Box<Box<(u8, bool)>>>);

#[derive(Serialize, Deserialize, Debug)]
pub struct Nothing;

#[derive(Serialize, Deserialize, Debug)]
pub struct Page<T> {
    pub first: Option<T>,
    pub rest: Vec<T>,
}

/// A few bytes on the wire that are many in memory.
#[derive(Serialize, Deserialize, Debug)]
pub struct Sparse {
    pub slots: Vec<Option<[u128; 32]>>,
    pub marks: Vec<Nothing>,
}

#[derive(Serialize, Deserialize, Debug)]
pub struct Everything {
    pub numbers: (u8, i16, u32, i64, u128, i128, f64, usize),
    pub text: String,
    pub data: Vec<u8>,
    pub digest: [u8; DIGEST_BYTES],
    pub shapes: Page<Shape>,
    pub by_id: HashMap<Id, Vec<u32>>,
    pub flags: BTreeMap<bool, BTreeSet<String>>,
    pub tree: Tree,
    pub outcome: Result<(), Chain>,
    pub sparse: Sparse,
}

#[derive(Serialize, Deserialize, Debug)]
pub enum ZooError {
    Closed,
    ClosedUntil { hour: u8, why: String },
    TooMany(u64),
}

#[rpcnet::service]
pub trait Zoo {
    /// Answers with the request.
    #[rpcnet::idempotent]
    async fn mirror(&self, request: Everything) -> Result<Everything, ZooError>;
    /// Answers with the request as its error.
    async fn refuse(&self, request: ZooError) -> Result<(), ZooError>;
    /// Answers with bytes that are no String.
    async fn garble(&self) -> Result<String, ZooError>;
    /// Sends 0, 1, ..., as many numbers as asked for. An error stands in place of 3.
    async fn count(&self, request: u64) -> Result<Pin<Box<dyn Stream<Item = Result<u64, ZooError>> + Send>>, ZooError>;
    /// Sends one word, and then fails.
    async fn hello(&self, request: Nothing) -> Result<impl Stream<Item = String>, ZooError>;
    /// Adds up the numbers. More than 1,000,000 is an error.
    async fn sum(&self, request: BoxStream<'static, u64>) -> Result<u64, ZooError>;
    /// Sends each shape back.
    async fn juggle(&self, request: Items<Shape>) -> Result<Items<Result<Shape, ZooError>>, ZooError>;
}
