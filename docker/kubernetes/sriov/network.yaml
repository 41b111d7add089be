apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata:
  name: rpcnet
  annotations:
    k8s.v1.cni.cncf.io/resourceName: example.org/rpcnet
spec:
  # Add "vlan" if you have one. The addresses below range_start are for directors and routers.
  config: |
    {
      "cniVersion": "1.0.0", "name": "rpcnet", "type": "sriov",
      "ipam": { "type": "whereabouts", "range": "192.0.2.0/24", "range_start": "192.0.2.10" }
    }
