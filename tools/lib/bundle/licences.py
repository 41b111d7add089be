"""The licences under which a work may be carried, and the works that were checked against them."""

import re

# These allow rpcnet itself any licence. They ask for their notice, and the LGPL also for the library's source.
ALLOWED = {"Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "BSD-3-Clause-Attribution", "BSL-1.0", "curl", "LGPL-2.0-or-later", "LGPL-2.1-only",
           "LGPL-2.1-or-later", "LGPL-3.0-or-later", "MIT", "MIT-0", "OLDAP-2.8", "Unicode-3.0", "X11", "Zlib"}
# How Debian's notices name these licences, and others that ask for no more.
_HARMLESS = re.compile(r"(0?BSD|Apache|Boost|BSL|CC0|curl|Expat|(custom)?FSF|ISC|LGPL|MIT|OpenLDAP|public-domain|Unicode|Unlicense|X11|Zlib)", re.I)

# For each source package: the licence of the part that is carried, and the other licences that its notice names. Those were
# found to cover only what is not carried, such as tools, tests and manuals, or to ask for no more than their notice.
WORKS = {
    "brotli": ("MIT", ""),
    "curl": ("curl", "GPL"),
    "cyrus-sasl2": ("BSD-3-Clause-Attribution", "IBM RSA"),
    "dpdk": ("BSD-3-Clause", ""),
    "e2fsprogs": ("MIT AND BSD-3-Clause", "GPL Kazlib Latex"),
    "elfutils": ("LGPL-3.0-or-later", "GFDL GPL"),
    "gmp": ("LGPL-3.0-or-later", "GPL"),
    "gnutls28": ("LGPL-2.1-or-later AND LGPL-3.0-or-later", "GPL"),
    "intel-ipsec-mb": ("BSD-3-Clause", ""),
    "keyutils": ("LGPL-2.0-or-later", "GPL"),
    "krb5": ("MIT AND BSD-2-Clause AND BSD-3-Clause", "text"),
    "libbpf": ("BSD-2-Clause", "GPL"),
    "libbsd": ("BSD-3-Clause", "Beerware"),
    "libffi": ("MIT", "GPL"),
    "libfyaml": ("MIT AND BSD-2-Clause", ""),
    "libidn2": ("LGPL-3.0-or-later", "GPL"),
    "libmicrohttpd": ("LGPL-2.1-or-later", "GFDL GPL"),
    "libnl3": ("LGPL-2.1-only", "text"),
    "libpsl": ("MIT", "Chromium"),
    "libssh2": ("BSD-3-Clause", ""),
    "libtasn1-6": ("LGPL-2.1-or-later", "text"),
    "libunistring": ("LGPL-3.0-or-later", "FreeSoftware GFDL GPL"),
    "libuv1": ("MIT", "CC GPL"),
    "libzstd": ("BSD-3-Clause", ""),
    "msgpack-c": ("BSL-1.0", ""),
    "ncurses": ("X11", ""),
    "nettle": ("LGPL-3.0-or-later", "GPL"),
    "nghttp2": ("MIT", "GPL all"),
    "nghttp3": ("MIT", "GPL"),
    "ngtcp2": ("MIT", ""),
    "node-undici": ("MIT", ""),
    "numactl": ("LGPL-2.1-only", "text"),
    "openldap": ("OLDAP-2.8", "Beerware F GPL JCG NeoSoft UMich"),
    "openssl": ("Apache-2.0", "Artistic"),
    "p11-kit": ("BSD-3-Clause", "GPL"),
    "protobuf-c": ("BSD-2-Clause", ""),
    "rdma-core": ("MIT AND BSD-2-Clause", "GPL"),
    "rtmpdump": ("LGPL-2.1-or-later", "text"),
    "rust-proc-macro2": ("MIT", ""),
    "rust-quote": ("MIT", ""),
    "rust-syn": ("MIT", ""),
    "rust-unicode-ident": ("MIT AND Unicode-3.0", "text"),
    "rustc": ("MIT", "MPL SIL"),
    "s2n-bignum": ("MIT-0", ""),
    "yyjson": ("MIT", ""),
    "zlib": ("Zlib", ""),
}


def others_in(notice: str) -> set[str]:
    """The first words of the licences that are not known to be harmless. A notice that is not machine-readable gives "text"."""
    about_work = [part for part in re.split(r"\n\s*\n", notice) if re.search(r"^Files:(?!\s*debian/)", part, re.M)]
    terms = [term for line in re.findall(r"^License: *(\S.*)", "\n".join(about_work), re.M) for term in re.split(r"(?i),| and ", line)]
    choices = [[name.strip(" ()") for name in re.split(r"(?i)[ _]or[ _]", term)] for term in terms]
    return {re.split(r"[^A-Za-z]|v\d", names[0])[0] for names in choices if not any(map(_HARMLESS.match, names))} if terms else {"text"}


def objection(work: str, notice: str | None, is_static: bool) -> str | None:
    """Why the work cannot be carried. notice: Debian's, or None for a pinned source."""
    if work not in WORKS:
        return f"{work} is not on the list: read its notice, and add the licence of the carried part"
    licence, others = WORKS[work]
    if unknown := set(licence.split(" AND ")) - ALLOWED:
        return f"{work} is under {', '.join(sorted(unknown))}, which is not on the list"
    if notice is not None and (new := others_in(notice) - set(others.split())):
        return f"the notice of {work} names {', '.join(sorted(new))}, which is not on the list: check that it covers nothing that is carried"
    if is_static and needs_source(work):
        return f"{work} is under {licence}, so it has to stay a shared library that users can replace"
    return None


def needs_source(work: str) -> bool:
    return "LGPL" in WORKS[work][0]
