# The configuration of directors. docs/reference/configuration.md has every key and its default.
node:
  name: ${POD_NAME}
http:
  enabled: true
  listen: "[::]:9464" # the kubelet probes the pod's address, IPv4 or IPv6
  hosts: [localhost] # requests for other names are refused; addresses always work
tls:
  cert: /etc/rpcnet-tls/tls.crt
  key: /etc/rpcnet-tls/tls.key
  enforce_expiry: true
  ca: /etc/rpcnet-tls/ca.crt
port:
  interface: eth0
cluster:
  enabled: true
  node_id: ${POD_NAME}
  peers: ["dns:rpcnet"] # clients cannot take part in gossip
  seeds: ["rpcnet-members:8080"]
  tags: { role: director }
director:
  enabled: true
  routes:
    - method: "*" # every method goes to the members with the tag role: worker
