// The types of std and of other crates that rpcnet-gen knows, and paths that could be misread.
// tests/interop/random_types.py gives this text to rustc and to rpcnet-gen.
use bytes::{Bytes, BytesMut};
use chrono::prelude::*;
use chrono::{Duration as Delta, serde::ts_seconds};
use serde_bytes::{ByteArray, ByteBuf};
use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::ffi::CString;
use std::net::{self, *};
use std::num::*;
use std::ops::{Bound, Range, RangeFrom, RangeInclusive, RangeTo};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, RwLock, atomic::*};
use std::time::{Duration, SystemTime};
use std::{cmp::Reverse, marker::PhantomData, rc::Rc};
use uuid::Uuid;

#[derive(Serialize, Deserialize, Debug, PartialEq)]
struct Times(Duration, SystemTime, Delta, DateTime<Utc>, DateTime<FixedOffset>, NaiveDateTime, NaiveDate, NaiveTime);

#[derive(Serialize, Deserialize, Debug, PartialEq)]
struct Addresses(net::IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, core::net::SocketAddrV6, Uuid);

#[derive(Serialize, Deserialize, Debug, PartialEq)]
struct Keys(BTreeMap<Uuid, NonZeroI8>, BTreeMap<NonZero<u64>, NonZeroU128>, BTreeMap<SocketAddr, NonZeroIsize>);

#[derive(Serialize, Deserialize, Debug, PartialEq)]
struct Ranges(Range<u8>, RangeInclusive<NaiveDate>, RangeFrom<i64>, RangeTo<char>, Bound<Duration>);

#[derive(Serialize, Deserialize, Debug, PartialEq)]
struct Wrappers(Wrapping<u8>, Saturating<i32>, Reverse<bool>, Cell<u16>, RefCell<PathBuf>, Rc<u8>, Arc<Path>);

#[derive(Serialize, Deserialize, Debug, PartialEq)]
struct Blobs<'a> {
    shared: (Bytes, BytesMut, CString),
    owned: (ByteBuf, ByteArray<3>),
    lent: (Cow<'a, str>, Cow<'a, [u16]>, Cow<'a, u8>),
    #[serde(with = "serde_bytes")]
    list: Vec<u8>,
    #[serde(with = "serde_bytes")]
    some: Option<[u8; 2 * sizes::WORD + 1]>,
}

/// These have no PartialEq, or a {:?} that C cannot print. known_values.rs has both for them.
#[derive(Serialize, Deserialize)]
struct Odd {
    locked: (Mutex<u8>, RwLock<i8>, AtomicBool, AtomicI64),
    mark: PhantomData<Times>,
    #[serde(with = "ts_seconds")]
    at: DateTime<Utc>,
    #[serde(with = "chrono::serde::ts_milliseconds_option")]
    until: Option<DateTime<Utc>>,
}

mod sizes {
    pub const WORD: usize = 1 << HALF;
    const HALF: usize = 1;
}

/// Each type has another width, so a wrong choice changes the bytes.
mod outer {
    pub type Id = u16;
    pub type Duration = i8;
    pub type Pair<A, B = Id> = (A, B);
    pub type Nested = (inner::Own, inner::Parent, inner::Shadowed, self::inner::Globbed);

    pub mod inner {
        use super::*;
        pub type Id = u32;
        type String = bool;
        pub type Own = Id;
        pub type Parent = super::Id;
        pub type Shadowed = (String, std::string::String);
        pub type Globbed = (Duration, super::super::Duration);
    }

    #[derive(serde::Serialize, serde::Deserialize, Debug, PartialEq)]
    pub struct Times(pub Id);
}

use outer::inner::*;
use outer::{self as o, Id as Short, Pair};

#[derive(Serialize, Deserialize, Debug, PartialEq)]
struct Paths(Id, Short, o::Nested, String, Pair<Id>, Pair<u8, outer::Times>);
