apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rpcnet-worker
spec:
  template:
    metadata:
      annotations:
        k8s.v1.cni.cncf.io/networks: rpcnet
    spec:
      containers:
        - name: node
          env:
            - name: POD_INDEX
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
          # Whole CPUs, and requests that equal the limits: the CPU manager's policy static then keeps
          # other pods off these cores. The lcore takes one, and rpcnet-control the second.
          resources:
            requests: { cpu: 2, memory: 1Gi }
            limits: { cpu: 2, memory: 1Gi, hugepages-2Mi: 128Mi, example.org/rpcnet: 1 }
          securityContext:
            # IPC_LOCK: the kernel locks the memory into which the card writes.
            capabilities: { add: [SETUID, SETGID, KILL, IPC_LOCK] }
