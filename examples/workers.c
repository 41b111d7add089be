/* Calls a method at every worker of a cluster, and prints what each of them says.
 *
 *   workers DIRECTORS METHOD TEXT [KEY=VALUE,...] */
#include <rpcnet/cluster.h>
#include <stdio.h>
#include <string.h>

int main(int argc, char **argv) {
  if (argc < 4)
    return fprintf(stderr, "usage: workers DIRECTORS METHOD TEXT [KEY=VALUE,...]\n"), 2;
  const struct rpcnet_choice choice = { RPCNET_SIZE(choice), .tags = argv[4] /* may be NULL */ };
  struct rpcnet_client *cl = rpcnet_cluster_open(argv[1], NULL, NULL);
  struct rpcnet_answer *all =
      rpcnet_cluster_call_all_workers(cl, &choice, argv[2], argv[3], strlen(argv[3]), 5000);
  for (size_t i = 0; i < all->count; i++) {
    const struct rpcnet_answer *a = all->each[i];
    printf("%s: %.*s\n", a->worker->id, (int)a->len, (const char *)a->data);
  }
  printf("%.*s\n", (int)all->len, (const char *)all->data); /* how many did, or what went wrong */
  const int failed = all->status != RPCNET_ANSWER_OK;
  rpcnet_answer_free(all);
  rpcnet_client_close(cl);
  return failed;
}
