
node:
  name: node
  server_id: 1
  secret_file: ""
  run_dir: /run/rpcnet
  control_user: ${CONTROL_USER:-rpcnet-control}
  dataplane_user: 59802:59802
  sandbox: true
  log_level: info
  hang_timeout: 30s

admin:
  socket: control.sock

port:
  driver: af_packet
  interface: eth0
  mode: shared
  addresses: []
  gateway4: none
  gateway6: none
  listen_port: 8080
  mtu: auto
  rx_descriptors: 1024
  tx_descriptors: 1024
  bpf: auto

lcores:
  count: auto
  cores: []
  idle: adaptive

memory:
  hugepages: false
  packet_memory: 128MiB
  packet_buffers: 8192

tls:
  cert: /etc/rpcnet/node.crt
  key: /etc/rpcnet/node.key
  ca: /etc/rpcnet/ca.crt
  require_client_cert: false
  cipher_suites: []
  groups: []
  session_tickets_enabled: true
  enforce_expiry: true

quic:
  max_concurrent_streams: 10000
  connection_window: 16MiB
  stream_window: 8MiB
  send_buffer: 2MiB
  max_stream_bandwidth: unlimited
  max_idle_timeout: 30s
  keep_alive_interval: none
  handshake_timeout: 10s
  congestion_control: cubic
  retry: auto
  pmtud: true
  initial_rtt: 333ms
  max_ack_delay: 25ms

rpc:
  max_request_bytes: 64MiB
  max_response_bytes: 64MiB
  max_item_bytes: 64MiB
  request_timeout: 30s
  stream_item_timeout: none
  methods:
    - name: sleep
      request_timeout: 30s
      max_request_bytes: 64MiB
  access:
    - {method: 'Billing.*', clients: ['spiffe://example.org/billing/*', 'dns:ops.example.org']}
    - {method: sleep, clients: []}
    - {method: add, clients: ['dns:director'], callers: ['dns:web']}
  rates:
    - {method: 'Search.*', clients: ['dns:batch'], per: network, calls_per_second: 5, burst: 9}

tracing: {endpoint: 'https://collector:4318', ca: ca.crt, timeout: 1s, service_name: shop, sample_one_in: 9, spans_per_second: 9, metadata: [tenant]}

limits:
  connections: 4096
  half_open: auto
  signing_queue: auto
  streams: 262144
  calls: auto
  send_segments: 262144
  bulk_segments: 16384
  connection_heap: 256MiB
  request_buffer: 256MiB

cluster:
  enabled: true
  name: shop
  node_id: node-7
  advertise_addr: 192.0.2.7:8080
  seeds: [192.0.2.8:8080, "[2001:db8::9]:8080"]
  tags:
    role: worker
    "zone": 'eu-1'
  gossip_interval: 1s
  probe_timeout: 500ms
  indirect_probes: 3
  suspicion_multiplier: 4
  members: 8192
  tombstone: 10m
  ca: ""
  server_name: localhost
  state_file: /var/lib/rpcnet/members
  ping_interval: 10s
  peers: ['spiffe://example.org/nodes/*', 'dns:*.Example.org', 'sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789ABCDEF']

director:
  enabled: true
  get_worker: true
  lease: 30s
  worker_tags: {role: worker}
  strategy: least_connections
  connections_per_worker: 4
  warm_connections: 1
  divide_workers: true
  idle_timeout: 60s
  connect_timeout: 2s
  silence_timeout: 3s
  routes:
    - method: "Inference.*"
      tags: {role: worker}
      strategy: consistent_hash
      near_first: true
      idempotent: true
      timeout: 30s
      try_timeout: 5s
      max_in_flight: 10000
      hedge: 100ms
