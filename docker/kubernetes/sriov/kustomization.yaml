# Workers that each own a virtual function of a network card, bound to vfio-pci. Not run on hardware.
#
# The cluster needs Multus, the SR-IOV CNI plugin, Whereabouts, and the SR-IOV device plugin with a pool
# example.org/rpcnet. The machines need an IOMMU, huge pages, and the CPU manager's policy static.
#
# Calls and gossip use the card's network; only probes and metrics use the pod network. A Service
# cannot lead there, so this has no directors: run them on that network, as in docs/operations/cards.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rpcnet

resources:
  - ../base
  - network.yaml

patches:
  - path: workers.yaml
  - target: { kind: Service|DaemonSet|ConfigMap, name: rpcnet|rpcnet-director }
    patch: '{ $patch: delete, apiVersion: v1, kind: Any, metadata: { name: any } }'

configMapGenerator:
  - name: rpcnet-worker
    behavior: replace
    files: [node.yaml=config/worker.yaml]
