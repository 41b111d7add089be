"""Changes of a service's types, and a judge of `rpcnet-gen --check-compatible` that really decodes.

No verdict is written down here. For each change, values of the one side are encoded, and decoded by the other
side. The change breaks if a value is refused, or comes out as a different value."""
import itertools
import json
import re
import subprocess

CODECS = ("bincode", "msgpack", "json")
# Where the changed type is: alone, followed by other bytes, and at the very end of something else.
PLACES = ("@", "Vec<@>", "(u8, Option<@>)")
FIELDS, VARIANTS = ["a: u32", "b: u32", "c: String"], ["A", "B(u32)", "C { x: u32 }"]


def inserted(members, new):
    return [[*members[:i], new, *members[i:]] for i in range(len(members) + 1)]


def struct(fields, attribute=""):
    return f"{attribute} pub struct T {{ {', '.join(fields)} }}"


def enum(variants):
    return f"pub enum T {{ {', '.join(variants)} }}"


def changes():
    """Returns pairs of declarations of T. Each pair is tried in both directions, so an addition is a removal too."""
    strict = "#[serde(deny_unknown_fields)]"
    pairs = [(struct(FIELDS), struct(fields)) for new in ("n: u32", "n: Option<u32>", "#[serde(default)] n: u32") for fields in inserted(FIELDS, new)]
    pairs += [(struct(FIELDS), struct(fields)) for fields in itertools.permutations(FIELDS)]
    pairs += [(enum(VARIANTS), enum(variants)) for variants in [*inserted(VARIANTS, "N"), *itertools.permutations(VARIANTS)]]
    pairs += [(struct(["a: u32"]), struct([field])) for field in
              ("z: u32", '#[serde(alias = "a")] z: u32', "a: u64", "a: i64", "a: i32", "a: Option<u32>", "a: Box<u32>", "a: String")]
    return [*pairs, (struct(FIELDS, strict), struct([*FIELDS, "#[serde(default)] n: u32"], strict)),
            (struct(FIELDS), struct([*FIELDS, "#[serde(default)] n: u32", "m: u32"])),
            (struct(["a: Vec<u32>"]), struct(["a: Box<[u32]>"])),
            (enum(VARIANTS), enum([*VARIANTS[:2], "C { x: u32, #[serde(default)] y: u32 }"])),
            (enum(VARIANTS), enum(["A(u32)", *VARIANTS[1:]])),
            ("pub struct T(u32, u32);", "pub struct T(u32, u32, #[serde(default)] u32);")]


def cases():
    """Returns the method of each case, its type in Rust, and its change."""
    return [(f"m{i}_{k}", place.replace("@", f"c{i}::T"), pair) for i, pair in enumerate(changes()) for k, place in enumerate(PLACES)]


def modules(side):
    derive = "#[derive(serde::Serialize, serde::Deserialize)]"
    return "".join(f"pub mod c{i} {{ {derive} {pair[side]} }}\n" for i, pair in enumerate(changes()))


def definition(side):
    methods = "".join(f"  async fn {name}(&self, request: {rust}) -> Result<{rust}, ()>;\n" for name, rust, _ in cases())
    return f"{modules(side)}#[rpcnet::service]\ntrait S {{\n{methods}}}\n"


def samples(description):
    """Values in JSON that have each variant, None and Some, and numbers that are all different, and small or near their limits."""
    counter = itertools.count(1)

    def of(ref):
        if isinstance(ref, str):
            n = next(counter)
            return {"string": [f"text {n}"], "u8": [n % 256], "u32": [n, 2**32 - n], "i32": [n, -n], "u64": [n, 2**64 - n], "i64": [n, -2**63 + n]}[ref]
        entry = description["types"][ref]
        members = entry.get("members", [])
        if entry["kind"] == "enum":
            return [{m["name"]: v} if "type" in m else m["name"] for m in members for v in (of(m["type"]) if "type" in m else [None])]
        if entry["kind"] in ("struct", "tuple"):
            rows = itertools.product(*(of(m["type"]) for m in members))
            return [dict(zip((m["name"] for m in members), row, strict=True)) if entry["kind"] == "struct" else list(row) for row in rows]
        items = of(entry["item"])
        return {"box": items, "option": [None, *items], "seq": [[a, b] for a, b in zip(items, of(entry["item"])[::-1], strict=True)]}[entry["kind"]]

    return of(description["request"])


def means_the_same(sent, got):
    """Either side may have fields that the other lacks. Names of variants begin with a capital."""
    if isinstance(sent, dict) and isinstance(got, str):  # only bincode ignores a value that is left over
        return list(sent) == [got]
    if isinstance(sent, dict) and isinstance(got, dict):
        if any(name[0].isupper() for name in sent) and sent.keys() != got.keys():
            return False
        if len(sent) == len(got) == 1:  # one field, perhaps with a new name
            return means_the_same(*sent.values(), *got.values())
        return all(means_the_same(sent[name], got[name]) for name in sent.keys() & got.keys())
    if isinstance(sent, list) and isinstance(got, list):
        return all(map(means_the_same, sent, got))
    return sent == got


def judge(generator, work, decode):
    """Returns the number of verdicts, how many of them say "breaks", and the wrong ones.

    decode(jobs) returns a line for each job: the JSON that the reader has got, or "!". A job has the codec, the method, the side that
    writes (0 or 1), the descriptions of both sides, and a value in JSON."""
    files = [work / "old.rpc.rs", work / "new.rpc.rs"]
    for side, path in enumerate(files):
        path.write_text(definition(side), encoding="utf-8")

    def gen(*words):
        return subprocess.run([generator, *words], capture_output=True, text=True, check=False)

    jobs, said = [], {}
    for codec in CODECS:
        lines = [gen("--describe", "--input", path, "--codec", codec).stdout.splitlines() for path in files]
        for (method, _, _), *both in zip(cases(), *lines, strict=True):
            jobs += [(codec, method, side, both, json.dumps(value)) for side in (0, 1) for value in samples(json.loads(both[side]))]
        for old in 0, 1:
            done = gen("--check-compatible", files[old], files[1 - old], "--codec", codec)
            assert done.returncode == 1 and not done.stderr, done
            said[codec, old] = set(re.findall(r"^breaks: S\.(\w+), (request|response): ", done.stdout, re.M))
    broken = {}
    for (codec, method, side, _, value), got in zip(jobs, decode(jobs), strict=True):
        if got == "!" or not means_the_same(json.loads(value), json.loads(got)):
            broken[codec, method, side] = f"{value} is read as {got}"
    verdicts, wrong = [], []
    for ((codec, old), breaks), (method, rust, pair), message in itertools.product(said.items(), cases(), ("request", "response")):
        truth = broken.get((codec, method, old if message == "request" else 1 - old))
        verdicts.append((method, message) in breaks)
        if verdicts[-1] != bool(truth):
            wrong.append(f"{codec}, {message} {rust}: {pair[old]} => {pair[1 - old]}: {truth or 'is said to break, but all values arrive'}")
    return len(verdicts), sum(verdicts), wrong
