/* control/export/sender.c */
#include "control/export/sender.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <curl/curl.h>

#include "control/export/answer.h"
#include "control/export/span_queue.h"
#include "control/config/otel_env.h"
#include "sys/ca_file.h"
#include "sys/clock.h"
#include "sys/log.h"

#define GATHER_NS    (200 * RN_NS_PER_MS) /* from a request's first span until it is posted */
#define PAUSE_NS_MIN (250 * RN_NS_PER_MS) /* after a failure; it doubles with each further one */
#define PAUSE_NS_MAX (4 * RN_NS_PER_S)
#define PAUSE_S_MAX  60                 /* of the collector's Retry-After */
#define SMALLER_NS   (60 * RN_NS_PER_S) /* for which requests stay smaller */
#define MODEST_BYTES (32u << 10)        /* a request that is unlikely to fail for its size */
#define IDLE_MS      1000
#define ENDING_MS    20

static_assert(RN_OTLP_SPAN_MAX <= RN_SENDER_REQUEST_BYTES, "any span fits a request");

struct rn_sender {
  CURLU *url;
  CURL *request;
  CURLM *multi;
  struct curl_slist *headers;
  char error[CURL_ERROR_SIZE];
  struct rn_export_report report;

  uint64_t due_ns;              /* when the spans in the queue have been gathered long enough */
  uint64_t failed_ns, again_ns; /* when the last request failed, and when its pause ends */
  uint64_t pause_ns;            /* the last one of our own choice; 0: the last request has ended */
  size_t smaller_bytes;         /* the limit of a request, until smaller_until_ns */
  uint64_t smaller_until_ns;

  /* The request in multi. Its spans are the oldest of the queue, unless these were replaced. */
  uint64_t posted; /* spans; 0: there is no request */
  uint64_t replaced;
  size_t posted_bytes;
  size_t answer_bytes;
  bool answer_cut;

  size_t resource_bytes;
  uint8_t resource[RN_OTLP_RESOURCE_MAX];
  uint8_t span[RN_OTLP_SPAN_MAX];
  uint8_t body[RN_OTLP_HEAD_MAX + RN_SENDER_REQUEST_BYTES]; /* the head ends where spans begin */
  uint8_t answer[RN_OTLP_ANSWER_MAX];
  struct rn_span_queue queue;
};

/* ---- libcurl ---- */

/* Ends the transfer if the answer is too long. */
static size_t on_answer(char *bytes, size_t size, size_t count, void *arg) {
  struct rn_sender *s = arg;
  const size_t len = size * count;
  s->answer_cut = len > sizeof(s->answer) - s->answer_bytes;
  if (s->answer_cut)
    return 0;
  memcpy(s->answer + s->answer_bytes, bytes, len);
  s->answer_bytes += len;
  return len;
}

/* A token of RFC 9110, but none of the fields that describe our body. */
static bool may_be_header(const char *name) {
  static const char token[] = "!#$%&'*+-.^_`|~0123456789"
                              "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
  return name[strspn(name, token)] == '\0' && strcasecmp(name, "Transfer-Encoding") != 0 &&
         strncasecmp(name, "Content-", strlen("Content-")) != 0;
}

/* Headers hold tokens, so the warning quotes nothing. False: out of memory. */
static bool add_headers(struct curl_slist *headers, const char *list) {
  struct rn_otel_pair pair;
  char line[sizeof(pair.key) + sizeof(pair.value) + 2];
  for (uint32_t nth = 1; rn_otel_next_pair(&list, &pair); nth++) {
    if (!pair.valid || !may_be_header(pair.key)) {
      rn_warn("entry %u of %s is left out: expected NAME=VALUE, with a name that HTTP allows and "
              "that does not describe the body",
              nth, RN_OTEL_EXPORTER("HEADERS"));
      continue;
    }
    /* For libcurl, "Name;" is an empty header. */
    snprintf(line, sizeof(line), "%s%s%s", pair.key, pair.value[0] != '\0' ? ": " : ";",
             pair.value);
    if (curl_slist_append(headers, line) == NULL)
      return false;
  }
  return true;
}

static const char *set_url(CURLU *url, const char *text) {
  char *path = NULL;
  CURLUcode err = curl_url_set(url, CURLUPART_URL, text, 0);
  if (err == CURLUE_OK)
    err = curl_url_get(url, CURLUPART_PATH, &path, 0);
  if (err == CURLUE_OK && strcmp(path, "/") == 0)
    err = curl_url_set(url, CURLUPART_PATH, "/v1/traces", 0);
  curl_free(path);
  return err == CURLUE_OK ? NULL : curl_url_strerror(err);
}

static bool set_anchors(CURL *r, const char *ca) {
  char *built_in = NULL;
  if (ca[0] != '\0')
    return curl_easy_setopt(r, CURLOPT_CAINFO, ca) == CURLE_OK &&
           curl_easy_setopt(r, CURLOPT_CAPATH, NULL) == CURLE_OK;
  (void)curl_easy_getinfo(r, CURLINFO_CAINFO, &built_in);
  const char *of_system = rn_sys_ca_file(built_in);
  return of_system == NULL || curl_easy_setopt(r, CURLOPT_CAINFO, of_system) == CURLE_OK;
}

/* Spans go to the configured URL alone: by no proxy of the environment, and after no redirect. */
static bool set_options(struct rn_sender *s, const struct rn_sender_config *cfg) {
  CURL *r = s->request;
  return set_anchors(r, cfg->ca) && curl_easy_setopt(r, CURLOPT_SSLCERT, cfg->cert) == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_SSLKEY, cfg->key) == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_CA_CACHE_TIMEOUT, 0L) == CURLE_OK && /* the file may change */
         curl_easy_setopt(r, CURLOPT_CURLU, s->url) == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_PROTOCOLS_STR, "http,https") == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_PROXY, "") == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_HTTPHEADER, s->headers) == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_USERAGENT, "rpcnet/" RN_VERSION) == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_TIMEOUT_MS, (long)cfg->timeout_ms) == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_QUICK_EXIT, 1L) == CURLE_OK && /* of a silent name server */
         curl_easy_setopt(r, CURLOPT_ERRORBUFFER, s->error) == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_WRITEFUNCTION, on_answer) == CURLE_OK &&
         curl_easy_setopt(r, CURLOPT_WRITEDATA, s) == CURLE_OK;
}

struct rn_sender *rn_sender_new(const struct rn_sender_config *cfg, const char **why) {
  struct rn_sender *s = calloc(1, sizeof(*s));
  *why = "libcurl cannot be set up";
  if (s == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
    goto fail;
  s->resource_bytes = rn_otlp_resource(&cfg->resource, s->resource);
  s->url = curl_url();
  s->request = curl_easy_init();
  s->multi = curl_multi_init();
  s->headers = curl_slist_append(NULL, "Content-Type: application/x-protobuf");
  if (s->url == NULL || s->request == NULL || s->multi == NULL || s->headers == NULL ||
      curl_slist_append(s->headers, "Expect:") == NULL || !add_headers(s->headers, cfg->headers) ||
      !set_options(s, cfg))
    goto fail;
  *why = set_url(s->url, cfg->url);
  if (*why == NULL)
    return s;
fail:
  rn_sender_free(s);
  return NULL;
}

void rn_sender_free(struct rn_sender *s) {
  if (s == NULL)
    return;
  if (s->posted > 0)
    curl_multi_remove_handle(s->multi, s->request);
  curl_easy_cleanup(s->request);
  curl_multi_cleanup(s->multi);
  curl_slist_free_all(s->headers);
  curl_url_cleanup(s->url);
  free(s);
}

/* ---- requests ---- */

void rn_sender_add(struct rn_sender *s, const struct rn_record_view *record) {
  const uint64_t in_request = s->posted - s->replaced;
  if (s->queue.count == in_request)
    s->due_ns = rn_sys_now_ns() + GATHER_NS;
  const uint64_t replaced = rn_span_queue_push(&s->queue, s->span, rn_otlp_span(record, s->span));
  const uint64_t may_arrive = replaced < in_request ? replaced : in_request;
  s->replaced += may_arrive;
  s->report.lost += replaced - may_arrive;
}

static size_t request_limit(const struct rn_sender *s, uint64_t now_ns) {
  return now_ns < s->smaller_until_ns ? s->smaller_bytes : RN_SENDER_REQUEST_BYTES;
}

static void make_requests_smaller(struct rn_sender *s) {
  s->smaller_bytes = s->posted_bytes / 2;
  s->smaller_until_ns = rn_sys_now_ns() + SMALLER_NS;
}

/* The collector has decided on the spans of the request. */
static void finish(struct rn_sender *s, uint64_t lost) {
  lost = lost < s->posted ? lost : s->posted;
  s->report.lost += lost;
  s->report.exported += s->posted - lost;
  rn_span_queue_drop(&s->queue, s->posted - s->replaced);
  s->posted = s->replaced = s->pause_ns = 0;
}

/* Its spans go into the next request, as far as the queue still has them. */
static void take_back(struct rn_sender *s) {
  s->report.lost += s->replaced;
  s->posted = s->replaced = s->due_ns = 0;
}

static void try_later(struct rn_sender *s) {
  curl_off_t asked_s = 0;
  (void)curl_easy_getinfo(s->request, CURLINFO_RETRY_AFTER, &asked_s);
  s->pause_ns = s->pause_ns == 0 ? PAUSE_NS_MIN : 2 * s->pause_ns;
  s->pause_ns = s->pause_ns < PAUSE_NS_MAX ? s->pause_ns : PAUSE_NS_MAX;
  asked_s = asked_s < PAUSE_S_MAX ? asked_s : PAUSE_S_MAX;
  s->failed_ns = rn_sys_now_ns();
  /* A random part keeps the nodes of a cluster from coming back all at once. */
  s->again_ns = s->failed_ns + (asked_s > 0 ? (uint64_t)asked_s * RN_NS_PER_S : s->pause_ns) +
                arc4random_uniform((uint32_t)(s->pause_ns / 4));
  take_back(s);
}

static void on_silence(struct rn_sender *s, CURLcode result) {
  s->report.failed++;
  snprintf(s->report.why, sizeof(s->report.why), "%.200s",
           s->error[0] != '\0' ? s->error : curl_easy_strerror(result));
  /* Some servers hang up on a request that is too large, and a slow link takes too long for it. */
  if (s->posted_bytes > MODEST_BYTES &&
      (result == CURLE_SEND_ERROR || result == CURLE_RECV_ERROR || result == CURLE_GOT_NOTHING ||
       result == CURLE_OPERATION_TIMEDOUT))
    make_requests_smaller(s);
  try_later(s);
}

static void on_verdict(struct rn_sender *s, const struct rn_otlp_verdict *v) {
  if (v->fate == RN_OTLP_TOO_LARGE && s->posted > 1) { /* no span is lost, so it is no failure */
    make_requests_smaller(s);
    take_back(s);
    return;
  }
  s->report.failed += v->fate != RN_OTLP_ACCEPTED;
  memcpy(s->report.why, v->why, sizeof(s->report.why));
  if (v->fate == RN_OTLP_LATER)
    try_later(s);
  else
    finish(s, v->fate == RN_OTLP_ACCEPTED ? v->rejected : s->posted);
}

static void post(struct rn_sender *s, size_t limit) {
  uint8_t *spans = s->body + RN_OTLP_HEAD_MAX;
  s->posted = rn_span_queue_peek(&s->queue, limit, spans, &s->posted_bytes);
  const size_t head_bytes = rn_otlp_head(s->resource, s->resource_bytes, s->posted_bytes, s->body);
  const uint8_t *body = memmove(spans - head_bytes, s->body, head_bytes);
  s->answer_bytes = 0;
  s->answer_cut = false;
  s->error[0] = '\0';
  if (curl_easy_setopt(s->request, CURLOPT_POSTFIELDS, body) != CURLE_OK ||
      curl_easy_setopt(s->request, CURLOPT_POSTFIELDSIZE, (long)(head_bytes + s->posted_bytes)) !=
          CURLE_OK ||
      curl_multi_add_handle(s->multi, s->request) != CURLM_OK)
    on_silence(s, CURLE_FAILED_INIT);
}

static void take_result(struct rn_sender *s) {
  int running = 0, left = 0;
  (void)curl_multi_perform(s->multi, &running);
  const CURLMsg *m = curl_multi_info_read(s->multi, &left);
  if (m == NULL || m->msg != CURLMSG_DONE)
    return;
  const CURLcode result = m->data.result;
  struct rn_otlp_answer a = { .body = s->answer, .len = s->answer_bytes, .cut = s->answer_cut };
  (void)curl_multi_remove_handle(s->multi, s->request);
  (void)curl_easy_getinfo(s->request, CURLINFO_RESPONSE_CODE, &a.status);
  (void)curl_easy_getinfo(s->request, CURLINFO_CONTENT_TYPE, &a.type);
  /* A refusal counts even if the server hangs up before the end of our request. */
  if (result != CURLE_OK && !a.cut && a.status < 300) {
    on_silence(s, result);
    return;
  }
  const struct rn_otlp_verdict v = rn_otlp_judge(&a);
  on_verdict(s, &v);
}

/* Posts the next request if it is due. Returns how long to wait at most. */
static int post_if_due(struct rn_sender *s, bool ending) {
  const uint64_t now_ns = rn_sys_now_ns();
  const size_t limit = request_limit(s, now_ns);
  if (s->posted > 0 || s->queue.count == 0)
    return IDLE_MS;
  uint64_t at_ns = ending ? s->failed_ns + PAUSE_NS_MIN : s->again_ns;
  if (!ending && s->queue.bytes < limit && s->due_ns > at_ns)
    at_ns = s->due_ns;
  if (now_ns < at_ns)
    return (int)((at_ns - now_ns) / RN_NS_PER_MS) + 1;
  post(s, limit);
  return 0;
}

bool rn_sender_work(struct rn_sender *s, int fd) {
  struct curl_waitfd channel = { .fd = fd, .events = CURL_WAIT_POLLIN };
  const int wait_ms = post_if_due(s, fd < 0);
  (void)curl_multi_poll(s->multi, &channel, fd >= 0, fd >= 0 ? wait_ms : ENDING_MS, NULL);
  take_result(s);
  return s->queue.count > 0;
}

const struct rn_export_report *rn_sender_report(const struct rn_sender *s) { return &s->report; }
