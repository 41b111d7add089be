#!/usr/bin/env python3
"""usage: tests/kubernetes/real.py [--shell] [CASE...]

Applies the manifests of docker/kubernetes, unchanged, to a real Kubernetes (real_cluster.py). A pod calls the Service with
librpcnet, while the workers are scaled from 3 to 6 to 2, and workers and directors are updated. No call may fail.

  base      docker/kubernetes/base; the CNI plugin bridge; kube-proxy with iptables
  service   docker/kubernetes/service, on top of udp; the plugin ptp; kube-proxy with nftables. One update
            brings a service that never serves
  drains    docker/kubernetes/base; the plugin bridge; kube-proxy with nftables. Instead of the scaling, pods
            are deleted during a streaming call

  --shell   instead of the test, a shell with kubectl for the empty cluster of the case

It needs Docker, /dev/net/tun, and micromamba, which installs Kubernetes and CoreDNS from conda-forge into build/kubernetes.
A case takes about 12 minutes of one core. The logs stay in build/kubernetes/CASE.
RPCNET_BUILD names the build (default: build/release).

Prints "ok NAME" or "not ok NAME: why" lines, and what happens after "#".

example: tests/kubernetes/real.py base
"""
import contextlib
import http.client
import json
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

os.chdir(Path(__file__).resolve().parents[2])
sys.dont_write_bytecode = True
sys.path.insert(0, "tests/harness")
from nodes import BUILD, Failed, check, run  # noqa: E402
from real_cluster import PAUSE_IMAGE, PROGRAMS, RealCluster  # noqa: E402

PACKAGES = ["kubernetes-server=1.34.3", "kubernetes-node=1.34.3", "kubernetes-client=1.34.3", "coredns=1.8.4"]
IMAGES = Path("build/kubernetes/images.tar")
TAG = re.findall(r"newTag: (\S+)", Path("docker/kubernetes/base/kustomization.yaml").read_text(encoding="utf-8"))[0]
NODE_IMAGE, SERVICE_IMAGE, CALLER_IMAGE = (f"example.org/{name}:{TAG}" for name in ("rpcnet", "service", "caller"))
WORKERS, DIRECTORS = "statefulset/rpcnet-worker", "daemonset/rpcnet-director"
RATE = 20  # calls a second; the guest is slow


def install_kubernetes():
    stamp = PROGRAMS.with_name("packages.txt")
    if not stamp.exists() or stamp.read_text().split() != PACKAGES:
        shutil.rmtree(PROGRAMS.parent, ignore_errors=True)
        run("micromamba", "create", "--yes", "--prefix", PROGRAMS.parent, "--override-channels", "--channel", "conda-forge", "--no-deps", *PACKAGES)
        stamp.write_text("\n".join(PACKAGES))


def save_images():
    """The node's image, and three that have its layers."""
    run("tools/image", NODE_IMAGE, env={**os.environ, "RPCNET_BUILD": BUILD})
    others = {PAUSE_IMAGE: (None, '["sleep", "infinity"]'), CALLER_IMAGE: ("tests/system/paced", '["sleep", "infinity"]'),
              SERVICE_IMAGE: ("examples/example-hello", '["example-hello"]')}
    try:
        for image, (program, command) in others.items():
            box = run("docker", "create", NODE_IMAGE).strip()
            if program:
                run("docker", "cp", f"{BUILD}/{program}", f"{box}:/usr/bin")
            run("docker", "commit", f"--change=ENTRYPOINT {command}", box, image)
            run("docker", "rm", box)
        run("docker", "save", "--output", IMAGES, NODE_IMAGE, *others)
    finally:
        subprocess.run(["docker", "rmi", *others, NODE_IMAGE], capture_output=True, check=False)


class Caller:
    """A pod in another namespace, which runs tests/system/programs/paced.c."""

    def __init__(self, cluster, ca, method):
        self.cluster, self.answered, self.gap_ms = cluster, 0, 0
        cluster.kubectl("create", "configmap", "ca", f"--from-file=ca.crt={ca}")
        cluster.kubectl("create", "--filename", "-", input=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "caller"}, "spec": {
            "automountServiceAccountToken": False, "volumes": [{"name": "ca", "configMap": {"name": "ca"}}],
            "containers": [{"name": "caller", "image": CALLER_IMAGE, "env": [{"name": "RPCNET_CA", "value": "/ca/ca.crt"}],
                            "volumeMounts": [{"name": "ca", "mountPath": "/ca"}]}]}}))
        self.command = [*cluster.command, "exec", "--stdin", "caller", "--", "paced", "rpcnet.rpcnet:8080", method, "idempotent", str(RATE), "0"]
        self.process = None

    def start(self):
        self.cluster.wait(lambda: self.cluster.kubectl("wait", "--for=condition=Ready", "pod/caller"), "the caller's pod runs")
        self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.cluster.callback(self.process.kill)

    def read(self):
        line = self.process.stdout.readline()
        check(line, "the caller has ended")
        report = json.loads(line)
        check(report["failed"] == 0, f"{report['failed']} calls have failed after {self.answered} answers: {report['error']}")
        self.answered += report["answered"]
        self.gap_ms = max(self.gap_ms, report["gap_ms"])

    def goes_on(self):
        """Waits for some seconds of new answers. A call that hangs fails, and so ends the wait."""
        enough = None
        while enough is None or self.answered < enough:
            print(file=self.process.stdin, flush=True)
            self.read()
            enough = enough or self.answered + 3 * RATE
            time.sleep(1)

    def end(self):
        self.process.stdin.close()
        self.read()  # of the calls that were still open


class Deployment:
    """The manifests of a folder, applied as docs/operations/kubernetes.md says, and a caller of this method."""

    def __init__(self, cluster, folder, method):
        self.cluster, self.method, self.since_s = cluster, method, time.monotonic()
        tls = cluster.work / "tls"
        cluster.kubectl("apply", "--warnings-as-errors", "-k", f"docker/kubernetes/{folder}")
        run("tools/certs", "--name", "rpcnet", "--name", "rpcnet.rpcnet", tls)
        self.kubectl("create", "secret", "generic", "rpcnet-tls", f"--from-file=tls.key={tls}/node.key", f"--from-file=tls.crt={tls}/node.crt",
                     f"--from-file=ca.crt={tls}/node.crt")
        self.caller = Caller(cluster, tls / "node.crt", method)
        self.wait_for_rollout()
        self.caller.start()
        self.check_calls("applied", 3)

    def kubectl(self, *words):
        return self.cluster.kubectl("--namespace", "rpcnet", *words)

    def pods(self, component):
        return self.cluster.get("pods", "--namespace", "rpcnet", "--selector", f"app.kubernetes.io/component={component}")["items"]

    def wait_for_rollout(self):
        """Also waits until the old pods are gone."""
        for workload in (WORKERS, DIRECTORS):
            self.cluster.wait(lambda w=workload: self.kubectl("rollout", "status", "--timeout=20s", w), f"{workload} is rolled out")
        self.cluster.wait(lambda: not any("deletionTimestamp" in p["metadata"] for p in self.pods("worker") + self.pods("director")), "old pods end")

    def calls_by_worker(self):
        listed = json.loads(self.kubectl("exec", DIRECTORS, "--", "rpcnetctl", "workers", self.method, "--json"))["workers"]
        return {worker["addr"].rpartition(":")[0]: worker["calls"] for worker in listed}

    def check_calls(self, step, workers):
        """No call has failed, no container has crashed or warned, and just the ready workers get calls."""
        self.caller.goes_on()
        pods = self.pods("worker")
        crashed = [f"{p['metadata']['name']}/{c['name']}" for p in pods + self.pods("director") for kind in ("containerStatuses", "initContainerStatuses")
                   for c in p["status"].get(kind, []) if c["restartCount"]]
        check(not crashed, f"{step}: the kubelet has restarted {crashed}")
        warnings = [line for log in self.cluster.keep_pod_logs() for line in log.read_text().splitlines() if re.search(" (warning|error): ", line)]
        check(not warnings, f"{step}: {warnings[:3]}")
        ready = {p["status"]["podIP"] for p in pods if is_ready(p)}
        check(len(ready) == workers, f"{step}: {len(ready)} workers are ready")
        before = self.cluster.wait(lambda: calls if (calls := self.calls_by_worker()).keys() == ready else None, f"{step}: the director has the workers {ready}")
        self.cluster.wait(lambda: all(n > before[ip] for ip, n in self.calls_by_worker().items()), f"{step}: each worker gets calls")
        self.caller.goes_on()
        print(f"# {step}: {workers} workers get calls; {self.caller.answered} answers, none failed; longest pause {self.caller.gap_ms:.0f} ms; "
              f"after {time.monotonic() - self.since_s:.0f} s", flush=True)
        self.caller.gap_ms = 0

    def scale(self, workers):
        self.kubectl("scale", WORKERS, f"--replicas={workers}")
        self.cluster.wait(lambda: len(self.pods("worker")) == workers, f"there are {workers} workers")
        self.wait_for_rollout()
        self.check_calls(f"scaled to {workers}", workers)

    def update(self, workload, component):
        old = {p["metadata"]["uid"] for p in self.pods(component)}
        self.kubectl("rollout", "restart", workload)
        self.cluster.wait(lambda: not old & {p["metadata"]["uid"] for p in self.pods(component)}, f"each {component} is replaced")
        self.wait_for_rollout()
        self.check_calls(f"{component}s updated", 2)

    def scale_and_update(self):
        self.scale(6)
        self.scale(2)
        self.update(WORKERS, "worker")
        self.update(DIRECTORS, "director")


def is_ready(pod):
    return any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))


class Drain:
    """Deletes a pod during a streaming call to it. A finalizer keeps the pod's status after its end."""

    def __init__(self, deployment, pod, delete=None):
        self.deployment, self.name, self.ip = deployment, pod["metadata"]["name"], pod["status"]["podIP"]
        self.call = subprocess.Popen([*deployment.cluster.command, "exec", "--stdin", "caller", "--", "rpcnet-call", "--server-name", "rpcnet.rpcnet",
                                      "--ca", "/ca/ca.crt", "--timeout", "600", "--stream", f"{self.ip}:8080", "echo_stream"],
                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, bufsize=1)
        deployment.cluster.callback(self.call.kill)
        check(self.echoes() and self.health("accepts") == 200, f"{self.name} does not serve before its drain")
        self.finalizers(["example.org/keep"])
        deployment.kubectl(*(delete or ["delete", "pod", self.name, "--wait=false"]))
        deployment.cluster.wait(lambda: self.echoes() and self.health("accepts") == 503, f"/health/accepts of {self.name} says no")

    def finalizers(self, names):
        self.deployment.kubectl("patch", "pod", self.name, "--type=merge", "--patch", json.dumps({"metadata": {"finalizers": names}}))

    def health(self, page):
        connection = http.client.HTTPConnection(self.ip, 9464, timeout=60)
        connection.request("GET", f"/health/{page}")
        return connection.getresponse().status

    def echoes(self):
        with contextlib.suppress(BrokenPipeError):
            os.write(self.call.stdin.fileno(), b"item\n")
        return self.call.stdout.readline() == "item\n"

    def outlast_the_announcement(self):
        """The pod passes its probes, long after it has stopped taking new calls. Then the call ends."""
        for _ in range(3):
            self.deployment.caller.goes_on()
            check([self.health(page) for page in ("ready", "live", "accepts")] == [200, 200, 503], f"{self.name} has the wrong health during its last call")
            check(self.echoes(), f"the call to {self.name} was cut off")
        out = self.call.communicate()[0]
        check(self.call.returncode == 0, f"the call ended with {out}")

    def end(self):
        """Returns the pod's log. The kubelet would kill the node after the grace period, and the status would then be 137."""
        cluster = self.deployment.cluster
        ended = cluster.wait(lambda: cluster.get("pod", self.name, "--namespace", "rpcnet")["status"]["containerStatuses"][0]["state"].get("terminated"),
                             f"{self.name} ends")
        check(ended["exitCode"] == 0, f"{self.name} ended with {ended}")
        self.finalizers([])
        return "".join(log.read_text() for log in cluster.keep_pod_logs() if self.name in log.name)


def drain(deployment, component, delete=None):
    pod = Drain(deployment, deployment.pods(component)[0], delete)
    if delete:
        (new,) = (p for p in deployment.pods(component) if p["metadata"]["name"] != pod.name)
        listed = json.loads(deployment.kubectl("exec", new["metadata"]["name"], "--", "rpcnetctl", "workers", deployment.method, "--json"))["workers"]
        check(is_ready(new) and len(listed) == 3, f"the old director drains, and the new one has the workers {listed}")
    pod.outlast_the_announcement()
    pod.end()
    deployment.wait_for_rollout()
    deployment.check_calls(f"a {component} has drained", 3)


def drains(cluster):
    deployment = Deployment(cluster, "base", "reverse")
    drain(deployment, "worker")
    drain(deployment, "director", ["rollout", "restart", DIRECTORS])
    deployment.caller.end()
    endless = Drain(deployment, deployment.pods("worker")[1])
    cluster.wait(lambda: not endless.echoes(), "the drain ends an endless call")
    check("have not finished in time" in endless.end(), "the log does not say that a call was cut off")


def base(cluster):
    deployment = Deployment(cluster, "base", "reverse")
    deployment.scale_and_update()
    deployment.caller.end()


def service(cluster):
    deployment = Deployment(cluster, "service", "greet")
    of_base = cluster.kubectl("kustomize", "docker/kubernetes/base")
    warnings = cluster.kubectl("apply", "--dry-run=server", "--filename", "-", input=of_base)
    check('violate PodSecurity "restricted' in warnings, f"the level restricted is not in force: {warnings}")
    status = deployment.kubectl("exec", DIRECTORS, "--", "cat", "/proc/1/status")
    check(all(line in status for line in ("Uid:\t59800", "CapBnd:\t0000000000000000", "Seccomp:\t2")), status)
    drain(deployment, "director", ["rollout", "restart", DIRECTORS])
    deployment.scale_and_update()
    old = {p["metadata"]["uid"] for p in deployment.pods("worker")}
    deployment.kubectl("set", "image", WORKERS, f"service={PAUSE_IMAGE}")
    cluster.wait(lambda: any(
        p["metadata"]["uid"] not in old and deployment.kubectl("exec", p["metadata"]["name"], "-c", "node", "--", "rpcnetctl", "status", "--wait", "5")
        for p in deployment.pods("worker")), "a node runs beside the service that never serves")
    for _ in range(5):  # longer than an update waits after a ready pod
        deployment.caller.goes_on()
    deployment.check_calls("an update to a service that never serves has stopped", 1)
    check(len(old & {p["metadata"]["uid"] for p in deployment.pods("worker")}) == 1, "the update has gone on")
    deployment.caller.end()


# case: its function, CNI plugin, and mode of kube-proxy
CASES = {"base": (base, "bridge", "iptables"), "service": (service, "ptp", "nftables"), "drains": (drains, "bridge", "nftables")}


def play(name, shell):
    """In the case's container."""
    function, plugin, proxy_mode = CASES[name]
    work = Path("build/kubernetes", name)
    shutil.rmtree(work, ignore_errors=True)
    work.mkdir()
    with RealCluster(work, plugin, proxy_mode) as cluster:
        try:
            cluster.start(IMAGES)
            info = cluster.get("node/machine")["status"]["nodeInfo"]
            print(f"# kubelet {info['kubeletVersion']}, {info['containerRuntimeVersion']}, CNI plugin {plugin}, kube-proxy with {proxy_mode}", flush=True)
            if shell:
                return subprocess.call("bash", env={**os.environ, "PATH": f"{PROGRAMS}:{os.environ['PATH']}", "KUBECONFIG": f"{cluster.work}/kubeconfig"})
            function(cluster)
        except (Failed, OSError) as why:
            with (work / "objects.log").open("w") as log:
                subprocess.run([*cluster.command, "describe", "pods,nodes", "--all-namespaces"], stdout=log, stderr=log, check=False)
            print(f"not ok {name}: {why} (logs: {work})")
            return 1
    print(f"ok {name}")
    return 0


def main(args):
    names, shell = [word for word in args if word != "--shell"], ["--shell"] * ("--shell" in args)
    if not set(names) <= CASES.keys():
        print(__doc__, end="")
        return 0 if args in (["-h"], ["--help"]) else 2
    if os.environ.get("RPCNET_IN_ENV") and len(names) == 1:
        return play(names[0], shell)
    if not (shutil.which("docker") and shutil.which("micromamba") and Path("/dev/net/tun").exists()):
        print("skip real Kubernetes: it needs Docker, micromamba and /dev/net/tun")
        return 0
    install_kubernetes()
    save_images()
    isolated = {**os.environ, "RPCNET_DOCKER_ARGS": "--network none"}
    return max(subprocess.call(["tools/in-env", "--kubelet", "tests/kubernetes/real.py", *shell, name], env=isolated) for name in names or CASES)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
