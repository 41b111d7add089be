"""Every job of tools/test. A new program of tests/system gets a line in SYSTEM."""

from __future__ import annotations

import os
import shlex
from dataclasses import replace
from pathlib import Path
from typing import Any

from jobs import Job, Output, Pace
from request import Wish

LIMIT_S = float(os.environ.get("RPCNET_TEST_TIMEOUT", 1800))
LONG_LIMIT_S = float(os.environ.get("RPCNET_TEST_TIMEOUT", 7200))
IMAGE = "rpcnet"
OPTIMISED = "build/optimised-dist"  # the packages as they are shipped, with profile-guided optimisation
# These judge what is shipped, so they have the release build also when they run alone.
SHIPPED = ("tests/package/", "tests/kubernetes/", "tests/system/guard.sh", "tests/system/hardened.py", "tests/system/apps.sh")
TOPOLOGIES = "the containers of docker/*.yml, which have fixed names"


def set_up(name: str, pace: Pace, script: str, *needs: str) -> Job:
    return Job(name, "", ("bash", "-euc", f"source tools/lib/env.sh; {script}"), pace, 0, needs, Output.STATUS)


SET_UP = [
    set_up("ngtcp2", Pace.FIRST, "tools/ngtcp2; tools/s2n-bignum; tools/libfyaml"),
    set_up("build/release", Pace.FIRST, "rn_build release suites", "ngtcp2"),
    set_up("build/clang for quick", Pace.FIRST, "rn_build clang meson-test-prereq installed tests/system/dev_sessions", "ngtcp2"),
    set_up("build/clang", Pace.FIRST, "rn_build clang sdk/python/_native.abi3.so", "ngtcp2"),  # Python's module
    set_up("imitated card", Pace.FIRST, "rn_build clang programs tests/card/rpcnet-dataplane tests/card/device/rpcnet-dataplane tests/card/rpcnet-port-test", "ngtcp2"),
    set_up("last release", Pace.FIRST, "tests/released/build last >/dev/null || [ $? = 3 ]", "build/clang"),  # 3: no history, so the test skips
    set_up("guarded programs", Pace.FIRST, "rn_build release guarded", "build/release"),
    set_up("benchmarks", Pace.FIRST, "rn_build release benches", "build/release"),
    # Without Docker there is no image, and the programs that need it skip.
    set_up("runtime", Pace.FIRST, "! docker info >/dev/null 2>&1 || rn_system runtime >/dev/null"),
    set_up("image", Pace.FIRST, f"! docker info >/dev/null 2>&1 || RPCNET_BUILD=build/release tools/image {IMAGE}", "build/release", "runtime"),
    set_up("archive", Pace.FIRST, "! docker info >/dev/null 2>&1 || RPCNET_BUILD=build/release tools/bundle --lean build/units/archive", "build/release"),
    set_up("crate sources", Pace.FIRST, "tests/interop/run --fetch || true"),  # the build tries again, and reports
    set_up("crate", Pace.COMPUTES, "tests/interop/run --build", "crate sources"),
    set_up("sanitized programs", Pace.COMPUTES, "rn_build debug programs tools/rpcnet-gen/rpcnet-gen", "ngtcp2"),
    set_up("all of build/debug", Pace.COMPUTES, "rn_build debug meson-test-prereq", "sanitized programs"),
    set_up("all of build/clang", Pace.COMPUTES, "rn_build clang", "ngtcp2"),
    set_up("optimised packages", Pace.COMPUTES, f"! docker info >/dev/null 2>&1 || RPCNET_BUILD= tools/package {OPTIMISED}", "ngtcp2"),
]


def counted(build: str, name: str, options: str) -> tuple[str, ...]:
    """The command that runs meson test, and prints the sums of its cases."""
    log = f"build/{build}/meson-logs/{name}"
    return ("bash", "-c", f"rm -f {log}*; meson test -C build/{build} --no-rebuild --logbase {name} --print-errorlogs {options}; "
                          f"python3 tools/lib/meson_counts.py {log}*.json $?")


def meson(suite: str, of_meson: str, build: str, pace: Pace, seconds: float, names: str = "", **more: Any) -> Job:
    """A suite of meson, or those of its tests that match `names`. Its time limits are for a quiet machine, so they
    are multiplied: a job that computes may get no processor time until all others have ended."""
    command = counted(build, of_meson, f"--setup whole --suite {of_meson} --timeout-multiplier {200 if pace is Pace.COMPUTES else 20} {names}")
    return Job(f"{of_meson} in build/{build}", suite, ("tools/in-env", *command), pace, seconds, (f"all of build/{build}",), Output.SUMS,
               repeat=f"tools/test {suite}", **more)


def program(suite: str, line: str, seconds: float, *needs: str, pace: Pace = Pace.WAITS, build: str = "release", **more: Any) -> Job:
    """A program that runs on this machine, and enters the build environment by itself. If it has another build than release, one of
    its needs makes that."""
    env = {"RPCNET_BUILD": f"build/{build}", "RPCNET_NEEDS": ",".join(needs), **({"RPCNET_IMAGE": IMAGE} if "image" in needs else {}), **({"RPCNET_CRATE_BUILT": "1"} if "crate" in needs else {})}
    if suite == "long":
        env["RPCNET_TIMED"] = "1"  # its jobs run alone, so they check claims about speed too
    more.setdefault("limit_s", 3 * LIMIT_S if pace is Pace.COMPUTES else LIMIT_S)  # such a job may wait for all others
    if build != "release" or "image" in needs or line.startswith(SHIPPED):
        more["alone_in"] = build
    path, *arguments = shlex.split(line)
    again = Wish(path, (), tuple(arguments), build, ("RPCNET_TIMED=1",) if suite == "long" else ())
    return Job(line, suite, (path, *arguments), pace, seconds, ("build/release",) * (build == "release") + needs, env=env, repeat=again.command(), **more)


def system(name: str, seconds: float, *needs: str, **more: Any) -> Job:
    return program("system", f"tests/system/{name}", seconds, *needs, **more)


def interop(line: str, seconds: float, *needs: str, **more: Any) -> Job:
    return program("interop", line, seconds, "crate", *needs, **more)


QUICK = [
    Job("meson test", "quick", ("tools/in-env", "--quick", *counted("clang", "quick", "")), Pace.WAITS, 150, ("build/clang for quick",), Output.SUMS,
        repeat="tools/test quick"),
    Job("the quickstart", "quick", ("tools/in-env", "--quick", "tests/system/dev.py", "quickstart"), Pace.WAITS, 10, ("build/clang for quick",),
        limit_s=LIMIT_S, env={"RPCNET_BUILD": "build/clang"}, repeat="tools/test quick"),
]

MESON = [
    meson("unit", "unit", "debug", Pace.WAITS, 140, lanes=2),
    meson("unit", "races", "clang", Pace.WAITS, 25),
    meson("sim", "sim", "clang", Pace.COMPUTES, 60, "'sim_harm*' 'sim_bad_day*' sim_interleaved"),  # too slow for more than a few seeds under the sanitizers
    meson("sim", "sim", "debug", Pace.COMPUTES, 60),
    meson("fuzz", "fuzz", "debug", Pace.COMPUTES, 50),
    meson("tidy", "tidy", "clang", Pace.COMPUTES, 40),
]

SYSTEM = [
    # Of the heavy cases, these stand for their kinds. The suite long has all.
    system("abuse.py junk flood_initial connection_limit rapid_reset request_memory calm unread_items stream_gaps cut_requests client_as_worker "
           "app_messages app_memory", 60, pace=Pace.QUIET),
    system("abuse.py --only light", 120, timed=True),
    system("abuse.py --driver udp replayed unknown_frame", 5, timed=True),
    system("attach.py", 20, "build/clang"),
    system("attach.py --sanitized", 45, "sanitized programs", "build/clang", build="debug"),
    system("bad_workers.py", 10),
    system("behaviours.py", 15, "build/clang"),
    system("behaviours.py --callers grpcio", 20, "build/clang"),
    system("behaviours.py --services attach --callers c", 10, "build/clang"),
    system("block.sh", 10),
    system("capture.sh", 10),
    system("cards.py", 45, "imitated card", build="clang"),
    system("real_drivers.py", 60, "imitated card", build="clang"),
    system("cache_lines.py", 5),
    system("certificates.sh", 10),
    system("client_context.py", 5),
    system("chain.py", 10),
    system("client_faults.py", 25),
    system("client_routine.py", 10),
    system("cluster.py --jobs 2", 110, lanes=2, timed=True),
    system("cluster_client.py", 30),
    system("cluster_folders.py folders_are_whole again_changes_only_what_is_asked edits_stay", 30),
    system("cluster_queue.py", 10, "build/clang"),
    system("consumers.py", 10),
    system("director_faults.py --jobs 3", 15, "build/clang"),
    system("directors.py", 12),
    system("container.sh", 40, "image"),
    system("dev.py --jobs 2", 15, lanes=2),
    system("doctor.py", 20, pace=Pace.QUIET),
    system("documented.py", 100, "image", "build/clang", "imitated card", holds=TOPOLOGIES),
    system("dpdk.sh", 10),
    system("drains.py --jobs 2", 15, "build/clang"),
    system("filters.py", 10),
    system("first_services.py", 25, "build/clang"),
    system("grpc_servicers.py", 20, "build/clang"),
    system("gateway.py", 20, "build/clang"),
    system("gateway_calls.py", 60, "build/clang"),
    system("gateway_limits.py", 30, "build/clang"),
    system("guard.sh", 55, "guarded programs", pace=Pace.COMPUTES),
    system("hardened.py", 40, pace=Pace.COMPUTES),
    system("healthy_calls.py --seed 18", 12, "build/clang"),
    system("isolation.py --jobs 2", 25, "build/clang"),
    system("history.py", 35, "build/clang"),
    system("inspect.sh", 25),
    system("jobs.py", 20, "build/clang"),
    system("kills.sh", 40),
    system("large_calls.py", 25, "build/clang"),
    system("hosts.py", 10),
    system("line_rate.py", 30),
    system("link_emulator.py", 5),
    system("local_calls.py", 10),
    system("long_jobs.py", 40, "build/clang"),
    system("lost_links.py --jobs 2", 12, "imitated card", build="clang"),
    system("many_lcores.py", 15),
    system("metrics.sh", 20),
    system("mixed_versions.py --release last '*_all_workers' 'marked_jobs*' items_new_director_old_worker_old_service", 30, "build/clang", "last release"),
    system("networks.py", 10),
    system("node.sh", 10),
    system("oversight.py", 20, "build/clang"),
    system("path_mtu.py", 10),
    system("plugins.sh", 10),
    system("service_context.py", 5),
    system("port.sh", 15),
    system("port_lcores.sh", 25),
    system("port_test.py --jobs 2", 15),
    system("port_test_faults.py --jobs 3", 25, "imitated card"),
    system("processes.sh", 40),
    system("python_examples.py", 10, "build/clang"),
    system("python_package.py", 30, "build/clang"),
    system("python_values.py", 12, "build/clang"),
    system("random_routes.py", 10),
    system("released.py", 15, "build/clang"),
    system("reload.py", 70),
    system("resume.py", 25, pace=Pace.QUIET),
    system("rotation.sh", 20),
    system("safe_as_shipped.py", 10),
    system("service.sh", 10),
    system("service_restarts.py", 15, "build/clang"),
    system("service_places.py", 10),
    system("shell.py", 15),
    system("signing_threads.py", 4),
    system("slow_links.py", 10),
    system("spellings.py", 10),
    system("start_memory.py", 5),
    system("topology.sh", 30, "image", "crate", holds=TOPOLOGIES),
    system("transcoder.py", 25, "build/clang"),
    system("typed.py", 15),
    system("udp.py", 10),
    system("unit.sh", 10),
    system("upgrade.sh", 25),
    system("vhost.sh", 50, pace=Pace.QUIET),
    system("vhost_peers.py", 10, pace=Pace.QUIET),
    system("watching.py", 15),
    system("pinning.py", 4),
    system("worker_lcores.py", 12),
    system("xdp.sh", 15, pace=Pace.QUIET),
    program("system", "tests/package/units.sh archive", 60, "archive"),
    program("system", "tests/guest/one_card.sh", 90),
]

INTEROP = [
    interop("tests/interop/run --usual rust aioquic retry lcores", 130, "image", holds=TOPOLOGIES, lanes=2),
    interop("tests/interop/run --usual cluster", 80, lanes=2),
    interop("tests/interop/run --usual forwarded", 60, lanes=2),
    interop("tests/interop/run --usual client", 60),
    interop("tests/interop/ports.sh", 15),
    interop("tests/interop/udp.py", 10),
    interop("tests/interop/fast_share.py", 10),
    program("interop", "tests/interop/context_client.py", 10),
    interop("tests/interop/typed.py", 40),
    interop("tests/interop/pairs.py", 20, "build/clang"),
    interop("tests/interop/rust_app.py", 20),
    interop("tests/system/jobs.py --rust", 10, "build/clang"),
    interop("tests/system/behaviours.py --services rust", 15, "build/clang"),
    interop("tests/system/behaviours.py --services rust --callers grpcio", 15, "build/clang"),
]

# These run one at a time, the stalest first (passes.py).
LONG_PROGRAMS = [
    "tests/package/production.sh",
    "tests/package/second_day.sh",
    *(f"tests/guest/{name}.sh" for name in ("nic", "xstats", "bond", "no_iommu", "numa", "shared", "interfaces", "container", "line_rate")),
    *(f"tests/arm64/{name}.sh" for name in ("units", "client", "node")),
    "tests/package/units.sh package",
    "tests/package/dev.sh",
    "tests/package/upgrade.sh",
    "tests/package/python.sh",
    "tests/package/bundle.py",
    "tests/package/source.py",
    "tests/package/plain.py",
    "tests/package/surroundings.sh",
    "tests/system/hardened.py --long node_at_o2 crate",
    "tests/system/pinning.py --long",
    "tests/system/python_package.py --long",
    "tests/system/cluster_folders.py --long",
    "tests/system/python_values.py --long",
    "tests/system/python_values.py --long --newest",
    "tests/system/grpc_interop.py",
    "tests/system/attach_kserve.py",
    "tests/system/embeddings.py",
    "tests/system/embeddings_bad_day.py",
    "tests/system/bad_day.py --seeds 20 --jobs 3",
    "tests/system/grpc_servicers.py --long",
    "tests/system/jobs.py --long",
    "tests/system/jobs.py --long --rust",
    "tests/system/jobs/demo.sh",
    "tests/system/long_jobs.py --long",
    "tests/system/drains.py --long",
    "tests/system/transcoder.py --long",
    "tests/system/healthy_calls.py --seeds 26 --seconds 40 --jobs 3",
    "tests/system/gateway.py --long",
    "tests/system/gateway_calls.py --long",
    "tests/system/gateway_limits.py --long",
    "tests/system/gateway_clients.py",
    "tests/system/grpc_interop.py --attach",
    "tests/system/behaviours.py --services attach --callers c,grpcio",
    "tests/system/attach.py --long",
    "tests/system/attach_go.py",
    "tests/system/history.py --seed 100 --seeds 20 --kinds all",
    "tests/system/history.py --minutes 30 --kinds all",
    "tests/system/history.py --days 365",
    "tests/system/aging.py --long",
    "tests/system/dev.py --long gateway_at_rest",
    "tests/kubernetes/run",
    *(f"tests/kubernetes/real.py {name}" for name in ("base", "service", "drains")),
    "tests/monitoring/page.py",
    "tests/monitoring/alerts.py",
    "tests/fuzz/command.py",
    "tests/fuzz/seeded_bugs",
    "tests/system/kills.sh 200 200 50",
    "tests/system/upgrade.sh 20 100",
    "tests/system/renewal.sh 100",
    "tests/system/vhost.sh 20",
    "tests/system/vhost_peers.py --long",
    "tests/system/lost_links.py --long",
    "tests/system/virtio_cluster.py",
    "tests/system/port_test_faults.py --long",
    "tests/system/apps.sh 1000",
    "tests/system/large_calls.py --long",
    "tests/system/frozen_callers.py",
    "tests/system/line_rate.py --long",
    "tests/system/many_lcores.py --long",
    "tests/guest/two_cards.sh",
    "tests/system/abuse.py --seconds 10",
    "tests/system/abuse.py --driver udp",
    "tests/system/udp.py --long",
    "tests/interop/udp.py --long",
    "tests/interop/fast_share.py --long",
    "tests/interop/versions.py",
    "tests/system/mixed_versions.py --release last",
    "tests/system/mixed_versions.py --release 15bed69f",
    "tests/system/mixed_versions.py",
    "tests/system/mixed_versions.py --92b97d6",
    "tests/interop/rolling.py",
    "tests/interop/balancers.py",
    "tests/system/director_faults.py --long releases_stand_in_for_each_other a_call_of_an_idempotent_route_outlives_its_director",
    "tests/system/oversight.py --long spans_outlast_the_collector one_client_is_held_to_its_rate",
    "tests/system/service_context.py --long",
    "tests/system/service_places.py --long",
    "tests/interop/rust_app.py --long git_url",
    "tests/interop/run --driver udp cluster forwarded",
    *(f"tests/system/{name}.py --long" for name in ("slow_links", "client_routine", "bad_workers", "networks", "random_routes", "path_mtu",
                                                     "reload", "resume", "doctor", "client_faults", "directors")),
    "tests/system/consumers.py --long meson_wrap cmake_fetched",
    "tests/system/cluster.py --long",
    "tests/system/cluster_client.py --long",
    "tests/system/service_restarts.py --long calls_wait_for_the_service",
    *(f"tests/system/{name}.sh" for name in ("node", "processes", "metrics", "capture", "port_lcores", "container", "block", "certificates",
                                             "dpdk", "inspect", "plugins", "port", "rotation", "secrets", "service", "topology", "xdp")),
    "tests/system/watching.py",
    "tests/interop/run rust aioquic client",
    "tests/interop/run --long cluster forwarded",
    "tests/interop/random_types.py --types 200",
    "tests/interop/compatible.py",
    "bench/cluster/run --sizes 1000 --variants ours --scenarios steady,crash,crash10,tags,slow,restart,join,wan,flap --samples 20 --aims",
    "bench/cluster/run --sizes 10000 --variants ours --scenarios steady,crash,restart --aims",
]
LONG = [
    replace(meson("long", "sim", "clang", Pace.QUIET, 0), name="all seeds of sim in build/clang"),
    meson("long", "long", "clang", Pace.QUIET, 0, "--no-suite apart"),
    *(replace(meson("long", "apart", "clang", Pace.QUIET, 0, name), name=f"{name} in build/clang")
      for name in ("sim_harmless_all", "sim_harmless_lcores", "sim_bad_day_all", "sim_bad_day_lcores")),
    meson("long", "long", "debug", Pace.QUIET, 0, "sim_long_links sim_outages"),
    program("long", "tests/system/documented.py interop", 0, "crate", "image", pace=Pace.QUIET),
    program("long", f"tests/package/install.sh {OPTIMISED}", 0, "optimised packages", pace=Pace.QUIET, limit_s=LONG_LIMIT_S),
    *(program("long", f"tests/system/{name}.py --sanitized", 0, "sanitized programs", "build/clang", build="debug", pace=Pace.QUIET)
      for name in ("gateway", "gateway_calls", "gateway_limits")),
    *(replace(program("long", line, 0, "benchmarks", "guarded programs", "build/clang", "imitated card", "crate",
                      pace=Pace.QUIET, limit_s=LONG_LIMIT_S), name=f"{line}, alone")
      for line in LONG_PROGRAMS),  # some are jobs of system too, and a name chooses the log
]

TESTS = QUICK + MESON + SYSTEM + INTEROP + LONG
USUAL = ("unit", "sim", "fuzz", "tidy", "system", "interop")


def unplanned(root: Path = Path()) -> list[str]:
    """The programs in tests/system that no job runs."""
    planned = {job.command[0] for job in TESTS}
    found = (str(path.relative_to(root)) for path in (root / "tests/system").iterdir() if path.suffix in (".sh", ".py"))
    return sorted(set(found) - planned)
