/* lib/quic/quirks/ids.h: the connection IDs of an unpacked connection. */
#pragma once
#include "quic/quic_priv.h"

/* Asks the peer to retire all our IDs. False: it has not obeyed the last request yet, or there is
 * no memory. */
bool ids_retire_all(struct rn_quic_conn *c);
/* Whether the peer still has an ID that this codec has made. */
bool ids_any_of(const struct rn_quic_conn *c, const struct rn_cid_codec *codec);
/* The path of the peer's ID in use; NULL: it is not validated. */
const ngtcp2_path *ids_validated_path(const struct rn_quic_conn *c);
