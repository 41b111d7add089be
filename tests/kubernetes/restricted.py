"""The rules of the Pod Security level restricted, as of Kubernetes 1.32. Where the level allows some
values of a rare field, such as a few sysctls, this allows none."""
from collections.abc import Iterator
from typing import Any

VOLUMES = {"name", "configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "persistentVolumeClaim", "projected", "secret"}
OF_HOST = ("hostNetwork", "hostPID", "hostIPC")
UNSET = ("privileged", "procMount", "seLinuxOptions", "appArmorProfile", "sysctls", "windowsOptions")


def of_container(container: dict[str, Any], of_pod: dict[str, Any]) -> Iterator[str]:
    context = of_pod | container.get("securityContext", {})
    capabilities = context.get("capabilities", {})
    rules = {
        "runAsNonRoot": context.get("runAsNonRoot") is True and of_pod.get("runAsNonRoot") is not False,
        "runAsUser": 0 not in (context.get("runAsUser"), of_pod.get("runAsUser")),
        "allowPrivilegeEscalation": context.get("allowPrivilegeEscalation") is False,
        "seccompProfile": all(c.get("seccompProfile", {}).get("type") in ("RuntimeDefault", "Localhost") for c in (context, context | of_pod)),
        "capabilities": "ALL" in capabilities.get("drop", []) and set(capabilities.get("add", [])) <= {"NET_BIND_SERVICE"},
        "hostPort": not any(port.get("hostPort") for port in container.get("ports", [])),
        **{field: not context.get(field) for field in UNSET},
    }
    return (field for field, holds in rules.items() if not holds)


def violations(objects: list[dict[str, Any]]) -> set[str]:
    """The fields of these manifests that the level forbids, or that do not enforce it."""
    found = set()
    for one in objects:
        if one["kind"] == "Namespace" and one["metadata"]["labels"].get("pod-security.kubernetes.io/enforce") != "restricted":
            found.add("enforce")
        pod = one.get("spec", {}).get("template", {}).get("spec", {})
        found.update(field for field in OF_HOST if pod.get(field))
        found.update(kind for volume in pod.get("volumes", []) for kind in volume.keys() - VOLUMES)
        for container in pod.get("containers", []) + pod.get("initContainers", []):
            found.update(of_container(container, pod.get("securityContext", {})))
    return found
