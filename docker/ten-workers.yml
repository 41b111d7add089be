# A director and ten workers on a bridge of their own: 172.28.85.10 and 172.28.85.11 to .20, UDP
# port 8080.
# tools/topology up ten-workers starts them. 1000 client connections to the director, 1 call in
# flight on each:
#   tools/topology bench ten-workers throughput --connections 1000 --outstanding 1 --duration 10

x-node: &node
  image: ${RPCNET_IMAGE:-rpcnet}
  cap_add:
    - NET_ADMIN # the XDP program; promiscuous mode, if port.mode is owned
    - NET_RAW # the packet socket
    - SYS_ADMIN # loading the XDP program
  stop_grace_period: 3615s

x-worker: &worker
  <<: *node
  depends_on:
    - director
  volumes:
    - ./config/worker.yaml:/etc/rpcnet/node.yaml:ro
    - ./tls:/etc/rpcnet/tls:ro

services:
  director:
    <<: *node
    container_name: rpcnet-ten-workers-director
    volumes:
      - ./config/director.yaml:/etc/rpcnet/node.yaml:ro
      - ./tls:/etc/rpcnet/tls:ro
    networks:
      rpcnet:
        ipv4_address: 172.28.85.10

  worker-1:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-1
    environment:
      LABEL: worker-1
    networks:
      rpcnet:
        ipv4_address: 172.28.85.11

  worker-2:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-2
    environment:
      LABEL: worker-2
    networks:
      rpcnet:
        ipv4_address: 172.28.85.12

  worker-3:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-3
    environment:
      LABEL: worker-3
    networks:
      rpcnet:
        ipv4_address: 172.28.85.13

  worker-4:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-4
    environment:
      LABEL: worker-4
    networks:
      rpcnet:
        ipv4_address: 172.28.85.14

  worker-5:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-5
    environment:
      LABEL: worker-5
    networks:
      rpcnet:
        ipv4_address: 172.28.85.15

  worker-6:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-6
    environment:
      LABEL: worker-6
    networks:
      rpcnet:
        ipv4_address: 172.28.85.16

  worker-7:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-7
    environment:
      LABEL: worker-7
    networks:
      rpcnet:
        ipv4_address: 172.28.85.17

  worker-8:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-8
    environment:
      LABEL: worker-8
    networks:
      rpcnet:
        ipv4_address: 172.28.85.18

  worker-9:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-9
    environment:
      LABEL: worker-9
    networks:
      rpcnet:
        ipv4_address: 172.28.85.19

  worker-10:
    <<: *worker
    container_name: rpcnet-ten-workers-worker-10
    environment:
      LABEL: worker-10
    networks:
      rpcnet:
        ipv4_address: 172.28.85.20

networks:
  rpcnet:
    name: rpcnet-ten-workers
    driver: bridge
    ipam:
      config:
        - subnet: 172.28.85.0/24
