/* tests/harness/transcript.h: the record of a simulation: a line for each datagram and event. Keeps
 * the last lines, and a digest of all. */
#pragma once
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#define TRANSCRIPT_KINDS 12 /* bytes of transcript_kinds' text */

struct transcript; /* opaque */

struct transcript *transcript_new(void);
void transcript_free(struct transcript *t);

/* A datagram from host `from` to host `to`; -1: no host has the address. kinds: its packets as they
 * were sent; len and the bytes: after damage. at_ns: when it arrives; 0: never. */
struct transcript_dgram {
  uint64_t now_ns, at_ns;
  int from, to;
  char verdict; /* enum verdict */
  char kinds[TRANSCRIPT_KINDS];
  uint32_t len;
};
void transcript_sent(struct transcript *t, const struct transcript_dgram *d, const uint8_t *bytes);

/* An event at a host. what: a string literal; id: the number of a stream or connection; value: an
 * amount. */
void transcript_event(struct transcript *t, uint64_t now_ns, int host, const char *what, int64_t id,
                      uint64_t value);

/* The packets of a datagram in order: I Initial, H Handshake, 0 0-RTT, R Retry, V Version
 * Negotiation, 1 1-RTT or stateless reset, ? unknown. */
void transcript_kinds(const uint8_t *bytes, size_t len, char out[TRANSCRIPT_KINDS]);

/* A digest of all lines so far, also of those no longer kept. Two runs of a seed must agree. */
uint64_t transcript_digest(const struct transcript *t);
uint64_t transcript_lines(const struct transcript *t);
/* The last lines, oldest first. */
void transcript_print(const struct transcript *t, FILE *f);
