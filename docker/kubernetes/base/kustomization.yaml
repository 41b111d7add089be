# Three workers, and a director on each machine, on the ordinary pod network.
# docs/install.md, "On Kubernetes" has the commands. tests/kubernetes/run checks these files.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rpcnet

images:
  - name: rpcnet
    newName: example.org/rpcnet # where you have pushed the image of tools/image
    newTag: 0.1.0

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
