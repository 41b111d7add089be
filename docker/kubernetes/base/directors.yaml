# Clients call rpcnet.rpcnet:8080, and reach the director of their own machine. So their connections
# outlive the loss of any other machine. There is no fallback: if clients run on machines with
# taints, give the DaemonSet their tolerations.
apiVersion: v1
kind: Service
metadata:
  name: rpcnet
spec:
  selector: { app.kubernetes.io/component: director }
  internalTrafficPolicy: Local
  ports:
    - { name: rpc, port: 8080, targetPort: rpc, protocol: UDP }
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: rpcnet-director
spec:
  selector:
    matchLabels: { app.kubernetes.io/component: director }
  # The new director is ready before the old one drains, so no machine is without one. The old one
  # finishes its calls, and its clients have to connect again, from a new UDP port. (kube-proxy in
  # mode ipvs moves UDP flows at once: calls in progress are lost then.)
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  template:
    metadata:
      labels: { app.kubernetes.io/component: director }
    spec: # pod.yaml has the rest
      containers:
        - name: node
          securityContext:
            # NET_ADMIN and BPF load the program that drops floods in the kernel.
            capabilities: { add: [SETUID, SETGID, KILL, NET_RAW, NET_ADMIN, BPF] }
      volumes:
        - name: config
          configMap: { name: rpcnet-director }
