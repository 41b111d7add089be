# As ../service, where the service is an unchanged gRPC server beside rpcnet-attach.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rpcnet

resources:
  - ../service

images:
  - name: example.org/service
    newName: example.org/grpc-server # your server, which listens at localhost:50051
    newTag: v1

patches:
  - path: workers.yaml
    target: { kind: StatefulSet, name: rpcnet-worker }

# rpcnet-attach is in the node's image.
replacements:
  - source:
      kind: StatefulSet
      name: rpcnet-worker
      fieldPath: spec.template.spec.containers.[name=node].image
    targets:
      - select: { kind: StatefulSet, name: rpcnet-worker }
        fieldPaths: ["spec.template.spec.initContainers.[name=attach].image"]
