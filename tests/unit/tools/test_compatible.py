#!/usr/bin/env python3
"""usage: test_compatible.py RPCNET_GEN TRANSCODE

rpcnet-gen --check-compatible: its verdicts against what lib/codec really decodes, and what it prints.
tests/interop/compatible.py checks the same verdicts against serde."""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "harness"))
import changes  # noqa: E402

GEN, TRANSCODE = (Path(word).resolve() for word in sys.argv[1:3])
KV = (Path(__file__).resolve().parents[3] / "examples/kv.rpc.rs").read_text(encoding="utf-8")


def decode(jobs):
    lines = "".join(f"{both[side]}\n{both[1 - side]}\n{value}\n" for _, _, side, both, value in jobs)
    return subprocess.run([TRANSCODE], input=lines, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


class Compatible(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def gen(self, *words):
        done = subprocess.run([GEN, "--check-compatible", *words], cwd=self.work, capture_output=True, text=True, check=False)
        return done.returncode, done.stdout + done.stderr

    def says(self, new, status, text, *options, old=KV):
        (self.work / "old.rs").write_text(old, encoding="utf-8")
        (self.work / "new.rs").write_text(new, encoding="utf-8")
        got = self.gen("old.rs", "new.rs", *options)
        self.assertIn(text, got[1])
        self.assertEqual(got[0], status)

    def test_verdicts_are_those_of_real_decoding(self):
        count, breaks, wrong = changes.judge(GEN, self.work, decode)
        print(f"{count} verdicts, {breaks} of them 'breaks', {len(wrong)} wrong")
        self.assertFalse(wrong, "\n".join(wrong[:20]))
        self.assertTrue(count / 4 < breaks < count * 3 / 4)

    def test_the_same_file_is_compatible(self):
        self.says(KV, 0, "In bincode, new.rs is compatible with the clients of old.rs.\n")

    def test_a_default_field_breaks_only_bincode(self):
        new = KV.replace("Option<u64>,", "Option<u64>, #[serde(default)] pub ttl: u32,")
        self.says(new, 1, "breaks: Kv.put, request: the field PutRequest.ttl is added: the new server needs it; #[serde(default)] has no effect in bincode\n")
        self.says(new, 0, "is compatible", "--codec", "msgpack")

    def test_methods(self):
        self.says(KV.replace("fn get", "fn fetch"), 1, "breaks: Kv.get: the method is removed\n")
        self.says(KV.replace("trait Kv", "trait Store"), 1, "breaks: Kv.scan: the method is removed\n")
        self.says(KV.replace("request: GetRequest", "request: impl Stream<Item = GetRequest>"), 1, "breaks: Kv.get: the request has become a stream\n")
        self.says(KV.replace("trait Kv {", "trait Kv { async fn size(&self) -> Result<u64, KvError>;"), 0, "is compatible")

    def test_a_new_error_breaks_only_where_it_is_encoded(self):
        new = KV.replace("found: u64 },", "found: u64 }, Full,")
        self.says(new, 1, "breaks: Kv.scan, response: the variant KvError::Full is added: an old client cannot read it\n"
                          "note: Kv.get: the error Full is new: old clients get it only as text\n")

    def test_types_that_contain_themselves(self):
        text = "struct A(Vec<A>); struct B(Box<B>); enum C { D(Box<C>), E(u8) } #[service] trait S { async fn m(&self, r: (A, B, C)) -> Result<(), ()>; }"
        self.says(text.replace("u8", "i8"), 1, "request: C::E has changed from u8 to i8\n", old=text)

    def test_trouble_is_not_a_verdict(self):
        self.says("struct", 2, "new.rs:1:")
        self.assertEqual(self.gen("old.rs")[0], 2)
        self.assertEqual(self.gen("old.rs", "missing.rs")[0], 2)


unittest.main(argv=sys.argv[:1])
