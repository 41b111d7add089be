/* Calls kv.rpc.rs.
 * usage: kv-client SERVER get KEY | put KEY VALUE [IF_VERSION] | scan PREFIX [LIMIT] */
#include <inttypes.h>
#include <string.h>

#include "kv/client.h"

#define TIMEOUT_MS    10000
#define SERVICE_ERROR "Stream error: "

/* Each of these returns the exit status. */

static int print_entry(const struct kv_entry *e) {
  printf("%.*s=%.*s v%" PRIu64 "\n", RPCNET_STR(e->key), RPCNET_STR(e->value), e->version);
  return 0;
}

static int print_error(const char *text) {
  const size_t front = strlen(SERVICE_ERROR);
  printf("error: %s\n", strncmp(text, SERVICE_ERROR, front) == 0 ? text + front : text);
  return 1;
}

static int get(struct rpcnet_client *cl, const char *key) {
  struct kv_get_answer *a = kv_get(cl, &(struct kv_get_request){ rpcnet_text(key) }, TIMEOUT_MS);
  if (a == NULL)
    return print_error("no memory");
  const int status = a->status == RPCNET_ANSWER_OK ? print_entry(&a->value) : print_error(a->error);
  free(a);
  return status;
}

static int put(struct rpcnet_client *cl, const char *key, const char *value, const char *version) {
  struct kv_put_request request = { .key = rpcnet_text(key), .value = rpcnet_text(value) };
  request.if_version.some = version != NULL;
  request.if_version.value = version != NULL ? strtoull(version, NULL, 10) : 0;
  struct kv_put_answer *a = kv_put(cl, &request, TIMEOUT_MS);
  if (a == NULL)
    return print_error("no memory");
  const int status = a->status == RPCNET_ANSWER_OK ? print_entry(&a->value) : print_error(a->error);
  free(a);
  return status;
}

static int print_item(const struct kv_scan_item *item) {
  if (item->tag == KV_SCAN_ITEM_OK)
    return print_entry(&item->ok);
  printf("error: ");
  kv_error_print(stdout, &item->err);
  return 1;
}

static int scan(struct rpcnet_client *cl, const char *prefix, const char *limit) {
  const struct kv_scan_request request = { rpcnet_text(prefix),
                                           limit != NULL ? (uint32_t)strtoul(limit, NULL, 10) : 0 };
  struct rpcnet_stream *s = kv_scan_open(cl, NULL, NULL);
  struct kv_scan_answer *a;
  int status = 0;
  kv_scan_write(s, &request, TIMEOUT_MS); /* if these two fail, the next item says why */
  rpcnet_stream_end(s);
  while ((a = kv_scan_next(s, TIMEOUT_MS)) != NULL && a->status == RPCNET_ANSWER_OK) {
    status |= print_item(&a->value);
    free(a);
  }
  if (a == NULL || a->status != RPCNET_ANSWER_END)
    status = print_error(a != NULL ? a->error : "no answer");
  free(a);
  rpcnet_stream_close(s);
  return status;
}

int main(int argc, char **argv) {
  const char *command = argc > 3 ? argv[2] : "";
  struct rpcnet_client *cl = rpcnet_client_open(argv[1], NULL);
  int status = 2;
  if (strcmp(command, "get") == 0)
    status = get(cl, argv[3]);
  else if (strcmp(command, "put") == 0 && argc > 4)
    status = put(cl, argv[3], argv[4], argv[5]);
  else if (strcmp(command, "scan") == 0)
    status = scan(cl, argv[3], argv[4]);
  else
    (void)fputs(
        "usage: kv-client SERVER get KEY | put KEY VALUE [IF_VERSION] | scan PREFIX [LIMIT]\n",
        stderr);
  rpcnet_client_close(cl);
  return status;
}
