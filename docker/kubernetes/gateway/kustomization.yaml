# Two gateways for gRPC and HTTP clients, in front of the directors. Apply this besides ../base, ../udp
# or ../service; it changes none of their objects. docs/guide/gateway.md has the commands.
#
# - The pods wait until the Secret rpcnet-gateway-tls exists. Its certificate needs each name that
#   clients dial, such as rpcnet-gateway.rpcnet, and must not have the name rpcnet, which is the nodes'.
# - Name your methods with --allow in gateway.yaml. Everybody who reaches the Service may call them.
# - The pods meet the Pod Security level restricted.
# - TCP 9464 has metrics and health, without a login: limit it with a NetworkPolicy of yours.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rpcnet

images:
  - name: rpcnet
    newName: example.org/rpcnet # where you have pushed the image of tools/image
    newTag: 0.1.4

resources:
  - gateway.yaml

# Not the name rpcnet, by which the Service rpcnet-members finds the nodes' seeds.
labels:
  - pairs: { app.kubernetes.io/name: rpcnet-gateway }
    includeSelectors: true
