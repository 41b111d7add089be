/* tests/system/scripted/caller.c: the caller that journal.py describes, in C. Each call has a
 * thread, and all share one blocking client. */
#include <malloc.h>
#include <pthread.h>
#include <stdbool.h>

#include <rpcnet/client.h>

#include "journal.h"

#define WAIT_MS 1000

struct order {
  char *words; /* those that are left of its line: at last the items */
  const char *id, *method;
  struct rpcnet_metadata metadata[3];
  struct rpcnet_call_options options;
  uint32_t gap_ms;
  bool holds, cancels;
  double began_s;
};

static struct rpcnet_client *client;

static const char *word(struct order *o) {
  const char *next = strsep(&o->words, " \n");
  return next != NULL ? next : "";
}

static uint32_t number(struct order *o) { return (uint32_t)strtoul(word(o), NULL, 10); }

static struct rpcnet_metadata entry(const char *key, const char *value) {
  return (struct rpcnet_metadata){ key, value, strlen(value) };
}

/* Returns the bytes of the next HEX*LENGTH, which the caller frees; NULL: there is none. */
static uint8_t *next_item(struct order *o, size_t *len) {
  const char *hex = word(o), *star = strchr(hex, '*');
  if (star == NULL)
    return NULL;
  const size_t period = (size_t)(star - hex) / 2;
  *len = strtoul(star + 1, NULL, 10);
  uint8_t *data = calloc(*len + period, 1);
  if (data == NULL || rpcnet_hex_get_(hex, data, period) == NULL)
    abort();
  for (size_t i = period; i < *len; i++)
    data[i] = data[i - period];
  return data;
}

static void report(const struct order *o, const struct rpcnet_answer *a) {
  const char *by = rpcnet_answer_metadata(a, "by", NULL);
  journal("outcome %s %s %s %.0f %s %.*s", o->id, rpcnet_code_name(a->code),
          a->may_have_run ? "maybe" : "no", 1000 * (seconds_of(CLOCK_MONOTONIC) - o->began_s),
          by != NULL ? by : "-", a->code == RPCNET_CODE_OK ? 0 : (int)a->len,
          a->len > 0 ? (const char *)a->data : "");
}

static void on_answer(void *order, const struct rpcnet_answer *a) {
  const struct order *o = order;
  if (a->status == RPCNET_ANSWER_OK)
    journal_item(o->id, a->data, a->len);
  report(o, a);
}

static void call(struct order *o) {
  size_t len = 0;
  uint8_t *params = next_item(o, &len);
  if (o->cancels) {
    const uint64_t started =
        rpcnet_client_start_with(client, o->method, params, len, &o->options, on_answer, o);
    while (rpcnet_client_wait(client, started, POLL_MS) == RPCNET_AGAIN)
      if (is_told(o->id, "cancel"))
        (void)rpcnet_client_cancel(client, started);
  } else {
    struct rpcnet_answer *a = rpcnet_client_call_with(client, o->method, params, len, &o->options);
    on_answer(o, a);
    rpcnet_answer_free(a);
  }
  free(params);
}

/* Takes an item if one comes in time. False: the stream is over. */
static bool take(const struct order *o, struct rpcnet_stream *s, uint32_t wait_ms) {
  static const struct rpcnet_answer cancelled = { .code = RPCNET_CODE_CANCELLED,
                                                  .may_have_run = 1 };
  if (o->cancels && is_told(o->id, "cancel")) {
    report(o, &cancelled);
    return false;
  }
  struct rpcnet_answer *a = rpcnet_stream_next(s, wait_ms);
  const bool goes_on = a == NULL || (a->status == RPCNET_ANSWER_OK && !a->failed_item);
  if (!goes_on)
    report(o, a);
  else if (a != NULL)
    journal_item(o->id, a->data, a->len);
  rpcnet_answer_free(a);
  return goes_on;
}

static void stream(struct order *o) {
  struct rpcnet_stream *s = rpcnet_stream_open_with(client, o->method, &o->options, NULL, NULL);
  bool goes_on = true;
  size_t len;
  for (uint8_t *item; goes_on && (item = next_item(o, &len)) != NULL; free(item)) {
    int status = RPCNET_AGAIN;
    while (goes_on && (status = rpcnet_stream_send(s, item, len, POLL_MS)) == RPCNET_AGAIN)
      goes_on = take(o, s, 0);
    if (status == RPCNET_ERROR || status == RPCNET_TOOBIG) {
      report(o, &(struct rpcnet_answer){ .code = RPCNET_CODE_INVALID_ARGUMENT, .may_have_run = 1 });
      goes_on = false;
    }
    usleep(1000 * o->gap_ms);
  }
  if (goes_on && !o->holds)
    (void)rpcnet_stream_end(s);
  while (goes_on)
    goes_on = take(o, s, o->cancels ? POLL_MS : WAIT_MS);
  rpcnet_stream_close(s);
}

static void *obey(void *line) {
  struct order o = { .words = line, .began_s = seconds_of(CLOCK_MONOTONIC) };
  o.id = word(&o);
  o.method = word(&o);
  o.options = (struct rpcnet_call_options){ RPCNET_SIZE(o.options), .timeout_ms = number(&o),
                                            .metadata = o.metadata, .metadata_count = 3 };
  o.metadata[0] = entry("id", o.id);
  o.metadata[1] = entry("work", word(&o));
  o.metadata[2] = entry("then", word(&o));
  o.gap_ms = number(&o);
  o.holds = number(&o) != 0;
  o.cancels = number(&o) != 0;
  if (strstr(o.method, ".again") != NULL)
    (void)rpcnet_client_idempotent(client, o.method);
  (strstr(o.method, ".stream") != NULL ? stream : call)(&o);
  free(line);
  return NULL;
}

int main(int argc, char **argv) {
  if (argc != 2 && argc != 4)
    return 2;
  /* Tests judge the library's memory, so this program keeps none of its own payloads. */
  mallopt(M_MMAP_THRESHOLD, 64 << 10);
  mallopt(M_ARENA_MAX, 1);
  const struct rpcnet_client_options options = { RPCNET_SIZE(options), .server_name = "localhost",
                                                 .cert = argv[2],
                                                 .key = argc == 4 ? argv[3] : NULL };
  client = rpcnet_client_open(argv[1], &options);
  char *line = NULL;
  for (size_t room = 0; getline(&line, &room, stdin) > 0; line = NULL, room = 0) {
    pthread_t thread;
    if (pthread_create(&thread, NULL, obey, line) != 0 || pthread_detach(thread) != 0)
      abort();
  }
  free(line);
  return 0;
}
