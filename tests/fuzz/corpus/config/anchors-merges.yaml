%YAML 1.2
---
x-route: &route {tags: &tags {role: worker}, timeout: 1m30s, idempotent: Yes}
.more: &more {<<: *route, hedge: P95}
port: {interface: eth0, bpf: False, mtu: "1.4e+03"}
tls: {cert: !!str a.crt, key: a.key, ca: ~}
lcores: {cores: 0-1}
memory: {packet_memory: 1.5Gi}
cluster:
  enabled: on
  seeds: [[fd00::7]:8080, "['a:1', u'b:2']", "${NONE:-c:3,d:4}"]
  peers:
  # - dns:a
director:
  enabled: True
  worker_tags: *tags
  routes:
    - {<<: [*more, *route], method: *}
    - <<: *route
      method: Shop.*
---
