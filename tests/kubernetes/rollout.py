"""A rolling update of the base on a Machine, as the controllers of Kubernetes do it, while a pod calls the Service."""
import json
import subprocess
import time
from pathlib import Path

from machine import tools_image
from nodes import Failed, check, run, until
from pods import Pod
from service import Service

PROXY_LAG_S = 1  # kube-proxy learns of a deletion after the pod has got its SIGTERM
SOME_CALLS = 50


class Caller:
    """A pod with caller.py. It loads the librpcnet of the image under test, which it takes from the pod `node`."""

    def __init__(self, cluster, server, node):
        run("docker", "cp", "--follow-link", f"{node.box}:/usr/lib/x86_64-linux-gnu/librpcnet.so.0", cluster.work)
        _, network = cluster.network.join(next(cluster.numbers), "caller", [])
        self.process = subprocess.Popen(
            ["docker", "run", "-i", "--name", f"{cluster.name}-caller", *network, "--cap-drop=ALL", f"--volume={Path.cwd()}:/tree:ro",
             f"--volume={cluster.work}:/given:ro", "--env=LD_LIBRARY_PATH=/given", "--env=PYTHONPATH=/tree/examples", tools_image(),
             "/tree/tests/kubernetes/caller.py", server, "/given/node.crt"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, bufsize=1)

    def read_counts(self, when):
        """Fails if a call has failed."""
        line = self.process.stdout.readline()
        if not line.startswith("{"):
            raise Failed(f"the caller has ended {when}: {line}{self.process.stdout.read()}")
        counts = json.loads(line)
        check(counts["failed"] == 0, f"calls have failed {when}: {line.strip()}")
        return counts

    def answered(self, when):
        print(file=self.process.stdin)
        return self.read_counts(when)["answered"]

    def gets_answers(self, when):
        """Waits for new answers. A call that hangs fails before this wait does."""
        before = self.answered(when)
        until(lambda: self.answered(when) >= before + SOME_CALLS, 20, f"calls are answered {when}", 0.2)

    def end(self):
        """Waits for the calls in progress. Returns the counts."""
        self.process.stdin.close()
        counts = self.read_counts("at the end")
        check(self.process.wait(30) == 0, f"the caller ended with {self.process.returncode}")
        return counts


class Rollout:
    """The base with all its pods ready, and a caller."""

    def __init__(self, cluster):
        self.cluster, self.machine = cluster, cluster.network
        self.machine.start()
        (self.daemon_set,), (self.stateful_set,) = cluster.all("DaemonSet"), cluster.all("StatefulSet")
        (manifest,) = (s for s in cluster.all("Service") if s["spec"].get("clusterIP") != "None")
        self.service = Service(self.machine, manifest)
        self.workers = [Pod(cluster, self.stateful_set, i) for i in range(self.stateful_set["spec"]["replicas"])]
        self.director = Pod(cluster, self.daemon_set, "first")
        for pod in self.director, *self.workers:
            pod.wait_ready()
        until(lambda: self.director.knows(self.workers), 15, "the director knows the workers", 0.5)
        self.service.lead_to(self.director)
        self.caller = Caller(cluster, f"{self.service.name}:{self.service.port['port']}", self.director)

    def check_calls(self, when):
        """Calls go through the DNAT to the present director, and from there to each of the present workers."""
        def calls():
            return {w["addr"]: w["calls"] for w in self.director.workers()}

        check(self.director.knows(self.workers), f"{self.director.name} has other workers {when}: {self.director.workers()}")
        before = calls()
        self.caller.gets_answers(when)
        check(self.service.flows_to(self.director) > 0, f"the DNAT has led no flow to {self.director.name} {when}")
        until(lambda: all(calls().get(worker, 0) > n for worker, n in before.items()), 10,
              lambda: f"each worker gets calls {when}: {self.director.workers()}", 0.5)

    def replace_worker(self, i):
        self.workers[i].delete()
        self.machine.leave(self.workers[i].ip)
        self.workers[i] = Pod(self.cluster, self.stateful_set, i).wait_ready()
        time.sleep(self.stateful_set["spec"]["minReadySeconds"])
        check(self.director.knows(self.workers), f"the director does not know the new {self.workers[i].name}")

    def replace_director(self, suffix):
        """With maxSurge 1 and maxUnavailable 0. Returns the old director, which has ended."""
        old, self.director = self.director, Pod(self.cluster, self.daemon_set, suffix).wait_ready()
        self.service.lead_to(old, self.director)
        time.sleep(self.daemon_set["spec"]["minReadySeconds"])
        old.begin_delete()
        time.sleep(PROXY_LAG_S)
        self.service.lead_to(self.director)
        old.end_delete()
        self.machine.leave(old.ip)
        return old

    def play(self):
        self.check_calls("before the update")
        self.service.forget_flows(self.replace_director("second"))
        self.check_calls("after the first director's end")
        for i in reversed(range(len(self.workers))):
            self.replace_worker(i)
        self.check_calls("after the update of the workers")
        # Not every proxy forgets the flows of a pod that is gone. Then only a new UDP port reaches the new director.
        old = self.replace_director("third")
        check(self.service.flows_to(old) > 0, f"conntrack has no flow to {old.name} any more")
        before = self.caller.answered("at the second director's end")
        self.check_calls("after the second director's end")
        counts = self.caller.end()
        return (f"{counts['answered']} calls, 0 failed, {counts['answered'] - before} after the last old director's end, "
                f"slowest echo {counts['slowest_echo_s']:.2f} s")
