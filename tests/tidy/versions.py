"""Each version is declared once. Where a format needs a copy, the copy is the same."""
import re
from collections.abc import Iterator

from tree import Tree, line_of

NUMBER = r"(\d+\.\d+\.\d+)"
# For each version: the file and the pattern of its declaration, and then those of its copies.
VERSIONS = {
    "rpcnet": [
        ("meson.build", rf"^  version: '{NUMBER}'"),
        ("debian/changelog", rf"\Arpcnet \({NUMBER}"),
        ("sdk/rust/Cargo.toml", rf'^version = "{NUMBER}"'),
        ("pyproject.toml", rf"rpcnet-node=={NUMBER}"),
        ("docker/kubernetes/base/kustomization.yaml", rf"newTag: {NUMBER}"),
        ("docker/kubernetes/gateway/kustomization.yaml", rf"newTag: {NUMBER}"),
        ("docker/kubernetes/service/kustomization.yaml", rf"newTag: {NUMBER}"),
    ],
    "ngtcp2": [
        ("tools/ngtcp2", rf"^version={NUMBER}"),
        ("subprojects/ngtcp2.wrap", rf"^revision = v{NUMBER}"),
        ("subprojects/packagefiles/ngtcp2/meson.build", rf"version: '{NUMBER}'"),
        ("SECURITY.md", rf"^\| ngtcp2 \| {NUMBER}"),
    ],
    "libfyaml": [
        ("tools/libfyaml", rf"^version={NUMBER}"),
        ("SECURITY.md", rf"^\| libfyaml \| {NUMBER}"),
    ],
    "AWS-LC": [
        ("tools/s2n-bignum", rf"^version={NUMBER}"),
        ("SECURITY.md", rf"^\| s2n-bignum \| that of AWS-LC {NUMBER}"),
    ],
}


def check_versions(tree: Tree) -> Iterator[tuple[str, int, str]]:
    """each copy of a version is the one that is declared"""
    for name, places in VERSIONS.items():
        home, declared = places[0][0], None
        for path, pattern in places if home in tree.paths else []:
            text = tree.read(path) if path in tree.paths else ""
            found = re.search(pattern, text, re.M)
            if found is None:
                yield path, 1, f"the version of {name} is missing"
            elif path == home:
                declared = found[1]
            elif found[1] != declared:
                yield path, line_of(text, found.start()), f"{name} {found[1]}, but {home} declares {declared}"
