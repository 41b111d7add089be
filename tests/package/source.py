#!/usr/bin/env python3
"""usage: tests/package/source.py [OLD]

Builds the source package as Debian would: with dpkg-buildpackage, as a user, without a network, in a
bare Debian 13 that has only the Build-Depends. The packages then upgrade those of release 92b97d6, and
answer a call. OLD is a directory with these older packages. Without it, they are built from the history.

The results and the log stay in build/source-test. Variables named DEB_* reach the build.

example: DEB_BUILD_OPTIONS=optimize=-lto tests/package/source.py
"""
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import report  # noqa: E402
from entry import ROOT  # noqa: E402
from nodes import check, run  # noqa: E402

OUT = ROOT / "build/source-test"
RELEASE = "92b97d6"
AS_USER = ["docker", "run", "--rm", "--init", "--network", "none", "--user", f"{os.getuid() or 4321}:{os.getgid() or 4321}"]
CALL = """rpcnetd --dev >node.log 2>&1 &
rpcnetctl status --wait 300 >/dev/null || { cat node.log; exit 1; }
rpcnetd --version
rpcnet-call --timeout 300 localhost:8080 echo hello"""


def bare_debian_with(tag, context, commands):
    """Makes an image. Its commands find the files of the directory context in /given."""
    base = run("docker/base-image").split()[-1]
    Path(context, "Dockerfile").write_text(
        f"FROM {base}\nCOPY . /given\nRUN export DEBIAN_FRONTEND=noninteractive && apt-get update && {commands} && apt-get clean\n", encoding="utf-8")
    run("bash", "-euc", 'source tools/lib/env.sh; rn_docker_build "$1" "$2"', "source.py", tag, context)


def build_image():
    """Returns the name of the image with the Build-Depends, which is kept for the next run."""
    source = Path("debian/control").read_text(encoding="utf-8").split("\n\n")[0] + "\n"
    tag = f"rpcnet-build-depends:{hashlib.sha256(source.encode()).hexdigest()[:12]}"
    if not run("docker", "images", "--quiet", tag):
        with tempfile.TemporaryDirectory() as context:
            shutil.copytree("debian", f"{context}/debian")
            bare_debian_with(tag, context, "apt-get build-dep -y --no-install-recommends /given")
    return tag


def packages(directory):
    return sorted(path for path in Path(directory).glob("*.deb") if "-dbgsym_" not in path.name)


def builds():
    """dpkg-buildpackage builds the source package with only its Build-Depends, and without a network"""
    shutil.rmtree(OUT, ignore_errors=True)
    run("tools/package", "--source", OUT / "given")
    OUT.chmod(0o777)
    variables = [f"--env={name}" for name in os.environ if name.startswith("DEB_")]
    run(*AS_USER, *variables, f"--volume={OUT}:/out", "--workdir=/out", "--env=HOME=/nonexistent", build_image(), "bash", "-ec",
        "dpkg-source -x given/*.dsc tree; cd tree; dpkg-buildpackage --no-sign >../log 2>&1 || { tail -n 40 ../log; exit 1; }")
    wanted = re.findall(r"^Package: (\S+)", Path("debian/control").read_text(encoding="utf-8"), re.M)
    check(sorted(wanted) == sorted(path.name.split("_")[0] for path in packages(OUT)), f"it made {packages(OUT)}")


def names_what_is_embedded():
    """the packages name the versions of ngtcp2 and s2n-bignum"""
    description = run("dpkg-deb", "--field", next(OUT.glob("librpcnet0_*.deb")), "Description")
    for tool in "tools/ngtcp2", "tools/s2n-bignum":
        check(run(tool, "--version").strip() in description, description)


def is_hardened():
    """the programs and libraries in the packages are hardened"""
    for package in packages(OUT):
        run("dpkg-deb", "--extract", package, OUT / "root")
    run("tools/in-env", "--package", "tests/system/hardened.py", "--files", OUT / "root", stdin=subprocess.DEVNULL)


def lintian_agrees():
    """lintian finds no error in the source package and in the others"""
    said = run("tools/in-env", "--package", "lintian", "--allow-root", "--fail-on", "error", *OUT.glob("*.changes"), stdin=subprocess.DEVNULL)
    print(re.sub(r"^(?=.)", "# ", said, flags=re.M), end="")


def released_packages():
    top = ROOT / f"build/packages-{RELEASE}"
    if not packages(top / "dist"):
        top.mkdir(exist_ok=True)
        run("bash", "-eo", "pipefail", "-c", 'git archive "$0" | tar -xC "$1"', RELEASE, top)
        run("cp", "-a", "subprojects/ngtcp2", "subprojects/s2n-bignum", "subprojects/libfyaml", top / "subprojects")
        run("env", "-u", "RPCNET_BUILD", top / "tools/package", "--quick", stdin=subprocess.DEVNULL)
    return top / "dist"


def upgrades(old):
    """the packages upgrade those of the last release, and answer a call"""
    tag, install = f"rpcnet-upgraded:{os.getpid()}", "apt-get install -y --no-install-recommends"
    with tempfile.TemporaryDirectory() as context:
        for name, directory in ("old", old or released_packages()), ("new", OUT):
            Path(context, name).mkdir()
            for package in packages(directory):
                shutil.copy(package, Path(context, name))
        bare_debian_with(tag, context, f"{install} /given/old/*.deb && rpcnetd --version >/before && {install} /given/new/*.deb")
    try:
        said = run(*AS_USER, "--workdir=/tmp", tag, "bash", "-ec", f"cat /before\n{CALL}").splitlines()
    finally:
        run("docker", "rmi", tag)
    check(said == ["rpcnetd 0.1.0", f"rpcnetd {packages(OUT)[0].name.split('_')[1]}", "hello"] and said[0] != said[1], f"it printed {said}")


def main():
    if {"-h", "--help"} & set(sys.argv):
        return print(__doc__, end="")
    old = Path(sys.argv[1]).resolve() if sys.argv[1:] else None
    os.chdir(ROOT)
    if not report(builds.__doc__, builds, always=True):
        return 1
    passed = [report(case.__doc__, case) for case in (names_what_is_embedded, is_hardened, lintian_agrees)]
    return not all([*passed, report(upgrades.__doc__, upgrades, old)])


if __name__ == "__main__":
    sys.exit(main())
