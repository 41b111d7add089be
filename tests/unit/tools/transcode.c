/* tests/unit/tools/transcode.c: for test_compatible.py. Each job on stdin has three lines: the
 * description of a writer, that of a reader, and a request in JSON. Encodes the request as the
 * writer, and decodes it as the reader. Prints what the reader has got as JSON, or "!". */
#include <stdlib.h>

#include "codec/block.h"
#include "codec/description.h"

static void job(char *const lines[3]) {
  struct rpcnet_why why;
  struct rn_encoded sent, shown;
  struct rn_description *writer = rn_description_new(lines[0], strlen(lines[0]), 0, &why);
  struct rn_description *reader = rn_description_new(lines[1], strlen(lines[1]), 0, &why);
  void *value = writer != NULL && reader != NULL
                    ? rpcnet_decode(&rpcnet_json, writer->request, lines[2], strlen(lines[2]), &why)
                    : NULL;
  if (value == NULL || !rn_encoded_init(&sent, writer->codec, writer->request, value, &why)) {
    (void)fprintf(stderr, "%s: %s\n", lines[2], why.text);
    exit(1);
  }
  void *got = rpcnet_decode(reader->codec, reader->request, sent.data, sent.len, NULL);
  if (got != NULL && rn_encoded_init(&shown, &rpcnet_json, reader->request, got, NULL)) {
    printf("%.*s\n", (int)shown.len, (const char *)shown.data);
    rn_encoded_fini(&shown);
  } else {
    puts("!");
  }
  free(got);
  free(value);
  rn_encoded_fini(&sent);
  rn_description_free(writer);
  rn_description_free(reader);
}

int main(void) {
  char *lines[3] = { NULL };
  size_t caps[3] = { 0 };
  for (size_t i = 0; getline(&lines[i], &caps[i], stdin) > 0; i = (i + 1) % 3)
    if (i == 2)
      job(lines);
  for (size_t i = 0; i < 3; i++)
    free(lines[i]);
  return 0;
}
