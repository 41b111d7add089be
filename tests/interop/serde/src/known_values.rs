// Random values of the types in known.rs, and texts that are nearly theirs. Follows random.rs.

/// Often with zeros at the end, which shorten the text.
fn nanos(r: &mut Rng) -> u32 {
    let unit = 10u32.pow(r.below(10) as u32);
    (r.below(1_000_000_000) as u32 >> (10 * r.below(3))) / unit * unit
}

fn naive_date(r: &mut Rng) -> NaiveDate {
    let (first, years) = [(1890, 220), (-5, 10), (9995, 10), (-262_142, 524_284)][r.below(4)];
    let day = [1, 59, 60, 61, 365, 366, 1 + r.below(365) as u32][r.below(7)];
    NaiveDate::from_yo_opt(first + r.below(years) as i32, day).unwrap_or_default()
}

fn naive_time(r: &mut Rng) -> NaiveTime {
    let secs = [0, 86_399, r.below(86_400) as u32][r.below(3)];
    let leap = secs % 60 == 59 && any(r);
    NaiveTime::from_num_seconds_from_midnight_opt(secs, nanos(r) + u32::from(leap) * 1_000_000_000).unwrap()
}

fn ipv6(r: &mut Rng) -> Ipv6Addr {
    match r.below(8) {
        0 => any::<Ipv4Addr>(r).to_ipv6_mapped(),
        1 => any::<Ipv4Addr>(r).to_ipv6_compatible(),
        _ => any::<[Option<u16>; 8]>(r).map(|group| group.filter(|_| any(r)).unwrap_or(0)).into(),
    }
}

fn non_zero<T: Random, N: TryFrom<T>>(r: &mut Rng) -> N {
    std::iter::repeat_with(|| N::try_from(any::<T>(r))).find_map(Result::ok).unwrap()
}

random! {
    [] Duration, |r| Duration::new(if any(r) { any(r) } else { 0 }, nanos(r));
    [] SystemTime, |r| SystemTime::UNIX_EPOCH + Duration::new(any::<u64>(r) / 2, nanos(r));
    [] Delta, |r| Delta::new(any::<i64>(r) / 1001, nanos(r)).unwrap();
    [] NaiveDate, |r| naive_date(r);
    [] NaiveTime, |r| naive_time(r);
    [] NaiveDateTime, |r| naive_date(r).and_time(any(r));
    [] DateTime<Utc>, |r| any::<NaiveDateTime>(r).and_utc();
    [] DateTime<FixedOffset>, |r| {
        let minutes = [0, -30, r.below(2879) as i32 - 1439][r.below(3)];
        any::<DateTime<Utc>>(r).with_timezone(&FixedOffset::east_opt(60 * minutes).unwrap())
    };
    [] Ipv4Addr, |r| any::<[u8; 4]>(r).into();
    [] Ipv6Addr, |r| ipv6(r);
    [] IpAddr, |r| if any(r) { IpAddr::V4(any(r)) } else { IpAddr::V6(any(r)) };
    [] SocketAddrV4, |r| SocketAddrV4::new(any(r), any(r));
    [] SocketAddrV6, |r| SocketAddrV6::new(any(r), any(r), 0, 0);
    [] SocketAddr, |r| SocketAddr::new(any(r), any(r));
    [] Uuid, |r| Uuid::from_u64_pair(r.next(), any(r));
    [] NonZeroI8, |r| non_zero::<i8, _>(r);
    [] NonZeroU64, |r| non_zero::<u64, _>(r);
    [] NonZeroU128, |r| non_zero::<u128, _>(r);
    [] NonZeroIsize, |r| non_zero::<isize, _>(r);
    // Without ', which {:?} of a path escapes in some releases of Rust.
    [] PathBuf, |r| any::<String>(r).replace('\'', "").into();
    [] Bytes, |r| any::<Vec<u8>>(r).into();
    [] ByteBuf, |r| any::<Vec<u8>>(r).into();
    [] CString, |r| any::<Vec<u8>>(r).into_iter().filter_map(NonZeroU8::new).collect::<Vec<_>>().into();
    [T: Random] Range<T>, |r| any(r)..any(r);
    [T: Random] Bound<T>, |r| match r.below(3) { 0 => Bound::Unbounded, 1 => Bound::Included(any(r)), _ => Bound::Excluded(any(r)) };
    [] Times, |r| Times(any(r), any(r), any(r), any(r), any(r), any(r), any(r), any(r));
    [] Addresses, |r| Addresses(any(r), any(r), any(r), any(r), any(r), any(r), any(r));
    [] Keys, |r| Keys(any(r), any(r), any(r));
    [] Ranges, |r| Ranges(any(r), any(r)..=any(r), any(r).., ..any(r), any(r));
    [] Wrappers, |r| Wrappers(Wrapping(any(r)), Saturating(any(r)), Reverse(any(r)), Cell::new(any(r)), RefCell::new(any(r)),
        Rc::new(any(r)), any::<PathBuf>(r).into());
    [] Blobs<'static>, |r| Blobs {
        shared: (any(r), any::<Bytes>(r).into(), any(r)),
        owned: (any(r), ByteArray::new(any(r))),
        lent: (Cow::Owned(any(r)), Cow::Owned(any(r)), Cow::Owned(any(r))),
        list: any(r),
        some: any(r),
    };
    [] Odd, |r| Odd {
        locked: (Mutex::new(any(r)), RwLock::new(any(r)), AtomicBool::new(any(r)), AtomicI64::new(any(r))),
        mark: PhantomData,
        at: any(r),
        until: any(r),
    };
    [] outer::Times, |r| outer::Times(any(r));
    [] Paths, |r| Paths(any(r), any(r), (any(r), any(r), any(r), any(r)), any(r), any(r), any(r));
}

impl Debug for Odd {
    fn fmt(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        let (locked, at, until) = (&self.locked, self.at.timestamp(), self.until.map(|time| time.timestamp_millis()));
        write!(f, "Odd {{ locked: {locked:?}, mark: PhantomData, at: {at}, until: {until:?} }}")
    }
}

impl PartialEq for Odd {
    fn eq(&self, other: &Self) -> bool {
        format!("{self:?}") == format!("{other:?}")
    }
}

/// Prints the index of the type, a JSON string with a few characters changed, and what Rust writes
/// after it has read that string: "-" if it refuses the string.
fn texts<T: Random + Serialize + DeserializeOwned>(idx: usize, seed: u64, count: usize) {
    const PIECES: &str = "0|1|2|6|9|00|60|f|F|g|:|::|.|-|+| |T|t|Z|z|UTC|[|]|%|%7]|{|}|urn:uuid:|1.2.3.4|";
    let pieces: Vec<_> = PIECES.split('|').collect();
    let mut r = Rng { state: (seed << 32) | idx as u64, budget: 0 };
    for _ in 0..count {
        r.budget = 8;
        let mut text = serde_json::to_string(&any::<T>(&mut r)).unwrap();
        for _ in 0..1 + r.below(2) {
            let at = 1 + r.below(text.len() - 1);
            text.replace_range(at..(at + r.below(3)).min(text.len() - 1), pieces[r.below(pieces.len())]);
        }
        let again = serde_json::from_str::<T>(&text).ok().map(|v| serde_json::to_vec(&v).unwrap());
        let [text, again] = [Some(text.into_bytes()), again].map(|bytes| written(&(), bytes, |_| Some(())));
        println!("?{idx} {text} {again}");
    }
}
