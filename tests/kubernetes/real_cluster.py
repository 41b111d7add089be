"""A real Kubernetes with one machine, in a container that has no link to the outside.

A kubelet changes sysctls, cgroups and the firewall, so it runs in the guest of tests/guest/boot, with containerd and
kube-proxy (kubelet.sh). The guest is emulated and slow, so all else runs in the container: etcd, the API server, the
scheduler, the controllers and CoreDNS. A tap device joins the two.

The guest has its own time: to the pods it is a machine of one slow core, whatever else runs here. But the controllers
do not wait for it, so the 5 s of minReadySeconds are much shorter for the pods.
"""
import contextlib
import json
import os
import secrets
import signal
import subprocess
from pathlib import Path

from nodes import Failed, check, run, until

PROGRAMS = Path("build/kubernetes/programs/bin").resolve()
CONTROL, MACHINE, PODS, SERVICES = "10.99.0.1", "10.99.0.2", "10.244.0.0/24", "10.96.0.0/24"
DISK = "/var/lib/rpcnet-machine"
PLUGINS = {"bridge": {"bridge": "cni0", "isGateway": True}, "ptp": {}}
PAUSE_IMAGE = "example.org/pause:0.1.0"
CORES = 4  # the scheduler wants them for the requests of six workers and two directors
PATIENCE_S = 900

# crun in place of runc, which takes seconds for each container in the guest.
CONTAINERD = """
version = 2
root = "{disk}/containerd"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pause}"
cni = {{ bin_dir = "/usr/lib/cni", conf_dir = "{work}/cni" }}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = {{ BinaryName = "/usr/bin/crun" }}
"""
COREFILE = """
. {{
  bind {control}
  errors
  kubernetes cluster.local {{
    kubeconfig {work}/kubeconfig test
  }}
  cache 30
}}
"""


class RealCluster(contextlib.ExitStack):
    """work: an empty directory for settings and logs. plugin: one of PLUGINS. proxy_mode: that of kube-proxy."""

    def __init__(self, work, plugin, proxy_mode):
        super().__init__()
        self.work, self.plugin, self.proxy_mode = work.resolve(), plugin, proxy_mode
        self.programs = {}
        self.command = [PROGRAMS / "kubectl", "--kubeconfig", self.work / "kubeconfig", "--cache-dir", "/tmp/kubectl"]

    def kubectl(self, *words, **options):
        return run(*self.command, *words, **options)

    def get(self, *words):
        return json.loads(self.kubectl("get", *words, "--output", "json"))

    def wait(self, ready, what):
        """As until(), but fails as soon as a part of the cluster has ended. A command that fails in ready() means not yet."""
        def poll():
            self.keep_pod_logs()
            for name, process in self.programs.items():
                check(process.poll() is None, f"{name} has ended; its log is in {self.work}")
            try:
                return ready()
            except Failed:
                return None

        return until(poll, PATIENCE_S, what, 2)[0]

    def keep_pod_logs(self):
        """The kubelet removes the logs of a pod that is gone. Returns all that were seen."""
        for log in self.work.glob("pods/*/*/*.log"):
            with contextlib.suppress(FileExistsError, FileNotFoundError):
                os.link(log, self.work / "-".join(log.parts[-3:]))
        return sorted(self.work.glob("rpcnet_*.log"))

    def launch(self, name, *command):
        with (self.work / f"{name}.log").open("w") as log:
            process = self.programs[name] = subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                             start_new_session=True)
        self.callback(self.end, process)

    @staticmethod
    def end(process):
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def write(self, name, content):
        path = self.work / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return path

    def start(self, images):
        """images: an archive of docker save. Returns when the machine takes pods."""
        run("ip", "-batch", "-", input=f"tuntap add tap0 mode tap\naddress add {CONTROL}/24 dev tap0\nlink set tap0 up\n")
        self.start_api_server()
        self.start_machine(self.make_disk(images))
        self.wait(lambda: self.kubectl("get", "--raw", "/readyz"), "the API server is ready")
        for name, *options in (["kube-scheduler"], ["kube-controller-manager", f"--node-monitor-grace-period={PATIENCE_S}s"]):
            self.launch(name, PROGRAMS / name, f"--kubeconfig={self.work}/kubeconfig", "--leader-elect=false", "--secure-port=0", *options)
        self.launch("coredns", PROGRAMS / "coredns", "-conf", self.write("Corefile", COREFILE.format(control=CONTROL, work=self.work)))
        self.wait(lambda: self.kubectl("wait", "--for=condition=Ready", "--timeout=10s", "node/machine"), "the machine is ready")

    def start_api_server(self):
        token, key = secrets.token_hex(16), self.work / "accounts.key"
        run("openssl", "genrsa", "-out", key, 2048)
        self.write("kubeconfig", {
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{CONTROL}:6443", "certificate-authority": f"{self.work}/apiserver.crt"}}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]})
        self.launch("etcd", "etcd", "--data-dir=/tmp/etcd")
        self.launch("kube-apiserver", PROGRAMS / "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--cert-dir={self.work}",
                    f"--bind-address={CONTROL}", f"--advertise-address={CONTROL}", f"--service-cluster-ip-range={SERVICES}",
                    f"--token-auth-file={self.write('tokens.csv', f'{token},admin,admin,system:masters')}", "--authorization-mode=RBAC",
                    f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}", "--service-account-issuer=test",
                    "--kubelet-preferred-address-types=InternalIP")

    def make_disk(self, images):
        """A containerd outside the guest unpacks the images, which would take minutes inside."""
        socket, disk = "/tmp/containerd.sock", Path("/tmp/disk")
        self.launch("unpacking", "containerd", "--config", self.write("unpacking.toml", 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\n'),
                    "--root", "/tmp/files/containerd", "--state", "/tmp/containerd", "--address", socket)
        self.wait(Path(socket).exists, "containerd starts")
        run("ctr", "--address", socket, "--namespace", "k8s.io", "images", "import", images)
        self.end(self.programs.pop("unpacking"))
        run("mkfs.ext4", "-q", "-O", "^has_journal", "-d", "/tmp/files", disk, "4G")
        Path(DISK).mkdir()
        return disk

    def start_machine(self, disk):
        self.write("containerd.toml", CONTAINERD.format(disk=DISK, pause=PAUSE_IMAGE, work=self.work))
        self.write("cni/pods.conflist", {"cniVersion": "1.0.0", "name": "pods", "plugins": [{
            "type": self.plugin, **PLUGINS[self.plugin], "ipam": {"type": "host-local", "subnet": PODS, "routes": [{"dst": "0.0.0.0/0"}]}}]})
        self.write("kube-proxy.json", {
            "apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", "mode": self.proxy_mode, "clusterCIDR": PODS,
            "clientConnection": {"kubeconfig": f"{self.work}/kubeconfig"}})
        self.write("kubelet.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "clusterDNS": [CONTROL], "clusterDomain": "cluster.local",
            "resolvConf": "", "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"}})
        self.launch("guest", "env", "RPCNET_GUEST_SECONDS=7200", "tests/guest/boot", "--no-iommu", "--own-time", "--memory", "4G",
                    "--card", "uplink:1:virtio-net-pci",
                    "--qemu", f"-smp {CORES} -cpu max,la57=off -netdev tap,id=tap,ifname=tap0,script=no -netdev hubport,id=to_tap,hubid=1,netdev=tap",
                    "--qemu", f"-drive file={disk},format=raw,if=none,id=disk,cache=unsafe -device virtio-blk-pci,drive=disk,addr=10",
                    "tests/kubernetes/kubelet.sh", PROGRAMS, self.work)
        run("ip", "route", "add", PODS, "via", MACHINE, "dev", "tap0", "onlink")
