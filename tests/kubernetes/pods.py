"""Runs the pods of rendered manifests as Docker containers, and does to them what a kubelet would."""
import http.client
import itertools
import json
import os
import subprocess
import time

from nodes import check, run
from wiring import endpoint

SUBNET = "172.28.87"


def remove_containers(name):
    """Removes the containers that are named after `name`."""
    containers = run("docker", "ps", "-aq", "--filter", f"name=^{name}-").split()
    subprocess.run(["docker", "rm", "-f", *containers], capture_output=True, check=False)


class DockerBridge:
    """A pod network without kube-proxy. Docker's DNS stands for the headless Services. machine.py has other networks."""

    def __init__(self, name):
        self.name = name
        run("docker", "network", "create", "--subnet", f"{SUBNET}.0/24", "--ip-range", f"{SUBNET}.128/25", name)

    def join(self, number, hostname, dns_names):
        """Returns the address of a new pod, and the arguments of docker run for its container."""
        ip = f"{SUBNET}.{number}"
        return ip, ["--hostname", hostname, "--network", self.name, "--ip", ip, *(f"--network-alias={name}" for name in dns_names)]

    def get(self, ip, port, path):
        """The status of an HTTP request; None if there is no answer."""
        connection = http.client.HTTPConnection(ip, port, timeout=1)
        try:
            connection.request("GET", path)
            return connection.getresponse().status
        except OSError:
            return None
        finally:
            connection.close()

    def end(self):
        remove_containers(self.name)
        run("docker", "network", "rm", self.name)


class Cluster:
    """objects: the manifests. secrets: the files of each Secret. The containers are named after the network, whose end() removes them."""

    def __init__(self, network, image, objects, secrets, work):
        self.network, self.name, self.image, self.objects, self.secrets, self.work = network, network.name, image, objects, secrets, work
        self.numbers = itertools.count(10)  # no address is used twice
        self.instead = {"BPF": "SYS_ADMIN"}  # not every Docker grants BPF; real.py runs with it

    def all(self, kind):
        return [o for o in self.objects if o["kind"] == kind]

    def dns_names(self, labels):
        return [s["metadata"]["name"] for s in self.all("Service")
                if s["spec"].get("clusterIP") == "None" and s["spec"]["selector"].items() <= labels.items()]

    def files(self, volume):
        """Returns the files of a volume, and their mode."""
        if "secret" in volume:
            return self.secrets[volume["secret"]["secretName"]], volume["secret"].get("defaultMode", 0o644)
        return next(m["data"] for m in self.all("ConfigMap") if m["metadata"]["name"] == volume["configMap"]["name"]), 0o644


class Pod:
    """A pod of a StatefulSet or DaemonSet, started at once. without: a capability that it does not get."""

    def __init__(self, cluster, workload, suffix, without=None):
        template, number = workload["spec"]["template"], next(cluster.numbers)
        self.cluster, self.spec = cluster, template["spec"]
        (self.container,) = self.spec["containers"]
        self.name = f"{workload['metadata']['name']}-{suffix}"
        self.box = f"{cluster.name}-{number}"
        self.ip, network = cluster.network.join(number, self.name, cluster.dns_names(template["metadata"]["labels"]))
        fields = {"metadata.name": self.name, "status.podIP": self.ip}
        run("docker", "run", "-d", "--name", self.box, *network,
            *(f"--env={e['name']}={e.get('value') or fields[e['valueFrom']['fieldRef']['fieldPath']]}" for e in self.container["env"]),
            *self.limits(without), *map(self.mount, self.container["volumeMounts"]), cluster.image, *self.container.get("args", []))

    def limits(self, without):
        context = self.spec.get("securityContext", {}) | self.container["securityContext"]
        yield f"--memory={self.container['resources']['limits']['memory']}B"
        yield f"--user={context['runAsUser']}:{context.get('runAsGroup', 0)}"
        yield f"--read-only={context['readOnlyRootFilesystem']}"
        yield f"--security-opt=no-new-privileges={not context['allowPrivilegeEscalation']}"
        yield from (f"--cap-drop={c}" for c in context["capabilities"]["drop"])
        yield from (f"--cap-add={self.cluster.instead.get(c, c)}" for c in context["capabilities"].get("add", []) if c != without)

    def mount(self, mount):
        volume = next(v for v in self.spec["volumes"] if v["name"] == mount["name"])
        if "emptyDir" in volume:
            return f"--tmpfs={mount['mountPath']}:mode=0777,size={volume['emptyDir']['sizeLimit'].rstrip('i')}"
        directory = self.cluster.work / self.box / volume["name"]
        directory.mkdir(parents=True)
        files, mode = self.cluster.files(volume)
        for name, text in files.items():
            (directory / name).write_text(text)
            (directory / name).chmod(mode)
            if group := self.spec.get("securityContext", {}).get("fsGroup"):
                os.chown(directory / name, 0, group)
                (directory / name).chmod(mode | 0o440)
        return f"--volume={directory}:{mount['mountPath']}:ro"

    def port(self, name):
        return next(p["containerPort"] for p in self.container["ports"] if p["name"] == name)

    def get(self, path, port="http"):
        """The status of an HTTP request to the pod's address; None if there is no answer."""
        return self.cluster.network.get(self.ip, self.port(port), path)

    def address(self):
        return endpoint(self.ip, self.port("rpc"))

    def workers(self):
        """What a director says about its workers."""
        return json.loads(run("docker", "exec", self.box, "rpcnetctl", "workers", "echo", "--json"))["workers"]

    def knows(self, workers):
        """Whether a director has these workers, and no others."""
        return sorted(w["addr"] for w in self.workers()) == sorted(pod.address() for pod in workers)

    def passes(self, probe):
        return self.get(**self.container[probe]["httpGet"]) == 200

    def wait_ready(self):
        probe = self.container["startupProbe"]
        for _ in range(probe["failureThreshold"]):
            if self.passes("startupProbe") or self.status() is not None:
                break
            time.sleep(probe["periodSeconds"])
        check(self.passes("readinessProbe") and self.passes("livenessProbe"), f"{self.name} is not ready:\n{self.log()}")
        return self

    def begin_delete(self):
        """SIGTERM, and SIGKILL after the grace period."""
        self.deleting = subprocess.Popen(["docker", "stop", "-t", str(self.spec["terminationGracePeriodSeconds"]), self.box],
                                         stdout=subprocess.DEVNULL)

    def end_delete(self):
        self.deleting.wait()
        check(self.status() == 0, f"{self.name} ended with {self.status()}:\n{self.log()}")

    def delete(self):
        self.begin_delete()
        self.end_delete()

    def status(self):
        """The exit status; None while the container runs."""
        running, status = run("docker", "inspect", "-f", "{{.State.Running}} {{.State.ExitCode}}", self.box).split()
        return None if running == "true" else int(status)

    def log(self):
        return run("docker", "logs", "--tail", 30, self.box)
