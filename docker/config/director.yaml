# The director of docker/cluster.yml and docker/ten-workers.yml. docs/reference/configuration.md has every key
# and its default.
node:
  name: director

port:
  driver: af_packet
  interface: eth0
  mode: shared
  listen_port: 8080

tls:
  cert: /etc/rpcnet/tls/node.crt
  key: /etc/rpcnet/tls/node.key
  enforce_expiry: true
  ca: /etc/rpcnet/tls/node.crt # all nodes share this self-signed certificate

# The status page and the metrics. Only this machine reaches the network of the containers.
http:
  enabled: true
  listen: 0.0.0.0:9464
  hosts: [localhost] # requests for other names are refused; addresses always work

cluster:
  enabled: true
  peers: ["dns:localhost"] # its name: clients cannot take part in gossip
  tags:
    role: director
    label: director

# The director learns of its workers by gossip: it is their seed, so they contact it.
director:
  enabled: true
  get_worker: true
  worker_tags:
    role: worker
  routes:
    - method: echo
      tags:
        role: worker
      strategy: least_connections
      # echo may run twice: if a worker dies with a call, the call goes to another worker
      idempotent: true
      timeout: 10s
      try_timeout: 250ms
    - method: echo_stream
      tags:
        role: worker
      strategy: least_connections
      idempotent: true
      timeout: none
      try_timeout: 250ms
