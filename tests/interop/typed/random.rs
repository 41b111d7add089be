// Random values of std's types, and a line for each value: for tests/interop/random_types.py, which adds
// its own types and a main.
use serde::{de::DeserializeOwned, Deserialize, Serialize};
use std::collections::*;
use std::fmt::Debug;

/// SplitMix64, and how many more collections a value may have.
pub struct Rng {
    state: u64,
    budget: u32,
}

impl Rng {
    fn next(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e3779b97f4a7c15);
        let z = (self.state ^ self.state >> 30).wrapping_mul(0xbf58476d1ce4e5b9);
        let z = (z ^ z >> 27).wrapping_mul(0x94d049bb133111eb);
        z ^ z >> 31
    }

    fn below(&mut self, n: usize) -> usize {
        (self.next() % n as u64) as usize
    }

    /// Lengths at which MessagePack changes its form come too.
    fn len(&mut self) -> usize {
        let len = [0, 1, 1, 2, 2, 3, 5, 15, 16, 31, 32, 256][self.below(12)].min(self.budget);
        self.budget -= len;
        len as usize
    }
}

pub trait Random {
    fn random(r: &mut Rng) -> Self;
}

fn any<T: Random>(r: &mut Rng) -> T {
    T::random(r)
}

macro_rules! random {
    ($([$($generics:tt)*] $type:ty, |$r:ident| $value:expr;)*) => {
        $(impl<$($generics)*> Random for $type { fn random($r: &mut Rng) -> Self { $value } })*
    };
}

/// Any width, and often beside a power of two.
fn bits(r: &mut Rng) -> u128 {
    let wide = (r.next() as u128) << 64 | r.next() as u128;
    let v = match r.below(3) {
        0 => (1u128 << [5, 7, 8, 15, 16, 31, 32, 63, 64, 127][r.below(10)]) + r.below(3) as u128 - 1,
        _ => wide >> r.below(128),
    };
    if r.below(3) == 0 { v.wrapping_neg() } else { v }
}

macro_rules! integers {
    ($($type:ty)*) => { random! { $([] $type, |r| bits(r) as $type;)* } };
}
integers!(u8 u16 u32 u64 u128 usize i8 i16 i32 i64 i128 isize);

macro_rules! floats {
    ($($type:ident)*) => { random! { $([] $type, |r| match r.below(40) {
        0 => [0.0, -0.0, $type::INFINITY, $type::NEG_INFINITY, $type::NAN, $type::MAX, $type::MIN_POSITIVE][r.below(7)],
        1..=3 => $type::from_bits(r.below(1000) as _),
        4..=9 => (2.0 as $type).powi(r.below(240) as i32 - 120),
        10..=17 => format!("{}e{}", r.below(30), r.below(28) as i32 - 9).parse().unwrap(),
        18..=25 => (r.next() >> r.below(64)) as $type / [1.0, 4.0, 100.0, -1024.0][r.below(4)],
        _ => Some($type::from_bits(r.next() as _)).filter(|v| !v.is_nan()).unwrap_or(1.0),
    };)* } };
}
floats!(f32 f64);

macro_rules! collections {
    ($($name:ident $($bound:path)*,)*) => { random! { $([T: Random $(+ $bound)*] $name<T>, |r| (0..r.len()).map(|_| any::<T>(r)).collect();)* } };
}
collections!(Vec, VecDeque, LinkedList, BTreeSet Ord, HashSet Eq std::hash::Hash,);

random! {
    [] (), |r| ();
    [] bool, |r| r.below(2) == 1;
    [] char, |r| { let most = [0x30, 0x80, 0x80, 0x400, 0x10000, 0x110000][r.below(6)]; char::from_u32(r.below(most) as u32).unwrap_or('\\') };
    [] String, |r| any::<Vec<char>>(r).into_iter().collect();
    [T: Random] Option<T>, |r| (r.len() > 0).then(|| any(r));
    [T: Random] Box<T>, |r| Box::new(any(r));
    [T: Random] Box<[T]>, |r| any::<Vec<T>>(r).into();
    [T: Random, E: Random] Result<T, E>, |r| if any(r) { Ok(any(r)) } else { Err(any(r)) };
    [T: Random, const N: usize] [T; N], |r| std::array::from_fn(|_| any(r));
    [K: Random + Ord, V: Random] BTreeMap<K, V>, |r| any::<Vec<(K, V)>>(r).into_iter().collect();
    [K: Random + Eq + std::hash::Hash, V: Random] HashMap<K, V>, |r| any::<Vec<(K, V)>>(r).into_iter().collect();
    [A: Random] (A,), |r| (any(r),);
    [A: Random, B: Random] (A, B), |r| (any(r), any(r));
    [A: Random, B: Random, C: Random] (A, B, C), |r| (any(r), any(r), any(r));
}

/// "-": the crate cannot write the value. Then "=": it reads the same value again; "~": it reads
/// a different value, as of Some(None); "!": it cannot read its own bytes, as of NaN in JSON.
fn written<T: PartialEq>(v: &T, bytes: Option<Vec<u8>>, read: impl Fn(&[u8]) -> Option<T>) -> String {
    let Some(bytes) = bytes else { return "-".into() };
    let mark = read(&bytes).map_or("!", |again| if again == *v { "=" } else { "~" });
    bytes.iter().fold(mark.into(), |text, byte| text + &format!("{byte:02x}"))
}

/// Prints the index of the type, its bincode, MessagePack, MessagePack with names, JSON and {:?}.
fn lines<T: Random + Debug + PartialEq + Serialize + DeserializeOwned>(idx: usize, seed: u64, count: usize) {
    let mut r = Rng { state: seed << 32 | idx as u64, budget: 0 };
    for _ in 0..count {
        r.budget = [4, 40, 300][r.below(3)];
        let v: T = any(&mut r);
        let bincode = written(&v, bincode::serialize(&v).ok(), |b| bincode::deserialize(b).ok());
        let [plain, named] = [rmp_serde::to_vec(&v), rmp_serde::to_vec_named(&v)].map(|bytes| written(&v, bytes.ok(), |b| rmp_serde::from_slice(b).ok()));
        let json = written(&v, serde_json::to_vec(&v).ok(), |b| serde_json::from_slice(b).ok());
        println!("{idx} {bincode} {plain} {named} {json} {v:?}");
    }
}
