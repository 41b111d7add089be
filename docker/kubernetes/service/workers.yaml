apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rpcnet-worker
spec:
  template:
    spec:
      # A sidecar: it starts before the node, and is ended only after the node has drained.
      initContainers:
        - name: service
          image: service
          restartPolicy: Always
          env:
            - { name: RPCNET_APP_WAIT_MS, value: "600000" } # for the node, whose image may have to be pulled
          # It reaches the node's socket by the pod's user or group. In ../base that is group 0.
          securityContext:
            capabilities: { drop: [ALL] }
            allowPrivilegeEscalation: false
          volumeMounts:
            - { name: run, mountPath: /run/rpcnet }
      containers:
        - name: node
          # The pod is ready once the service serves. So an update waits for a service that starts
          # slowly, here for 10 minutes, and stops at the first pod whose service does not start.
          startupProbe:
            httpGet: { path: /health/serves, port: http }
            failureThreshold: 600
