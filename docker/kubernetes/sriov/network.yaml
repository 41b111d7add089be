apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata:
  name: rpcnet
  annotations:
    k8s.v1.cni.cncf.io/resourceName: example.org/rpcnet
spec:
  config: '{ "cniVersion": "1.0.0", "name": "rpcnet", "type": "sriov" }' # and "vlan", if you have one
