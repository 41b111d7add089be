/* gateway/health.c: health and metrics. The gateway is ready while its server is. It answers
 * grpc.health.v1 for all workers, by the server's list: a service that is not serving leaves it. */
#include <yyjson.h>

#include "gateway/exchange.h"

#define HEALTH_SERVICE "grpc.health.v1.Health"
#define WATCH_NS       RN_NS_PER_S
#define ASKS           4u    /* of services, about a name that has no methods */
#define NAME_TAG       0x0au /* field 1 of HealthCheckRequest */
#define STATUS_TAG     0x08u /* field 1 of HealthCheckResponse */
#define TEXT           "text/plain; charset=utf-8"

static void page(struct rn_gw_exchange *x, uint16_t status, const char *type, const char *body,
                 size_t len) {
  char list[128];
  struct rn_http_text headers = { .data = list, .cap = sizeof(list) };
  rn_http_put_header(&headers, "content-type", type);
  rn_http_put_header(&headers, "x-content-type-options", "nosniff");
  rn_gw_answer_page(x, status, (struct rn_http_bytes){ (const uint8_t *)list, headers.len },
                    (struct rn_http_bytes){ (const uint8_t *)body, len });
}

static void text_page(struct rn_gw_exchange *x, uint16_t status, const char *text) {
  page(x, status, TEXT, text, strlen(text));
}

static void ready_page(struct rn_gw_exchange *x) {
  if (!rn_gw_catalog_has_ready(x->loop, x->since_ns)) {
    rn_gw_exchange_await_catalog(x);
    return;
  }
  const char *trouble =
      rn_gw_drains(x->loop) ? "the gateway drains\n" : x->loop->catalog.ready.trouble;
  text_page(x, trouble != NULL ? 503 : 200, trouble != NULL ? trouble : "ready\n");
}

void rn_gw_health_page(struct rn_gw_exchange *x) {
  const struct rn_http_request *r = x->request;
  struct rn_http_text body = rn_gw_scratch(x->loop);
  x->is_deaf = true;
  if (r->verb != RN_HTTP_GET && r->verb != RN_HTTP_HEAD) {
    text_page(x, 405, "This port takes only GET. Calls go to the port of --listen.\n");
  } else if (strcmp(r->path, "/health/live") == 0) {
    text_page(x, 200, "live\n");
  } else if (strcmp(r->path, "/health/ready") == 0) {
    x->state = RN_GW_HEALTH;
  } else if (x->conn->on_loopback && !rn_gw_conn_knows_host(x->conn, r->host)) {
    rn_gw_count(x->loop, RN_GW_FOREIGN_HOST);
    text_page(x, 421, "Use an address or localhost as the Host, or give the name to --host.\n");
  } else if (strcmp(r->path, "/metrics") == 0) {
    rn_gw_metrics_put(x->loop->all_metrics, x->loop->options->threads + 1, &body);
    page(x, 200, "text/plain; version=0.0.4; charset=utf-8", body.data, body.len);
  } else {
    text_page(x, 404, "There are /metrics, /health/live and /health/ready.\n");
  }
}

/* ---- grpc.health.v1 ---- */

/* Writes a HealthCheckRequest to x->kept. Part of a name that is too long is as unknown as all. */
static void keep_name(struct rn_gw_exchange *x, struct rn_http_bytes name) {
  const size_t len = name.len < RN_HTTP_PATH_BYTES ? name.len : RN_HTTP_PATH_BYTES;
  const bool is_long = len >= 0x80;
  const uint8_t head[] = { NAME_TAG, (uint8_t)(is_long ? len | 0x80 : len), (uint8_t)(len >> 7) };
  if (len == 0)
    return;
  rn_gw_buffer_put(x->conn, &x->kept, head, is_long ? 3 : 2);
  rn_gw_buffer_put(x->conn, &x->kept, name.data, len);
}

static struct rn_http_bytes kept_request(const struct rn_gw_exchange *x) {
  return (struct rn_http_bytes){ rn_gw_buffer_data(&x->kept), x->kept.len };
}

void rn_gw_health_check(struct rn_gw_exchange *x, struct rn_http_bytes request) {
  struct rn_http_bytes name = { 0 };
  yyjson_doc *doc = NULL;
  if (x->form->codec == RN_HTTP_JSON) {
    doc = yyjson_read((const char *)request.data, request.len, 0);
    yyjson_val *v = yyjson_obj_get(yyjson_doc_get_root(doc), "service");
    if (yyjson_is_str(v))
      name = (struct rn_http_bytes){ (const uint8_t *)yyjson_get_str(v), yyjson_get_len(v) };
    x->request->fields_bytes = 0; /* services are asked in protobuf, whatever content-type said */
  } else {
    (void)rn_http_protobuf_next(&request, 1, &name);
  }
  keep_name(x, name);
  yyjson_doc_free(doc);
  rn_gw_buffer_clear(x->conn, &x->in);
  rn_gw_buffer_clear(x->conn, &x->decoded);
  rn_gw_upload_release(x, 0);
  x->awaited_ns = x->need = 0;
  x->state = RN_GW_HEALTH;
}

/* A watch ends with the gateway's drain, which it would otherwise hold up. */
static void tell(struct rn_gw_exchange *x, enum rn_gw_health status) {
  static const char *const json[] = { [RN_GW_SERVING] = "{\"status\":\"SERVING\"}",
                                      [RN_GW_NOT_SERVING] = "{\"status\":\"NOT_SERVING\"}",
                                      [RN_GW_SERVICE_UNKNOWN] =
                                          "{\"status\":\"SERVICE_UNKNOWN\"}" };
  const char protobuf[] = { STATUS_TAG, (char)status, '\0' };
  const char *text = x->form->codec == RN_HTTP_JSON ? json[status] : protobuf;
  const struct rpcnet_answer a = { .data = text, .len = strlen(text) };
  if (!x->streams && status == RN_GW_SERVICE_UNKNOWN)
    rn_gw_fail(x, RN_REASON_GATEWAY_NO_SERVICE);
  else if (!x->streams)
    rn_gw_answer_unary(x, &a);
  else if (status != x->health_told)
    rn_gw_answer_item(x, &a);
  if (x->state != RN_GW_OVER && rn_gw_drains(x->loop))
    rn_gw_answer_end(x, &a);
  x->health_told = status;
  x->health_heard = RN_GW_UNTOLD;
  x->health_asks = 0;
  x->fresh_ns = rn_gw_now(x->loop) + 1;
  x->resume_ns = x->fresh_ns + WATCH_NS;
}

void rn_gw_health_answer(struct rn_gw_exchange *x, const struct rpcnet_answer *a) {
  static const uint8_t serving[] = { STATUS_TAG, RN_GW_SERVING };
  const bool good = a->status == RPCNET_ANSWER_OK;
  if (good && a->len >= sizeof(serving) && memcmp(a->data, serving, sizeof(serving)) == 0)
    x->health_heard = RN_GW_SERVING;
  else if (a->code != RPCNET_CODE_NOT_FOUND && a->code != RPCNET_CODE_UNIMPLEMENTED)
    x->health_heard = RN_GW_NOT_SERVING;
  const bool is_last = x->health_heard == RN_GW_SERVING || a->code == RPCNET_CODE_DEADLINE_EXCEEDED;
  x->health_asks = is_last ? ASKS : x->health_asks + 1;
  x->state = RN_GW_HEALTH;
  rn_gw_exchange_wake(x);
}

static bool may_ask_services(const struct rn_gw_loop *l) {
  return rn_gw_catalog_service(l, HEALTH_SERVICE, strlen(HEALTH_SERVICE)) == RN_GW_PRESENT &&
         rn_routes_match(&l->options->policy.allow, RN_HTTP_HEALTH_METHOD,
                         strlen(RN_HTTP_HEALTH_METHOD)) != RN_ROUTE_NONE;
}

/* For a server that is ready. UNTOLD: a service has to be asked. */
static enum rn_gw_health status_of(const struct rn_gw_exchange *x) {
  const struct rn_gw_catalog *c = &x->loop->catalog;
  struct rn_http_bytes request = kept_request(x), name;
  if (request.data == NULL || !rn_http_protobuf_next(&request, 1, &name))
    return c->has_services || c->has_unlisted ? RN_GW_SERVING : RN_GW_NOT_SERVING;
  const enum rn_gw_presence found =
      rn_gw_catalog_service(x->loop, (const char *)name.data, name.len);
  if (found != RN_GW_UNLISTED)
    return found == RN_GW_PRESENT ? RN_GW_SERVING : RN_GW_NOT_SERVING;
  if (x->health_asks < ASKS && may_ask_services(x->loop))
    return RN_GW_UNTOLD;
  if (x->health_heard != RN_GW_UNTOLD)
    return x->health_heard;
  if (c->has_unlisted)
    return RN_GW_SERVING;
  return c->is_partial ? RN_GW_NOT_SERVING : RN_GW_SERVICE_UNKNOWN;
}

static void check(struct rn_gw_exchange *x) {
  struct rn_gw_loop *l = x->loop;
  const bool has_ready = rn_gw_catalog_has_ready(l, x->fresh_ns);
  const bool has_list = rn_gw_catalog_has_list(l, x->fresh_ns);
  const bool is_down = rn_gw_drains(l) || (has_ready ? l->catalog.ready.trouble != NULL
                                                     : has_list && l->catalog.is_unreached);
  if (!is_down && !(has_ready && has_list)) {
    rn_gw_exchange_await_catalog(x);
    return;
  }
  const enum rn_gw_health status = is_down ? RN_GW_NOT_SERVING : status_of(x);
  if (status != RN_GW_UNTOLD)
    tell(x, status);
  else
    rn_gw_exchange_call(x, RN_HTTP_HEALTH_METHOD, kept_request(x));
}

void rn_gw_health_run(struct rn_gw_exchange *x) {
  if (x->conn->monitors) {
    ready_page(x);
  } else if (rn_gw_now(x->loop) >= x->resume_ns) {
    x->resume_ns = 0;
    check(x);
  }
}
