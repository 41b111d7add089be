#!/usr/bin/env python3
"""Tests that each check of tests/tidy finds its faults, and reports nothing for a correct tree."""
import contextlib
import io
import os
import re
import tempfile
import unittest

import tidy
from tree import Tree

CONFIG = 'RN_TEXT(node, name, NOW, 64, OPTIONAL, "node", "Name")\n'
COMMANDS = """RN_OPTION(dry_run, "dry-run", 0,   SWITCH, "", "")
RN_OPTION(json,    "json",    'j', SWITCH, "", "Print JSON")
RN_COMMAND(secrets, NODE, "", "Epochs", "", "")
RN_FORM(secrets, "rotate", "Add one")
RN_COMMAND(reload, NODE, "", "Read the file", "", "")
RN_TAKES(reload, dry_run, "Only print")
"""
HEADER = "/* {0}: for a test. */\n#pragma once\n"
SCRIPT = "#!/usr/bin/env bash\necho 'usage: x'\necho 'example: x'\n"
CORE = {
    "control/node/node.c": '#include "control/node/node.h"\n\nint f(struct rn_node *n) { return n->pid; } /* rn_a_tick(n->a) */\n',
    "control/node/main.c": "int main(void) { return rn_feature_list[0] == 0; }\n",
    "control/node/configure.c": "int g;\n",
    "control/node/node.h": HEADER.format("control/node/node.h") + '#include "control/apps/a.h"\n\nstruct rn_node {\n  int pid;\n'
                           "  /* the state of features */\n  struct rn_a *a;\n};\n",
    "control/node/features.def": "RN_FEATURE(apps, a)\nRN_FEATURE(node, b)\n",
    "control/apps/a.h": HEADER.format("control/apps/a.h") + "\n/* Says what. */\nvoid rn_a_tick(void);\n",
    "control/node/b.h": HEADER.format("control/node/b.h"),
}
VERSIONED = {
    "meson.build": "  version: '1.2.3',\n",
    "debian/changelog": "rpcnet (1.2.3) trixie\n\nrpcnet (1.2.2) trixie\n",
    "sdk/rust/Cargo.toml": 'version = "1.2.3"\n',
    "pyproject.toml": 'node = ["rpcnet-node==1.2.3"]\n',
    **{f"docker/kubernetes/{name}/kustomization.yaml": "newTag: 1.2.3\n" for name in ("base", "gateway", "service")},
}

# For each check: trees of files that the check must reject.
WRONG = {
    "includes": [
        {"lib/util/a.c": '#include "quic/quic.h"\n', "lib/quic/quic.h": ""},
        {"lib/quic/a.c": '#include "sys/log.h"\n', "lib/sys/log.h": ""},
        {"cluster/a.c": '#include "quic/quic.h"\n', "lib/quic/quic.h": ""},
        {"control/a.c": '#include "dataplane/lcore.h"\n', "dataplane/lcore.h": ""},
        {"dataplane/a.c": '#include "cluster/members.h"\n', "cluster/members.h": ""},
        {"cluster/balance/a.c": '#include "cluster/members.h"\n', "cluster/members.h": ""},
        {"cluster/balance/a.c": '#include "wire/swim.h"\n', "lib/wire/swim.h": ""},
        {"lib/rpc/a.c": '  #  include "../../control/x.h"\n', "control/x.h": ""},
        {"sdk/client/a.c": '#include "control/x.h"\n', "control/x.h": ""},
        {"lib/quic/a.h": '#include "tests/rn_test.h"\n', "tests/rn_test.h": ""},
    ],
    "programs": [{f"{folder}/a.c": f'#include "control/{other}/x.h"\n', f"control/{other}/x.h": ""} for folder, other in (
        *(("control/supervisor", part) for part in ("node", "keys", "members", "apps", "admin", "monitor", "resolve")),
        *((f"control/{part}", "supervisor") for part in ("node", "keys", "members", "apps", "admin", "monitor", "host", "new")),
        *((f"control/{part}", program) for part in ("config", "shared") for program in ("node", "supervisor", "resolve")),
        ("control/resolve", "config"), ("tools/ctl/doctor", "node"), ("tools/docgen", "host"), ("tools/bench", "supervisor"), ("tools/call", "config"),
    )],
    "features": [CORE | change for change in (
        {"control/node/node.c": '#include "control/apps/a.h"\n'},
        {"control/node/main.c": '#include "control/node/b.h"\n'},
        {"control/node/configure.c": "void f(void) { rn_a_tick(); }\n"},
        {"control/node/main.c": "void f(void) { rn_feature_b.tick(); }\n"},
        {"control/node/node.c": "void f(struct rn_node *n) { n->a = 0; }\n"},
        {"control/node/main.c": "void f(void) { node.a = 0; }\n"},
        {"control/node/node.h": "struct rn_node {\n  int pid;\n};\n"},
    )] + [{"control/node/node.c": ""}],
    "third_parties": [
        {"control/a.c": "#include <rte_mbuf.h>\n"},
        {"lib/quic/a.c": "#include <rte_cycles.h>\n"},
        {"dataplane/a.c": "#include <uv.h>\n"},
        {"lib/rpc/a.h": "#include <sys/socket.h>\n"},
        {"cluster/a.c": "#include <pthread.h>\n"},
        {"lib/util/a.c": "#include <time.h>\n"},
        {"dataplane/a.c": "#include <openssl/ssl.h>\n"},
    ],
    "ngtcp2_accessor": [
        {"lib/quic/tx.c": "int f(struct rn_quic_conn *c) { return g(c->ng_held); }\n"},
        {"lib/quic/fast/write.c": "int f(struct rn_quic_conn *c) { return g(fast_rest_of(c)->ng); }\n"},
    ],
    "private_fields": [
        {"lib/quic/path.c": "int f(struct rn_quic_conn *c) { return conn_ng(c)->flags; }\n"},
        {"lib/quic/a.c": "int f(struct rn_quic_conn *c) { return c->ng->flags; }\n"},
        {"lib/quic/a.h": "int f(const ngtcp2_conn *other) { return other->flags; }\n"},
        {"lib/quic/a.c": "int f(ngtcp2_conn *ng) { return ngtcp2_conn_find_stream(ng, 0)->flags; }\n"},
    ],
    "private_headers": [
        {"lib/quic/a.c": '#include "ngtcp2_conn.h"\n'},
        {"dataplane/a.h": "#include <ngtcp2_map.h>\n"},
        {"lib/quic/rx.c": "#include <ngtcp2/ngtcp2.h>\n"},
    ],
    "versions": [VERSIONED | {path: text} for path, text in (
        ("meson.build", "  version: '1.2.4',\n"),
        ("meson.build", "project('a')\n"),
        ("debian/changelog", "rpcnet (1.2.4) trixie\n\nrpcnet (1.2.3) trixie\n"),
        ("sdk/rust/Cargo.toml", 'version = "1.2.30"\n'),
        ("docker/kubernetes/base/kustomization.yaml", "newTag: latest\n"),
        ("tools/s2n-bignum", "version=1.0.0\n"),
    )],
    "sans_io": [
        {"lib/quic/a.c": "void f(void) { g(malloc(3)); }\n"},
        {"lib/util/a.h": "static inline void f(void *p) { free(p); }\n"},
        {"cluster/a.c": "int t = clock_gettime(0, &ts);\n"},
        {"lib/rpc/a.c": "int t = getrandom(p, 3, 0);\n"},
        {"lib/ring/a.c": "void f(void) { pthread_create(a, b, c, d); }\n"},
        {"cluster/balance/a.c": "int x = rand();\n"},
    ],
    "headers": [
        {"lib/util/a.h": "#pragma once\n"},
        {"lib/util/a.h": "/* lib/util/b.h: another. */\n#pragma once\n"},
        {"lib/util/a.h": "/* lib/util/a.h: no guard. */\n"},
    ],
    "length": [{"control/a.c": "\n" * 700}, {"tools/x": "#!/bin/sh\n" * 700}, {"control/a.c": "/* Long because */" + "\n" * 700}],
    "functions": [{"control/a.c": "static int f(struct a *x,\n  int y) {\n" + "  g();\n" * 80 + "}\n"},
                  {"control/a.c": "/* Long because it is one table. */\nvoid e(void) {\n}\nint f(int y) {\n" + "  g();\n" * 80 + "}\n"}],
    "text": [{"control/a.c": "int a; \n"}, {"control/a.c": "\tint a;\n"}, {"docs/a.md": "no newline"}],
    "width": [{"control/a.c": "/* " + "a" * 95 + " */\n"}, {"lib/util/a.h": "\n" + "a" * 101 + "\n"}],
    "markers": [{"control/a.c": "/* TO" + "DO: later */\n"}, {"docs/a.md": "FIX" + "ME\n"}, {"tools/x": "#!/bin/sh\n# X" + "XX\n"}],
    "format": [{"control/a.c": "int  f (void){return 1;}\n", ".clang-format": "BasedOnStyle: LLVM\n"}],
    "shell": [{"tools/x": "#!/bin/sh\nunused=1\n"}, {"debian/a.prerm": "#!/bin/sh\nunused=1\n"}, {"docker/a": "# shellcheck shell=sh\nunused=1\n"}],
    "help": [{"tools/x": "#!/bin/sh\nexit 1\n"}, {"tools/x": "#!/bin/sh\necho 'usage: x'\n"}],
    "metric_help": [{"lib/schema/metrics/a.def": line} for line in (
        'RN_METRIC(calls, COUNTER, "calls", "calls that were answered")\n',
        'RN_METRIC(calls, COUNTER, "calls", "Calls answered")\n',
        'RN_METRIC(send_buffers, GAUGE, "buffers", "Gauge: send buffers")\n',
        'RN_METRIC(late, COUNTER, "calls", "These came too late")\n',
        'RN_METRIC(late, COUNTER, "calls", "Calls that ended late, see above")\n',
        'RN_METRIC(call_limit, COUNTER, "calls", "Calls refused by call_limit")\n',
        'RN_EXPOSED(rpc, rate, "calls per second")\n',
        'RN_HISTOGRAM(a_ns, "a_seconds", "", "time of a call")\n',
    )],
    "contracts": [
        {"lib/util/a.h": HEADER.format("lib/util/a.h") + "\nint rn_a(int b);\n"},
        {"lib/util/a.h": HEADER.format("lib/util/a.h") + "\n/* Says what. */\nint rn_a(int b);\n\nint rn_b(int b,\n         int c);\n"},
    ],
    "idioms": [{"docs/a.md": "It says so. " * 41}, {"tests/a.c": "static void who_asks_is_told(void **state) {}\n" * 41}],
    "hosts": [{"docker/Dockerfile": "FROM docker" + ".io/debian\n"}, {"tools/x": "curl https://static.crates" + ".io/x\n"}],
    "device_classes": [{"debian/a.conf": f"{before}DeviceAllow=char-vfio rw\n"} for before in ("", "Wants=modprobe@vfio.service\n", "After=modprobe@vfio.service\n")],
    "pci": [
        {"docker/x": "# with --no-pci\novs-vsctl set open_vswitch . other_config:dpdk-init=true\n"},
        {"docs/a.md": "dpdk-testpmd --no-pci\n\ndpdk-testpmd \\\n  --vdev net_null0\n"},
        {"bench/a.py": 'run("dpdk-testpmd", *options)\n'},
        {"tools/a.c": "int f(void) { return rte_eal_init(0, 0); }\n"},
    ],
    "places": [{"docs/a.md": "see /wo" + "rk/main\n"}, {"tools/x": "cd /ho" + "me/me/x\n"}],
    "keys": [
        {"docker/node.key": "x\n"},
        {"tests/a.h": "-----BE" + "GIN PRIVATE KEY-----\n" + "MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg\n"},
    ],
    "links": [
        {"docs/a.md": "see [b](b.md)\n"},
        {"docs/a.md": "# One\n\nsee [here](#two)\n"},
        {"docs/a.md": "see [b](b.md#two)\n", "docs/b.md": "# One\n"},
        {"control/a.c": "/* docs/b.md */\n"},
        {"control/a.c": "/* docs/b.md */\n", "docs/guide/b.md": "# One\n"},
        {"control/a.c": 'char *help = "a key (c.md)";\n', "docs/guide/b.md": "# One\n"},
        {"control/a.c": '/* docs/b.md, "Two" */\n', "docs/b.md": "# One\n"},
    ],
    "volume": [{"CHANGELOG.md": "a " * 3_001}, {f"docs/{page}.md": "a " * 23_334 for page in ("a", "guide/b", "internals/c")}],
    "names": [
        {"docs/a.md": "set `node.size`\n", "lib/schema/config.def": CONFIG},
        {"docs/a.md": "`quic.conns`\n", "lib/schema/metrics/quic.def": 'RN_METRIC(streams, GAUGE, "streams", "Open")\n'},
        {"docs/a.md": "`rate(rpc_errors_total[5m])`\n", "docs/metrics.md": "`rpc_requests_total`\n"},
        {"docs/a.md": "look at `lib/util/a.c`\n"},
    ],
    "commands": [
        {"docs/a.md": "```sh\ntools/x\n```\n"},
        {"docs/a.md": "```sh\ntools/x --all\n```\n", "tools/x": SCRIPT},
        {"docs/a.md": "```sh\nfrobnicate a | cat\n```\n"},
        {"docs/a.md": "```sh\necho 'a\n```\n"},
        {"docs/a.md": "```\ntools/x\n```\n", "tools/x": SCRIPT},
        {"docs/a.md": "```sh\ndocker exec node rpcnetctl secrets revolve\n```\n", "lib/schema/commands.def": COMMANDS},
        {"docs/a.md": "```sh\nrpcnetctl secrets --dry-run\n```\n", "lib/schema/commands.def": COMMANDS},
        {"docs/a.md": "```sh\ndocker run --rm rpcnet --chek\n```\n", "control/supervisor/rpcnetd.c": '{ "check", \'k\', NULL },\n'},
        {"docs/a.md": "try `rpcnetctl secret`\n", "lib/schema/commands.def": COMMANDS},
        {"docs/a.md": "```sh\ntools/in-env build/clang/bench/micro/a\n```\n", "tools/in-env": SCRIPT, "bench/micro/b.c": ""},
        {"docs/a.md": "try `bench/micro/a --all`\n", "bench/micro/a.c": '{ "one", 0 },\n'},
        {"docs/a.md": "```bash\ntools/x\n```\n", "tools/x": SCRIPT},
        {"docs/a.md": "```sh not run: it takes minutes\necho a\n```\n"},
        {"docs/a.md": "```sh run by tests/b\necho a\n```\n"},
        {"docs/a.md": "```sh run by tests/b\necho a\n```\n", "tests/b": "cat a\n"},
    ],
    "examples": [
        {"docs/a.md": "```c\nint a;\n```\n", "examples/a.c": "int b;\n"},
        {"docs/a.md": "```yaml\nnode: { size: 3 }\n```\n", "lib/schema/config.def": CONFIG},
        {"docs/a.md": "```yaml\nnode: [\n```\n", "lib/schema/config.def": CONFIG},
        {"docs/a.md": "```sh\ncat >a.yaml <<'TEXT'\nnode: { size: 3 }\nTEXT\n```\n", "lib/schema/config.def": CONFIG},
    ],
    "results": [
        {"docs/a.md": "<!-- results -->\nold\n<!-- /results -->\n", "bench/results/table": "#!/bin/sh\necho docs/a.md\nexit 1\n"},
        {"bench/results/table": "#!/bin/sh\nexit 1\n"},
        {"docs/a.md": "<!-- results -->\nold\n<!-- /results -->\n"},
    ],
}

RIGHT = {
    **CORE,
    **VERSIONED,
    "lib/quic/rx.c": '#include "ngtcp2_conn.h"\n',
    **{f"{folder}/{i}.txt": "a\n" for folder, count in (("control/config", 45), ("tests/unit", 46)) for i in range(count)},
    "control/shared/s.h": HEADER.format("control/shared/s.h"),
    "control/supervisor/s.c": '#include "control/shared/s.h"\n',
    "lib/util/a.h": HEADER.format("lib/util/a.h") + '#include <stdint.h>\n\n/* Says what. */\nint rn_a(int b);\nint rn_b(int b);\n\n'
                    "int rn_c(void); /* beside it */\n",
    "lib/util/a.c": '#include "util/a.h"\n\n/* malloc(3) in a comment, "free(" in a text */\nint rn_a(int b) { return rn_c("open("); }\n',
    "lib/quic/a.c": '#include "util/a.h"\n\n#include <openssl/ssl.h>\n\nint f(struct s *s) { return s->read(1) + s->ops.free(2); }\n',
    "dataplane/a.c": '#include "cluster/balance/b.h"\n#include "quic/b.h"\n\n#include <rte_mbuf.h>\n',
    "cluster/a.c": '#include "cluster/balance/b.h"\n',
    "cluster/balance/b.h": HEADER.format("cluster/balance/b.h"),
    "lib/quic/b.h": HEADER.format("lib/quic/b.h"),
    "tools/x": SCRIPT,
    "docs/a.md": "# One\n\n[here](#one), [there](b.md#b-c), `node.name`, `lib/util/a.c`, `rpcnetctl secrets rotate -j`, `rpcnetctl reload --json --dry-run`\n\n```c\nint f(void);\n```\n\n"
                 "```sh\nuntil tools/x >/dev/null; do sleep 1; done\ndocker exec node rpcnetctl secrets\n```\n\n"
                 "```yaml\nnode:\n  name: a\n```\n\n<!-- results -->\n\nnew\n\n<!-- /results -->\n",
    "docs/b.md": "# B, `c`\n\n`bench/micro/a --one`, `rpcnet_generate(NAME)`\n",
    "bench/dpdk.txt": "dpdk-testpmd sends frames back\n\ndpdk-testpmd -l 0 \\\n  --no-pci\n\ndpdk-testpmd --allow 0000:3b:00.0\n",
    "control/long.c": "/* Long because it is one table. */\nvoid f(void) {\n" + "  g();\n" * 700 + "}\n",
    "bench/micro/a.c": '/* { "one", 0 } */\n',
    "sdk/cmake/a.cmake.in": "function(rpcnet_generate name)\n",
    **{f"docs/{part}/{i}.md": "a\n" * 8_750 for part in ("guide", "operations", "reference") for i in range(2)},
    "docs/c.md": "<!-- Made from a by b -->\n" + "c\n" * 60_000,
    "examples/a.c": "/* docs/b.md, \"B, c\" */\nint f(void);\n",
    "bench/results/table": "#!/bin/sh\n[ \"$1\" = --check ]\n",
    "lib/schema/config.def": CONFIG,
    "lib/schema/commands.def": COMMANDS,
    "lib/schema/metrics/a.def": 'RN_METRIC(calls, GAUGE,  "calls", "1 while a call waits; a.calls is below 2")\n',
    ".clang-format": "BasedOnStyle: LLVM\nColumnLimit: 120\n",
}


def objections(name, files):
    with tempfile.TemporaryDirectory() as root:
        for path, text in files.items():
            full = os.path.join(root, path)
            os.makedirs(os.path.dirname(full), exist_ok=True)
            with open(full, "w", encoding="utf-8") as f:
                f.write(text)
            if text.startswith("#!") and not path.startswith("debian/"):
                os.chmod(full, 0o755)
        with contextlib.redirect_stdout(io.StringIO()):
            return list(tidy.CHECKS[name](Tree(root)))


class Checks(unittest.TestCase):
    def test_each_check_is_tested(self):
        self.assertEqual(set(WRONG), set(tidy.CHECKS))

    def test_each_check_runs_in_the_suite(self):
        with open(os.path.join(os.path.dirname(__file__), "meson.build"), encoding="utf-8") as f:
            listed = re.search(r"foreach check : \[(.*?)\]", f.read(), re.S)[1]
        self.assertEqual(set(re.findall(r"\w+", listed)), set(tidy.CHECKS))

    def test_each_finds_what_is_wrong(self):
        for name, trees in WRONG.items():
            for files in trees:
                with self.subTest(check=name, files=sorted(files)):
                    self.assertTrue(objections(name, files))

    def test_none_objects_to_what_is_right(self):
        for name in tidy.CHECKS:
            with self.subTest(check=name):
                self.assertEqual(objections(name, RIGHT), [])


if __name__ == "__main__":
    unittest.main()
