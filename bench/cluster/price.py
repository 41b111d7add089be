"""The cost of a simulated cluster (bench/cluster/run) for one node: multiplies the counts of a
record with prices. Each price stands here once, with its origin. bench/cluster/real compares the
sums with real processes. Bytes are those of IP packets, IPv4 without options; the link's own
headers are not counted.

The packets of one request, as seen with `rpcnetctl qlog next` at a node of a small cluster:

  asks    STREAM with the message and FIN ->                         answers
          <- ACK, and STREAM with the answer and FIN
          ACK ->
"""

IP_UDP = 28
# Short header: connection ID of 17 bytes, packet number of 2; the AEAD's tag.
HEADER = 1 + 17 + 2 + 16
STREAM = IP_UDP + HEADER + 3  # without the message: type, ID, FIN
ACK_FRAME = 7
ACK = IP_UDP + HEADER + ACK_FRAME + 1
PING = IP_UDP + HEADER + 2
CLOSE = IP_UDP + HEADER + 6

EXCHANGE, EXCHANGE_PACKETS = 2 * STREAM + ACK_FRAME + ACK, 3
PINGED, PINGED_PACKETS = PING + ACK, 2
# Both ends: Initials padded to 1,200 bytes, a P-256 certificate, connection IDs, token and ticket.
# Gossip's connections do not probe for a larger MTU.
DIAL, DIAL_PACKETS = 5400, 8

# CPU time in seconds. Control: a message in or out. Its processing in cluster/ is not included: the
# simulation measures that.
CONTROL_MESSAGE_S = 12e-6
# The lcore: a packet in or out on an otherwise idle lcore, with cold caches. Includes one system
# call of the driver.
PACKET_S = 25e-6
# The lcore stays awake after its part of an exchange or a PING: it polls for 200 us after a packet
# (dataplane/lcore.c).
AWAKE_S = 200e-6
# One end of a handshake. From 3.1 k handshakes per second and core (bench/run).
DIAL_S = 320e-6
# One end of an idle connection, with 4,000 at a node (bench/run).
CONN_BYTES = 47616


def price(cost):
    """cost: the costs in a record. Returns them for one node: bytes and packets sent per second,
    percent of a core, and KiB for its connections, both ends counted."""
    exchanges, dials, pings = cost["requests_per_s"], cost["dials_per_s"], cost["pings_per_s"]
    packets = exchanges * EXCHANGE_PACKETS + pings * PINGED_PACKETS + dials * DIAL_PACKETS + cost["closes_per_s"]
    # Every message that is sent is also received: on average a node takes part in as many exchanges
    # of others as it starts.
    control = cost["cpu_percent_cluster"] + cost["messages_per_s"] * 2 * CONTROL_MESSAGE_S * 100
    dataplane = (packets * 2 * PACKET_S + dials * 2 * DIAL_S + 2 * (exchanges + pings + dials) * AWAKE_S) * 100
    return {
        "packets_per_s": packets,
        "bytes_per_s": cost["message_bytes_per_s"] + exchanges * EXCHANGE + pings * PINGED + dials * DIAL + cost["closes_per_s"] * CLOSE,
        "cpu_control": control,
        "cpu_dataplane": dataplane,
        "cpu_percent": control + dataplane,
        "conn_kib": 2 * cost["conns_dialled"] * CONN_BYTES / 1024,
    }
