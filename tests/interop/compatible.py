#!/usr/bin/env python3
"""usage: tests/interop/compatible.py

Checks the verdicts of rpcnet-gen --check-compatible against bincode, rmp-serde and serde_json. One Rust
program has both sides of each change in tests/harness/changes.py, and decodes with one what the other encodes.

example: tests/interop/compatible.py
"""
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
import changes
from cases import case, main
from nodes import BUILD, check, run
from toolchain import Crate, cached_rustc

MAIN = """
use serde::{de::DeserializeOwned, Serialize};

fn write<T: Serialize + DeserializeOwned>(codec: &str, json: &str) -> Vec<u8> {
    let value: T = serde_json::from_str(json).unwrap();
    match codec {
        "bincode" => bincode::serialize(&value).unwrap(),
        "msgpack" => rmp_serde::to_vec(&value).unwrap(),
        _ => serde_json::to_vec(&value).unwrap(),
    }
}

fn read<T: Serialize + DeserializeOwned>(codec: &str, bytes: &[u8]) -> Option<String> {
    let value: T = match codec {
        "bincode" => bincode::deserialize(bytes).ok()?,
        "msgpack" => rmp_serde::from_slice(bytes).ok()?,
        _ => serde_json::from_slice(bytes).ok()?,
    };
    serde_json::to_string(&value).ok()
}

type Side = (fn(&str, &str) -> Vec<u8>, fn(&str, &[u8]) -> Option<String>);

fn main() {
    for line in std::io::stdin().lines().map(Result::unwrap) {
        let [codec, method, side, json] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else { panic!() };
        let (sides, writer) = ([side0::of(method), side1::of(method)], usize::from(side == "1"));
        println!("{}", sides[1 - writer].1(codec, &sides[writer].0(codec, json)).unwrap_or("!".into()));
    }
}
"""


def side(number):
    arms = "".join(f'"{method}" => (super::write::<{rust}>, super::read::<{rust}>),\n' for method, rust, _ in changes.cases())
    return f"mod side{number} {{\n{changes.modules(number)}pub fn of(method: &str) -> super::Side {{ match method {{\n{arms}_ => panic!() }} }} }}\n"


@case
def verdicts_agree_with_serde(work):
    (work / "main.rs").write_text(MAIN + side(0) + side(1), encoding="utf-8")
    program = cached_rustc(work / "compatible", work / "main.rs", Crate().options)

    def decode(jobs):
        return run(program, input="".join(f"{codec} {method} {writer} {value}\n" for codec, method, writer, _, value in jobs)).splitlines()

    count, breaks, wrong = changes.judge(f"{BUILD}/tools/rpcnet-gen/rpcnet-gen", work, decode)
    print(f"# {count} verdicts, {breaks} of them 'breaks', {len(wrong)} wrong")
    check(not wrong, "\n".join(wrong[:20]))


if __name__ == "__main__":
    sys.exit(main(__doc__, crate=True))
