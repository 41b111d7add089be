# As ../base, with port.driver udp. The pods have no root and no capability, so the namespace has the
# Pod Security level restricted. docs/internals/threat-model.md, "With driver udp", says what that gives up.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rpcnet

resources:
  - ../base

patches:
  - target: { kind: Namespace }
    patch: |
      - { op: replace, path: /metadata/labels/pod-security.kubernetes.io~1enforce, value: restricted }
  # The kubelet gives the Secret's files to the group fsGroup, and lets that group read them. The
  # container of your service needs the same group, for the node's socket.
  - target: { kind: DaemonSet|StatefulSet }
    patch: |
      - op: add
        path: /spec/template/spec/securityContext
        value:
          runAsNonRoot: true
          runAsUser: 59800
          runAsGroup: 59800
          fsGroup: 59800
          seccompProfile: { type: RuntimeDefault }
      - { op: remove, path: /spec/template/spec/containers/0/securityContext/runAsUser }
      - { op: remove, path: /spec/template/spec/containers/0/securityContext/capabilities/add }

configMapGenerator:
  - name: rpcnet-director
    behavior: replace
    files: [node.yaml=config/director.yaml]
  - name: rpcnet-worker
    behavior: replace
    files: [node.yaml=config/worker.yaml]
