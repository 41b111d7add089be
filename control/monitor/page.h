/* control/monitor/page.h: the status page, and the figures that its script asks for. The page is
 * one file, which the build makes from control/monitor/page. */
#pragma once
#include <stddef.h>

#include "control/node/node.h"

extern const unsigned char rn_page[]; /* HTML in UTF-8 */
extern const size_t rn_page_bytes;
extern const char rn_page_policy[]; /* its Content-Security-Policy */

/* The parts of `rpcnetctl status --json` that the page shows, and whether the node is a director.
 * They name no client. Returns *len bytes of JSON, which the caller must free(); NULL: out of
 * memory. On the event loop. */
char *rn_page_json(struct rn_node *n, size_t *len);
