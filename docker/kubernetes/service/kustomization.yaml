# As ../udp, with a service of yours in each worker's pod. For the pods of ../base, name that instead,
# and take the section port of its config/worker.yaml.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rpcnet

resources:
  - ../udp

images:
  - name: service
    newName: example.org/service # your program, in any language, with its library of rpcnet
    newTag: 0.1.4

patches:
  - path: workers.yaml

configMapGenerator:
  - name: rpcnet-worker
    behavior: replace
    files: [node.yaml=config/worker.yaml]
