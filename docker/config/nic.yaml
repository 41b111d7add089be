# The node of docker/nic.yml. tools/topology puts in its address and its gateway.
node:
  name: nic

port:
  driver: nic
  device: env:RPCNET_NIC
  mode: owned
  addresses: [192.0.2.1/24]
  gateway4: 192.0.2.254

memory:
  hugepages: true

tls:
  cert: /etc/rpcnet/tls/node.crt
  key: /etc/rpcnet/tls/node.key
  enforce_expiry: true
