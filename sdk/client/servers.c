/* sdk/client/servers.c */
#include "client/servers.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "client/library.h"

static_assert(sizeof((struct rpcnet_servers){ 0 }.server) >= RN_ADDR_TEXT_BYTES, "an address fits");

static const char *why_no_spare(const struct rn_directors *s) {
  static const char *const alone[] = {
    [RN_ALONE_UNASKED] = "the server has not listed its directors yet",
    [RN_ALONE_NOT_ASKING] = "only one server is named, and the client does not ask for others: "
                            "see the option directors",
    [RN_ALONE_NO_LIST] = "the server lists no directors",
    [RN_ALONE_INDIRECT] = "the director was not dialled at its own address, so its list is not "
                          "used: see the option directors",
    [RN_ALONE_ONLY_ONE] = "the director lists no other one",
  };
  if (rn_failover_has_spare(&s->machine))
    return "";
  if (!rn_failover_has_others(&s->machine))
    return alone[s->machine.alone];
  const char *trouble = rn_directors_trouble(s);
  return trouble[0] != '\0' ? trouble : "no other server has taken the client yet";
}

static void show(const struct rn_directors *s, struct rpcnet_servers *out) {
  const struct rn_dialler *d = s->of[RN_USED];
  *out = (struct rpcnet_servers){ .listed = s->machine.listed, .moves = s->machine.moves };
  if (d->conn != NULL && s->machine.state != RN_FAILOVER_VETTING)
    (void)rn_addr_text(&d->used.addr, out->server);
  if (rn_failover_has_spare(&s->machine))
    (void)rn_addr_text(&s->spare.used.addr, out->spare);
  (void)snprintf(out->no_spare, sizeof(out->no_spare), "%.*s", (int)sizeof(out->no_spare) - 1,
                 why_no_spare(s));
}

void rn_servers_look(struct rpcnet_client *cl) {
  const struct rn_directors *s = &cl->directors;
  const struct rn_servers_seen now = { .steps = s->steps + 1,
                                       .serial = cl->server.dialler.serial,
                                       .state = cl->server.dialler.state };
  if (memcmp(&now, &cl->servers.seen, sizeof(now)) == 0)
    return;
  cl->servers.seen = now;
  pthread_mutex_lock(&cl->lock);
  show(s, &cl->servers.shown);
  pthread_mutex_unlock(&cl->lock);
}

const char *rn_servers_excuse(const struct rpcnet_client *cl, char *out) {
  const struct rn_directors *s = &cl->directors;
  const bool is_served = cl->server.dialler.state == RN_DIALLER_READY && !rn_directors_hold(s);
  if (is_served || s->machine.listed == 0 || !rn_failover_knows_others(&s->machine) ||
      rn_failover_has_spare(&s->machine) || rn_directors_trouble(s)[0] == '\0')
    return "";
  (void)snprintf(out, RN_SERVERS_EXCUSE_BYTES, "; no other director could stand in: %.600s",
                 rn_directors_trouble(s));
  return out;
}

int rpcnet_client_servers(struct rpcnet_client *cl, struct rpcnet_servers *out) {
  if (rn_library_refusal(cl, false) != NULL || out == NULL || out->size < sizeof(*out))
    return RPCNET_ERROR;
  const uint32_t size = out->size;
  pthread_mutex_lock(&cl->lock);
  *out = cl->servers.shown;
  pthread_mutex_unlock(&cl->lock);
  out->size = size;
  if (out->spare[0] == '\0' && out->no_spare[0] == '\0')
    (void)snprintf(out->no_spare, sizeof(out->no_spare), "the client has made no call yet");
  return RPCNET_OK;
}
