# What the pods of workers and directors have in common. kustomization.yaml merges it into both.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: any
spec:
  # Gossip tells the directors of a new pod before an update ends the next one.
  minReadySeconds: 5
  template:
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The longest drain and 15 s. The node ends with its last call, or at its drain time.
      # No preStop hook is needed: after SIGTERM the node says that it leaves, and takes new calls for
      # 3 s more. End a pod with kubectl delete: after rpcnetctl drain the kubelet starts the
      # container again.
      terminationGracePeriodSeconds: 3615
      nodeSelector:
        kubernetes.io/os: linux
      containers:
        - name: node
          image: rpcnet
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          ports:
            - { name: rpc, containerPort: 8080, protocol: UDP }
            - { name: http, containerPort: 9464, protocol: TCP }
          startupProbe: # a director passes when it has found the workers
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 1
            failureThreshold: 60
          # Not /health/accepts, which fails when a drain begins. kube-proxy forgets the UDP flows of
          # a pod whose probe fails, and their calls are lost. A pod that is being deleted gets no
          # new flows anyway.
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 2
            failureThreshold: 3
          # Patient, because rpcnetd itself restarts a process that dies.
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 10
            failureThreshold: 4
          # No limit of the CPU: a throttled lcore delays all its calls. The memory is for the
          # default limits of one lcore.
          resources:
            requests: { cpu: 500m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            # Kubernetes gives capabilities only to root. The processes that read from the network
            # become other users, without any: rpcnetd needs SETUID and SETGID for that, and KILL to
            # end them. NET_RAW is for the packet socket.
            runAsUser: 0
            capabilities: { drop: [ALL] }
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            seccompProfile: { type: RuntimeDefault }
          # Whole directories: a file that is mounted with subPath never changes, and the node would
          # miss a renewed certificate.
          volumeMounts:
            - { name: config, mountPath: /etc/rpcnet, readOnly: true }
            - { name: tls, mountPath: /etc/rpcnet-tls, readOnly: true }
            - { name: run, mountPath: /run/rpcnet }
      volumes:
        # Yours to make: tls.crt, tls.key and ca.crt, as cert-manager writes them. Members know each
        # other by the name rpcnet in the certificate.
        - name: tls
          secret: { secretName: rpcnet-tls, defaultMode: 0400 }
        - name: run
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
