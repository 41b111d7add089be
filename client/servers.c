/* client/servers.c */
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
  if (rn_directors_has_spare(s))
    return "";
  if (!rn_directors_has_others(s))
    return alone[s->alone];
  return s->spare.trouble[0] != '\0' ? s->spare.trouble
                                     : "no other server has taken the client yet";
}

static void show(const struct rn_directors *s, struct rpcnet_servers *out) {
  const struct rn_dialler *d = s->used.dialler;
  *out = (struct rpcnet_servers){ .listed = s->listed.count, .moves = s->moves };
  if (d->conn != NULL)
    (void)rn_addr_text(&d->used.addr, out->server);
  if (rn_directors_has_spare(s))
    (void)rn_addr_text(&s->spare.used.addr, out->spare);
  (void)snprintf(out->no_spare, sizeof(out->no_spare), "%.*s", (int)sizeof(out->no_spare) - 1,
                 why_no_spare(s));
}

void rn_servers_look(struct rpcnet_client *cl) {
  const struct rn_directors *s = &cl->directors;
  const struct rn_servers_seen now = { .connections = cl->server.dialler.connections,
                                       .spare_connections = s->spared.connection,
                                       .state = cl->server.dialler.state,
                                       .spare_state = s->spare.state,
                                       .spare_standing = s->spared.is,
                                       .listed = s->listed.count,
                                       .alone = s->alone,
                                       .has_looked = 1 };
  if (memcmp(&now, &cl->servers.seen, sizeof(now)) == 0)
    return;
  cl->servers.seen = now;
  pthread_mutex_lock(&cl->lock);
  show(s, &cl->servers.shown);
  pthread_mutex_unlock(&cl->lock);
}

const char *rn_servers_excuse(const struct rpcnet_client *cl, char *out) {
  const struct rn_directors *s = &cl->directors;
  if (cl->server.dialler.state == RN_DIALLER_READY || s->listed.count < 2 ||
      rn_directors_has_spare(s) || s->spare.trouble[0] == '\0')
    return "";
  (void)snprintf(out, RN_SERVERS_EXCUSE_BYTES, "; no other director could stand in: %.600s",
                 s->spare.trouble);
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
