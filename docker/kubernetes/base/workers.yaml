# The seeds: this name has the addresses of all workers and directors. No call goes through it.
apiVersion: v1
kind: Service
metadata:
  name: rpcnet-members
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: rpcnet }
  # A node looks for seeds as it starts. Without this the name would not exist before the first pod
  # is ready, and DNS would cache that answer.
  publishNotReadyAddresses: true
  ports:
    - { name: rpc, port: 8080, targetPort: rpc, protocol: UDP }
---
# A StatefulSet, for its names: a replaced worker has a new address, but is the same member.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rpcnet-worker
spec:
  replicas: 3
  serviceName: rpcnet-members
  podManagementPolicy: Parallel # for the start; an update still replaces one pod at a time
  selector:
    matchLabels: { app.kubernetes.io/component: worker }
  template:
    metadata:
      labels: { app.kubernetes.io/component: worker }
    spec: # pod.yaml has the rest
      # ../service/workers.yaml shows where your service goes.
      containers:
        - name: node
          securityContext:
            capabilities: { add: [SETUID, SETGID, KILL, NET_RAW] }
      volumes:
        - name: config
          configMap: { name: rpcnet-worker }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/component: worker }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rpcnet-worker
spec:
  selector:
    matchLabels: { app.kubernetes.io/component: worker }
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
