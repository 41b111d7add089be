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
          # The kubelet may start the container before it has copied Multus's annotation to the file.
          command:
            - sh
            - -c
            - |
              trap exit TERM
              until grep -q '^k8s.v1.cni.cncf.io/network-status=' /etc/podnetinfo/annotations; do
                echo 'waiting for the network status of Multus'
                sleep 1
              done
              exec rpcnetd --config /etc/rpcnet/node.yaml
          startupProbe: { failureThreshold: 180 }
          # Whole CPUs, and requests that equal the limits: the CPU manager's policy static then keeps
          # other pods off these cores. The lcore takes one, and rpcnet-control the second.
          resources:
            requests: { cpu: 2, memory: 1Gi }
            limits: { cpu: 2, memory: 1Gi, hugepages-2Mi: 128Mi, example.org/rpcnet: 1 }
          securityContext:
            # IPC_LOCK: the kernel locks the memory into which the card writes.
            capabilities: { add: [SETUID, SETGID, KILL, IPC_LOCK] }
          volumeMounts:
            - { name: podnetinfo, mountPath: /etc/podnetinfo, readOnly: true }
      volumes:
        - name: podnetinfo
          downwardAPI:
            items: [{ path: annotations, fieldRef: { fieldPath: metadata.annotations } }]
