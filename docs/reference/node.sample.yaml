# Every key of a node's configuration. Keys after a # show their defaults. The other keys show examples:
# replace their values. docs/reference/configuration.md says more. Made from lib/schema/config.def by tools/gen-docs.

# The node, its processes and their users
node:
  # Name of this node in logs and metrics. Allowed: 1 to 63 letters, digits and . _ : -.
  # name: node
  # Number of this node, carried in its connection IDs; unique among the nodes that share
  # node.secret_file. auto: derived from cluster.advertise_addr, or else from the first address of
  # the port. Allowed: a whole number from 1 to 65535, or auto.
  # server_id: auto
  # File with the secret from which the keys of connection IDs, stateless resets, tokens and tickets
  # are derived (security.md), created if it is missing. Nodes that share the file understand each
  # other's connection IDs, tokens and tickets. Not set: random keys at each start. Allowed: a text
  # of at most 255 bytes.
  # secret_file: ""
  # Directory for sockets, created at the start if it is missing. Allowed: a text of at most 95
  # bytes.
  # run_dir: /run/rpcnet
  # User of rpcnet-control: a name, UID:GID, or keep for the user that started rpcnetd. Where the
  # default does not exist, it stands for 59801:59801. Allowed: 1 to 63 letters, digits and . _ : -.
  # control_user: rpcnet-control
  # User of rpcnet-dataplane once its port is open: a name, UID:GID, or keep for the user that
  # started rpcnetd. Where the default does not exist, it stands for 59802:59802. Allowed: 1 to 63
  # letters, digits and . _ : -.
  # dataplane_user: rpcnet-dataplane
  # How long calls in progress may take to finish when the node shuts down (rpcnetctl drain,
  # SIGTERM); a second SIGTERM stops it at once. auto: the longest drain time that a service of this
  # node declares, or on a director one of its cluster, from 30s to 1h. Allowed: a duration from
  # 100ms to 1h, auto, or none.
  # drain_timeout: auto
  # The data plane is restarted when an lcore has made no progress for this long, and so is
  # rpcnet-control. A pause of the whole node does not count. Set none for a debugger. Allowed: a
  # duration from 3s to 1h, or none.
  # hang_timeout: 30s
  # Filter the system calls of the node's processes with seccomp, and forbid them to make memory
  # executable. Allowed: true or false.
  # sandbox: true
  # Which messages are logged. Allowed: error, warn, info, debug.
  # log_level: info

# The admin socket, through which rpcnetctl talks to the node
admin:
  # Path of the admin socket, a Unix socket; below node.run_dir unless it starts with /. Allowed: a
  # text of at most 95 bytes.
  # socket: control.sock

# Metrics and health over HTTP, without encryption or authentication: expose them only on a trusted
# network
http:
  # Serve the status page at /, and /status.json, /metrics and the health checks below /health. Off
  # by default, so that a node opens no TCP port unless it is told to. Allowed: true or false.
  # enabled: false
  # Address and TCP port of the HTTP server. Allowed: a text of at most 55 bytes.
  # listen: 127.0.0.1:9464
  # Further names that the Host header of a request may have, besides addresses, localhost and the
  # name of the machine; * allows all. Other names get only the health checks, which defeats DNS
  # rebinding. Empty: only requests to a loopback address are checked. Allowed: a list of at most 8,
  # each a text of at most 127 bytes.
  # hosts: []
  # Maximum number of concurrent HTTP connections; each serves one request. When all are in use, the
  # oldest is closed to make room, and counted. Allowed: a whole number from 1 to 1024.
  # connections: 16
  # How long an HTTP exchange may take, from the connection to the last byte of the answer. Allowed:
  # a duration from 100ms to 5m.
  # timeout: 5s

# The network port through which the node receives and sends packets
port:
  # Driver that receives and sends the packets. Allowed: af_packet, af_xdp, nic, vhost_user, dpdk,
  # null, udp.
  # driver: af_packet
  # Network interface for the drivers af_packet and af_xdp. Driver udp uses only this interface if
  # it is set, and otherwise all. Allowed: 1 to 15 letters, digits and . _ : -.
  interface: eth0
  # Socket file for driver vhost_user, an absolute path. Allowed: a text of at most 107 bytes.
  # socket: ""
  # Role of this node at the socket of driver vhost_user; one side is a frontend and the other a
  # backend, and one of them listens. Allowed: backend, frontend, backend_server, frontend_client.
  # role: backend
  # MAC address for the drivers vhost_user and dpdk, such as the one that a switch with port
  # security expects. If it is not set, the address follows from the first of port.addresses.
  # Allowed: a text of at most 31 bytes.
  # mac: ""
  # For driver nic: the card's PCI address (0000:3b:00.0), its interface (ens1f0), or env:NAME, an
  # environment variable that holds one of these. DPDK's arguments for the card may follow a comma.
  # For driver dpdk: a device as for DPDK's --vdev, such as net_tap0,iface=rn0. Allowed: a text of
  # at most 255 bytes.
  # device: ""
  # For driver nic in owned mode: whether the cards of port.members form one port, and how
  # (cards.md). Allowed: none, active_backup, lacp.
  # bond: none
  # The cards of port.bond, at least two, in place of port.device. Each is written like port.device.
  # The bond has the MAC address of the first one. Allowed: a list of at most 4, each a text of at
  # most 127 bytes.
  # members: []
  # In owned mode, for the drivers nic, vhost_user and dpdk: the VLAN of the port. The node tags its
  # frames with this ID, and drops all frames without it. Allowed: a whole number from 1 to 4094, or
  # none.
  # vlan: none
  # Whether the kernel or this node answers for the port's addresses. Allowed: shared, owned.
  # mode: shared
  # Addresses of the port in owned mode, with the prefix of their link:
  # 192.0.2.7/24, 2001:db8::7/64. For driver udp: the addresses to listen at, which need no prefix,
  # such as 127.0.0.1; an empty list stands for all addresses. Allowed: a list of at most 8, each an
  # address with the prefix of its link, as in 192.0.2.7/24 (driver udp needs no prefix).
  # addresses: []
  # In owned mode, the router for IPv4 destinations off the link. Allowed: an IPv4 address, or none.
  # gateway4: none
  # In owned mode, the router for IPv6 destinations off the link. Allowed: an IPv6 address, or none.
  # gateway6: none
  # In owned mode, static routes for destinations that port.gateway4 and port.gateway6 do not reach,
  # or several routers for the same destinations. Allowed: a list of at most 32, each a mapping.
  # routes: []
  # In shared mode, addresses of other interfaces that the node serves too while the machine has
  # them, such as an anycast address on lo. The machine's firewall does not see these datagrams.
  # Allowed: a list of at most 16, each a text of at most 47 bytes.
  # service_addresses: []
  # UDP port at which the node listens. Allowed: a whole number from 1 to 65535.
  # listen_port: 8080
  # Number of UDP ports that the node uses. A director dials its workers from all of them, to spread
  # calls over lcores. The first 64 start at port.listen_port. Further ones are a free range from
  # 61000 on, and need the driver udp or af_packet, or nic in mode owned. auto: 16 for each lcore of
  # a director with up to four, else 64 for each as far as possible; 1 for other nodes, and if
  # port.addresses has only loopback addresses. Allowed: a whole number from 1 to 1024, or auto.
  # dial_ports: auto
  # Largest IP packet in bytes; auto: the MTU that the interface reports, or without one 1500, or a
  # card's lower limit (driver udp: 9216). af_xdp takes at most 3498. Allowed: a whole number from
  # 1280 to 9216, or auto.
  # mtu: auto
  # Packets that the driver's receive queue holds, per lcore; a power of two, with driver vhost_user
  # at most 8192. Allowed: a whole number from 64 to 32768.
  # rx_descriptors: 1024
  # Packets that the driver's transmit queue holds, per lcore; a power of two. Allowed: a whole
  # number from 64 to 8192.
  # tx_descriptors: 1024
  # Whether driver af_packet attaches its BPF program: an XDP program, or on a veth a socket filter.
  # It drops blocked sources and floods before they cost the node any time (drivers.md). Allowed:
  # auto, off, required.
  # bpf: auto
  # How frames get from the card to the node with driver af_xdp. Allowed: auto, copy, zero_copy,
  # generic.
  # xdp: auto
  # In shared mode, whether programs on the node's own machine can call it, at localhost and at the
  # interface's addresses; and its containers and the peers of its other interfaces, at these
  # addresses. Driver udp ignores this key. Allowed: true or false.
  # local_calls: true

# Threads of the data plane, each with a core, a queue pair and a QUIC endpoint of its own
lcores:
  # Number of lcores; auto: one for each core that lcores.cores lists, or else one. Allowed: a whole
  # number from 1 to 64, or auto.
  # count: auto
  # Cores that the lcores are pinned to, one each; the node's other processes keep off them. auto:
  # lcores.count cores of the cpuset, near the card and isolated if possible. Empty: not pinned.
  # Allowed: a list of at most 64, each a whole number from 0 to 1023; or auto in place of the list.
  # cores: []
  # What an lcore does when it has no work. Allowed: adaptive, spin.
  # idle: adaptive
  # Interrupt moderation: after a small burst, an lcore sleeps until this long after the burst
  # began, and no frame wakes it. This saves processor time at high rates, and adds to the latency
  # (tune.md); none: no such sleep. Allowed: a duration from 50us to 2ms, or none.
  # tick: none
  # For tests of the hand-off between lcores: treat every other datagram as if it had arrived at the
  # next lcore. Allowed: true or false.
  # scatter: false
  # How often an lcore samples a call and times its stages, for rpcnetctl trace and
  # rpcnet_stage_seconds; none: never. Allowed: a duration from 100us to 1h, or none.
  # trace_interval: 10ms

# Memory of the data plane
memory:
  # Take packet memory from huge pages, which have to be reserved before the node starts. Allowed:
  # true or false.
  # hugepages: false
  # Memory for packet buffers and driver queues. auto: the packet buffers of all lcores, and 64 MiB
  # more; a gVNIC takes further huge pages (cards.md). Huge pages are taken at the start, on the
  # lcores' NUMA nodes; other pages when they are first used. Without memory.hugepages, driver
  # af_packet keeps its buffers outside of it. Allowed: a size from 16MiB to 1024GiB, or auto.
  # packet_memory: auto
  # Packet buffers per lcore; at least as many as the lcore's receive and transmit queues hold. The
  # receive queue of af_packet counts as at most 1024. A bond adds buffers for the queues of its
  # other members. Drivers af_packet and af_xdp take only 512, because their queues hold copies.
  # Allowed: a whole number from 1024 to 1048576.
  # packet_buffers: 4096
  # Keep the lcores' connections and calls in transparent huge pages. That can save TLB misses with
  # many clients. It takes tens of MB more for each lcore, and memory that becomes free does not go
  # back to the kernel. Allowed: true or false.
  # transparent_hugepages: false

# Certificates, and what TLS may negotiate
tls:
  # Certificate chain, PEM, leaf first. Allowed: a text of 1 to 255 bytes.
  cert: /etc/rpcnet/node.crt
  # Private key of tls.cert, PEM. It may be the same file: only rpcnet-control ever holds it.
  # Allowed: a text of 1 to 255 bytes.
  key: /etc/rpcnet/node.key
  # Trust anchors for client certificates, PEM. Not set: clients are not asked for a certificate.
  # Allowed: a text of at most 255 bytes.
  # ca: ""
  # Refuse clients without a certificate. If tls.ca is set, a client certificate that fails
  # verification is always refused. Allowed: true or false.
  # require_client_cert: false
  # Check the expiry of certificates on open connections too. An expired client gets no new call,
  # and its running calls end after node.drain_timeout. An expired worker gets no new call from a
  # director. Allowed: true or false.
  # enforce_expiry: false
  # Cipher suites in order of preference. Empty: all, AES-128-GCM first. Allowed: a list of at most
  # 3, each one of TLS13_AES_128_GCM_SHA256, TLS13_AES_256_GCM_SHA384,
  # TLS13_CHACHA20_POLY1305_SHA256.
  # cipher_suites: []
  # Key exchange groups in order of preference. Empty: X25519, P-256, P-384, P-521. Allowed: a list
  # of at most 5, each one of P-256, X25519, P-384, P-521, X25519MLKEM768.
  # groups: []
  # Let clients resume TLS sessions, and resume sessions with other nodes. Allowed: true or false.
  # session_tickets_enabled: true
  # Accept calls in the first packets of a resumed connection (0-RTT). Only methods that are marked
  # early run before the handshake is complete (security.md). Allowed: true or false.
  # early_data: false

# QUIC transport; sizes and limits are per connection or per stream
quic:
  # Calls that a client may have open on one connection. Allowed: a whole number from 1 to 1048576.
  # max_concurrent_streams: 10000
  # Flow control window of a connection: bytes that a client may send beyond those that this node
  # has consumed. Allowed: a size from 64KiB to 1GiB.
  # connection_window: 16MiB
  # Largest flow control window of a stream: bytes that a peer may send beyond those that this node
  # has consumed. A stream begins with at most 63 KiB. Allowed: a size from 16KiB to 1GiB.
  # stream_window: 8MiB
  # Bytes of one stream that may be queued or not yet acknowledged before its handler has to
  # wait; auto: 2 MiB, and up to 32 MiB while the path and the reader take that much. Allowed: a
  # size from 4KiB to 1GiB, or auto.
  # send_buffer: auto
  # Rate limit of one stream, in each direction. A client may send a burst of a quarter of a second
  # at this rate, or of 16 KiB if that is more. Allowed: a rate from 1KiB/s to 100GiB/s, or
  # unlimited.
  # max_stream_bandwidth: unlimited
  # Idle time after which a connection is closed. Allowed: a duration from 100ms to 24h, or none.
  # max_idle_timeout: 30s
  # Idle time on a connection after which this node sends a PING. Allowed: a duration from 100ms to
  # 1h, or none.
  # keep_alive_interval: none
  # How long a client may stall a stream, by sending nothing after it opened the stream, or by not
  # reading the answer (timeouts.md). Allowed: a duration from 100ms to 24h, or none.
  # stream_timeout: 10m
  # How long a handshake may take. Allowed: a duration from 100ms to 5m.
  # handshake_timeout: 10s
  # How long a handshake may wait for rpcnet-control to sign before it is refused
  # (CONNECTION_REFUSED). Allowed: a duration from 10ms to 5m.
  # signature_timeout: 5s
  # Congestion control algorithm; tune.md compares them. Allowed: cubic, newreno, bbr.
  # congestion_control: cubic
  # When this node validates a client's address with a Retry packet before it allocates a
  # connection. Allowed: never, auto, always.
  # retry: auto
  # Lifetime of the address validation token (NEW_TOKEN) with which a returning client avoids a
  # Retry; none: no tokens. Allowed: a duration from 1s to 168h, or none.
  # address_token_lifetime: 24h
  # Probe for datagrams larger than 1200 bytes (RFC 8899). Allowed: true or false.
  # pmtud: true
  # Let small calls take the fast paths, which lower their cost and change nothing else. Turn them
  # off only to rule them out as the cause of a fault. Allowed: true or false.
  # fast_paths: true
  # Round-trip time assumed before the first is measured (RFC 9002, 6.2.2). Allowed: a duration from
  # 100us to 10s.
  # initial_rtt: 333ms
  # How long an acknowledgement may be delayed, so that it covers several packets. Allowed: a
  # duration from 1ms to 16383ms.
  # max_ack_delay: 25ms
  # A number such as 0x0102, of up to 16 hexadecimal digits and not 0, that octets 1 to 8 of each
  # connection ID carry in clear, for a balancer to route by (balancers.md). Not set: connection IDs
  # show nothing. Allowed: 1 to 23 letters, digits and . _ : -.
  # cid_server_id: ""

# Access control, size limits and timeouts of calls
rpc:
  # Maximum size of the parameters of a unary call. Allowed: a size from 1KiB to 1GiB.
  # max_request_bytes: 64MiB
  # Maximum size of the result of a unary call. Allowed: a size from 1KiB to 2GiB.
  # max_response_bytes: 64MiB
  # Maximum size of an item of a streaming call. Allowed: a size from 1KiB to 1GiB.
  # max_item_bytes: 64MiB
  # How long a unary call may take once its request is complete. auto: until the caller's deadline,
  # but at most rpc.max_deadline; 35s for a call without a deadline. While the request arrives, the
  # timeout (auto: 35s) applies to each KiB of it. The client of the Rust crate times out by itself
  # after 30 s; with a shorter timeout here, it gets an error answer instead. Allowed: a duration
  # from 1ms to 24h, auto, or none.
  # request_timeout: auto
  # Ceiling for callers' deadlines: the timeout of a call that has a deadline, where
  # rpc.request_timeout or its route's timeout is auto. Allowed: a duration from 1ms to 24h, or
  # none.
  # max_deadline: 1h
  # How long a streaming call may wait for the client's next item. Allowed: a duration from 1ms to
  # 24h, or none.
  # stream_item_timeout: none
  # Rate at which a caller has to send and read while other calls wait for its slot or its memory. A
  # call that stays below it for some seconds is ended. auto: a request below 16 KiB a second gives
  # its slot back, and is ended only for its memory (tune.md). Allowed: a rate from 1KiB/s to
  # 1GiB/s, auto, or none.
  # min_rate: auto
  # Serve the example methods, such as echo, sleep and Inference.generate (protocol.md). A service
  # may use these names in any case. The methods health, ready and rpcnet.* stay. Allowed: true or
  # false.
  # examples: true
  # Certificates of the directors that may say who their caller is. Needs tls.ca. The caller of any
  # other call is the peer itself, whatever it says. Allowed: a list of at most 16,
  # each spiffe://DOMAIN/PATH, dns:NAME or sha256:DIGITS (security.md).
  # trusted_directors: []
  # Methods with settings of their own. Allowed: a list of at most 64, each a mapping.
  # methods:
  #   - name: sleep
  #     request_timeout: none
  #     max_request_bytes: none
  #     early: false
  # Methods that only certain clients may call. Needs tls.ca. Empty: every client may call every
  # method. Allowed: a list of at most 32, each a mapping.
  # access:
  #   - method: Billing.*
  #     clients: ["spiffe://example.org/billing/*"]
  #     callers: []
  # For a call from one of rpc.trusted_directors, such as a gateway, the clients of a rule in
  # rpc.access may match the original caller in place of that peer. The calls that such a peer makes
  # for itself match them too. Allowed: true or false.
  # access_by_caller: false
  # Limits on the calls a second of each client. Empty: there are none. Allowed: a list of at most
  # 32, each a mapping.
  # rates:
  #   - method: Search.*
  #     clients: []
  #     per: identity
  #     calls_per_second: 100
  #     burst: auto

# Spans for an OpenTelemetry collector, and what the access log shows (tracing.md)
tracing:
  # URL to which spans are sent by OTLP/HTTP, such as http://127.0.0.1:4318/v1/traces. A URL without
  # a path gets /v1/traces. Not set: OTEL_EXPORTER_OTLP_ENDPOINT counts. Without either, the node
  # makes no spans, and passes trace contexts on unchanged. Allowed: a text of at most 255 bytes.
  # endpoint: ""
  # Trust anchors for an https URL in tracing.endpoint, PEM, readable by the user rpcnet-export.
  # Not set: those of the system. Allowed: a text of at most 255 bytes.
  # ca: ""
  # How long the collector may take to accept a batch of spans. Allowed: a duration from 100ms to
  # 5m.
  # timeout: 10s
  # The attribute service.name of this node's spans. Allowed: a text of at most 63 bytes.
  # service_name: rpcnet
  # One in N of the calls that come without a trace context begins a trace. A call with a trace
  # context gets a span if its caller has sampled it. Allowed: a whole number from 1 to 1000000000,
  # or none.
  # sample_one_in: 1000
  # Most spans that an lcore makes in a second. One connection may cause half of them. Allowed: a
  # whole number from 2 to 100000.
  # spans_per_second: 2000
  # Keys of a call's metadata whose values appear in spans and in rpcnetctl calls. Empty: none does.
  # Allowed: a list of at most 8, each a text of at most 63 bytes.
  # metadata: []

# Limits per lcore; their memory is reserved at the start. What exceeds a limit is refused and
# counted, and per-client quotas keep one client from using up a limit (troubleshoot.md)
limits:
  # Maximum number of concurrent connections. Allowed: a whole number from 1 to 65536.
  # connections: 4096
  # Handshakes in progress; auto: 1024, or limits.connections if that is less. Allowed: a whole
  # number from 1 to 65536, or auto.
  # half_open: auto
  # Handshakes that wait for a signature, each with a stack of 32 KiB; auto: 256, or
  # limits.half_open if that is less. Allowed: a whole number from 1 to 65536, or auto.
  # signing_queue: auto
  # New connections per second from one IPv4 /24 or IPv6 /56. Above this rate, a client gets a
  # Retry; if its address is already validated, its Initial is dropped. Most of a flood far above
  # this rate is dropped without an answer, by the XDP program if it is attached (security.md).
  # Allowed: a whole number from 1 to 1000000, or unlimited.
  # handshakes_per_prefix: unlimited
  # Version Negotiation, Retry and stateless reset packets per second; half of the rate is reserved
  # for Retry. Allowed: a whole number from 1 to 1000000, or unlimited.
  # stateless_answers: 50000
  # Open streams of all connections together. Allowed: a whole number from 1 to 16777216.
  # streams: 262144
  # Calls in progress; auto: as many as limits.streams. Allowed: a whole number from 1 to 16777216,
  # or auto.
  # calls: auto
  # Send buffers of 256 bytes. Allowed: a whole number from 16 to 16777216.
  # send_segments: 262144
  # Send buffers of 4 KiB. Allowed: a whole number from 16 to 4194304.
  # bulk_segments: 16384
  # Memory for the state of connections: at least 1152 KiB for the first, and 12 KiB for each
  # further one. An idle connection takes 4 KiB once it is packed, a busy one up to 45 KiB: so 12
  # KiB is enough while at most a fifth of them are busy. Allowed: a size from 2MiB to 64GiB.
  # connection_heap: 256MiB
  # Memory for requests and answers that do not fit one packet. Allowed: a size from 1MiB to 64GiB.
  # request_buffer: 256MiB

# Membership: the nodes of the cluster, which of them are alive, and their tags (cluster.md)
cluster:
  # Take part in the cluster's gossip. Allowed: true or false.
  # enabled: false
  # Name of the cluster. Nodes with another name are refused, even with the same certificate. Nodes
  # without a name are accepted. It counts as one of the tags. Not set: this node refuses no name.
  # Allowed: a text of at most 63 bytes.
  # name: ""
  # Name that identifies this node in the cluster, also after a restart. Not set: node- followed by
  # the advertised address. Allowed: a text of at most 255 bytes.
  # node_id: ""
  # Address and port at which other nodes reach this one. Not set: port.listen_port at the address
  # of the port from which cluster.seeds are reached; without seeds, at its first one that is not
  # deprecated. IPv4 comes first. Allowed: an address and a port, as in 192.0.2.7:8080 or
  # [2001:db8::7]:8080.
  # advertise_addr: ""
  # Nodes to contact while no other member is known. All addresses of a name are used; a name is
  # looked up every 5 s while the node is alone, else every minute. While it leads to no member,
  # that pause grows from 2 s. Empty: this node waits until others find it. Allowed: a list of at
  # most 16, each a host and a port, as in node-1:8080, 192.0.2.7:8080 or [2001:db8::7]:8080.
  # seeds: []
  # Tags that this node gives itself, such as its role and its zone. The tag rpcnet.swim is
  # reserved. Allowed: a mapping of at most 16 tags to values, texts of at most 255 bytes.
  # tags: {}
  # How often this node pings some members to see whether they are alive. Allowed: a duration from
  # 10ms to 1h.
  # gossip_interval: 1s
  # How long a member may take to answer a ping before other members are asked to ping it; at most
  # gossip_interval. A member whose answers are usually slow gets up to two intervals. Allowed: a
  # duration from 1ms to 1h.
  # probe_timeout: 500ms
  # Number of other members asked to ping a member that did not answer. Allowed: a whole number from
  # 0 to 8.
  # indirect_probes: 3
  # Minimum time that a suspected member gets to refute the suspicion, in multiples of
  # gossip_interval; larger clusters give it more time. Allowed: a whole number from 1 to 100.
  # suspicion_multiplier: 4
  # Size of the member table, which also holds members that have failed or left. The log warns when
  # it is four fifths full. Further members are refused and counted. Allowed: a whole number from 1
  # to 1048576.
  # members: 16384
  # How long members that have failed or left are remembered, so that an old message does not bring
  # them back. Allowed: a duration from 1s to 24h.
  # tombstone: 10m
  # Trust anchors for the nodes that this one connects to, PEM. If tls.ca is set, cluster.ca or
  # cluster.peers is required: otherwise clients could impersonate nodes. Not set: the trust anchors
  # of tls.ca, or else tls.cert itself, for nodes that share a certificate. Allowed: a text of at
  # most 255 bytes.
  # ca: ""
  # When this node connects to another node, that node's certificate has to be valid for this name.
  # With cluster.peers the name is sent, but not checked. Allowed: 1 to 255 letters, digits and . _
  # : -.
  # server_name: localhost
  # File in which rpcnetd keeps the members for the next start. It is replaced as a whole, and
  # ignored if it is damaged. Not set: a director uses the file members in node.run_dir, and other
  # nodes know only their seeds after a start. Allowed: a text of at most 255 bytes.
  # state_file: ""
  # Idle time on a gossip connection after which this node sends a PING, so that the peer's idle
  # timeout (30s in the Rust crate) does not end the connection. Allowed: a duration from 100ms to
  # 1h.
  # ping_interval: 10s
  # Certificates of the nodes of the cluster. Only these nodes may gossip, and this node connects to
  # no others. Needs tls.ca. Empty: any client that can connect may gossip, and so change what this
  # node knows of members. Allowed: a list of at most 64, each spiffe://DOMAIN/PATH, dns:NAME
  # or sha256:DIGITS (security.md).
  # peers: []
  # Whether cluster.peers also limits the nodes that this one connects to. false: it limits only who
  # may gossip, and this node connects to any node whose certificate is valid for cluster.ca and
  # cluster.server_name. Allowed: true or false.
  # dial_only_peers: true
  # Send stateless resets in the name of members that have this key too, once they are suspected,
  # have failed or have left. Their clients then get an error at once when a balancer moves them
  # here. Needs cluster.peers and a shared node.secret_file (balancers.md). Allowed: true or false.
  # reset_for_gone: false

# A director sends clients to workers, or forwards their calls to workers. Needs cluster.enabled
director:
  # Serve as a director. Allowed: true or false.
  # enabled: false
  # Answer DirectorRegistry.get_worker, which gives a client the address of a worker to call
  # directly, and rpcnet.workers, which lists all of them. Allowed: true or false.
  # get_worker: true
  # How long a client that get_worker sent to a worker counts as one of that worker's connections.
  # Allowed: a duration from 1s to 1h.
  # lease: 30s
  # Members that have all of these tags are the workers for get_worker and rpcnet.workers. Allowed:
  # a mapping of at most 16 tags to values, texts of at most 255 bytes.
  # worker_tags: {role: worker}
  # How get_worker chooses a worker. Allowed: round_robin, random, least_connections, p2c_ewma,
  # weighted, consistent_hash, consistent_hash_bounded, least_load.
  # strategy: least_connections
  # Maximum number of connections from one lcore to each worker, for forwarded calls. An lcore opens
  # more than one to reach all lcores of the worker, or when each has 256 calls. Allowed: a whole
  # number from 1 to 64.
  # connections_per_worker: 16
  # Connections to each worker that an lcore opens before there is a call, and again when they are
  # lost. Applies only if an lcore calls at most 1,024 workers in total. Allowed: a whole number
  # from 0 to 64.
  # warm_connections: 1
  # From 256 workers of a route on, each lcore keeps warm connections to only a part of them, and
  # dials the others when a call needs them. Allowed: true or false.
  # divide_workers: true
  # How long a connection to a worker is kept without calls. Allowed: a duration from 1s to 24h.
  # idle_timeout: 1m
  # How long connecting to a worker may take before another worker is tried. Allowed: a duration
  # from 10ms to 1m.
  # connect_timeout: 2s
  # How long a worker may send no packet, despite a PING every second while it has calls, before its
  # calls fail or go to another worker. auto: new and idempotent calls leave a silent worker, and
  # those that it has begun wait for their deadline or quic.max_idle_timeout. Allowed: a duration
  # from 2s to 30s, auto.
  # silence_timeout: auto
  # Maximum number of calls that wait for a place at a worker, per lcore. Allowed: a whole number
  # from 1 to 1048576.
  # waiting: 10000
  # How long calls wait for a worker after the last one that served their method has gone. Allowed:
  # a duration from 10ms to 1h.
  # grace: 1m
  # Routes of the methods that are forwarded. Empty: nothing is forwarded. Allowed: a list of at
  # most 63, each a mapping.
  # routes:
  #   - method: Shop.*
  #     tags: {role: worker}
  #     strategy: least_connections
  #     near_first: false
  #     idempotent: false
  #     timeout: auto
  #     try_timeout: none
  #     max_in_flight: 12000
  #     max_per_worker: unlimited
  #     batch: 64
  #     hedge: none
  #     call_all: false

# Applications on this machine that serve methods of their own (services.md)
apps:
  # Unix socket at which applications attach; below node.run_dir unless it starts with /. Allowed: a
  # text of at most 95 bytes.
  # socket: app.sock
  # Group whose members may attach applications, besides the user that started rpcnetd: a name or a
  # number. Not set: the group that rpcnetd was started with. Allowed: a text of at most 63 bytes.
  # group: ""
  # How long calls wait for an application to attach again after it has exited, or after a restart
  # of the node. auto: 60s. Allowed: a duration from 10ms to 1h, auto, or none.
  # grace: auto
  # Limit the concurrent calls of a service that declares no concurrency, if it then finishes more
  # of them in time. Allowed: true or false.
  # adaptive_limit: true
  # How long an application may read nothing while calls wait in its ring. After that it gets no new
  # calls until it reads again. Allowed: a duration from 10ms to 1h, or none.
  # stall: 1s
  # How many quick unary calls that arrive together may go to one sleeping thread of an application,
  # so that no other thread is woken. 1: each call goes to the least busy thread (tune.md). Allowed:
  # a whole number from 1 to 16.
  # batch: 16
  # Calls and streams that each lcore may have open at one thread of an application. Further calls
  # wait. A thread whose librpcnet-app lacks rpcnet_app_concurrency takes at most 128. Allowed: a
  # whole number from 1 to 1048576.
  # open_calls: 16384
  # Calls per lcore that may wait for an application to be free or to come back. One connection may
  # have half of them. Further calls are answered with an error at once. Allowed: a whole number
  # from 1 to 1048576.
  # waiting: 20480
  # Tags that this node has in its cluster, besides cluster.tags, while an application serves a
  # method here, and for 5s after that, or for apps.grace if that is set. Directors find the node by
  # them. Allowed: a mapping of at most 16 tags to values, texts of at most 255 bytes.
  # tags: {}
  # Methods that the applications of each user may serve. Empty: any application that can connect to
  # apps.socket may serve any method that this node neither serves nor forwards itself. Allowed: a
  # list of at most 16, each a mapping.
  # allow:
  #   - user: billing
  #     methods: ["Billing.*"]

# Services that run inside the data plane, and are as trusted as the node itself (services.md)
plugins:
  # Plugins that the node loads at its start. Empty: none. Allowed: a list of at most 8, each a
  # mapping.
  # load:
  #   - path: /usr/lib/rpcnet/plugins/hello.so
  #     budget: 100us
  # Memory per lcore that handlers of plugins may take for their calls. One connection gets at most
  # half of it. Allowed: a size from 1MiB to 64GiB.
  # memory: 128MiB
