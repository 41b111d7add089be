/* examples/chat.c: a stream with items both ways. Each guest's items go to all other guests. */
#include <rpcnet/app.h>

#include <stdio.h>

struct guest {
  struct rpcnet_call *call;
  struct guest *next;
  int number;
};
static struct guest *guests;

/* A guest who reads too slowly misses something (RPCNET_AGAIN); the others do not wait. */
static void tell_others(const struct guest *from, const char *text, size_t len) {
  for (struct guest *g = guests; g != NULL; g = g->next) {
    if (g != from)
      (void)rpcnet_call_send(g->call, text, len);
  }
}

static void come(struct rpcnet_call *c) {
  static int count;
  struct guest *g = rpcnet_call_alloc(c, sizeof(*g));
  if (g == NULL) {
    rpcnet_call_error(c, "no memory");
    return;
  }
  *g = (struct guest){ .call = c, .next = guests, .number = ++count };
  guests = g;
  rpcnet_call_set_state(c, g);
}

static int speak(struct rpcnet_call *c, const void *words, size_t len) {
  const struct guest *g = rpcnet_call_state(c);
  char text[512];
  const int n = snprintf(text, sizeof(text), "guest %d: %.*s", g->number,
                         (int)(len < 400 ? len : 400), (const char *)words);
  tell_others(g, text, (size_t)n);
  return RPCNET_OK;
}

/* Ends the call. That also frees the guest, whose memory belongs to the call. */
static void leave(struct rpcnet_call *c) {
  struct guest **at = &guests;
  while (*at != rpcnet_call_state(c))
    at = &(*at)->next;
  *at = (*at)->next;
  rpcnet_call_end(c);
}

int main(void) {
  static const struct rpcnet_stream_events chat = { RPCNET_SIZE(chat), .open = come, .item = speak,
                                                    .end = leave, .cancel = leave };
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  rpcnet_app_stream(app, "chat", &chat);
  return rpcnet_app_run(app);
}
