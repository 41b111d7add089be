# Clients call rpcnet-gateway.rpcnet:8443. For clients outside the cluster, set type: LoadBalancer.
apiVersion: v1
kind: Service
metadata:
  name: rpcnet-gateway
spec:
  selector: { app.kubernetes.io/component: gateway }
  ports:
    - { name: https, port: 8443, targetPort: https, protocol: TCP }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rpcnet-gateway
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/component: gateway }
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  template:
    metadata:
      labels: { app.kubernetes.io/component: gateway }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 3615 # more than preStop and --drain-timeout together
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        runAsNonRoot: true
        runAsUser: 59806
        runAsGroup: 59806
        fsGroup: 59806 # may read the Secret's files
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: gateway
          image: rpcnet
          command: [rpcnet-gateway]
          args:
            - --allow=echo # add a pattern for each of your services, such as kv.v1.Kv.*
            - --listen=[::]:8443
            - --http=[::]:9464
            - --tls-cert=/etc/rpcnet-gateway/tls.crt
            - --tls-key=/etc/rpcnet-gateway/tls.key
            - --enforce-expiry
            - --ca=/etc/rpcnet/ca.crt
            - --threads=1
            - --memory=512MiB
            - --connections=4096
            - --drain-timeout=3600s
            - --behind-balancer
            - rpcnet.rpcnet:8080 # the director of this machine
          ports:
            - { name: https, containerPort: 8443, protocol: TCP }
            - { name: http, containerPort: 9464, protocol: TCP }
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 2
            failureThreshold: 3
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 10
            failureThreshold: 4
          # SIGTERM closes the port at once. Until kube-proxy has learnt that the pod ends, new
          # connections still come here.
          lifecycle:
            preStop:
              exec: { command: [sleep, "5"] }
          # The limit has room for --memory, 64 KiB for each of --connections, and the program with
          # the kernel's socket buffers.
          resources:
            requests: { cpu: 500m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            capabilities: { drop: [ALL] }
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
          volumeMounts:
            - { name: tls, mountPath: /etc/rpcnet-gateway, readOnly: true }
            - { name: ca, mountPath: /etc/rpcnet, readOnly: true }
      volumes:
        # Yours to make: tls.crt and tls.key. The gateway notices a renewal by itself.
        - name: tls
          secret: { secretName: rpcnet-gateway-tls, defaultMode: 0440 }
        # Of the nodes' Secret only the CA, never the key.
        - name: ca
          secret:
            secretName: rpcnet-tls
            items: [{ key: ca.crt, path: ca.crt }]
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/component: gateway }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rpcnet-gateway
spec:
  selector:
    matchLabels: { app.kubernetes.io/component: gateway }
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
