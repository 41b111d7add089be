# As ../sriov, for NVIDIA ConnectX cards. Not run on hardware.
#
# Their virtual functions keep the kernel's driver mlx5_core. Set "isRdma": true in the pool of the
# device plugin, so that the container gets its files in /dev/infiniband.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - ../sriov

patches:
  - target: { kind: StatefulSet }
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/securityContext/capabilities/add/-
        value: NET_RAW
      # The driver registers a virtual function's addresses with the kernel.
      - op: add
        path: /spec/template/spec/containers/0/securityContext/capabilities/add/-
        value: NET_ADMIN

configMapGenerator:
  - name: rpcnet-worker
    namespace: rpcnet
    behavior: replace
    files: [node.yaml=config/worker.yaml]
