"""Makes programs and libraries of this system run on an older glibc. It changes what they import, and never their code.

The alternatives, and why they are not used:

  an older sysroot, zig cc   They change only our own code. Debian's DPDK, OpenSSL and libcurl import functions of glibc 2.38 too.
  an older distribution      It has OpenSSL 3.0, and rpcnet needs 3.5. We would have to build and update OpenSSL, DPDK and more.
  auditwheel                 It copies libraries into a wheel, but cannot lower the version of glibc that they need.
  polyfill-glibc             Debian has no package of it, and it handles no static libraries.
  carrying glibc             A program names its dynamic linker by an absolute path, and the host's NSS modules need the host's glibc.

A new import that the tables below lack stops tools/bundle, which names it. Avoid that function, or add it to a table.
"""

import re
import struct
import subprocess
import sys
from pathlib import Path

GLIBC = "2.34"
OF_HOST = re.compile(r"(libc|libm|libresolv|libgcc_s|ld-linux[\w-]*)\.so\.\d")
BEYOND_REPAIR = r"Name: (GLIBC_[A-Z]\w+|GCC_(?!11)\d\d\S*)"  # such as packed relocations; RHEL 9 has the libgcc of gcc 11
COMPAT = "librpcnet-compat.so"

# Each import that is newer than GLIBC, and the function that takes its place.
IN_OLD_GLIBC = {
    # The variants of C23 differ only in that they also read binary numbers, such as 0b1.
    **{f"__isoc23_strto{kind}": f"strto{kind}" for kind in ("l", "ul", "ll", "ull", "imax", "umax")},
    **{f"__isoc23_{kind}scanf": f"__isoc99_{kind}scanf" for kind in ("s", "f", "vs", "vf")},
    # Rust's std imports these weakly, and does without them.
    **{name: name for name in ("pidfd_getpid", "pidfd_spawnp")},
}
OF_LIBBSD = ("strlcpy", "strlcat", "arc4random_uniform")
IN_COMPAT = {**{name: name for name in OF_LIBBSD}, "__strlcpy_chk": "rn_strlcpy_checked", "__strlcat_chk": "rn_strlcat_checked"}
FOR_LIBCRYPTO = {"secure_getenv": "rn_openssl_getenv"}


def run(*command: str | Path, cwd: Path | None = None, stdin: str = "") -> str:
    """Returns the command's output. Ends the program if the command fails."""
    done = subprocess.run(command, cwd=cwd, input=stdin, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def is_elf(path: Path) -> bool:
    if path.is_symlink() or not path.is_file():
        return False
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def is_too_new(version: str) -> bool:
    found = re.match(r"GLIBC_2\.(\d+)", version)
    return found is not None and int(found[1]) > int(GLIBC.removeprefix("2."))


def needed(path: Path) -> list[str]:
    """The libraries that a file names, without those that each host has."""
    return [name for name in re.findall(r"NEEDED +(\S+)", run("objdump", "-p", path)) if not OF_HOST.fullmatch(name)]


def of_system(name: str) -> Path:
    """Finds a library of this system."""
    return Path(run("gcc", f"-print-file-name={name}").strip()).resolve(strict=True)


def drop_new_versions(path: Path) -> None:
    """Takes the versions above GLIBC out of .gnu.version_r, which patchelf cannot do. No symbol may still have one.

    The section has an Elf64_Verneed for each library, which heads a linked list of Elf64_Vernaux."""
    head, *libraries = re.split(r"(\w+): Version: ", run("readelf", "-VW", path).partition("Version needs")[2])
    start = int(re.findall(r"Offset: (\w+)", head)[0], 16)
    data = bytearray(path.read_bytes())
    for offset, text in zip(libraries[::2], libraries[1::2], strict=True):
        need = start + int(offset, 16)
        kept = [start + int(at, 16) for at, name in re.findall(r"(\w+): +Name: (\S+)", text) if not is_too_new(name)]
        struct.pack_into("<H", data, need + 2, len(kept))  # vn_cnt
        struct.pack_into("<I", data, need + 8, kept[0] - need)  # vn_aux
        for this, following in zip(kept, [*kept[1:], kept[-1]], strict=True):
            struct.pack_into("<I", data, this + 12, following - this)  # vna_next
    path.write_bytes(data)


def convert(source: Path, path: Path, libraries: Path | None = None) -> None:
    """Writes the program or shared library `source` to `path`. libraries: the directory in which it looks for those that it needs."""
    path.parent.mkdir(parents=True, exist_ok=True)
    run("objcopy", "--strip-debug", source, path)  # perf and gdb still find the names of functions
    path.chmod(0o755)
    text = run("readelf", "--dyn-syms", "-VW", path)
    new = {name for name, version in re.findall(r"UND (\w+)@(\S+)", text) if is_too_new(version)}
    known = IN_OLD_GLIBC | IN_COMPAT
    if unknown := [*sorted(new - set(known)), *re.findall(BEYOND_REPAIR, text)]:
        sys.exit(f"{source.name} needs {', '.join(unknown)}, which a system with glibc {GLIBC} lacks: see docs/internals/bundle.md")
    names = {name: known[name] for name in new} | (FOR_LIBCRYPTO if path.name.startswith("libcrypto.") else {})
    if names:
        run("patchelf", *(word for name in names for word in ("--clear-symbol-version", name)), path)
        drop_new_versions(path)
    if renamed := sorted(f"{old} {name}\n" for old, name in names.items() if old != name):
        run("patchelf", "--rename-dynamic-symbols", "/dev/stdin", path, stdin="".join(renamed))
    if set(names) - set(IN_OLD_GLIBC):
        run("patchelf", "--add-needed", COMPAT, path)
    if others := needed(path):
        if libraries is None:
            sys.exit(f"{source.name} has to stand alone, but needs {', '.join(others)}")
        # RPATH, unlike RUNPATH, comes before an LD_LIBRARY_PATH with another OpenSSL.
        run("patchelf", "--force-rpath", "--set-rpath", Path("$ORIGIN", libraries.relative_to(path.parent, walk_up=True)), path)


def convert_static(source: Path, path: Path) -> None:
    """The same for a static library. It loses the code for link-time optimisation, which other versions of a compiler refuse."""
    names = IN_OLD_GLIBC | IN_COMPAT | (FOR_LIBCRYPTO if path.name.startswith("libcrypto.") else {})
    run("objcopy", "--strip-debug", "-R", ".gnu.lto_*", "-R", ".gnu.debuglto_*", "-R", ".llvm.lto", source, path)
    run("objcopy", *(f"--redefine-sym={old}={name}" for old, name in names.items() if old != name), path)
