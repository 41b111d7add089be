/* control/host/check.c */
#include "control/host/check.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "sys/log.h"
#include "util/err.h"

const struct rn_check_entry rn_checks[RN_CHECK_COUNT] = {
#define RN_CHECK(name, help) { #name, &rn_check_##name },
#include "schema/checks.def"
};

const char *rn_verdict_word(enum rn_verdict verdict) {
  static const char *const words[] = { "fine", "note", "slow", "broken", "not known" };
  return words[verdict];
}

yyjson_mut_val *rn_finding_json(yyjson_mut_doc *doc, yyjson_mut_val *list,
                                const struct rn_finding *f) {
  yyjson_mut_val *o = yyjson_mut_arr_add_obj(doc, list);
  yyjson_mut_obj_add_str(doc, o, "name", f->name);
  if (f->card[0] != '\0')
    yyjson_mut_obj_add_str(doc, o, "card", f->card);
  yyjson_mut_obj_add_str(doc, o, "verdict", rn_verdict_word(f->verdict));
  yyjson_mut_obj_add_str(doc, o, "found", f->found);
  yyjson_mut_obj_add_str(doc, o, "wanted", f->wanted);
  yyjson_mut_obj_add_str(doc, o, "command", f->command);
  return o;
}

void rn_found(struct rn_finding *f, enum rn_verdict verdict, const char *found, ...) {
  va_list ap;
  va_start(ap, found);
  vsnprintf(f->found, sizeof(f->found), found, ap);
  va_end(ap);
  f->verdict = verdict;
}

void rn_found_more(struct rn_finding *f, const char *more, ...) {
  const size_t len = strlen(f->found);
  va_list ap;
  va_start(ap, more);
  vsnprintf(f->found + len, sizeof(f->found) - len, more, ap);
  va_end(ap);
}

void rn_wanted(struct rn_finding *f, const char *wanted, ...) {
  va_list ap;
  va_start(ap, wanted);
  vsnprintf(f->wanted, sizeof(f->wanted), wanted, ap);
  va_end(ap);
}

void rn_command(struct rn_finding *f, const char *command, ...) {
  va_list ap;
  va_start(ap, command);
  vsnprintf(f->command, sizeof(f->command), command, ap);
  va_end(ap);
}

bool rn_check_is_xdp(const struct rn_host *h) {
  return h->card.kind == RN_CARD_INTERFACE && h->cfg->port.driver == RN_CONFIG_DRIVER_af_xdp;
}

bool rn_check_is_card(const struct rn_host *h) {
  return h->card.kind == RN_CARD_VFIO || h->card.kind == RN_CARD_MLX5;
}

size_t rn_host_check(struct rn_host *h, struct rn_finding out[RN_CHECK_COUNT]) {
  size_t count = 0;
  rn_card_find(h);
  for (const struct rn_check_entry *e = rn_checks; e < rn_checks + RN_CHECK_COUNT; e++) {
    if (!e->check->applies(h))
      continue;
    out[count] = (struct rn_finding){ .name = e->name, .check = e->check };
    e->check->check(h, &out[count++]);
  }
  return count;
}

static bool is_repeated(const struct rn_finding *f, const struct rn_finding *earlier,
                        size_t count) {
  for (size_t i = 0; i < count && f->check->of_all_cards; i++) {
    if (earlier[i].check == f->check && strcmp(earlier[i].found, f->found) == 0)
      return true;
  }
  return false;
}

size_t rn_host_check_all(struct rn_host *h, struct rn_finding out[RN_FINDINGS_MAX]) {
  const struct rn_config_port *port = &h->cfg->port;
  struct rn_host one = *h;
  size_t count = 0;
  for (one.member = 0; one.member < rn_config_port_devices(port); one.member++) {
    const char *name = port->members_count > 0 ? port->members[one.member] : "";
    const size_t first = count, end = first + rn_host_check(&one, out + first);
    if (one.member == 0 || h->card.kind != RN_CARD_MISSING)
      h->card = one.card;
    if (name[0] != '\0' && one.card.pci[0] != '\0')
      name = one.card.pci;
    for (size_t i = first; i < end; i++) {
      snprintf(out[i].card, sizeof(out[i].card), "%.*s", (int)strcspn(name, ","), name);
      if (!is_repeated(&out[i], out, first))
        memmove(&out[count++], &out[i], sizeof(out[i]));
    }
  }
  return count;
}

static void log_finding(const struct rn_finding *f) {
  static const enum rn_log_level levels[] = { [RN_CHECK_FINE] = RN_LOG_DEBUG,
                                              [RN_CHECK_NOTE] = RN_LOG_INFO,
                                              [RN_CHECK_SLOW] = RN_LOG_WARN,
                                              [RN_CHECK_BROKEN] = RN_LOG_ERROR,
                                              [RN_CHECK_UNKNOWN] = RN_LOG_DEBUG };
  const char *command = f->by_init ? "rpcnetctl port init" : f->command;
  rn_log(levels[f->verdict], "port check %s%s%s: %s%s%s%s%s", f->name,
         f->card[0] != '\0' ? " of " : "", f->card, f->found,
         f->wanted[0] != '\0' ? "; wanted: " : "", f->wanted, command[0] != '\0' ? "; try: " : "",
         command);
}

int rn_host_allows(const struct rn_config *cfg, struct rn_card *card) {
  struct rn_host h = { .root = "", .ops = &rn_host_linux, .cfg = cfg, .is_node = true };
  struct rn_finding findings[RN_FINDINGS_MAX];
  const size_t count = rn_host_check_all(&h, findings);
  int err = RN_OK;
  for (const struct rn_finding *f = findings; f < findings + count; f++) {
    log_finding(f);
    if (f->verdict == RN_CHECK_BROKEN && err == RN_OK)
      err = f->check->privileges == NULL ? RN_ERR_CONFIG : RN_ERR_SYS;
  }
  /* An interface may still appear, but systemd repeats no start with a wrong configuration. */
  if (h.card.kind == RN_CARD_MISSING && getenv("NOTIFY_SOCKET") != NULL)
    err = RN_ERR_SYS;
  *card = h.card;
  return err;
}
