/* attach/server.c */
#include "attach/server.h"

#include <stdio.h>

#include "sys/resolve.h"
#include "sys/udp.h"
#include "util/err.h"

#define DIALS_PER_TICK 32u
#define YOUNG_TICKS    2u
#define LOOKUP_TICKS   (5u * RN_AT_TICKS_PER_S)
#define SUSPECT_PART   10u /* of --silence-timeout, after which the server gets no new calls */

void rn_at_server_init(struct rn_at_server *s, struct rn_at_options *options, int epoll) {
  s->options = options;
  s->epoll = epoll;
  rn_list_init(&s->channels);
  rn_at_probe_reset(&s->probe, options);
}

static uint32_t silent_most(const struct rn_at_server *s) {
  return (uint32_t)(s->options->silence_ns / 1000000 / RN_AT_TICK_MS);
}

static void set_down(struct rn_at_server *s, enum rn_at_verdict verdict, const char *why) {
  s->verdict = verdict;
  (void)snprintf(s->trouble, sizeof(s->trouble), "%s", why);
}

void rn_at_server_renew(struct rn_at_server *s) {
  rn_at_probe_reset(&s->probe, s->options);
  s->current = NULL;
  if (s->verdict == RN_AT_SERVING)
    s->verdict = RN_AT_UNKNOWN;
}

static bool has_streams(const struct rn_at_server *s) {
  for (const struct rn_list *n = s->channels.next; n != &s->channels; n = n->next) {
    if (!rn_list_empty(&RN_LIST_ENTRY(n, struct rn_at_channel, node)->streams))
      return true;
  }
  return false;
}

void rn_at_server_give_up(struct rn_at_server *s, const char *why) {
  set_down(s, RN_AT_DOWN, why);
  rn_at_server_renew(s);
  s->dial_trouble[0] = '\0';
  s->dials_left = s->address_idx = 0;
  if (!has_streams(s) || s->address_ticks >= LOOKUP_TICKS)
    s->address_count = 0;
}

/* A lookup blocks, so its result serves until the server is down. While calls run, it serves for at
 * least LOOKUP_TICKS. */
static bool look_up(struct rn_at_server *s) {
  const char *why = NULL;
  if (s->address_count > 0)
    return true;
  s->address_count = RN_AT_ADDRESSES_MOST;
  s->address_ticks = 0;
  if (rn_sys_resolve(&s->options->target, s->addresses, &s->address_count, &why) == RN_OK)
    return true;
  s->address_count = 0;
  rn_at_server_give_up(s, why);
  return false;
}

static void dial(struct rn_at_server *s) {
  const struct rn_at_options *o = s->options;
  struct sockaddr_storage ip;
  const struct sockaddr *to = (const struct sockaddr *)&o->unix_socket;
  socklen_t len = o->unix_bytes;
  if (len == 0) {
    if (!look_up(s))
      return;
    len = rn_socket_to_native(&s->addresses[s->address_idx], false, &ip);
    to = (const struct sockaddr *)&ip;
  }
  s->dials_left--;
  s->generation++;
  s->current = rn_at_channel_new(s->epoll, to, len);
  rn_list_push_back(&s->channels, &s->current->node);
}

/* A new connection may lead to a new version of the server. */
static void read_sets(struct rn_at_server *s) {
  s->sets_generation = s->generation;
  rn_at_options_read_again(s->options);
  if (s->options->has_sets)
    rn_at_methods_copy(&s->probe.methods, &s->options->methods);
}

static void judge(struct rn_at_server *s, struct rn_at_channel *ch) {
  const uint32_t suspect_ticks = 1 + silent_most(s) / SUSPECT_PART;
  if (ch->is_retired) {
    if (s->probe.verdict == RN_AT_UNKNOWN && ch->age_ticks < YOUNG_TICKS)
      rn_at_server_give_up(s, "it answers a new connection with GOAWAY");
    else
      rn_at_server_renew(s);
  } else if (ch->trouble[0] != '\0') {
    if (ch->is_greeted || s->dial_trouble[0] == '\0')
      memcpy(s->dial_trouble, ch->trouble, sizeof(s->dial_trouble));
    if (!ch->is_greeted && ++s->address_idx < s->address_count)
      rn_at_server_renew(s);
    else
      rn_at_server_give_up(s, s->dial_trouble);
  } else if (ch->silent_ticks > suspect_ticks) {
    set_down(s, RN_AT_DOWN, "it does not respond");
  } else {
    if (ch->is_greeted && s->sets_generation != s->generation)
      read_sets(s);
    rn_at_probe_step(&s->probe, ch);
    if (s->probe.verdict == RN_AT_SERVING)
      s->verdict = RN_AT_SERVING;
    else if (s->probe.verdict != RN_AT_UNKNOWN)
      set_down(s, s->probe.verdict, s->probe.trouble);
    else if (ch->age_ticks > suspect_ticks)
      set_down(s, RN_AT_DOWN, "it has not answered reflection or its first health check yet");
  }
}

void rn_at_server_step(struct rn_at_server *s) {
  if (s->current != NULL)
    judge(s, s->current);
  if (s->current == NULL && s->dials_left > 0)
    dial(s);
}

void rn_at_server_tick(struct rn_at_server *s) {
  s->dials_left = DIALS_PER_TICK;
  s->address_ticks += s->address_ticks < LOOKUP_TICKS;
  for (struct rn_list *n = s->channels.next; n != &s->channels; n = n->next)
    rn_at_channel_tick(RN_LIST_ENTRY(n, struct rn_at_channel, node), silent_most(s));
}

bool rn_at_server_flush(struct rn_at_server *s) {
  bool has_changed = false;
  for (struct rn_list *n = s->channels.next; n != &s->channels;) {
    struct rn_at_channel *ch = RN_LIST_ENTRY(n, struct rn_at_channel, node);
    n = n->next;
    has_changed |= rn_at_channel_flush(ch);
    if (ch != s->current && rn_list_empty(&ch->streams))
      rn_at_channel_free(ch);
  }
  return has_changed;
}
