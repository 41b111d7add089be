#!/usr/bin/env python3
"""usage: tests/system/transcoder.py [--long] [--logs] [CASE...]

rpcnet-call --raw and examples/jobs/transcode.py send generated clips through two directors to three workers, which run
examples/jobs/transcoder.py. All settings are defaults. While every slot has a job and more jobs wait, a worker's link fails
for 10 s, and a service, a worker's node and a director are restarted. Each output must equal that of a local ffmpeg.

example: tests/system/transcoder.py --long one_event_at_a_time
"""
import functools
import runpy
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "harness"))
from cases import case, long_case, main
from fleet import Fleet
from nodes import PATIENCE_S, check, run, until
from python_site import use_package

TRANSCODER = "examples/jobs/transcoder.py"
SLOTS, WAITING, OUTAGE_S = 6, 2, 10
# One fits the first window of a stream, one has its index at the end, and one exceeds all that a client keeps for a retry.
CLIPS = {"small.mkv": ("testsrc=s=64x48:d=0.5", "mpeg4"), "camera.mov": ("testsrc2=s=320x240:d=1", "mjpeg"), "large.avi": ("testsrc2=s=320x240:d=2", "rawvideo")}


class Studio(Fleet):
    def __init__(self, world):
        super().__init__(world, ["transcode"], patient=False, role_in="apps", limits=None)
        use_package(world.work)
        for lcores in 1, 2:
            self.add_director(lcores={"count": lcores})
        for _ in range(3):
            self.add_worker(TRANSCODER)
        self.desk, self.submitted = world.place(), 0
        self.pool = self.enter_context(ThreadPoolExecutor(32))
        self.clips = list(self.pool.map(functools.partial(self.make_clip, runpy.run_path(TRANSCODER)["command"]), CLIPS))
        self.events = [functools.partial(self.cut_link, self.workers[0].place, OUTAGE_S), functools.partial(self.redeploy, self.workers[1], 2),
                       functools.partial(self.restart, self.workers[2], 0), functools.partial(self.restart, self.directors[0], 0)]

    def make_clip(self, command, name):
        """Returns its bytes, and what a local ffmpeg makes of them."""
        path, (source, codec) = Path(self.world.work, name), CLIPS[name]
        run("ffmpeg", "-nostdin", "-f", "lavfi", "-i", source, "-f", "lavfi", "-i", "sine=d=0.5", "-c:v", codec, "-c:a", "aac", path)
        return path.read_bytes(), subprocess.run(command(str(path)), stdout=subprocess.PIPE, check=True).stdout

    def client(self, number):
        """The shell and Python take turns, and so does the director that they name first."""
        servers = ",".join(node.addr for node in self.directors[::-1 if number & 2 else 1])
        shell = [f"{self.world.build}/tools/rpcnet-call", "--verify", "--stream", "--raw", servers, "transcode"]
        process = self.desk.popen(*([sys.executable, "examples/jobs/transcode.py", servers] if number & 1 else shell),
                                  bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.callback(process.kill)
        return process

    def job(self, number, gate):
        """The second half of the clip follows when the gate opens."""
        (clip, wanted), process = self.clips[number % len(self.clips)], self.client(number)
        sent = process.stdin.write(clip[:len(clip) // 2])
        gate.wait()
        output, errors = process.communicate(clip[sent:], PATIENCE_S)
        check((process.returncode, output) == (0, wanted), f"job {number} ended with {process.returncode} and {len(output)} of {len(wanted)} bytes: {errors.decode()}")

    def submit(self, count, gate):
        self.submitted += count
        return [self.pool.submit(self.job, number, gate) for number in range(self.submitted - count, self.submitted)]

    def load(self):
        """The jobs that run, and those that wait."""
        log = self.service_logs()
        return log.count("began a job") - log.count("ended a job"), sum(node.total("queue", "waiting") for node in self.directors)

    def work_through(self, *events):
        gate = threading.Event()
        self.callback(gate.set)
        jobs = self.submit(SLOTS + WAITING, gate)
        until(lambda: self.load() == (SLOTS, WAITING), PATIENCE_S, lambda: f"all slots are taken, and jobs wait: {self.load()}", 0.2)
        going = [self.pool.submit(event) for event in events]
        time.sleep(1)  # so that the events meet unfinished uploads
        jobs += self.submit(2, gate)
        gate.set()
        for future in jobs + going:
            future.result()
        runs = self.service_logs().count("began a job")
        check(runs == self.submitted, f"{self.submitted} jobs ran {runs} times")


@case
def all_events_at_once(world):
    with Studio(world) as studio:
        studio.start("transcode")
        studio.work_through(*studio.events)
        playlist = f"ffconcat version 1.0\nfile {Path(world.work).name}/small.mkv\n".encode()
        for client, data in zip(map(studio.client, range(2)), (b"no video", playlist), strict=True):
            output, errors = client.communicate(data, PATIENCE_S)
            check((client.returncode, output) == (1, b"") and b"ffmpeg" in errors and b"INVALID_ARGUMENT" in errors, f"{data} gives {client.returncode}: {errors}")


@long_case
def one_event_at_a_time(world):
    with Studio(world) as studio:
        studio.start("transcode")
        for event in studio.events:
            studio.work_through(event)
            studio.await_routes("transcode", studio.workers)


if __name__ == "__main__":
    sys.exit(main(__doc__))
