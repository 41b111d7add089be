node: {control_uid: 7, dataplane_uid: keep, dataplane_gid: keep, server_id: 0}
port: {interface: eth0}
tls: {cert: ~/a.crt, key: $HOME/a.key, ca: ca.crt, require_client_cert: }
cluster:
  node_id: $(POD_NAME)
  tags: {weight: 0.5, Zone: “a”, gpu: True, rack: }
  allowed_certs: [0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef]
rpc:
  access:
    - {method: "*", clients: ["dns:*.a.org", "spiffe://a.org/*"]}
    - {method: "echo, Bill.{a,b}; /Shop/x u'y' # z", clients: [DNS:x.a.org, "URI:spiffe://a.org/b"]}
    - {method: “Еcho”，bill.$(M) <x> %Y%, clients: [dns:y.a.org]}
    - {method: ^Bill\..*, clients: []}
apps: {allow: [{user: a, methods: "Bill.*, Shop.x"}]}
