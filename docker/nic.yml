# A node that owns a network card. It has no network of Docker's: clients call it over that card.
# tools/topology up nic starts it, and sets the variables used below.
services:
  node:
    image: ${RPCNET_IMAGE:-rpcnet}
    container_name: rpcnet-nic-node
    network_mode: none
    cap_add:
      - IPC_LOCK # the kernel locks the memory into which the card writes
    devices:
      - /dev/vfio/vfio
      - /dev/vfio/${RPCNET_NIC_GROUP:-0}
    environment:
      RPCNET_NIC: ${RPCNET_NIC:-}
    volumes:
      - ${RPCNET_TLS:-./tls}/node.yaml:/etc/rpcnet/node.yaml:ro
      - ${RPCNET_TLS:-./tls}:/etc/rpcnet/tls:ro
      - /lib/firmware:/lib/firmware:ro # the driver of Intel's E810 loads ice.pkg from there
    stop_grace_period: 3615s
