#!/usr/bin/env python3
"""usage: tests/interop/random_types.py [--types N] [--values N] [--seed N] [--keep DIRECTORY]

Makes random type definitions. Rust gives them random values, and writes those with the crates bincode,
rmp-serde and serde_json, and with {:?}. The C that rpcnet-gen makes of the same file has to write the
same bytes and text, and to read the same values. It runs under ASan and UBSan. The Python
that rpcnet-gen makes has to do the same. The definitions of
serde/src/known.rs are always among them: the types of std and of other crates, and modules. The first run
builds the crates of tests/interop/serde, which takes about a minute.

  --types N         definitions (default 20)
  --values N        of each (default 200)
  --seed N          the same seed gives the same definitions and values (default 1)
  --keep DIRECTORY  of the tree: leaves the sources there

example: tests/interop/random_types.py --types 200 --seed 7
"""
import argparse
import random
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import report
from entry import ROOT, enter
from nodes import run
from python_site import generate_python, use_package
from toolchain import artifacts, cached_rustc, cc, crate_options, generate, install, side_by_side

HERE = ROOT / "tests/interop/typed"
SERDE = ROOT / "tests/interop/serde"
CRATES = "bincode bytes chrono rmp_serde serde serde_bytes serde_json uuid".split()
KEYS = "u8 u16 u32 u64 u128 usize i8 i16 i32 i64 i128 isize bool char String String".split()
SCALARS = [*KEYS, "f32", "f64", "f32", "f64", "()", "Vec<u8>"]
TEXTS = "IpAddr Ipv4Addr Ipv6Addr SocketAddr SocketAddrV4 SocketAddrV6 Uuid DateTime<Utc> DateTime<FixedOffset> NaiveDateTime NaiveDate NaiveTime".split()
FOREIGN_KEYS = [*TEXTS, "PathBuf", "NonZeroU64"]
FOREIGN = [*FOREIGN_KEYS, *"Duration SystemTime Delta Bytes ByteBuf CString Range<u8> Bound<Duration>".split()]
KNOWN = "Times Addresses Keys Ranges Wrappers Blobs<'static> Odd Paths Duration".split()
RULES = "lowercase UPPERCASE PascalCase camelCase snake_case SCREAMING_SNAKE_CASE kebab-case SCREAMING-KEBAB-CASE".split()
FIELDS = "id name user_id http_2_port x default r#type created_at_ms int value tag len".split()
VARIANTS = "None Ok NotFound HTTPError V2 Default TooManyItems Tag X".split()


class Definitions:
    """Each type may use the types before it, and itself behind a pointer."""

    def __init__(self, seed):
        self.r, self.usable, self.keys, self.text, self.impls = random.Random(seed), [], [], [], []

    def key(self):
        return self.r.choice(KEYS + self.keys[-6:] + self.r.sample(FOREIGN_KEYS, 3) + ["(u8, bool)"])  # JSON refuses the tuple

    def type(self, depth, own):
        r = self.r
        if r.random() < 0.1:
            return r.choice(FOREIGN)
        if depth == 0 or r.random() < 0.45:
            return r.choice(own) if own and r.random() < 0.15 else r.choice(self.usable) if self.usable and r.random() < 0.2 else r.choice(SCALARS)
        form = r.choice(["Vec<@>", "Vec<@>", "Option<@>", "Option<@>", "Box<@>", "Box<[@]>", "VecDeque<@>", "LinkedList<@>", "[@; 0]", "[@; 1]", "[@; 3]",
                         "(@,)", "(@, @)", "(@, @, @)", "Result<@, @>", "HashMap<$, @>", "BTreeMap<$, @>", "HashSet<$>", "BTreeSet<$>"])
        return "".join(self.type(depth - 1, own) if c == "@" else self.key() if c == "$" else c for c in form)

    def attribute(self, *choices):
        return f"#[serde({self.r.choice(choices)})] " if self.r.random() < 0.25 else ""

    def rule(self, name="rename_all"):
        return f'{name} = "{self.r.choice(RULES)}"'

    def fields(self, style, own):
        """Returns the declaration, and the expression of a random value."""
        if style == "unit":
            return "", ""
        count = 1 if style == "newtype" else self.r.choice([0, 2, 2, 3, 4, 6])
        types = [self.type(2, own) for _ in range(count)]
        if style != "named":
            return f"({', '.join(types)})", f"({', '.join('any(r)' for _ in types)})"
        names = self.r.sample(FIELDS, count)
        declared = [self.attribute(f'rename = "n\\"{i} é"', f'alias = "old{i}"') + f"{name}: {t}" for i, (name, t) in enumerate(zip(names, types))]
        return f" {{ {', '.join(declared)} }}", f" {{ {', '.join(f'{name}: any(r)' for name in names)} }}"

    def add(self, name):
        r, more = self.r, ""
        generic = r.random() < 0.1
        own = ["Vec<Self>", "Option<Box<Self>>"]
        kind = "generic" if generic else r.choice(["named"] * 4 + ["enum"] * 4 + ["tuple", "newtype", "unit", "key", "transparent"])
        if kind == "generic":
            body, value = f"struct {name}<T> {{ one: T, more: {self.type(2, ['T', 'Vec<T>'])} }}", "Self { one: any(r), more: any(r) }"
        elif kind == "transparent":
            body, value = f"#[serde(transparent)] struct {name} {{ inner: {self.type(2, [])} }}", "Self { inner: any(r) }"
        elif kind == "key":
            more = ", Eq, PartialOrd, Ord, Hash"
            body, value = r.choice([(f"struct {name}({r.choice(KEYS)});", "Self(any(r))"),
                                    (f"#[serde({self.rule()})] enum {name} {{ FirstOne, Other }}", "if any(r) { Self::FirstOne } else { Self::Other }")])
            self.keys.append(name)
        elif kind == "enum":
            variants = [(v, *self.fields(r.choice(["unit", "newtype", "tuple", "named"]), own)) for v in r.sample(VARIANTS, r.randint(1, 5))]
            declared = [self.attribute(f'rename = "v{i}"', self.rule()) + v + fields for i, (v, fields, _) in enumerate(variants)]
            body = self.attribute(self.rule(), self.rule("rename_all_fields")) + f"enum {name} {{ {', '.join(declared)} }}"
            value = f"match r.below({len(variants)}) {{ {' '.join(f'{i} => Self::{v}{made},' for i, (v, _, made) in enumerate(variants))} _ => unreachable!() }}"
        else:
            fields, made = self.fields(kind, own)
            body = self.attribute(self.rule(), "deny_unknown_fields") + f"struct {name}{fields}" + ("" if kind == "named" else ";")
            value = f"Self{made}"
        self.text.append(f"#[derive(Serialize, Deserialize, Debug, PartialEq{more})]\n{body}")
        self.impls.append(f"random! {{ [{'T: Random' * generic}] {name}{'<T>' * generic}, |r| {value}; }}")
        self.usable.append(f"{name}<{self.type(1, [])}>" if generic else name)


def write_sources(work, o):
    d = Definitions(o.seed)
    for i in range(o.types):
        d.add(f"Type{i}")
    # A method for each type says under which name C has its description.
    methods = "".join(f"  async fn m{i}(&self, request: {name}) -> Result<(), ()>;\n" for i, name in enumerate(d.usable + KNOWN + TEXTS))
    values, known, known_values = (path.read_text(encoding="utf-8") for path in (HERE / "random.rs", SERDE / "src/known.rs", SERDE / "src/known_values.rs"))
    (work / "random.rpc.rs").write_text("\n".join([known, *d.text]) + f"\n#[rpcnet::service]\ntrait Random {{\n{methods}}}\n", encoding="utf-8")
    functions = [f"lines::<{name}>" for name in d.usable + KNOWN] + [f"texts::<{name}>" for name in TEXTS]
    calls = "".join(f"  {function}({i}, {o.seed}, {o.values});\n" for i, function in enumerate(functions))
    (work / "main.rs").write_text("\n".join([values, known, known_values, *d.text, *d.impls, f"fn main() {{\n{calls}}}"]), encoding="utf-8")
    service = generate(work / "random.rpc.rs", work)
    described = [line.split("= ")[1] for line in (service / "client.c").read_text(encoding="utf-8").splitlines() if ".request = " in line]
    (work / "all.c").write_text(f'#include "random/types.h"\nconst struct rpcnet_type *const all_types[] = {{ {" ".join(described)} }};\n', encoding="utf-8")


def rustc(output, source):
    """Links a program with the crates of tests/interop/serde. Returns output."""
    target = ROOT / "build/serde-target"
    lines = run("cargo", "build", "--manifest-path", SERDE / "Cargo.toml", "--target-dir", target, "--message-format", "json-render-diagnostics")
    return cached_rustc(output, source, crate_options(artifacts(lines), CRATES))


def compare(work, o):
    install(work)
    write_sources(work, o)
    theirs, ours = side_by_side(
        lambda: rustc(work / "theirs", work / "main.rs"),
        lambda: cc(work / "ours", [], "-D_DEFAULT_SOURCE", "-fsanitize=address,undefined", "-fno-sanitize-recover", HERE / "compare.c", work / "all.c", work / "random/types.c"))
    print("#", run("bash", "-o", "pipefail", "-c", f"{theirs} | {ours}", errors="replace").strip())


def compare_python(work):
    with tempfile.TemporaryDirectory() as site:
        use_package(site)
        for codec in "bincode", "msgpack":
            generate_python(work / "random.rpc.rs", work / codec, "--codec", codec)
        print("#", run("bash", "-o", "pipefail", "-c", f"{work}/theirs | {sys.executable} -B {HERE}/compare.py {work}", errors="replace").strip())


def main():
    enter()
    parser = argparse.ArgumentParser()
    for name, default in (("--types", 20), ("--values", 200), ("--seed", 1)):
        parser.add_argument(name, type=int, default=default)
    parser.add_argument("--keep")
    o = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(o.keep or temporary).resolve()
        work.mkdir(exist_ok=True)
        name = f"{o.types} random types of seed {o.seed} have the bytes of serde"
        return not (report(name, compare, work, o, always=True) and report(f"{name} from Python", compare_python, work))


sys.exit(main())
