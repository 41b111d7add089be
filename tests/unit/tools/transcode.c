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
  char *writer = NULL, *reader = NULL, *request = NULL;
  size_t writer_cap = 0, reader_cap = 0, request_cap = 0;
  while (getline(&writer, &writer_cap, stdin) > 0 && getline(&reader, &reader_cap, stdin) > 0 &&
         getline(&request, &request_cap, stdin) > 0)
    job((char *const[]){ writer, reader, request });
  free(writer);
  free(reader);
  free(request);
  return 0;
}
