#!/usr/bin/env python3
"""The build takes a DPDK only if our use of its private functions was checked."""
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LIBDIR = Path(subprocess.check_output(["pkgconf", "--variable=libdir", "libdpdk"], text=True).strip())


def check(version, libdir=LIBDIR):
    """Returns the exit code and the complaints."""
    done = subprocess.run([sys.executable, ROOT / "tools/lib/check_dpdk.py", version, libdir], capture_output=True, text=True, check=False)
    return done.returncode, done.stderr


class Check(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_takes_a_checked_series_and_its_stable_updates(self):
        for version in "24.11.0", "24.11.99", "25.11.1":
            self.assertEqual(check(version), (0, ""), version)

    def test_refuses_other_series_and_release_candidates(self):
        for version in "24.07.0", "24.1.1", "99.11.0", "25.11.0-rc1":
            code, said = check(version)
            self.assertEqual(code, 1, version)
            self.assertIn(f"but not for {version}.", said)

    def test_refuses_a_dpdk_without_static_libraries(self):
        code, said = check("24.11.1", self.work)
        self.assertEqual(code, 1)
        self.assertIn("librte_eal.a is missing", said)

    def test_refuses_an_update_whose_call_would_pass_by_the_gate(self):
        for archive in LIBDIR.glob("librte_*.a"):
            if archive.name != "librte_vhost.a":
                (self.work / archive.name).symlink_to(archive)
        source = "int connect(void); int vhost_user_msg_handler(void) { return connect(); } int read_cb(void) { return vhost_user_msg_handler(); }"
        subprocess.run("cc -c -x c - -o socket.o && ar rc librte_vhost.a socket.o", shell=True, cwd=self.work, input=source, text=True, check=True)
        code, said = check("24.11.99", self.work)
        self.assertEqual(code, 1)
        self.assertEqual(re.findall(r"no call of (\w+)", said), ["vhost_user_msg_handler"])

    def test_knows_each_wrap_of_the_ports(self):
        wraps = re.findall(r"--wrap=(\w+)", (ROOT / "dataplane/port/meson.build").read_text())
        known = re.findall(r'^    \("rte_\w+", "(\w+)"', (ROOT / "tools/lib/check_dpdk.py").read_text(), re.M)
        self.assertTrue(wraps)
        self.assertEqual(set(wraps), set(known))

    def test_meson_stops_and_says_what_to_do(self):
        (self.work / "libdpdk.pc").write_text(f"libdir={LIBDIR}\nName: DPDK\nDescription: a later one\nVersion: 99.11.0\n")
        done = subprocess.run(["meson", "setup", "--wrap-mode=nodownload", self.work / "build", ROOT], capture_output=True, text=True, check=False,
                              env={**os.environ, "PKG_CONFIG_PATH": str(self.work)})
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stdout, r"(?s)ERROR.*but not for 99\.11\.0.*SECURITY\.md.*CHECKED in tools/lib/check_dpdk\.py")


if __name__ == "__main__":
    unittest.main()
