"""A machine of Kubernetes and its pod network. The machine is a container without a link to the outside. Its
namespace routes for the pods, and has their name server. A pause container holds the namespace of each pod."""
import functools
import ipaddress
import json
import shlex
import subprocess

from nodes import Failed, Namespace, check, run, until
from pods import remove_containers
from wiring import add_address, endpoint, sysctl, wire_pod

PLUGINS = {"bridge": {"bridge": "br0", "isGateway": True}, "ptp": {}}  # of containernetworking-plugins, with their options
NETWORKS = (*PLUGINS, "calico", "cilium", "aws")
PODS = {4: "10.244.0.0/24", 6: "fd00:244::/64"}
SERVICES = {4: "10.96.0.0/24", 6: "fd00:96::/112"}
CNI_PATH = "/usr/lib/cni"
DOMAIN = "rpcnet.svc.cluster.local"
STATUS = "-- exit status "


@functools.cache
def tools_image():
    """The image of tools/in-env --kubernetes."""
    return run("bash", "-c", "source tools/lib/env.sh; rn_env kubernetes").split()[-1]


class Host(Namespace):
    """The machine's container. One shell runs all its commands, because docker exec would take most of a test's time."""

    def __init__(self, box):
        self.box = box
        self.shell = subprocess.Popen(
            ["docker", "run", "-i", "--init", "--name", box, "--network", "none", "--cap-add", "NET_ADMIN", "--cap-add", "SYS_ADMIN",
             "--security-opt", "apparmor=unconfined", tools_image(), "sh"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, bufsize=1)

    def run(self, *command, input=""):
        words, output = shlex.join(map(str, command)), ""
        self.shell.stdin.write(f"printf %s {shlex.quote(input)} | {words} 2>&1; echo {STATUS}$?\n")
        while STATUS not in output:
            line = self.shell.stdout.readline()
            check(line, f"the machine has ended: {output.strip()}")
            output += line
        output, status = output.split(STATUS)
        check(int(status) == 0, f"{words} ended with {int(status)}: {output.strip()}")
        return output

    def write(self, path, text, then="true"):
        self.run("sh", "-ec", f"cat >{path}; {then}", input=text)

    def end(self):
        self.shell.kill()
        self.shell.wait()


class Sandbox(Namespace):
    """A pod's namespace, which has only lo at first. It is a place for wire_pod."""

    def __init__(self, host, box, hostname, port, *options):
        self.bridge, self.box, self.port = host, box, port
        # It shares the machine's PIDs, so that the machine can name its namespace. It ends with the machine.
        run("docker", "run", "-d", "--name", box, "--hostname", hostname, "--network", "none", "--pid", f"container:{host.box}", *options,
            tools_image(), "sh", "-c", "echo $$; exec sleep infinity")
        pid = until(lambda: run("docker", "logs", box), 30, f"{box} prints its PID")[0]
        self.path = f"/proc/{int(pid)}/ns/net"

    def run(self, *command, **options):
        return self.bridge.run("nsenter", f"--net={self.path}", *command, **options)

    def cut(self):
        """Its veth was never on a bridge."""

    def end(self):
        run("docker", "rm", "-f", self.box)


class Machine:
    """A network for a Cluster of pods.py. network: one of NETWORKS. version: 4 or 6, the only IP version of the pods."""

    def __init__(self, name, network, version):
        self.name, self.network, self.version = name, network, version
        self.pods, self.services = ipaddress.ip_network(PODS[version]), ipaddress.ip_network(SERVICES[version])
        self.name_server, self.host = str(self.services[10]), Host(f"{name}-machine")
        self.sandboxes, self.names = {}, {}  # by address

    def start(self):
        # Kubernetes wants the firewall to see bridged packets. Otherwise answers would bypass the DNAT.
        sysctl(self.host, ipv4__ip_forward=1, ipv6__conf__all__disable_ipv6=0, ipv6__conf__all__forwarding=1,
               **({"bridge__bridge-nf-call-iptables": 1, "bridge__bridge-nf-call-ip6tables": 1} if self.network == "bridge" else {}))
        self.host.ip("link add br0 address 02:00:00:00:00:01 type bridge", "link set br0 up", add_address(self.name_server, "lo"))
        self.host.write("/run/names", "", "dnsmasq --no-resolv --no-hosts --addn-hosts=/run/names --local=/#/ --pid-file=/run/dnsmasq.pid "
                        f"--bind-interfaces --listen-address={self.name_server}")

    def publish(self, ip, names):
        """From now on these are the address's names in the namespace of the manifests."""
        self.names[ip] = names
        self.host.write("/run/names", "".join(f"{ip} {name}.{DOMAIN}\n" for ip, names in self.names.items() for name in names),
                        "kill -HUP $(cat /run/dnsmasq.pid)")

    def join(self, number, hostname, dns_names):
        """Wires a new pod. Returns its address, and the arguments of docker run for its container."""
        ip = str(self.pods[number])
        sandbox = self.sandboxes[ip] = Sandbox(
            self.host, f"{self.name}-pause-{number}", hostname, f"p{number}", "--sysctl=net.ipv6.conf.all.disable_ipv6=0",
            f"--dns={self.name_server}", "--dns-option=ndots:5", *(f"--dns-search={DOMAIN.split('.', n)[n]}" for n in range(3)))
        if self.network in PLUGINS:
            self.run_plugin(sandbox, ip)
        else:
            self.host.ip(f"link add {sandbox.port} up type veth peer name eth0 netns {sandbox.path}")
            sandbox.ip("link set eth0 up")
            wire_pod(sandbox, self.network, ip)
        self.publish(ip, dns_names)
        return ip, ["--network", f"container:{sandbox.box}"]

    def run_plugin(self, sandbox, ip):
        config = {"cniVersion": "1.0.0", "name": "pods", "type": self.network, **PLUGINS[self.network],
                  "ipam": {"type": "host-local", "ranges": [[{"subnet": str(self.pods)}]], "routes": [{"dst": str(self.pods.supernet(new_prefix=0))}]}}
        # The plugins set values of the namespaces below /proc/sys/net, and so need a proc of their own.
        self.host.run("unshare", "--mount-proc", "env", "CNI_COMMAND=ADD", f"CNI_CONTAINERID={sandbox.port}", f"CNI_NETNS={sandbox.path}",
                      "CNI_IFNAME=eth0", f"CNI_PATH={CNI_PATH}", f"CNI_ARGS=IgnoreUnknown=1;IP={ip}", f"{CNI_PATH}/{self.network}", input=json.dumps(config))

    def leave(self, ip):
        """Takes the namespace and the names of a pod that has ended."""
        self.sandboxes.pop(ip).end()
        self.publish(ip, [])

    def get(self, ip, port, path):
        """The status of an HTTP request from the machine; None if there is no answer."""
        try:
            return int(self.host.run("curl", "--silent", "--noproxy", "*", "--max-time", 1, "--output", "/dev/null", "--write-out", "%{http_code}",
                                     f"http://{endpoint(ip, port)}{path}"))
        except Failed:
            return None

    def end(self):
        remove_containers(self.name)
        self.host.end()
