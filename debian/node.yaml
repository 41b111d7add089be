# The node that rpcnet.service starts. rpcnet.yaml(5) has every key.
# Check a change with: rpcnetd --check --config /etc/rpcnet/node.yaml
node:
  secret_file: /var/lib/rpcnet/secret

port:
  interface: eth0

# "rpcnet-certs /etc/rpcnet" makes a self-signed pair. Purging the package deletes both files.
tls:
  cert: /etc/rpcnet/node.crt
  key: /etc/rpcnet/node.key
  enforce_expiry: true

cluster:
  enabled: false
  state_file: /var/lib/rpcnet/members
