"""A wall clock that a test can set, and certificates by that clock."""

import datetime
import os
import struct
import tempfile
import time
from pathlib import Path

from entry import ROOT
from nodes import BUILD

HOUR_S, DAY_S = 3600, 86400
FILE = "WALL_CLOCK_FILE"


def take_over_clock():
    """All programs that start from now on have the test's clock. This process has it only after an exec."""
    fd, os.environ[FILE] = tempfile.mkstemp(prefix="wall-clock-")
    os.fchmod(fd, 0o644)
    os.write(fd, bytes(8))
    os.close(fd)
    os.environ["LD_PRELOAD"] = str(ROOT / BUILD / "tests/system/wall_clock.so")


def moved_s():
    return struct.unpack("q", Path(os.environ[FILE]).read_bytes())[0]


def step_clock(seconds):
    value = struct.pack("q", moved_s() + seconds)
    with open(os.environ[FILE], "r+b", buffering=0) as file:
        file.write(value)


def now_s():
    has_clock = "wall_clock.so" in Path("/proc/self/maps").read_text(encoding="utf-8")
    return int(time.time()) + (0 if has_clock or FILE not in os.environ else moved_s())


def replace(path, data):
    """As tools that renew files do it: by a rename."""
    Path(f"{path}.new").write_bytes(data)
    os.replace(f"{path}.new", path)


class Authority:
    """A CA that is valid for years around the time of the test. With a parent, it is an intermediate CA."""

    def __init__(self, name, parent=None, seconds=4000 * DAY_S):
        self.name, self.parent = name, parent
        self.key, self.pem = (parent or self)._make(name, (), now_s() - 1000 * DAY_S, now_s() + seconds, parent and parent.key)

    def _make(self, subject, names, begin_s, end_s, signer):
        from cryptography import x509
        from cryptography.hazmat.primitives import hashes, serialization
        from cryptography.hazmat.primitives.asymmetric import ec

        key = ec.generate_private_key(ec.SECP256R1())
        own, issuer = (x509.Name.from_rfc4514_string(f"CN={name}") for name in (subject, self.name))
        begin, end = (datetime.datetime.fromtimestamp(seconds, datetime.UTC) for seconds in (begin_s, end_s))
        made = x509.CertificateBuilder(issuer, own, key.public_key(), x509.random_serial_number(), begin, end)
        made = made.add_extension(x509.BasicConstraints(not names, None), True)
        if names:
            made = made.add_extension(x509.SubjectAlternativeName(map(x509.DNSName, names)), False)
        return key, made.sign(signer or key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)

    def issue(self, directory, name, seconds, since_s=HOUR_S):
        """Replaces node.crt and node.key there, for this name and localhost. Returns when the certificate expires."""
        from cryptography.hazmat.primitives import serialization as forms

        end_s = now_s() + seconds
        key, pem = self._make(name, (name, "localhost"), now_s() - since_s, end_s, self.key)
        os.makedirs(directory, exist_ok=True)
        replace(f"{directory}/node.key", key.private_bytes(forms.Encoding.PEM, forms.PrivateFormat.PKCS8, forms.NoEncryption()))
        replace(f"{directory}/node.crt", pem + (self.pem if self.parent else b""))
        return end_s
