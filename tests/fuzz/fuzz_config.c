/* Any bytes as a configuration. Either the configuration is valid and within its limits, or at
 * least one error says what is wrong. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "control/config/config.h"
#include "util/err.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/* line: that of the message before. */
static void check_message(const struct rn_config_error *e, uint32_t line) {
  RN_ASSERT(e->line >= line && e->text[0] != 0);
  RN_ASSERT(memchr(e->key, 0, sizeof(e->key)) != NULL &&
            memchr(e->text, 0, sizeof(e->text)) != NULL);
  for (const char *p = e->text; *p != 0; p++)
    RN_ASSERT(*p >= ' ' && *p <= '~');
}

static void check_errors(const struct rn_config_errors *errs) {
  const struct rn_config_warnings *w = rn_config_errors_warnings(errs);
  for (size_t i = 0; i < rn_config_errors_count(errs); i++)
    check_message(rn_config_errors_get(errs, i),
                  i > 0 ? rn_config_errors_get(errs, i - 1)->line : 0);
  for (size_t i = 0; i < w->count; i++)
    check_message(&w->list[i], i > 0 ? w->list[i - 1].line : 0);
}

/* Checks the properties that the users of a configuration rely on. */
static void check_config(const struct rn_config *c) {
  char why[256];
  RN_ASSERT(rn_config_check(c, why, sizeof(why)) == RN_OK); /* as the data plane checks it */
  RN_ASSERT(c->lcores.count >= 1 && c->lcores.count <= 64 && c->lcores.cores_count <= 64);
  RN_ASSERT(c->port.addresses_count <= 8 && c->rpc.methods_count <= 64);
  RN_ASSERT(c->port.mode != RN_CONFIG_MODE_OWNED || c->port.addresses_count > 0);
  RN_ASSERT(c->tls.cert[0] != 0 && c->tls.key[0] != 0 && strcmp(c->tls.cert, c->tls.key) != 0);
  RN_ASSERT(c->limits.half_open >= 1 && c->limits.half_open <= c->limits.connections);
  RN_ASSERT(c->limits.signing_queue >= 1 && c->limits.signing_queue <= c->limits.half_open);
  RN_ASSERT(c->rpc.max_request_bytes <= c->limits.request_buffer);
  for (uint32_t i = 0; i < c->rpc.methods_count; i++)
    RN_ASSERT(c->rpc.methods[i].name[0] != 0);
  RN_ASSERT(c->cluster.seeds_count <= 16 && c->cluster.peers_count <= 64);
  for (uint32_t i = 0; i < c->cluster.seeds_count; i++)
    RN_ASSERT((c->cluster.seeds[i].addr.family != 0) != (c->cluster.seeds[i].name[0] != 0) &&
              c->cluster.seeds[i].addr.port != 0);
  RN_ASSERT(rn_tags_check(&c->cluster.tags) == RN_OK && c->cluster.tags.count <= 16);
  RN_ASSERT(c->cluster.probe_timeout_ns <= c->cluster.gossip_interval_ns);
  RN_ASSERT(rn_tags_check(&c->director.worker_tags) == RN_OK && c->director.routes_count <= 64);
  RN_ASSERT(c->cluster.enabled || (!c->director.enabled && c->director.routes_count == 0));
  for (uint32_t i = 0; i < c->director.routes_count; i++)
    RN_ASSERT(c->director.routes[i].method[0] != 0 &&
              rn_tags_check(&c->director.routes[i].tags) == RN_OK);
  char list[RN_CONFIG_NAMES_BYTES];
  RN_ASSERT(strlen(rn_config_cipher_text(c, list)) < sizeof(list) - 1);
  RN_ASSERT(strlen(rn_config_group_text(c, list)) < sizeof(list) - 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len) {
  static struct rn_config_errors *errs;
  static struct rn_config cfg, before;
  if (errs == NULL)
    errs = rn_config_errors_new();
  memset(&cfg, 0x5a, sizeof(cfg));
  memset(&before, 0x5a, sizeof(before));
  int err = rn_config_load_text("fuzz", (const char *)data, len, &cfg, errs);
  RN_ASSERT((err == RN_OK) == (rn_config_errors_count(errs) == 0));
  check_errors(errs);
  if (err == RN_OK)
    check_config(&cfg);
  else
    RN_ASSERT(memcmp(&cfg, &before, sizeof(cfg)) == 0);
  return 0;
}
