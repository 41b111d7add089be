//! The Rust crates' side of bench/run --only serialization, which adds the types of catalog.rpc.rs.
//!
//! usage: crates FILE SECONDS. Writes the value to FILE in bincode. Prints a line for each codec: its name,
//! the bytes, and the nanoseconds to encode into a new buffer, to encode into a kept one, and to decode.
use std::{hint::black_box, time::Instant};

fn words(seed: usize, len: usize) -> String {
    "steel bolt with a round head, zinc plated, for wood and thin metal; ".chars().cycle().skip(seed).take(len).collect()
}

fn page() -> Page {
    let article = |i: usize| Article {
        id: 0x9e37_79b9_7f4a_7c15_u64.wrapping_mul(i as u64 + 1) >> 20,
        changed: 1_790_000_000_000 + 977 * i as u64,
        price: (199 + 137 * i) as f64 / 100.0,
        weight: (5 + i) as f64 / 4.0,
        stock: (i * i * 31) as u32,
        state: [State::Open, State::Held, State::Sold].into_iter().nth(i % 3).unwrap(),
        parent: (i % 2 == 0).then_some(100_000 + i as u32),
        name: words(i, 12 + i % 19),
        text: words(3 * i, 50 + i * 7 % 61),
    };
    Page {
        request_id: u128::MAX / 7,
        number: 12,
        last: false,
        title: words(0, 60),
        tags: (0..10).map(|i| words(i, 5 + i)).collect(),
        labels: (0..6).map(|i| (words(i, 8), words(i, 20))).collect(),
        counts: (0..24).map(|i| i * i * i * 100).collect(),
        articles: (0..60).map(article).collect(),
    }
}

fn time_ns<T>(seconds: f64, mut work: impl FnMut() -> T) -> f64 {
    let (start, mut count) = (Instant::now(), 0);
    while start.elapsed().as_secs_f64() < seconds {
        (0..100).for_each(|_| drop(black_box(work())));
        count += 100;
    }
    start.elapsed().as_nanos() as f64 / count as f64
}

macro_rules! measure {
    ($name:literal, $v:ident, $seconds:ident, $to_vec:path, $to_writer:path, $from_slice:path) => {
        let (bytes, mut kept) = ($to_vec(&$v).unwrap(), Vec::new());
        let encode = time_ns($seconds, || $to_vec(black_box(&$v)).unwrap());
        let encode_kept = time_ns($seconds, || {
            kept.clear();
            $to_writer(black_box(&mut kept), black_box(&$v)).unwrap()
        });
        let decode = time_ns($seconds, || -> Page { $from_slice(black_box(&bytes[..])).unwrap() });
        println!("{} {} {encode} {encode_kept} {decode}", $name, bytes.len());
    };
}

fn main() {
    let args: Vec<_> = std::env::args().collect();
    let (v, seconds) = (page(), args[2].parse().unwrap());
    std::fs::write(&args[1], bincode::serialize(&v).unwrap()).unwrap();
    measure!("bincode", v, seconds, bincode::serialize, bincode::serialize_into, bincode::deserialize);
    measure!("msgpack", v, seconds, rmp_serde::to_vec, rmp_serde::encode::write, rmp_serde::from_slice);
    measure!("json", v, seconds, serde_json::to_vec, serde_json::to_writer, serde_json::from_slice);
}
