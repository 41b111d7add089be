#!/usr/bin/env python3
"""usage: test_gen.py RPCNET_GEN INCLUDE_DIRECTORY CC...

rpcnet-gen's command line, the files that it writes, and its errors. In a definition below, "»" marks
the place that the error has to name."""
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

GEN, INCLUDE, CC = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), sys.argv[3:]
SERVICE = "#[rpcnet::service] trait FileStore { async fn get(&self, request: A) -> Result<u8, u8>; }\n"


def method(text):
    return f"#[service] trait S {{ {text}; }}"


WRONG = [
    ("»struct A;", "no trait has #[rpcnet::service]"),
    (SERVICE + "#[rpc_trait] trait »B {}", "FileStore is the first"),
    (SERVICE + "struct A { a »u8 }", "expected `:`"),
    (SERVICE + "struct A »{ a: u8", "is not closed"),
    (SERVICE + "struct A {\n  id: »ulid::Ulid }", "unknown type ulid::Ulid"),
    (SERVICE + "struct A { a: »&'static str }", "owns its data"),
    (SERVICE + "struct A(»fn());", "cannot be in a message"),
    (SERVICE + "struct A([u8; »N]);", "length of an array"),
    (SERVICE + "struct A(»[[u64; 1000]; 1000]);", "more than 1 MiB"),
    (SERVICE + "struct A(»[(); 4000000000]);", "more than 1 MiB"),
    (SERVICE + "struct A(»self::old::B); struct B(u8); mod old { pub struct C(u64); }", "unknown type self::old::B"),
    (SERVICE + "struct A([u8; N]); »#[cfg(unix)] const N: usize = 1; #[cfg(windows)] const N: usize = 2;", "how the Rust program is compiled"),
    (SERVICE + "»#[serde_with::skip_serializing_none] struct A { a: Option<u8> }", "changes the bytes"),
    (SERVICE + "»#[derive(Debug, serde_with::SerializeDisplay)] struct A(u8);", "changes the bytes"),
    (SERVICE + "»#[derive(Serialize, Deserialize_repr)] enum A { B = 5 }", "changes the bytes"),
    (SERVICE + "struct »A { next: Option<A> }", "use a Box"),
    (SERVICE + "type A = »A;", "does not end"),
    (SERVICE + "struct A(»B); struct B<T>(T);", "B has 1 type parameters, and 0 are given"),
    (SERVICE + "struct A; enum »A {}", "this name already"),
    (SERVICE + "struct A; impl »Serialize for A {}", "derive this"),
    (SERVICE + "#[serde(»untagged)] enum A { B(u8) }", "bincode cannot read"),
    (SERVICE + "struct A { #[serde(»flatten)] a: u8 }", "bincode cannot read"),
    (SERVICE + 'struct A { #[serde(»with = "m")] a: u8 }', "names Rust code"),
    (SERVICE + 'struct A { #[serde(»default = "f")] a: u8 }', "names Rust code"),
    (SERVICE + 'struct A { #[serde(»skip_serializing_if = "f")] a: u8 }', "two directions"),
    (SERVICE + '#[serde(»rename_all = "Title")] struct A { a: u8 }', "unknown rule"),
    (SERVICE + "struct A { »#[cfg(unix)] a: u8 }", "how the Rust program is compiled"),
    (SERVICE + "struct A { #[serde(default)] a: »B } #[derive(Default)] enum B { X, #[default] Y }", "all zero in C"),
    (SERVICE + "enum A { #[serde(skip)] »B }", "skip is not supported on a variant"),
    # A type that is not in the file is never taken for one of the same name.
    (SERVICE + "struct A(»crate::model::Id); struct Id(u8);", "crate::model::Id: it is not in this file, and rpcnet-gen reads no other file. Copy its"),
    (SERVICE + "struct A(»super::Id); struct Id(u8);", "If the file's own Id is meant"),
    (SERVICE + "struct A(»other::Id); struct Id(u8);", "unknown type other::Id"),
    (SERVICE + "struct A(»::Id); struct Id(u8);", "unknown type Id"),
    (SERVICE + "mod model; struct A(»model::Id); struct Id(u8);", "reads no other file"),
    (SERVICE + "use crate::model::Id as Key; struct A(»Key); struct Id(u8);", "unknown type crate::model::Id"),
    (SERVICE + "use crate::text::String; struct A(»String);", "unknown type crate::text::String"),
    (SERVICE + "use mine::Option; struct A(»Option<u8>);", "unknown type mine::Option"),
    (SERVICE + "struct A(»crate::util::HashMap<u8, u8>);", "If std::collections::HashMap is meant, import that"),
    (SERVICE + "use time::Duration; struct A(»Duration);", "unknown type time::Duration"),
    (SERVICE + "use super::*; struct A(»Duration);", "If std::time::Duration or chrono::Duration is meant"),
    (SERVICE + "struct A(m::B); struct Id(u8); mod m { pub struct B(»Id); }", "neither defines nor imports it"),
    (SERVICE + "use m::*; struct A(»Id); mod m { struct Id(u8); }", "If the file's own m::Id is meant"),
    (SERVICE + "use m::String; struct A(»String); mod m { make!(String); }", "unknown type m::String"),
    (SERVICE + "use std::time::*; use chrono::*; struct A(»Duration);", "can be std::time::Duration or chrono::Duration"),
    (SERVICE + "#[cfg(a)] use std::time::Duration; #[cfg(b)] use chrono::»Duration; struct A(Duration);", "how the Rust program is compiled"),
    (SERVICE + "use self::B as C; use self::C as B; struct A(»B);", "unknown type"),
    (SERVICE + "struct A(B<u8>); struct B<T>(»T::Id); struct Id;", "does not follow traits"),
    (SERVICE + "struct A([u8; »other::N]); const N: usize = 1;", "a constant of this file"),
    (SERVICE + "struct A([u8; N]); const N: usize = »N;", "does not end"),
    (SERVICE + "struct A([u8; »1 - 2]);", "out of range"),
    (SERVICE + "use serde::Serialize as S; type A = m::B; mod m { pub struct B; } impl »S for A {}", "derive this"),
    (SERVICE + "struct A(»std::time::Instant);", "use SystemTime"),
    (SERVICE + "struct A(chrono::DateTime<»chrono_tz::Tz>);", "unknown time zone"),
    (SERVICE + "struct A(»std::path::Path);", "put it into a Box"),
    (SERVICE + "struct A(»std::io::Result<u8>);", "unknown type std::io::Result"),
    (SERVICE + "struct A { #[serde(default)] a: »chrono::NaiveDate }", "all zero in C"),
    (SERVICE + 'struct A { #[serde(with = "serde_bytes")] a: »String }', "serde_bytes is for"),
    (SERVICE + 'mod serde_bytes {} struct A { #[serde(»with = "serde_bytes")] a: Vec<u8> }', "names Rust code"),
    (SERVICE + 'enum A { B(#[serde(»with = "m")] u8) }', "names Rust code"),
    ("use anyhow::Result; " + method("async fn a(&self) -> »Result<u8>"), "the error of this anyhow::Result is not in the file"),
    ("#[service] trait »S {}", "has no method"),
    (method("»fn a(&self, r: u8) -> Result<u8, u8>"), "async fn NAME"),
    (method("async fn a(&self, r: u8) -> »u8"), "returns Result"),
    (method("async fn a(&self, r: u8, »s: u8) -> Result<u8, u8>"), "one request"),
    (method("async fn a(&self) -> Result<u8, u8>; async fn »a(&self) -> Result<u8, u8>"), "this method already"),
    (method("async fn »a(&self, r: impl Stream<Item = ()>) -> Result<u8, u8>"), "no bytes in bincode"),
    (method("#[idempotent] async fn »a(&self, r: impl Stream<Item = u8>) -> Result<u8, u8>"), "cannot be idempotent"),
]

# Definitions of A, and the type in C of its field. tests/interop/serde/src/known.rs has more, which rustc judges.
PATHS = [
    ("struct A(self::old::B); struct B(u8); mod old { pub struct B(u64); }", "struct file_store_old_b"),
    ("struct A(r#old::r#B); mod old { pub use super::new::*; } mod new { pub type B = i8; }", "int8_t"),
    ("struct A(String); struct String(u8);", "struct file_store_string"),
    ("struct A(std::string::String); struct String(u8);", "struct rpcnet_str"),
    ("use m::*; struct A(u8); mod m { pub type u8 = i64; }", "int64_t"),
    ("use m::*; struct A(u8); mod m { type u8 = i64; }", "uint8_t"),
    ("use m::*; use std::primitive::i16 as B; struct A(B); mod m { pub type B = i64; }", "int16_t"),
    ("use n::*; use m::*; struct A(B); mod m { pub mod n { pub type B = f32; } }", "float"),
    ("use std::time::Duration as Vec; struct A(Vec);", "struct rpcnet_duration"),
    ("use std::*; struct A(time::Duration);", "struct rpcnet_duration"),
    ("use chrono::Duration; struct A(Duration);", "struct rpcnet_time_delta"),
    ("use uuid::uuid; struct A(uuid::Uuid);", "struct rpcnet_uuid"),
    ("use uuid::{self, Uuid}; struct A(Uuid);", "struct rpcnet_uuid"),
    ("extern crate uuid as u; struct A(u::Uuid);", "struct rpcnet_uuid"),
    ("mod uuid { pub type Uuid = u8; } struct A(uuid::Uuid);", "uint8_t"),
    ("mod uuid { pub type Uuid = u8; } struct A(::uuid::Uuid);", "struct rpcnet_uuid"),
    ("#[cfg(a)] use std::net::IpAddr; #[cfg(b)] use core::net::IpAddr; struct A(IpAddr);", "struct rpcnet_ip_addr"),
    ("use anyhow::Result; struct A(Result<u8, bool>);", "struct file_store_result_u8_bool"),
    ("type Text = str; struct A(Box<Text>);", "struct rpcnet_str"),
    ("struct A(hashbrown::HashMap<u8, uuid::Uuid, Hasher>);", "struct file_store_map_u8_uuid"),
    ("struct A(chrono::DateTime<chrono::Local>);", "struct rpcnet_date_time"),
]

# Each "@" is repeated, and each "$" as often.
DEEP = [("struct A(@u8$);", "Vec<", ">"), ("struct A(@u8$);", "Map<u8, ", ">"), ("struct A(@u8$);", "(", ",)"), ("struct A(@u8$);", "[", "; 1]"),
        ("struct A(@u8$);", "&", ""), ("struct A(@u8$);", "fn() -> ", ""), ("struct A(@u8$);", "<", " as T>::U"), ("struct A(@u8$);", "m::", ""),
        ("struct A([u8; @N$]);", "(", ")"), ("struct A([u8; @N$]);", "1 + ", ""), ("struct A([u8; @1$]);", "-", ""), ("struct A([u8; @1$]);", "", "?"),
        ("struct A([u8; @1$]);", "|a, b| ", ""), ("struct A([u8; @1$]);", "return ", ""), ("struct A([u8; @{}$]);", "if a {} else ", ""),
        ("struct A([u8; @1$]);", "{", "}"), ("struct A([u8; @1$]);", "a = ", ""), ("@$", "mod m {", "}"), ("use @a$;", "a::{", "}"),
        ("#[serde(@$)] struct A;", "a(", ")"), ('struct A(#[serde(with = "@$")] u8);', "a<", ">")]

SPELLED = """//! A shop’s orders.
use serde::{Deserialize, Serialize};

/// Größe in €, “as sold”.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct A {
    // Never empty.
    pub user_name: String,
    /** In
     * pieces. */
    #[serde(rename = "n")]
    pub count: u32, // café
    pub wait: std::time::Duration,
}

""" + SERVICE

SAME = {
    "byte order mark": SPELLED.encode("utf-8-sig"),
    "two byte order marks": ("\ufeff" + SPELLED).encode("utf-8-sig"),
    **{f"{code} with mark": ("\ufeff" + SPELLED).encode(code) for code in ("utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be")},
    **{code: SPELLED.encode(code) for code in ("utf-16-le", "utf-16-be", "utf-32-le", "cp1252")},
    "PowerShell": SPELLED.replace("\n", "\r\n").encode("utf-16"),
    "one comment in Latin-1": SPELLED.encode().replace("é".encode(), b"\xe9"),
    **{name: SPELLED.replace(old, new).encode() for name, old, new in (
        ("CRLF", "\n", "\r\n"), ("CR", "\n", "\r"), ("CRLF converted twice", "\n", "\r\r\n"), ("some CRLF", ",\n", ",\r\n"), ("tabs", "    ", "\t"),
        ("blanks at the end", "\n", " \t\n"), ("no-break spaces", "    ", "\u00a0" * 4), ("no-break space after a word", "pub ", "pub\u00a0"),
        ("no-break space in a comment", "/// ", "///\u00a0"), ("form feed", "\n\n", "\n\f\n"))},
    "no-break spaces in Latin-1": SPELLED.replace("    ", "\u00a0").encode("cp1252"),
    "CR, and a last line feed": SPELLED.replace("\n", "\r").encode() + b"\n",
    "no final newline": SPELLED.rstrip().encode(),
    "end mark of DOS": SPELLED.encode() + b"\x1a",
    "first line of a script": b"#!/usr/bin/env cargo\n" + SPELLED.encode(),
}

REFUSED = [
    (SPELLED.replace('"n"', "“n”").encode(), "a.rpc.rs:12:22: error: this line has typographic quotes"),
    (SPELLED.replace('"n"', '"n”').encode(), "a.rpc.rs:12:22: error: this line has typographic quotes"),
    (SPELLED.replace('Case"', "Case”").encode(), "a.rpc.rs:6:22: error: this line has typographic quotes"),
    (SPELLED.replace('"n"', "„n“").encode("cp1252"), "a.rpc.rs:12:22: error: this line has typographic quotes"),
    (SPELLED.replace("&self", "&’a self").encode(), "’ is a typographic quote"),
    (SPELLED.replace("->", "–>").encode(), "typographic dash"),
    (SPELLED.replace("wait:", "wait：").encode(), "a.rpc.rs:14:13: error: the character ： (U+FF1A)"),
    (SPELLED.replace("wait", "\u200bwait").encode(), "a.rpc.rs:14:9: error: the invisible character U+200B"),
    (SPELLED.encode() + "struct B;".encode("utf-8-sig"), "U+FEFF"),
    (SPELLED.encode() + b"\x1b[2J", "colour code"),
    (SPELLED.encode() + bytes(8), "U+0000"),
    (f"```rust\n{SPELLED}```".encode(), "Markdown"),
    (SPELLED.replace('"n"', '"né"').encode("cp1252"), "a.rpc.rs:12:24: error: this character is not UTF-8"),
    (SPELLED.replace("wait", "größe").encode("cp1252"), "a.rpc.rs:14:11: error: this character is not UTF-8"),
    (SPELLED.encode("utf-16") + b"\n", "begins as UTF-16"),
    (SPELLED.replace("”.\n", "”.\r").encode(), "carriage return"),
    (b"", "a.rpc.rs: the file is empty"),
]

# Names that C has, or that become the same in C; comments that would end a comment of C.
AWKWARD = """
type Result<T> = std::result::Result<T, ClientError>;
/// */ /* ??/ \\
/// ???/
/// more
#[derive(Serialize)] pub struct Get { int: u8, errno: u8, r#struct: (), fooBar: u8, foo_bar: u8, linux: [u8; 0], größe: Box<Box<Self>> }
#[derive(Serialize)] pub struct GetAnswer(Vec<()>, Option<()>, [(); 2], Vec<[u8; 3]>, Vec<Box<u8>>);
#[derive(Serialize)] pub struct Service {}
#[derive(Serialize)] pub struct Uuid(Vec<Box<uuid::Uuid>>, std::ops::Bound<Box<Self>>, std::marker::PhantomData<u8>, serde_bytes::ByteArray<1>);
#[derive(Serialize)] pub enum Error { Tag(u8), BadInput, Union {}, Case() }
#[derive(Serialize)] pub enum ErrorBad { Input }
pub enum ClientError {}
#[rpcnet::service]
pub trait Client {
    async fn get(&self, request: Get) -> Result<GetAnswer>;
    async fn get_start(&self, request: Box<u8>) -> Result<()>;
    async fn service_2_any_get(&self) -> Result<()>;
    async fn serve(&self, request: impl Stream<Item = char>) -> Result<Vec<u8>>;
    async fn wait(&self, request: std::time::Duration) -> Result<uuid::Uuid>;
    async fn watch(&self, request: impl Stream<Item = bytes::Bytes>) -> Result<BoxStream<'_, Result<std::num::NonZeroU8>>>;
    async fn r#if(&self) -> Result<BoxStream<'_, Result<Box<str>>>>;
}
"""


class Generator(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def gen(self, definition, *options):
        (self.work / "a.rpc.rs").write_bytes(definition if isinstance(definition, bytes) else definition.encode())
        return subprocess.run([GEN, "-i", "a.rpc.rs", *options], cwd=self.work, capture_output=True, text=True, check=False, timeout=20)

    def generated(self, definition):
        """Returns the warnings, and the text of each file."""
        done = self.gen(definition, "-o", ".")
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr, {p.name: p.read_text(encoding="utf-8") for p in (self.work / "filestore").iterdir()}

    def test_an_error_names_file_line_column_and_reason_and_nothing_is_written(self):
        for marked, reason in WRONG:
            with self.subTest(marked):
                before = marked[:marked.index("»")].split("\n")
                done = self.gen(marked.replace("»", ""))
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"a.rpc.rs:{len(before)}:{len(before[-1]) + 1}: error: ", done.stderr)
                self.assertIn(reason, done.stderr)
                self.assertFalse((self.work / "src").exists())

    def test_a_path_means_what_it_means_in_rust(self):
        for types, c_type in PATHS:
            with self.subTest(types):
                warnings, files = self.generated(SERVICE + types)
                self.assertIn(f"struct file_store_a {{\n  {c_type} value;", files["types.h"])
                self.assertEqual(warnings, "")

    def test_the_file_is_taken_for_the_crate_only_with_a_warning(self):
        for types in "struct A(crate::B); type B = i8;", "type A = m::C; type B = i8; mod m { use crate::*; pub struct C(B); }":
            warnings, files = self.generated(SERVICE + types)
            self.assertIn("  int8_t value;", files["types.h"])
            self.assertIn("warning: this name is reached through crate::", warnings)

    def test_streams_and_results_are_found_through_modules_and_aliases(self):
        plain = "#[service] trait FileStore { async fn get(&self, r: impl Stream<Item = i8>) -> Result<BoxStream<'_, Result<u16, bool>>, bool>; }"
        aliased = """mod m { pub type Flow<T> = std::pin::Pin<Box<dyn futures::Stream<Item = T>>>; pub type Tries<T> = Flow<Done<T>>;
                             pub type Done<T, E = Error> = Result<T, E>; type Error = bool; }
                     mod api { use super::m::{self, Done as Result}; type Error = u64;
                               #[service] trait FileStore { async fn get(&self, r: m::Flow<i8>) -> Result<m::Tries<u16>>; } }"""
        self.assertEqual(self.generated(aliased), self.generated(plain))

    def test_an_unused_type_that_cannot_be_generated_is_left_out(self):
        before, after = SERVICE + "struct A(Vec<u16>);", "#[derive(Serialize)] struct Z(Vec<u32>, Option<u8>);"
        for unused in ("struct B(Vec<u32>, Option<u8>, other::Thing);", "struct B(Vec<u32>, B);", "struct B(Option<u8>, [u64; 1000000]);", "#[serde(untagged)] enum B {}",
                       "struct B(#[serde(default)] Box<u8>);", "struct B<'a>(&'a str);", "struct B; impl Serialize for B {}", "struct B; enum B {}"):
            with self.subTest(unused):
                warnings, files = self.generated(f"{before} #[derive(Serialize)] {unused} {after}")
                self.assertIn("warning: B is left out", warnings)
                self.assertEqual(files, self.generated(before + after)[1])
        self.assertEqual(self.generated(before + "#[cfg(test)] mod tests { #[derive(Serialize)] struct B(Mock); } struct C; impl Serialize for C {}")[0], "")

    def test_deep_or_long_syntax_is_an_error_and_no_crash(self):
        for form, opening, closing in DEEP:
            # 5,000 levels are beyond the limit on tokens. The other count is close to the most that the parser gets.
            tokens = len(re.findall(r"\w+|[^\w\s)\]}]", opening + closing)) + 4 * opening.endswith(("(", "[", "{"))
            for count in 5000, 4000 // tokens:
                with self.subTest(f"{count} of {opening}{closing}"):
                    done = self.gen(SERVICE + form.replace("@", opening * count).replace("$", closing * count))
                    self.assertEqual((done.returncode, ": error: " in done.stderr), (1, True), done.stderr[:300])
                    self.assertLess(len(done.stderr), 2000)
        self.assertIn("more than 16 MiB", self.gen("", "-i", "/dev/zero").stderr)

    def test_a_long_flat_file_is_not_too_deep(self):
        fields = "".join(f"/// Field.\n#[serde(default)] pub f{i}: Option<u8>,\n" for i in range(700))
        self.assertIn(" f699;", self.generated("//! Text.\n" * 2100 + SERVICE + f"struct A {{ {fields} }}" + "impl A {}" * 1500)[1]["types.h"])

    def test_a_file_gives_the_same_code_however_it_was_saved(self):
        wanted = self.generated(SPELLED)
        self.assertIn("/* Größe in €, “as sold”. */", wanted[1]["types.h"])
        for name, spelled in SAME.items():
            with self.subTest(name):
                self.assertEqual(self.generated(spelled), wanted)

    def test_a_spelling_that_rust_cannot_mean_is_named(self):
        for spelled, reason in REFUSED:
            with self.subTest(reason):
                done = self.gen(spelled)
                self.assertEqual((done.returncode, reason in done.stderr), (1, True), done.stderr)
                self.assertTrue(done.stderr.replace("\n", "").isprintable())

    def test_a_spelling_that_rust_reads_in_another_way_than_people_gets_a_warning(self):
        for line_end in "\r", "\u2028":
            warnings, files = self.generated(SPELLED.replace("empty.\n", "empty." + line_end))
            self.assertIn("a.rpc.rs:8:20: warning: this line end is no line feed", warnings)
            self.assertNotIn("user_name", files["types.h"])
        self.assertIn("has an accent as a character of its own", self.generated(SPELLED.replace("wait", "cafe\u0301"))[0])

    def test_a_misspelt_attribute_gets_a_warning(self):
        def warnings(attribute):
            return self.generated(f"#[service] trait FileStore {{ #[{attribute}] async fn a(&self) -> Result<u8, u8>; }}")[0]

        for attribute in "rpcnet::idempotnet", "rpcnet::retry", "Idempotent", "idempotant", "cfg_attr(all(), rpcnet::idempotent)":
            self.assertIn("a.rpc.rs:1:32: warning: this attribute has no effect", warnings(attribute), attribute)
        for attribute in "rpcnet::idempotent", "idempotent", "allow(unused)", "tracing::instrument":
            self.assertEqual(warnings(attribute), "")

    def test_a_type_that_doubles_on_each_level_is_read_in_time(self):
        aliases = "".join(f"type T{i} = (T{i + 1}, T{i + 1});" for i in range(60)) + "type T60 = u8; struct A(T0);"
        structs = "".join(f"#[derive(Default)] struct T{i}(T{i + 1}, T{i + 1});" for i in range(60)) + "type T60 = u8; struct A(u8, #[serde(default)] T0);"
        for types in aliases, structs:
            with self.subTest(types[:20]):
                self.assertIn("more than 1 MiB", self.gen(SERVICE + types).stderr)

    def test_a_method_does_not_replace_a_function_of_the_c_library(self):
        self.gen("#[service] trait Timer { async fn create(&self) -> Result<u8, u8>; }", "-o", ".")
        self.assertIn("*timer_create_2(", (self.work / "timer/client.h").read_text(encoding="utf-8"))

    def test_only_json_limits_the_keys_of_maps(self):
        definition = SERVICE + "struct A(HashMap<(u8, u8), u8>);"
        self.assertEqual(self.gen(definition, "--codec=msgpack").returncode, 0)
        self.assertIn("a.rpc.rs:2:10: error: a key in JSON", self.gen(definition, "--codec", "json").stderr)

    def test_options_choose_the_files(self):
        types, server, client = {"types.c", "types.h"}, {"server.c", "server.h", "skeleton.c"}, {"client.c", "client.h"}
        for options, directory, wanted in (((), "src/generated", types | server | client), (("-o", "t", "--types-only"), "t", types),
                                           (("--output=s", "--server-only"), "s", server), (("--output", "c", "--client-only"), "c", client)):
            self.assertEqual(self.gen(SERVICE + "struct A;", *options).returncode, 0)
            self.assertEqual({p.name for p in (self.work / directory / "filestore").iterdir()}, wanted | {"filestore.h", "meson.build"})

    def test_a_wrong_command_line_is_named(self):
        for options, status, reason in ((["--inptu"], 2, "unknown option --inptu"), (["--codec", "xml"], 2, "unknown codec xml"), (["-o"], 2, "-o needs a value"),
                                        (["--server-only", "--client-only"], 2, "nothing to write"), (["-i", "b.rs"], 1, "b.rs: No such file")):
            done = self.gen("", *options)
            self.assertEqual((done.returncode, reason in done.stderr), (status, True), done.stderr)

    def test_a_file_that_stays_the_same_is_not_touched(self):
        self.gen(SERVICE + "struct A;", "-o", ".")
        before = (self.work / "filestore/types.c").stat().st_mtime_ns
        self.gen(SERVICE + "struct A;", "-o", ".")
        self.assertEqual((self.work / "filestore/types.c").stat().st_mtime_ns, before)

    def test_awkward_names_compile(self):
        self.assertEqual(self.gen(AWKWARD, "-o", ".").stderr, "")
        (self.work / "all.c").write_text('#include <errno.h>\n#include "client/client_service.h"\n', encoding="utf-8")
        done = subprocess.run([*CC, "-fsyntax-only", "-Wall", "-Wextra", "-Wconversion", "-Wshadow", "-Wpedantic", "-Werror", "-I.", f"-I{INCLUDE}", "all.c",
                               *(self.work / "client").glob("*.c")], cwd=self.work, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)


unittest.main(argv=sys.argv[:1])
