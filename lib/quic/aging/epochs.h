/* lib/quic/aging/epochs.h: the keys of the secret's epochs, for the files of lib/quic. */
#pragma once
#include "quic/packet/token.h"
#include "quic/quic.h"

/* epochs.c */
struct epochs;
size_t epochs_footprint(void);
/* The first epoch's keys are those of q->cid_cfg. RN_OK, RN_ERR_INVAL or RN_ERR_CRYPTO. */
int epochs_init(struct rn_quic *q, void *mem);
void epochs_wipe(struct rn_quic *q);
/* Like rn_cid_read, but tries every epoch that may have made the ID. With RN_CID_OURS, *conn is the
 * connection. It is NULL if there is none (any more), or if the ID is that of a Retry. */
enum rn_cid_verdict epochs_read(struct rn_quic *q, const uint8_t *cid, size_t len,
                                struct rn_cid *out, struct rn_quic_conn **conn);
void epochs_reset_token(const struct rn_quic *q, const uint8_t cid[RN_CID_BYTES], uint8_t out[16]);
/* The same for a connection ID of a node that is gone. False: it is no such ID. */
bool epochs_token_of_gone(const struct rn_quic *q, const uint8_t cid[RN_CID_BYTES],
                          uint8_t out[16]);
/* Puts the next serial number into the argument rnd of rn_cid_make. */
void epochs_serial(struct rn_quic *q, uint8_t rnd[6]);
/* The codec for a token with this first octet; NULL: its epoch is unknown or too old. */
const struct rn_token_codec *epochs_retry(const struct rn_quic *q, uint8_t octet);
const struct rn_token_codec *epochs_address(const struct rn_quic *q, uint8_t octet);
/* The codecs that make new tokens. */
const struct rn_token_codec *epochs_retry_now(const struct rn_quic *q);
const struct rn_token_codec *epochs_address_now(const struct rn_quic *q);
int epochs_check(const struct rn_quic *q);
/* The oldest epoch of the connection IDs that the peer has not retired. c is unpacked. */
uint32_t epochs_oldest_held(const struct rn_quic_conn *c);

/* renew.c */
#define RENEW_AGE 8u /* rotations after which a connection gets new connection IDs */
struct renewal {
  struct rn_timer timer; /* set while connections are left to look at */
  struct rn_quic *q;
  uint32_t hand, left; /* the next slot; how many are left */
};
void renew_init(struct renewal *r, struct rn_quic *q);
/* The current epoch has changed. */
void renew_begin(struct renewal *r);
