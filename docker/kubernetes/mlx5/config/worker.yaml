# As ../../sriov/config/worker.yaml, but the kernel keeps the interface of the virtual function.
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
  driver: nic
  device: ${multus:rpcnet:pci}
  mode: shared # the CNI plugin gives that interface its address and routes
memory:
  hugepages: true
lcores:
  count: 1 # give the pod one CPU more than this
  cores: auto
  idle: spin
rpc:
  trusted_directors: ["dns:rpcnet"] # handlers see the director's caller, not the director
cluster:
  enabled: true
  node_id: ${POD_NAME}
  peers: ["dns:rpcnet"] # clients cannot take part in gossip
  seeds: ["192.0.2.1:8080"] # a director
  tags: { role: worker }
