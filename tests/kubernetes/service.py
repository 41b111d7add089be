"""Does for a Service what kube-proxy does in its mode nftables: a DNAT of each new flow, which conntrack remembers."""
import re


class Service:
    """manifest: a Service with one UDP port. It gets an address and a name on the machine."""

    def __init__(self, machine, manifest):
        (self.port,) = manifest["spec"]["ports"]
        self.host, self.ip = machine.host, str(machine.services[80])
        self.family = "ip6" if machine.version == 6 else "ip"
        self.only_mine = ["--family", f"ipv{machine.version}", "--proto", "udp", "--orig-dst", self.ip]
        self.name = "{name}.{namespace}".format(**manifest["metadata"])
        machine.publish(self.ip, [manifest["metadata"]["name"]])

    def lead_to(self, *pods):
        """Each new flow goes to one of these pods, by chance. Flows that exist stay where they are."""
        choices = ", ".join(f"{i} : {pod.ip} . {pod.port(self.port['targetPort'])}" for i, pod in enumerate(pods))
        self.host.run("nft", "-f", "-", input=f"""
            add table {self.family} proxy
            add chain {self.family} proxy services {{ type nat hook prerouting priority dstnat; }}
            flush chain {self.family} proxy services
            add rule {self.family} proxy services {self.family} daddr {self.ip} udp dport {self.port['port']} \\
                dnat {self.family} addr . port to numgen random mod {len(pods)} map {{ {choices} }}
        """)

    def flows_to(self, pod):
        """The number of flows that the DNAT has led to the pod, and that the pod has answered."""
        listed = self.host.run("conntrack", "--dump", *self.only_mine, "--dst-nat", "--reply-src", pod.ip)
        return len(re.findall(r"^udp (?!.*UNREPLIED)", listed, re.MULTILINE))

    def forget_flows(self, pod):
        """As kube-proxy does when a pod is gone. Fails if the pod has no flow."""
        self.host.run("conntrack", "--delete", *self.only_mine, "--reply-src", pod.ip)
