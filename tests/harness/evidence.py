"""What a failed case leaves behind: a copy of its logs and configuration, and the command that repeats it."""

import atexit
import os
import re
import shlex
import shutil
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FILE_BYTES = 16 << 20  # of a longer file, only the end is kept

_watched: list[str] = []
_released: list[str] = []
_has_verdicts = False


def expect_verdicts() -> None:
    """From now on, a directory outlasts its owner until the verdict: a case that raises closes its world first."""
    global _has_verdicts
    _has_verdicts = True
    atexit.register(clear)
    os.register_at_fork(after_in_child=_released.clear)


def directory() -> str:
    """Makes a directory that all users can read. Its files are kept if a case fails before it is released."""
    _watched.append(path := tempfile.mkdtemp(prefix="rpcnet-"))
    os.chmod(path, 0o755)
    return path


def release(path: str) -> None:
    _released.append(path)
    if not _has_verdicts:
        clear()


@contextmanager
def work_directory() -> Iterator[Path]:
    path = directory()
    try:
        yield Path(path)
    finally:
        release(path)


def clear() -> None:
    """Removes the directories that were released."""
    while _released:
        shutil.rmtree(path := _released.pop(), ignore_errors=True)
        with suppress(ValueError):
            _watched.remove(path)


def copy(source: Path, target: Path) -> None:
    """Copies regular files, but no programs. Processes still run, so a file may vanish."""
    for folder, _, names in os.walk(source):
        for path in (Path(folder, name) for name in names):
            if path.is_symlink() or not path.is_file():
                continue
            with suppress(FileNotFoundError), path.open("rb") as file:
                if file.read(4) != b"\x7fELF":
                    file.seek(max(0, file.seek(0, os.SEEK_END) - FILE_BYTES))
                    (kept := target / path.relative_to(source)).parent.mkdir(parents=True, exist_ok=True)
                    kept.write_bytes(file.read(FILE_BYTES))


def keep(case: str, alone: bool = True) -> list[str]:
    """Copies the directories of a case that has failed. Returns lines that say where, and how to repeat the case.
    alone: the case by itself shows the failure. Otherwise the command runs the whole program."""
    program = Path(sys.argv[0]).resolve()
    home = ROOT / "build/test/failed" / program.stem
    lines = []
    if _watched:
        try:
            home.mkdir(parents=True, exist_ok=True)
            kept = Path(tempfile.mkdtemp(prefix=re.sub(r"[^\w.-]+", "_", case)[:80] + ".", dir=home))
            kept.chmod(0o755)
            for path in map(Path, _watched):
                copy(path, kept / path.name if len(_watched) > 1 else kept)
            lines.append(f"kept: {kept.relative_to(ROOT)}")
        except OSError as why:
            lines.append(f"the logs could not be kept: {why}")
    settings = [f"{name}={shlex.quote(os.environ[name])}" for name in ("RPCNET_DRIVER", "RPCNET_TIMED") if os.environ.get(name)]
    words = ["--build", os.environ.get("RPCNET_BUILD", "build/release"), os.path.relpath(program, ROOT), *[case] * alone]
    words += ["--", *sys.argv[1:]] if sys.argv[1:] or not alone else []
    return [*lines, "repeat: " + " ".join([*settings, "tools/test", shlex.join(words)])]
