# Sidecars end in reverse order after the node has drained: first this one, and then the server.
- op: add
  path: /spec/template/spec/initContainers/-
  value:
    name: attach
    image: rpcnet
    restartPolicy: Always
    command: [rpcnet-attach]
    args: ["--grpc=localhost:50051", "--concurrency=2"]
    env:
      - { name: RPCNET_APP_WAIT_MS, value: "600000" } # the node starts after its sidecars
    resources:
      requests: { cpu: 100m, memory: 64Mi }
    securityContext:
      capabilities: { drop: [ALL] }
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      seccompProfile: { type: RuntimeDefault }
    volumeMounts:
      - { name: run, mountPath: /run/rpcnet }
# The server needs nothing of the node.
- { op: remove, path: /spec/template/spec/initContainers/0/volumeMounts }
- { op: remove, path: /spec/template/spec/initContainers/0/env }
