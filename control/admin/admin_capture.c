/* control/admin/admin_capture.c: the request of the admin socket for a capture.
 *
 *   capture   "seconds": 1..3600; "count": most frames; "snaplen": most bytes of a frame, 0: all;
 *             "client": only this peer; "secrets": true: with the secrets of new connections
 *
 * The answer has four parts: the line {"ok": true}, the blocks of a pcapng file, 8 zero bytes, and
 * a line with the result. The client ends the capture early by sending any further byte. */
#include "control/admin/admin_priv.h"

#include "control/admin/capture.h"
#include "control/monitor/status.h"
#include "sys/clock.h"
#include "topo/capture.h"
#include "util/err.h"

#define SECONDS_DEFAULT 10u
#define SECONDS_MAX     3600u
#define COUNT_DEFAULT   100000u
#define SNAP_DEFAULT    256u /* bytes: all headers, also those of QUIC */

static void capture_write(void *arg, const void *blocks, size_t len) {
  rn_admin_stream(arg, blocks, len);
}

static size_t capture_backlog(void *arg) { return rn_admin_backlog(arg); }

static void capture_done(void *arg, const struct rn_capture_result *r) {
  static const char *const ends[] = { [RN_CAPTURE_BY_TIME] = "seconds",
                                      [RN_CAPTURE_BY_COUNT] = "count",
                                      [RN_CAPTURE_BY_CLIENT] = "interrupt",
                                      [RN_CAPTURE_BY_DATAPLANE] = "dataplane" };
  static const uint8_t no_block[8];
  yyjson_mut_val *o;
  yyjson_mut_doc *doc = rn_status_answer(&o);
  yyjson_mut_obj_add_str(doc, o, "ended_by", ends[r->end]);
  yyjson_mut_obj_add_uint(doc, o, "frames", r->frames);
  yyjson_mut_obj_add_uint(doc, o, "frames_lost", r->frames_lost);
  yyjson_mut_obj_add_uint(doc, o, "secrets", r->secrets);
  yyjson_mut_obj_add_uint(doc, o, "secrets_lost", r->secrets_lost);
  rn_admin_stream(arg, no_block, sizeof(no_block));
  rn_admin_stream_end(arg, doc);
}

static void on_capture_timer(uv_timer_t *t) {
  if (!rn_capture_turn(t->data, rn_sys_now_ns()))
    uv_timer_stop(t);
}

/* Returns what is wrong with the request, or NULL. */
static const char *read_request(yyjson_val *request, struct rn_capture_request *r) {
  const char *peer = yyjson_get_str(yyjson_obj_get(request, "client"));
  r->secrets = yyjson_get_bool(yyjson_obj_get(request, "secrets"));
  r->seconds = rn_admin_number(request, "seconds", SECONDS_DEFAULT);
  r->count = rn_admin_number(request, "count", COUNT_DEFAULT);
  /* A packet that is cut cannot be decrypted. */
  r->snap_bytes = rn_admin_number(request, "snaplen", r->secrets ? 0 : SNAP_DEFAULT);
  if (r->snap_bytes == 0 || r->snap_bytes > RN_CAPTURE_SNAP_MAX)
    r->snap_bytes = RN_CAPTURE_SNAP_MAX;
  if (peer != NULL && rn_addr_parse(peer, &r->peer) != RN_OK)
    return "client must be an IP address, like 192.0.2.1 or 192.0.2.1:50000";
  if (r->seconds < 1 || r->seconds > SECONDS_MAX)
    return "seconds must be from 1 to 3600";
  return r->count < 1 ? "count must be 1 or more" : NULL;
}

void rn_admin_capture(struct rn_admin_client *c, yyjson_val *request) {
  static const char first[] = "{\"ok\": true}\n";
  const struct rn_capture_client who = {
    .write = capture_write, .backlog = capture_backlog, .done = capture_done, .arg = c
  };
  struct rn_capture_request r = { 0 };
  const char *why = read_request(request, &r);
  const int err = why == NULL ? rn_capture_begin(rn_admin_node(c), &r, &who, rn_sys_now_ns()) : 0;
  if (err != RN_OK)
    why = err == RN_ERR_EXIST ? "another capture is running; a node makes one at a time"
                              : "the data plane does not serve";
  if (why != NULL) {
    rn_admin_error(c, why);
    return;
  }
  uv_timer_start(rn_admin_capture_timer(c), on_capture_timer, 0, RN_CAPTURE_TURN_MS);
  rn_admin_stream(c, first, sizeof(first) - 1);
}
