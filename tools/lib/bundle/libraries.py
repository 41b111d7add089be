"""Links the libraries that users' processes load. Each hides its OpenSSL, because the process may have the host's too."""

import json
import re
import shlex
from pathlib import Path

import elf
from elf import run

ROOT = Path(__file__).resolve().parents[3]
OF_OPENSSL = ("libssl.a", "libcrypto.a", "libz.a", "libzstd.a")


class Build:
    """A finished build, which is only read. work: an empty directory for what is made of it."""

    def __init__(self, path: Path, work: Path) -> None:
        self.path, self.work = path, work
        self.version: str = json.loads((path / "meson-info/intro-projectinfo.json").read_bytes())["version"]
        self.options = {one["name"]: one["value"] for one in json.loads((path / "meson-info/intro-buildoptions.json").read_bytes())}
        # This file has the build's hardening and include paths, and is compiled for a library, without link-time optimisation.
        command = next(one["command"] for one in json.loads((path / "compile_commands.json").read_bytes()) if "librpcnet-codec.a.p" in one["output"])
        self.compiler = [word for word in shlex.split(command.partition(" -MD ")[0]) if not re.match("-W|-fprofile", word)]
        self.compat = self.compile(Path(__file__).with_name("compat.c"), "-fvisibility=default")

    def compile(self, source: Path, *flags: str) -> Path:
        made = self.work / f"{source.stem}.o"
        run(*self.compiler, *flags, "-c", source, "-o", made, cwd=self.path)
        return made

    def link(self, name: str, *words: str | Path) -> Path:
        """Makes a shared library."""
        run("gcc", "-shared", f"-Wl,-soname,{name},-z,relro,-z,now,-z,noexecstack,-z,nodelete", "-o", self.work / name, *words)
        return self.work / name

    def static(self, source: Path) -> Path:
        """Returns the converted copy of a static library."""
        elf.convert_static(source, self.work / source.name)
        return self.work / source.name

    def compat_library(self) -> Path:
        script = self.work / "compat.map"
        script.write_text(f"{{ global: rn_*; {'; '.join(elf.OF_LIBBSD)}; local: *; }};\n", encoding="utf-8")
        return self.link(elf.COMPAT, self.compat, *(f"-Wl,-u,{name}" for name in elf.OF_LIBBSD), "-l:libbsd.a", f"-Wl,-z,defs,--version-script={script}")

    def static_client(self) -> Path:
        """A librpcnet.a that needs only libc."""
        made = self.work / "client.a"
        if not made.exists():
            parts = [self.static(path) for path in (self.path / "sdk/client/librpcnet.a", *map(elf.of_system, OF_OPENSSL))]
            # -d: OpenSSL has common symbols, which can be hidden only when they have a place.
            run(ROOT / "sdk/client/archive.sh", "gcc", made, *parts, self.compat, "-l:libbsd.a", "-Wl,-d")
        return made

    def shared_client(self) -> Path:
        return self.link("librpcnet.so.0", "-Wl,--whole-archive", self.static_client(), "-Wl,--no-whole-archive",
                         f"-Wl,-z,defs,--version-script={ROOT}/sdk/client/rpcnet.map")
