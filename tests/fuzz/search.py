"""Runs a fuzzer of build/fuzz for a given processor time, and sums up its log.

tools/fuzz calls it, in the root of the tree: search.py TARGET MINUTES [-OPTION=VALUE...]"""
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

PROGRESS_S = 60
OPTIONS = [
    "-print_final_stats=1",
    "-entropic_scale_per_exec_time=1",  # prefers quick inputs
    # These two count real time, so they may only end a hang.
    "-timeout=300",
    "-report_slow_units=300",
]
# These targets play scripts, and ignore what follows the last step. They run too few inputs for
# libFuzzer to reach that length by itself.
SCRIPT_BYTES = {"fast": 160, "steady": 102, "forward": 81}
STATUS = re.compile(r"^#(\d+)\s+\w+ +cov: (\d+) ft: (\d+) corp: (\d+)", re.MULTILINE)


def processor_s(pid: int) -> float:
    """The user and system time of a process, which may be a zombie."""
    fields = Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def watch(fuzzer: subprocess.Popen[bytes], limit_s: float, log: Path) -> float:
    """Waits for the fuzzer's end, and returns its processor time. libFuzzer's own limit counts real time."""
    def stop(*_: object) -> None:
        os.kill(fuzzer.pid, signal.SIGUSR1)  # libFuzzer ends after the present input

    signal.signal(signal.SIGINT, stop)
    signal.signal(signal.SIGTERM, stop)
    said_s = 0.0
    while os.waitid(os.P_PID, fuzzer.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None:
        time.sleep(0.25)
        used_s = processor_s(fuzzer.pid)
        if used_s >= limit_s:
            stop()
        elif used_s >= said_s + PROGRESS_S:
            said_s += PROGRESS_S
            for runs, edges, _, _ in STATUS.findall(log.read_text(errors="replace"))[-1:]:
                print(f"fuzz: {used_s / 60:.0f} of {limit_s / 60:g} minutes, {runs} executions, {edges} edges", file=sys.stderr)
    return processor_s(fuzzer.pid)


def sum_up(target: str, used_s: float, text: str) -> None:
    states = STATUS.findall(text)
    runs = re.findall(r"number_of_executed_units: (\d+)", text)
    counters = re.findall(r"\((\d+) inline 8-bit counters\)", text)
    print(f"fuzz_{target}: {used_s / 60:.2f} processor minutes" + "".join(f", {n} executions" for n in runs[:1]))
    first = STATUS.search(text, text.rfind("\n", 0, max(text.find("\tINITED"), 0)) + 1)
    if first and counters:
        print(f"coverage: {first[2]} edges at the start, {states[-1][1]} at the end, of {counters[0]} in the program")
        print(f"corpus: {first[4]} inputs at the start, {states[-1][3]} at the end")


def main(target: str, minutes: str, *options: str) -> int:
    runs = Path("build/fuzz/runs", target)
    log = runs / "log"
    (runs / "corpus").mkdir(parents=True, exist_ok=True)
    lengths = ["-len_control=0", f"-max_len={SCRIPT_BYTES[target]}"] if target in SCRIPT_BYTES else []
    command = [f"build/fuzz/tests/fuzz/fuzz_{target}", *OPTIONS, *lengths, f"-artifact_prefix={runs}/", *options,
               str(runs / "corpus"), f"tests/fuzz/corpus/{target}"]
    print(f"fuzz: searching for {minutes} processor minutes; the log is {log}", file=sys.stderr)
    # In a session of its own, the fuzzer gets no Ctrl-C, which it would report as a failure.
    with log.open("wb") as out, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, start_new_session=True) as fuzzer:
        used_s = watch(fuzzer, float(minutes) * 60, log)
    text = log.read_text(errors="replace")
    if fuzzer.returncode != 0:
        print("\n".join(re.split(r"(?m)^#\d+\t.*\n", text)[-1].splitlines()[-100:]), file=sys.stderr)
    sum_up(target, used_s, text)
    found = re.findall(r"Test unit written to (\S+)", text)
    if fuzzer.returncode == 0:
        print("no input broke the target")
    elif found:
        print(f"an input broke the target. To replay it:\n  tools/fuzz {target} --replay {found[-1]}")
    else:
        print(f"the fuzzer ended with status {fuzzer.returncode} and kept no input; see {log}")
    return int(fuzzer.returncode != 0)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
