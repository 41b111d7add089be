/* tests/interop/typed/peer.h: peer.rs in C, of the code that rpcnet-gen writes.
 *
 * usage: peer serve SCRIPT | peer call SCRIPT CERT ADDRESS
 *
 * typed.py includes the generated headers before this one, and defines
 *   METHODS(X)   X(wire name, function, request, response, error) for each unary method
 *   SERVE(app)   the calls of each NAME_serve */
#pragma once
#include <string.h>

static FILE *script;
static char *line[4]; /* method, request, "ok" or "err", answer */

static bool next_line(void) {
  static char *text;
  static size_t cap;
  if (getline(&text, &cap, script) <= 0)
    return false;
  char *rest = text;
  for (size_t i = 0; i < 4; i++)
    line[i] = strsep(&rest, "\t\n");
  return true;
}

static void *value(const struct rpcnet_type *type, const char *json) {
  struct rpcnet_why why;
  void *found = rpcnet_decode(&rpcnet_json, type, json, strlen(json), &why);
  if (found == NULL)
    exit(puts(why.text));
  return found;
}

/* ---- server ---- */

#define ANSWER(c, reply, response, fail, error)                                                    \
  do {                                                                                             \
    const bool ok = next_line() && strcmp(line[2], "ok") == 0;                                     \
    void *answer = value(ok ? &response##_type : &error##_type, line[3]);                          \
    (void)(ok ? reply(c, answer) : fail(c, answer));                                               \
    free(answer);                                                                                  \
  } while (0)

#define HANDLER(name, method, request, response, error)                                            \
  static void on_##method(struct rpcnet_call *c, const struct request *in) {                       \
    request##_print(stdout, in);                                                                   \
    ANSWER(c, method##_reply, response, method##_fail, error);                                     \
  }
METHODS(HANDLER)

static int on_generate(struct rpcnet_call *c, const struct inference_request *in) {
  inference_request_print(stdout, in);
  ANSWER(c, inference_generate_send, inference_response, inference_generate_send_error,
         inference_error);
  return RPCNET_OK;
}

static int serve(void) {
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  SERVE(app);
  inference_serve(app, &(struct inference_service){ .generate.item = on_generate });
  puts("listening");
  return rpcnet_app_run(app);
}

/* ---- client ---- */

#define CALL(name, method, request, response, error_type)                                          \
  if (strcmp(line[0], name) == 0) {                                                                \
    struct request *in = value(&request##_type, line[1]);                                          \
    struct method##_answer *a = method(cl, in, 10000);                                             \
    (void)(a->status == RPCNET_ANSWER_OK ? response##_print(stdout, &a->value) : puts(a->error));  \
    free(a);                                                                                       \
    free(in);                                                                                      \
  }

static void call_inference(struct rpcnet_client *cl) {
  struct rpcnet_stream *s = inference_generate_open(cl, NULL, NULL);
  do {
    struct inference_request *in = value(&inference_request_type, line[1]);
    inference_generate_write(s, in, 10000);
    free(in);
  } while (next_line());
  rpcnet_stream_end(s);
  struct inference_generate_answer *a;
  for (; (a = inference_generate_next(s, 10000)) != NULL && a->status == RPCNET_ANSWER_OK; free(a))
    inference_generate_item_print(stdout, &a->value);
  if (a == NULL || a->status != RPCNET_ANSWER_END)
    puts(a != NULL ? a->error : "the stream does not end");
  free(a);
  rpcnet_stream_close(s);
}

int main(int argc, char **argv) {
  setvbuf(stdout, NULL, _IOLBF, 0);
  script = fopen(argv[2], "r");
  if (argc == 3)
    return serve();
  const struct rpcnet_client_options o = { RPCNET_SIZE(o), .ca = argv[3],
                                           .server_name = "localhost" };
  struct rpcnet_client *cl = rpcnet_client_open(argv[4], &o);
  while (next_line() && strcmp(line[0], "Inference.generate") != 0) {
    METHODS(CALL)
  }
  call_inference(cl);
  rpcnet_client_close(cl);
  return 0;
}
