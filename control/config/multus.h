/* control/config/multus.h: what Multus has given a pod on one of its networks.
 *
 * Multus writes the annotation k8s.v1.cni.cncf.io/network-status, and Kubernetes' downward API
 * shows it in a file. The file holds that annotation alone, or all annotations of the pod. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

/* Reads the file, and writes the value for query[0..len), "[NAMESPACE/]NETWORK[@INTERFACE]:FIELD",
 * to out. Any bytes are safe in both. False: out says what is wrong instead. */
bool rn_multus_value(const char *query, size_t len, char *out, size_t out_bytes);
