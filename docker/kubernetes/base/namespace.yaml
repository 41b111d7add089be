apiVersion: v1
kind: Namespace
metadata:
  name: rpcnet
  labels:
    # No container is privileged, but the level baseline does not allow the capability NET_RAW.
    pod-security.kubernetes.io/enforce: privileged
