# A director of ours and three workers on the published Rust crate (examples/worker.rs):
# 172.28.83.10 and 172.28.83.11 to .13, UDP port 8080.
# tools/topology up mixed makes the image, the certificate and the workers' program
# (tests/interop/run --build), and starts it. docs/operations/cluster.md has the same with a worker of
# your own.

x-worker: &worker
  image: ${RPCNET_IMAGE:-rpcnet} # it has the libraries that the workers need
  entrypoint: ["/usr/local/bin/example-worker"]
  depends_on:
    - director
  volumes:
    - ../build/interop-target/release/example-worker:/usr/local/bin/example-worker:ro
    - ./tls:/tls:ro

x-environment: &environment
  DIRECTOR_ADDR: 172.28.83.10:8080
  CERT: /tls/node.crt
  KEY: /tls/node.key

services:
  director:
    image: ${RPCNET_IMAGE:-rpcnet}
    container_name: rpcnet-mixed-director
    cap_add:
      - NET_ADMIN # the XDP program; promiscuous mode, if port.mode is owned
      - NET_RAW # the packet socket
      - SYS_ADMIN # loading the XDP program
    stop_grace_period: 15s
    volumes:
      - ./config/mixed.yaml:/etc/rpcnet/node.yaml:ro
      - ./tls:/etc/rpcnet/tls:ro
    networks:
      rpcnet:
        ipv4_address: 172.28.83.10

  worker-1:
    <<: *worker
    container_name: rpcnet-mixed-worker-1
    environment:
      <<: *environment
      WORKER_ADDR: 172.28.83.11:8080
    networks:
      rpcnet:
        ipv4_address: 172.28.83.11

  worker-2:
    <<: *worker
    container_name: rpcnet-mixed-worker-2
    environment:
      <<: *environment
      WORKER_ADDR: 172.28.83.12:8080
    networks:
      rpcnet:
        ipv4_address: 172.28.83.12

  worker-3:
    <<: *worker
    container_name: rpcnet-mixed-worker-3
    environment:
      <<: *environment
      WORKER_ADDR: 172.28.83.13:8080
    networks:
      rpcnet:
        ipv4_address: 172.28.83.13

networks:
  rpcnet:
    name: rpcnet-mixed
    driver: bridge
    ipam:
      config:
        - subnet: 172.28.83.0/24
