# Three workers, and a director on each machine, on the ordinary pod network.
# docs/operations/kubernetes.md has the commands. tests/kubernetes has the tests of these files.
#
# - The pods wait until the Secret rpcnet-tls exists. Its certificate needs the name rpcnet, by which
#   members know each other, and each name that clients dial, such as rpcnet.rpcnet. Clients in other
#   namespaces need a copy of its ca.crt.
# - The pods start as root, with NET_RAW. So the namespace has the Pod Security level privileged.
#   The overlay ../udp meets the level restricted.
# - Pods use UDP 8080 to 8095 among themselves. TCP 9464 has metrics and health, without a login:
#   limit it with a NetworkPolicy of yours.
# - The overlay ../service adds your service to the workers.
# - See the result: kubectl -n rpcnet exec daemonset/rpcnet-director -- rpcnetctl workers
# - The overlays ../sriov and ../mlx5 give each worker a virtual function of a card, in a subnet that
#   you have to set. They have no directors, because a Service cannot lead to the card's network.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rpcnet

images:
  - name: rpcnet
    newName: example.org/rpcnet # where you have pushed the image of tools/image
    newTag: 0.1.4

resources:
  - namespace.yaml
  - directors.yaml
  - workers.yaml

patches:
  - path: pod.yaml
    target: { kind: DaemonSet|StatefulSet }

# A ConfigMap's name ends with a hash of its content. So a change replaces the pods one by one.
configMapGenerator:
  - name: rpcnet-director
    files: [node.yaml=config/director.yaml]
  - name: rpcnet-worker
    files: [node.yaml=config/worker.yaml]

labels:
  - pairs: { app.kubernetes.io/name: rpcnet }
    includeSelectors: true
