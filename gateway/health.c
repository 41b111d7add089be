/* gateway/health.c: health and metrics. The gateway is ready while its server is. */
#include <yyjson.h>

#include "gateway/exchange.h"

#define READY_METHOD "ready"
#define READY_MS     3000u
#define TEXT         "text/plain; charset=utf-8"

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

static void ask_server(struct rn_gw_exchange *x) {
  const struct rpcnet_call_options options = { RPCNET_SIZE(options), .timeout_ms = READY_MS };
  x->is_health = true;
  rn_gw_exchange_call(x, READY_METHOD, (struct rn_http_bytes){ 0 }, &options);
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
    ask_server(x);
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

/* Whether the service that a HealthCheckRequest names is there. No name stands for the server. */
static bool has_service(const struct rn_gw_exchange *x, struct rn_http_bytes request) {
  struct rn_http_bytes name = { 0 };
  yyjson_doc *doc = NULL;
  if (x->form->codec == RN_HTTP_JSON) {
    doc = yyjson_read((const char *)request.data, request.len, 0);
    yyjson_val *v = yyjson_obj_get(yyjson_doc_get_root(doc), "service");
    if (yyjson_is_str(v))
      name = (struct rn_http_bytes){ (const uint8_t *)yyjson_get_str(v), yyjson_get_len(v) };
  } else {
    (void)rn_http_protobuf_next(&request, 1, &name);
  }
  const bool has =
      name.len == 0 || rn_gw_catalog_has_service(x->loop, (const char *)name.data, name.len);
  yyjson_doc_free(doc);
  return has;
}

void rn_gw_health_check(struct rn_gw_exchange *x, struct rn_http_bytes request) {
  const struct rn_gw_question *list = &x->loop->catalog.list;
  if (x->loop->catalog.is_unreached)
    rn_gw_health_answer(x, &(struct rpcnet_answer){ .status = RPCNET_ANSWER_UNREACHED });
  else if (list->answered_ns == 0 || list->trouble != NULL || has_service(x, request))
    ask_server(x);
  else
    rn_gw_fail(x, RN_REASON_GATEWAY_NO_SERVICE);
}

/* A server of the Rust crate has no such method. It is ready if it answers. */
static bool says_ready(const struct rpcnet_answer *a) {
  return a->status == RPCNET_ANSWER_OK
             ? a->len > 0 && *(const uint8_t *)a->data == 1
             : a->status == RPCNET_ANSWER_ERROR && a->code == RPCNET_CODE_UNIMPLEMENTED;
}

void rn_gw_health_answer(struct rn_gw_exchange *x, const struct rpcnet_answer *ready) {
  static const char *const responses[2][2] = {
    { "\x08\x02", "\x08\x01" }, { "{\"status\":\"NOT_SERVING\"}", "{\"status\":\"SERVING\"}" }
  };
  const bool serves = !x->loop->drains && says_ready(ready);
  if (!x->conn->monitors) {
    const char *response = responses[x->form->codec == RN_HTTP_JSON][serves];
    rn_gw_answer_unary(x, &(struct rpcnet_answer){ .data = response, .len = strlen(response) });
  } else if (serves || x->loop->drains || ready->status == RPCNET_ANSWER_OK) {
    text_page(x, serves ? 200 : 503,
              serves            ? "ready\n"
              : x->loop->drains ? "the gateway drains\n"
                                : "the server is not ready\n");
  } else {
    page(x, 503, TEXT, ready->data, ready->len);
  }
}
