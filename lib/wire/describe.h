/* lib/wire/describe.h: the names and the list of the method rpcnet.describe
 * (docs/reference/describe.md).
 *
 * The list has a line for each method: its kind, "typed" or "bytes", and its name.
 *
 *   unary typed Kv.get
 *   stream bytes echo_stream
 *   absent stream bytes render    its service has gone, and may come back
 *   route bytes Legacy.*          a route whose workers did not say what they have
 *   absent route bytes Legacy.*   follows that line if none of them has responded at all
 *   partial bytes *               some workers of the route list nothing
 *   absent partial bytes *        some have not responded, so methods may be missing */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#define RN_DESCRIBE_METHOD "rpcnet.describe"
/* A describer is a hidden method with this end: Kv.rpcnet.describe describes Kv.get. */
#define RN_DESCRIBER_SUFFIX "." RN_DESCRIBE_METHOD

/* The only item of the streaming method of that name, which ends when the methods change. */
#define RN_DESCRIBE_SETTLED "settled"

/* How the error begins if no list would have the method. */
#define RN_DESCRIBE_UNKNOWN "No description: there is no such method"

/* Behind a method's name, this asks what marks the method as idempotent. The results follow. */
#define RN_DESCRIBE_MARK "\nidempotent"
#define RN_MARK_SERVICE  "service"
#define RN_MARK_ROUTE    "route"
#define RN_MARK_NONE     "none"

#define RN_DESCRIBE_LINES_MAX 4096u
#define RN_DESCRIBE_BYTES_MAX (1u << 20) /* of the list */

enum rn_listed_kind {
  RN_LISTED_UNARY,
  RN_LISTED_STREAM,
  RN_LISTED_ROUTE,
  RN_LISTED_PARTIAL,
  RN_LISTED_KIND_COUNT
};

struct rn_listed {
  enum rn_listed_kind kind;
  bool typed;       /* its service has a describer */
  const char *name; /* not NUL-terminated */
  size_t name_bytes;
  bool absent; /* no service has it now; earlier releases skip such a line */
};

static inline bool rn_is_describer(const char *name, size_t len) {
  const size_t suffix = sizeof(RN_DESCRIBER_SUFFIX) - 1;
  return len > suffix && memcmp(name + len - suffix, RN_DESCRIBER_SUFFIX, suffix) == 0;
}

static inline bool rn_describe_says_unknown(const void *text, size_t len) {
  const size_t bytes = sizeof(RN_DESCRIBE_UNKNOWN) - 1;
  return len >= bytes && memcmp(text, RN_DESCRIBE_UNKNOWN, bytes) == 0;
}

/* The length of the parameters without RN_DESCRIBE_MARK, if they end with it. */
static inline size_t rn_describe_name_bytes(const char *params, size_t len) {
  const size_t suffix = sizeof(RN_DESCRIBE_MARK) - 1;
  return len > suffix && memcmp(params + len - suffix, RN_DESCRIBE_MARK, suffix) == 0 ? len - suffix
                                                                                      : len;
}

static inline bool rn_describe_says(const void *result, size_t len, const char *mark) {
  return len == strlen(mark) && memcmp(result, mark, len) == 0;
}

/* The start of the line, up to the name. */
const char *rn_listed_head(const struct rn_listed *m);

/* Reads the line at *pos of list[0..len), and moves *pos past it. Lines that it does not understand
 * are skipped: later versions may add kinds. So are lines whose name cannot be printed, or is too
 * long. Any bytes are safe. False: there are no more lines. */
bool rn_listed_next(const char *list, size_t len, size_t *pos, struct rn_listed *out);
