/* examples/tokens.c: a model answers a prompt token by token. It computes in threads of its own,
 * and sends from there. */
#include <rpcnet/app.h>

#include <pthread.h>
#include <semaphore.h>
#include <string.h>
#include <unistd.h>

struct job {
  struct rpcnet_call *call;
  const char *prompt;
  size_t len;
  sem_t go_on; /* the caller can read again, or has gone */
};

/* Stands for a model: its tokens are the words of the prompt. */
static size_t next_token(const struct job *j, size_t at) {
  usleep(1000);
  const char *blank = memchr(j->prompt + at, ' ', j->len - at);
  return blank != NULL ? (size_t)(blank - j->prompt) + 1 : j->len;
}

static void *generate(void *arg) {
  struct job *j = arg;
  int status = RPCNET_OK;
  for (size_t at = 0, end; at < j->len && status != RPCNET_CLOSED; at = end) {
    end = next_token(j, at);
    while ((status = rpcnet_call_send(j->call, j->prompt + at, end - at)) == RPCNET_AGAIN)
      sem_wait(&j->go_on);
  }
  rpcnet_call_end(j->call); /* this also frees j */
  return NULL;
}

static int start(struct rpcnet_call *c, const void *prompt, size_t len) {
  pthread_t thread;
  struct job *j = rpcnet_call_state(c) == NULL ? rpcnet_call_alloc(c, sizeof(*j)) : NULL;
  if (j == NULL)
    return RPCNET_OK; /* one prompt per call */
  *j = (struct job){ .call = c, .prompt = rpcnet_call_keep(c, prompt, len), .len = len };
  sem_init(&j->go_on, 0, 0);
  rpcnet_call_set_state(c, j);
  if (j->prompt == NULL || pthread_create(&thread, NULL, generate, j) != 0)
    rpcnet_call_error(c, "busy");
  else
    pthread_detach(thread);
  return RPCNET_OK;
}

/* Wakes the model's thread, which finds out by itself what has changed. */
static void go_on(struct rpcnet_call *c) {
  struct job *j = rpcnet_call_state(c);
  if (j != NULL)
    sem_post(&j->go_on);
  else
    rpcnet_call_end(c); /* the call never had a prompt */
}

int main(void) {
  static const struct rpcnet_stream_events events = { RPCNET_SIZE(events), .item = start,
                                                      .end = go_on, .writable = go_on,
                                                      .cancel = go_on };
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  rpcnet_app_stream(app, "generate", &events);
  return rpcnet_app_run(app);
}
