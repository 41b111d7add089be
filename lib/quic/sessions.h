/* lib/quic/sessions.h: saves the session tickets and address tokens that an endpoint has from
 * servers, so that another process can resume. The bytes are as secret as a private key. Call these
 * on the endpoint's thread, between calls of quic.h. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include "quic/quic.h"

/* Returns how many bytes they take. buf has them if that is at most cap. */
size_t rn_quic_sessions_save(const struct rn_quic *q, uint8_t *buf, size_t cap);

/* Adds what rn_quic_sessions_save has written. Any bytes are safe. RN_OK; RN_ERR_INVAL: these are
 * no saved sessions; RN_ERR_STATE: they are of another version, or were made with other
 * certificates or trust anchors; RN_ERR_PROTO: they are damaged, and only the first ones were
 * added. */
int rn_quic_sessions_load(struct rn_quic *q, const uint8_t *buf, size_t len);
