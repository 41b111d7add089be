"""Networks other than one flat bridge, and sockets within their namespaces. For the places and nodes of
nodes.py."""

import contextlib
import ipaddress
import os
import select
import socket
import struct
import threading

ETH_P_ALL, ARP, IP4, IP6 = 3, 0x0806, 0x0800, 0x86DD
POD_NETWORKS = ("calico", "cilium", "aws", "ptp")


@contextlib.contextmanager
def inside(namespace):
    """Sockets that this thread makes meanwhile belong to the namespace."""
    with open("/proc/thread-self/ns/net", "rb") as mine, open(namespace.path, "rb") as other:
        os.setns(other, os.CLONE_NEWNET)
        try:
            yield
        finally:
            os.setns(mine, os.CLONE_NEWNET)


def sysctl(namespace, **values):
    """Sets values below /proc/sys/net of a test's own namespace, through a proc of its own; __ stands for /."""
    writes = "; ".join(f"echo {value} >/mnt/sys/net/{key.replace('__', '/')}" for key, value in values.items())
    namespace.run("unshare", "--mount", "sh", "-ec", f"mount -t proc proc /mnt; {writes}")


def mac_of(namespace, interface):
    return namespace.run("ip", "-brief", "link", "show", interface).split()[2]


def endpoint(ip, port=8080):
    return f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}"


def add_address(address, interface="eth0"):
    """The command of ip(8) for an address that can be used at once."""
    return f"address add {address} dev {interface}" + (" nodad" if ":" in address else "")


def unplug(place):
    """Takes a place off the bridge, and takes its addresses. Its veth then ends in the bridge's
    namespace, which can route for it."""
    place.cut()
    place.ip("address flush dev eth0 scope global")


def wire_pod(place, layout, ip):
    """Gives a place its address and routes as a Kubernetes plugin does. The bridge's namespace is the
    host, which has to forward."""
    six, host, port = ":" in ip, place.bridge, place.port
    bits = 64 if six else 24
    network = ipaddress.ip_network(f"{ip}/{bits}", strict=False)
    router = str(network[1])
    nobody = "fe80::1" if six else "169.254.1.1"
    if layout == "bridge":
        # Otherwise a bridge has the lowest MAC address of its ports, and loses it with that pod.
        host.ip(f"link set br0 address {mac_for(router).hex(':')}")
        host.ip(add_address(f"{router}/{bits}", "br0").replace("add ", "replace "))
        place.ip("address flush dev eth0 scope global", add_address(f"{ip}/{bits}"), f"route add default via {router}")
        return
    unplug(place)
    host.ip(f"route add {ip} dev {port}")
    if six:  # for the host's own solicitations
        host.ip(add_address("fe80::2/64", port))
    if layout == "ptp":
        host.ip(add_address(router, port))
        place.ip(add_address(f"{ip}/{bits}") + " noprefixroute", f"route add {router} dev eth0", f"route add {network} via {router}")
    elif layout == "cilium":
        host.ip(add_address(router, port))
        place.ip(add_address(ip), f"route add {router} dev eth0", f"route add default via {router}")
    else:
        place.ip(add_address(ip), f"route add {nobody} dev eth0", f"route add default via {nobody} dev eth0")
    if layout == "aws":
        place.ip(f"neighbour add {nobody} lladdr {mac_of(host, port)} dev eth0 nud permanent")
    elif layout == "calico" and six:
        host.ip(add_address(f"{nobody}/64", port))
    elif layout == "calico":
        host.ip(f"route replace {nobody} dev br0")  # proxy ARP answers only for what the host can route
        sysctl(host, **{f"ipv4__conf__{port}__proxy_arp": 1, f"ipv4__neigh__{port}__proxy_delay": 0})


def mac_for(ip):
    """The MAC address with which a Wire answers for an IP address."""
    packed = ipaddress.ip_address(ip).packed
    return bytes([2, packed[0] ^ len(packed), packed[1] ^ packed[-12 % len(packed)]]) + packed[-3:]


def checksum(data):
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return struct.pack("!H", total ^ 0xFFFF)


def udp_frame(to_mac, from_mac, source, destination, payload, port=40000):
    """An IPv4 datagram for UDP port 8080."""
    ip = struct.pack("!BBHIBB", 0x45, 0, 28 + len(payload), 0, 64, 17)
    ends = socket.inet_aton(source) + socket.inet_aton(destination)
    udp = struct.pack("!4H", port, 8080, 8 + len(payload), 0)
    return to_mac + from_mac + struct.pack("!H", IP4) + ip + checksum(ip + b"\0\0" + ends) + ends + udp + payload


class Wire:
    """The other end of a veth, on which every address exists: answers ARP and neighbour solicitations with
    mac_for(), except for the addresses in `silent`. seen: (source, destination, MAC address in hex) of
    each UDP datagram that came."""

    def __init__(self, namespace, interface):
        with inside(namespace):
            self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
            self.socket.bind((interface, ETH_P_ALL))
        self.seen, self.silent, self.open = [], set(), True
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def serve(self):
        while self.open:
            with contextlib.suppress(OSError):  # the interface is down or gone
                if select.select([self.socket], [], [], 0.02)[0]:
                    frame, (_, kind, direction, *_) = self.socket.recvfrom(2048)
                    if direction != socket.PACKET_OUTGOING:
                        self.take(frame, kind)

    def take(self, frame, kind):
        def text(packed):
            return str(ipaddress.ip_address(packed))

        body = frame[14:]
        if kind == ARP and body[7] == 1 and body[14:18] != body[24:28] and text(body[24:28]) not in self.silent:
            mac = mac_for(body[24:28])
            self.socket.send(frame[6:12] + mac + frame[12:21] + b"\2" + mac + body[24:28] + body[8:18])
        elif kind == IP6 and body[6] == 58 and body[40] == 135 and any(body[8:24]) and text(body[48:64]) not in self.silent:
            mac, ends = mac_for(body[48:64]), body[48:64] + body[8:24]
            rest = b"\xe0\0\0\0" + body[48:64] + b"\2\1" + mac
            advert = b"\x88\0" + checksum(ends + struct.pack("!II", 32, 58) + b"\x88\0" + rest) + rest
            self.socket.send(frame[6:12] + mac + frame[12:14] + struct.pack("!IHBB", 6 << 28, 32, 58, 255) + ends + advert)
        elif kind == IP4 and body[9] == 17:
            self.seen.append((text(body[12:16]), text(body[16:20]), frame[:6].hex()))
        elif kind == IP6 and body[6] == 17:
            self.seen.append((text(body[8:24]), text(body[24:40]), frame[:6].hex()))

    def first(self):
        """destination -> (source, MAC address) of the first datagram for it."""
        return {to: (source, mac) for source, to, mac in reversed(list(self.seen))}

    def close(self):
        self.open = False
        self.thread.join()
        self.socket.close()
