//! The fixed part of the program that tests/interop/random_types.py writes. Nothing links this library:
//! it is here so that cargo and clippy see the files.
#![allow(dead_code)] // the written part of the program calls these

include!("../../typed/random.rs");
include!("known.rs");
include!("known_values.rs");
