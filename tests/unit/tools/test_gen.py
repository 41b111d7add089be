#!/usr/bin/env python3
"""usage: test_gen.py RPCNET_GEN INCLUDE_DIRECTORY CC...

rpcnet-gen's command line, the files that it writes, and its errors. In a definition below, "»" marks
the place that the error has to name."""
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
    (SERVICE + "struct A {\n  id: »uuid::Uuid }", "unknown type Uuid"),
    (SERVICE + "struct A { a: »&'static str }", "owns its data"),
    (SERVICE + "struct A(»fn());", "cannot be in a message"),
    (SERVICE + "struct A([u8; »N]);", "length of an array"),
    (SERVICE + "struct A(»[[u64; 1000]; 1000]);", "more than 1 MiB"),
    (SERVICE + "struct A(»[(); 4000000000]);", "more than 1 MiB"),
    (SERVICE + "struct A(»self::old::B); struct B(u8); mod old { pub struct B(u64); }", "unknown type B"),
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
    ("#[service] trait »S {}", "has no method"),
    (method("»fn a(&self, r: u8) -> Result<u8, u8>"), "async fn NAME"),
    (method("async fn a(&self, r: u8) -> »u8"), "returns Result"),
    (method("async fn a(&self, r: u8, »s: u8) -> Result<u8, u8>"), "one request"),
    (method("async fn a(&self) -> Result<u8, u8>; async fn »a(&self) -> Result<u8, u8>"), "this method already"),
    (method("async fn »a(&self, r: impl Stream<Item = ()>) -> Result<u8, u8>"), "no bytes in bincode"),
    (method("#[idempotent] async fn »a(&self, r: impl Stream<Item = u8>) -> Result<u8, u8>"), "cannot be idempotent"),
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
#[derive(Serialize)] pub enum Error { Tag(u8), BadInput, Union {}, Case() }
#[derive(Serialize)] pub enum ErrorBad { Input }
pub enum ClientError {}
#[rpcnet::service]
pub trait Client {
    async fn get(&self, request: Get) -> Result<GetAnswer>;
    async fn get_start(&self, request: Box<u8>) -> Result<()>;
    async fn service_2_any_get(&self) -> Result<()>;
    async fn serve(&self, request: impl Stream<Item = char>) -> Result<Vec<u8>>;
    async fn r#if(&self) -> Result<BoxStream<'_, Result<Box<str>>>>;
}
"""


class Generator(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def gen(self, definition, *options):
        (self.work / "a.rpc.rs").write_text(definition, encoding="utf-8")
        return subprocess.run([GEN, "-i", "a.rpc.rs", *options], cwd=self.work, capture_output=True, text=True, check=False, timeout=20)

    def test_an_error_names_file_line_column_and_reason_and_nothing_is_written(self):
        for marked, reason in WRONG:
            with self.subTest(marked):
                before = marked[:marked.index("»")].split("\n")
                done = self.gen(marked.replace("»", ""))
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"a.rpc.rs:{len(before)}:{len(before[-1]) + 1}: error: ", done.stderr)
                self.assertIn(reason, done.stderr)
                self.assertFalse((self.work / "src").exists())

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
