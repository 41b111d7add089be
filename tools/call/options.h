/* tools/call/options.h: the call that a command line of rpcnet-call describes. */
#pragma once
#include <argp.h>
#include <stdbool.h>
#include <stdint.h>

#include <rpcnet/client.h>

#include "tools/call/feeder.h"
#include "codec/typed.h"
#include "wire/schema.h"

#define ITEM_MAX ((size_t)1 << 20)

struct call {
  const char *server, *method;
  struct rpcnet_client_options options;
  struct rpcnet_call_options context; /* without a timeout: a stream has none as a whole */
  struct rpcnet_metadata *metadata;
  struct rpcnet_trace trace;
  bool is_verbose;
  bool explains; /* errors say all that is known. Else they are as scripts may expect them */
  struct rn_source *texts;     /* the parameters, or items */
  struct rn_message *messages; /* with --json: the texts in the method's codec */
  uint32_t text_count, next_text;
  bool is_stream, is_raw, keeps_empty, lists, describes, is_json;
  const char *definition, *codec;
  struct rn_typed typed; /* with --json */
  uint64_t line_count;   /* of stdin, sent so far */
  uint32_t timeout_ms;   /* 0: not given */
  uint32_t still_ms;     /* time of waiting since an item came or went */
  int bell;              /* eventfd: the stream has news */
  char input[ITEM_MAX];  /* bytes of stdin; those from input_at on have not been sent yet */
  size_t input_at, input_bytes;
  struct rn_schema_retry retry;
  uint64_t begun_ns; /* of the first attempt */
  bool cannot_retry; /* an item has come, or the start of stdin is gone */
  bool retries;      /* a worker has refused the schema, so the call begins again */
  bool input_over;
  bool blocked;      /* flow control allows no more items yet */
  bool needs_advice; /* an answer suggests that --json or --stream is wrong */
  bool done;
  int status;
};

/* Its input is a struct call whose `texts` and `metadata` have room for all arguments. */
extern const struct argp rn_call_argp;
