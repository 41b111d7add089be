#!/usr/bin/env python3
"""usage: control/monitor/page/embed.py PAGE.html PAGE.css PAGE.js

Puts the style and the script into the page, and prints a C file with the page and its content
security policy (control/monitor/page.h). The policy names both by their hashes, so a browser runs nothing
else. Fails if the page is too large.

example: control/monitor/page/embed.py control/monitor/page/page.html control/monitor/page/page.css control/monitor/page/page.js
"""
import base64
import hashlib
import sys
from pathlib import Path

BYTES_MAX = 30_000


def source(text):
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def main(args):
    if len(args) != 3:
        print(__doc__)
        return 0 if args in (["-h"], ["--help"]) else 2
    html, css, js = (Path(path).read_text(encoding="utf-8") for path in args)
    page = html.replace("<style></style>", f"<style>{css}</style>").replace("<script></script>", f"<script>{js}</script>").encode()
    if len(page) > BYTES_MAX:
        sys.exit(f"the status page has {len(page)} bytes; at most {BYTES_MAX} are allowed")
    policy = [
        "default-src 'none'",
        f"style-src {source(css)}",
        f"script-src {source(js)}",
        "connect-src 'self'",
        "img-src data:",  # the empty icon, without which a browser asks for /favicon.ico
        "base-uri 'none'",
        "form-action 'none'",
        "frame-ancestors 'none'",
        "require-trusted-types-for 'script'",
    ]
    print('/* Made by control/monitor/page/embed.py. */\n#include "control/monitor/page.h"\n')
    print(f'const char rn_page_policy[] = "{"; ".join(policy)}";')
    print(f"const size_t rn_page_bytes = {len(page)};\nconst unsigned char rn_page[] = {{")
    for at in range(0, len(page), 20):
        print(" ", *(f"{byte}," for byte in page[at : at + 20]))
    print("};")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
