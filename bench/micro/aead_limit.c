/* bench/micro/aead_limit.c: how much payload one core could move if it did nothing but AES-128-GCM.
 * It calls the cipher's functions that a node uses, on one datagram that stays in the cache. */
#include "bench/micro/rounds.h"
#include "quic/crypto/ciphers.h"

#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define PAYLOAD_BYTES 1400
#define SMALL_BYTES   64
#define HEADER_BYTES  20
#define BATCH         1000 /* datagrams between two readings of the clock */
#define BATCHES       60

/* Of the fastest batch: other work on the machine must not lower the limit. With mask_keys, the
 * time includes header protection. */
static double ns_per_datagram(struct rn_ciphers c, const struct rn_gcm_key *key,
                              const void *mask_keys, size_t bytes, bool encrypts) {
  _Alignas(64) uint8_t in[PAYLOAD_BYTES + RN_CIPHERS_TAG_BYTES] = { 0 }, out[sizeof(in)];
  const uint8_t nonce[16] = { 0 }, header[HEADER_BYTES] = { 0 };
  const struct rn_cipher_text t = { out, in, bytes, nonce, header, sizeof(header) };
  uint8_t mask[16];
  double least_ns = INFINITY;
  for (int batch = 0; batch < BATCHES; batch++) {
    const uint64_t start_ns = clock_ns();
    for (int i = 0; i < BATCH; i++) {
      if (encrypts)
        rn_gcm_encrypt(c, 0, key, &t);
      else
        (void)rn_gcm_decrypt(c, 0, key, &t);
      if (mask_keys != NULL) {
        rn_mask_aes(c, 0, mask_keys, out, mask);
        __asm__ volatile("" : : "r"(mask) : "memory");
      }
    }
    const double took_ns = (double)(clock_ns() - start_ns);
    least_ns = took_ns < least_ns ? took_ns : least_ns;
  }
  return least_ns / BATCH;
}

/* The mean of sending and receiving. */
static void print_packet(struct rn_ciphers c, const struct rn_gcm_key *key, const void *mask_keys,
                         const char *name, size_t bytes) {
  const double both_ns = ns_per_datagram(c, key, mask_keys, bytes, true) +
                         ns_per_datagram(c, key, mask_keys, bytes, false);
  printf(", \"%s_bytes\": %zu, \"%s_ns\": %.1f", name, bytes + HEADER_BYTES + RN_CIPHERS_TAG_BYTES,
         name, both_ns / 2);
}

int main(int argc, char **argv) {
  if (argc > 1) {
    puts("usage: aead_limit\n\n"
         "Prints as JSON the Gbit/s that AES-128-GCM alone allows on one core, in datagrams\n"
         "of 1,400 bytes: for receiving, and for an echo, which also encrypts each byte.\n"
         "It also prints the time for a small and a full packet, with header protection.\n\n"
         "example: taskset -c 0 build/release/bench/micro/aead_limit");
    return strcmp(argv[1], "--help") == 0 ? 0 : 2;
  }
  struct rn_ciphers c;
  if (!rn_ciphers_open(&c)) {
    (void)fputs("aead_limit: this processor lacks AES instructions\n", stderr);
    return 1;
  }
  const uint8_t secret[16] = { 1 };
  _Alignas(64) struct rn_gcm_key key;
  _Alignas(16) uint8_t mask_keys[15 * 16];
  rn_gcm_expand(c, 0, secret, &key);
  rn_mask_expand(c, 0, secret, mask_keys);
  const double encrypt_ns = ns_per_datagram(c, &key, NULL, PAYLOAD_BYTES, true);
  const double decrypt_ns = ns_per_datagram(c, &key, NULL, PAYLOAD_BYTES, false);
  printf("{\"receive_gbit_per_s\": %.2f, \"echo_gbit_per_s\": %.2f", 8 * PAYLOAD_BYTES / decrypt_ns,
         8 * PAYLOAD_BYTES / (decrypt_ns + encrypt_ns));
  print_packet(c, &key, mask_keys, "small_packet", SMALL_BYTES);
  print_packet(c, &key, mask_keys, "full_packet", PAYLOAD_BYTES);
  puts("}");
  rn_ciphers_close(c);
  return 0;
}
