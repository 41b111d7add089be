/* lib/util/routes.h: which of several patterns fits a method best: for the routes of a director
 * (cluster/balance/routes.h) and the rules of who may call what (rpc/access.h). */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RN_ROUTES_MAX     64u
#define RN_ROUTE_TEXT_MAX 127u
#define RN_ROUTE_NONE     UINT32_MAX

/* All zeros: no patterns. */
struct rn_routes {
  uint32_t count;
  uint8_t by_length[RN_ROUTES_MAX]; /* indices, the most specific pattern first */
  struct rn_route_pattern {
    const char *text; /* "A.b": that method; "A.*": those that begin with "A."; "*": all */
    uint32_t len;     /* 1..RN_ROUTE_TEXT_MAX */
  } of[RN_ROUTES_MAX];
};

/* Adds a pattern as the last one. text is NUL-terminated, stays the caller's, and must stay valid
 * as long as the table is used. RN_OK; RN_ERR_LIMIT; RN_ERR_EXIST: the table has it already;
 * RN_ERR_INVAL: empty, too long, or a "*" that is not at its end. */
int rn_routes_add(struct rn_routes *t, const char *text);

/* Whether a method matches one pattern of a table. */
bool rn_route_fits(const struct rn_route_pattern *p, const char *method, size_t len);

/* The index of the pattern for a method; RN_ROUTE_NONE: there is none. The longest pattern that
 * matches wins; the exact method wins over all with a "*". */
uint32_t rn_routes_match(const struct rn_routes *t, const char *method, size_t len);

/* Checks the patterns and their order. RN_OK or RN_ERR_STATE. */
int rn_routes_check(const struct rn_routes *t);
