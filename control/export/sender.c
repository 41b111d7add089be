/* control/export/sender.c */
#include "control/export/sender.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <curl/curl.h>

#include "sys/clock.h"

#define GATHER_NS    (200 * RN_NS_PER_MS) /* from a batch's first span until it is posted */
#define ENOUGH_BYTES (512u << 10)         /* a batch of this size waits no longer */
#define PAUSE_S_MAX  30                   /* of the collector's Retry-After */
#define IDLE_MS      1000
#define ENDING_MS    20

struct batch {
  uint8_t head[RN_OTLP_HEAD_MAX]; /* the request's head ends where the spans begin */
  uint8_t spans[RN_SENDER_BATCH_BYTES];
  size_t bytes;
  uint64_t count;
  uint64_t due_ns; /* when it is posted next */
  uint32_t tries;
};

struct rn_sender {
  struct rn_otlp_resource resource;
  CURLU *url;
  CURL *request;
  CURLM *multi;
  struct curl_slist *headers;
  bool posting; /* the request is in multi */
  char error[CURL_ERROR_SIZE];
  uint8_t answer[1024]; /* the start of its body */
  size_t answer_bytes;
  struct rn_export_report report;
  struct batch *filling, *leaving;
  struct batch batches[2];
};

/* ---- libcurl ---- */

static size_t on_answer(char *bytes, size_t size, size_t count, void *arg) {
  struct rn_sender *s = arg;
  const size_t room = sizeof(s->answer) - s->answer_bytes, len = size * count;
  memcpy(s->answer + s->answer_bytes, bytes, len < room ? len : room);
  s->answer_bytes += len < room ? len : room;
  return len;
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

/* Spans go to the configured URL alone: by no proxy of the environment, and after no redirect. */
static bool set_options(struct rn_sender *s, const struct rn_sender_config *cfg) {
  CURL *r = s->request;
  const bool anchored =
      cfg->ca[0] == '\0' || (curl_easy_setopt(r, CURLOPT_CAINFO, cfg->ca) == CURLE_OK &&
                             curl_easy_setopt(r, CURLOPT_CAPATH, NULL) == CURLE_OK);
  return anchored && curl_easy_setopt(r, CURLOPT_CURLU, s->url) == CURLE_OK &&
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
  s->resource = cfg->resource;
  s->filling = &s->batches[0];
  s->leaving = &s->batches[1];
  s->url = curl_url();
  s->request = curl_easy_init();
  s->multi = curl_multi_init();
  s->headers = curl_slist_append(NULL, "Content-Type: application/x-protobuf");
  if (s->url == NULL || s->request == NULL || s->multi == NULL || s->headers == NULL ||
      curl_slist_append(s->headers, "Expect:") == NULL || !set_options(s, cfg))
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
  if (s->posting)
    curl_multi_remove_handle(s->multi, s->request);
  curl_easy_cleanup(s->request);
  curl_multi_cleanup(s->multi);
  curl_slist_free_all(s->headers);
  curl_url_cleanup(s->url);
  free(s);
}

/* ---- batches ---- */

void rn_sender_add(struct rn_sender *s, const struct rn_record_view *record) {
  struct batch *b = s->filling;
  if (sizeof(b->spans) - b->bytes < RN_OTLP_SPAN_MAX) {
    s->report.lost++;
    return;
  }
  b->bytes += rn_otlp_span(record, b->spans + b->bytes);
  if (b->count++ == 0)
    b->due_ns = rn_sys_now_ns() + GATHER_NS;
  if (b->bytes >= ENOUGH_BYTES)
    b->due_ns = 0;
}

static void finish_batch(struct rn_sender *s, uint64_t lost) {
  struct batch *b = s->leaving;
  lost = lost < b->count ? lost : b->count;
  s->report.lost += lost;
  s->report.exported += b->count - lost;
  b->bytes = b->count = b->tries = 0;
}

static void post(struct rn_sender *s) {
  struct batch *b = s->leaving;
  const size_t head_bytes = rn_otlp_head(&s->resource, b->bytes, b->head);
  uint8_t *body = (uint8_t *)b + offsetof(struct batch, spans) - head_bytes;
  memmove(body, b->head, head_bytes);
  s->answer_bytes = 0;
  s->error[0] = '\0';
  b->tries++;
  s->posting = curl_easy_setopt(s->request, CURLOPT_POSTFIELDS, body) == CURLE_OK &&
               curl_easy_setopt(s->request, CURLOPT_POSTFIELDSIZE, (long)(head_bytes + b->bytes)) ==
                   CURLE_OK &&
               curl_multi_add_handle(s->multi, s->request) == CURLM_OK;
  if (!s->posting)
    finish_batch(s, b->count);
}

static void on_accepted(struct rn_sender *s) {
  const uint64_t rejected = rn_otlp_rejected(s->answer, s->answer_bytes);
  s->report.why[0] = '\0';
  if (rejected > 0)
    snprintf(s->report.why, sizeof(s->report.why), "it rejects some spans");
  finish_batch(s, rejected);
}

static void on_failed(struct rn_sender *s, CURLcode result, long status) {
  struct batch *b = s->leaving;
  curl_off_t pause_s = 0;
  s->report.failed++;
  if (result != CURLE_OK)
    snprintf(s->report.why, sizeof(s->report.why), "%.200s",
             s->error[0] != '\0' ? s->error : curl_easy_strerror(result));
  else
    snprintf(s->report.why, sizeof(s->report.why), "it answers with the HTTP status %ld", status);
  const bool retryable = result != CURLE_OK || status == 429 || (status >= 502 && status <= 504);
  if (!retryable || b->tries == RN_SENDER_TRIES) {
    finish_batch(s, b->count);
    return;
  }
  (void)curl_easy_getinfo(s->request, CURLINFO_RETRY_AFTER, &pause_s);
  pause_s = pause_s <= 0 ? b->tries : pause_s < PAUSE_S_MAX ? pause_s : PAUSE_S_MAX;
  /* A random part keeps the nodes of a cluster from coming back all at once. */
  b->due_ns = rn_sys_now_ns() + (uint64_t)pause_s * RN_NS_PER_S + arc4random_uniform(GATHER_NS);
}

static void take_result(struct rn_sender *s) {
  int running = 0, left = 0;
  long status = 0;
  (void)curl_multi_perform(s->multi, &running);
  const CURLMsg *m = curl_multi_info_read(s->multi, &left);
  if (m == NULL || m->msg != CURLMSG_DONE)
    return;
  const CURLcode result = m->data.result;
  (void)curl_easy_getinfo(s->request, CURLINFO_RESPONSE_CODE, &status);
  (void)curl_multi_remove_handle(s->multi, s->request);
  s->posting = false;
  if (result == CURLE_OK && status / 100 == 2)
    on_accepted(s);
  else
    on_failed(s, result, status);
}

/* Posts the next batch if it is due. Returns how long to wait at most. */
static int post_if_due(struct rn_sender *s, bool ending) {
  struct batch *next = s->leaving->count > 0 ? s->leaving : s->filling;
  const uint64_t now_ns = rn_sys_now_ns();
  if (s->posting || next->count == 0)
    return IDLE_MS;
  if (!ending && now_ns < next->due_ns)
    return (int)((next->due_ns - now_ns) / RN_NS_PER_MS) + 1;
  if (next == s->filling) {
    s->filling = s->leaving;
    s->leaving = next;
  }
  post(s);
  return 0;
}

bool rn_sender_work(struct rn_sender *s, int fd) {
  struct curl_waitfd channel = { .fd = fd, .events = CURL_WAIT_POLLIN };
  const int wait_ms = post_if_due(s, fd < 0);
  (void)curl_multi_poll(s->multi, &channel, fd >= 0, fd >= 0 ? wait_ms : ENDING_MS, NULL);
  take_result(s);
  return s->filling->count + s->leaving->count > 0;
}

const struct rn_export_report *rn_sender_report(const struct rn_sender *s) { return &s->report; }
