# One node on a bridge of its own: 172.28.80.10, UDP port 8080, reachable from this machine.
# tools/topology up single starts the node. It first makes a missing image or certificate.
services:
  node:
    image: ${RPCNET_IMAGE:-rpcnet}
    container_name: rpcnet-node
    cap_add:
      - NET_ADMIN # the XDP program; promiscuous mode, if port.mode is owned
      - NET_RAW # the packet socket
      - SYS_ADMIN # loading the XDP program
    volumes:
      - ./config/single.yaml:/etc/rpcnet/node.yaml:ro
      - ./tls:/etc/rpcnet/tls:ro
      # its sockets, for programs in other containers that serve methods (docs/operations/topologies.md)
      - run:/run/rpcnet
    stop_grace_period: 3615s
    networks:
      rpcnet:
        ipv4_address: 172.28.80.10

volumes:
  run:
    name: rpcnet-run

networks:
  rpcnet:
    name: rpcnet-single
    driver: bridge
    ipam:
      config:
        - subnet: 172.28.80.0/24
