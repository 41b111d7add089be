/* include/rpcnet/service.h: a call, and what a handler may do with it.
 *
 * A method is unary or streaming. A unary handler gets the call's parameters and answers once. The
 * handler of a streaming method gets items and sends items, in any order. Both see the call as a
 * struct rpcnet_call. It lasts until one of these functions finishes it:
 *
 *   unary       rpcnet_call_reply, rpcnet_call_replyf, rpcnet_call_done
 *   streaming   rpcnet_call_end
 *   both        rpcnet_call_fail, rpcnet_call_failf, rpcnet_call_fail_with,
 *               rpcnet_call_error, rpcnet_call_errorf
 *
 * Finish each call exactly once: in the handler, or later, from any thread. Do not use the struct
 * rpcnet_call after that: such a use does nothing, and rpcnet_app_run warns on stderr. Finishing
 * never fails, and never waits for the caller.
 *
 * Cancelled calls: the caller may give up, or its time may run out. Finish such a call like any
 * other. The answer goes nowhere and costs nothing.
 *
 * Memory: the parameters and items that a handler gets belong to the library. They are valid until
 * the handler returns. The library copies all data that you give it. Parameters and items may begin
 * at any address, so copy a number out of them with memcpy.
 *
 * Threads: the library runs handlers on the thread that serves the application (app.h). A handler
 * may give its call to another thread. From then on use the call in that thread only. The
 * exceptions are rpcnet_call_is_cancelled, rpcnet_call_left_ns and rpcnet_call_resume: several
 * threads may use them at the same time. */
#pragma once
#include <stddef.h>
#include <stdint.h>

#include <rpcnet/context.h>
#include <rpcnet/status.h>

#ifdef __cplusplus
extern "C" {
#endif
#ifdef __GNUC__
#pragma GCC visibility push(default)
#define RPCNET_PRINTF   __attribute__((format(printf, 2, 3)))
#define RPCNET_PRINTF_3 __attribute__((format(printf, 3, 4)))
#else
#define RPCNET_PRINTF
#define RPCNET_PRINTF_3
#endif

struct rpcnet_call;

/* The handler of a unary method. */
typedef void rpcnet_handler(struct rpcnet_call *c, const void *params, size_t len);

/* ---- answer a unary call ---- */

/* Finishes the call with a result of len bytes, 0 or more. If the node does not allow a result of
 * that length, the caller gets an error instead. */
void rpcnet_call_reply(struct rpcnet_call *c, const void *data, size_t len);

/* Finishes the call with text, made as printf does. The result does not include the final NUL. */
void rpcnet_call_replyf(struct rpcnet_call *c, const char *format, ...) RPCNET_PRINTF;

/* Returns memory for a result of 0 to `bytes` bytes: 16-byte aligned, not cleared. Write the
 * result there, then call rpcnet_call_done with its length. This saves a copy of long results.
 * Returns NULL if the node does not allow that length, or if there is no memory; then use
 * rpcnet_call_error. */
void *rpcnet_call_room(struct rpcnet_call *c, size_t bytes);

/* Finishes the call with the first `used` bytes of the memory from rpcnet_call_room. If that memory
 * has fewer bytes, or there is none, the caller gets an error. */
void rpcnet_call_done(struct rpcnet_call *c, size_t used);

/* ---- answer with an error ---- */

/* Finishes the call with an error. text is UTF-8; the caller sees at most 1,000 bytes of it. The
 * caller of a streaming method gets an item that failed, and then the end with code and text.
 * RPCNET_CODE_OK becomes RPCNET_CODE_UNKNOWN. A client of the Rust crate gets no code, and for a
 * streaming method no text. */
void rpcnet_call_fail(struct rpcnet_call *c, enum rpcnet_code code, const char *text);
void rpcnet_call_failf(struct rpcnet_call *c, enum rpcnet_code code, const char *format,
                       ...) RPCNET_PRINTF_3;

/* The same with details for programs: len bytes in an encoding of your own. More than 1,000 bytes
 * are left out. */
void rpcnet_call_fail_with(struct rpcnet_call *c, enum rpcnet_code code, const char *text,
                           const void *details, size_t len);

/* As rpcnet_call_fail with RPCNET_CODE_UNKNOWN. A text that begins like one of the node's own, such
 * as "Internal error: ", has the code of that one. */
void rpcnet_call_error(struct rpcnet_call *c, const char *text);
void rpcnet_call_errorf(struct rpcnet_call *c, const char *format, ...) RPCNET_PRINTF;

/* Finishes a call whose work belongs to another process, when that process is gone. The node treats
 * the call as one of a service that has ended. If may_have_run is 0, it goes to another service or
 * worker. Otherwise it does so only if it is idempotent. If there is no retry, the caller gets
 * RPCNET_CODE_UNAVAILABLE and text. Use rpcnet_app_stop or rpcnet_app_pause first: only then does
 * a call that has not run wait for a successor. In a plugin, and on a node that lacks this, it is
 * rpcnet_call_fail. */
void rpcnet_call_give_back(struct rpcnet_call *c, int may_have_run, const char *text);

/* ---- send the items of a streaming call ---- */

/* Sends one item of len bytes. It may be empty. The Rust crate and release 0.1.0 cannot carry an
 * empty item: if one of them is on its way, the call fails with RPCNET_CODE_FAILED_PRECONDITION.
 *   RPCNET_OK      sent
 *   RPCNET_AGAIN   not sent: the caller reads too slowly. The event `writable` follows, but only
 *                  after the handler has returned: do not wait for room in a handler
 *   RPCNET_CLOSED  not sent: the call was cancelled, or is finished. Finish it if you have not
 *   RPCNET_TOOBIG  not sent: longer than the node allows
 *   RPCNET_ERROR   not sent: a unary call */
int rpcnet_call_send(struct rpcnet_call *c, const void *data, size_t len);

/* Sends an item that failed. The stream goes on. Returns the same as rpcnet_call_send. */
int rpcnet_call_send_error(struct rpcnet_call *c);

/* Finishes the call: the caller gets no more items. */
void rpcnet_call_end(struct rpcnet_call *c);

/* Fails a streaming call without finishing it, for use while other code has the call. The caller
 * gets this error. The service sees a cancellation, and still has to finish the call. text is not
 * copied: use a string literal. A node of 0.1.0 sends the error only when the call is finished. */
void rpcnet_call_abort(struct rpcnet_call *c, enum rpcnet_code code, const char *text);

/* Delivers again the item that the event `item` refused with RPCNET_AGAIN. */
void rpcnet_call_resume(struct rpcnet_call *c);

/* ---- who calls ---- */

/* What the functions from here to rpcnet_call_parent return is valid until the call is finished.
 * They use the call's memory. If there is none, they answer as for a call that has no such thing.
 *
 * The caller is the peer of the node. If that peer is a director in rpc.trusted_directors, it is
 * the director's own caller. */

/* Returns the caller's address, as "192.0.2.1:4433" or "[2001:db8::1]:4433"; "": not known. */
const char *rpcnet_call_caller_address(struct rpcnet_call *c);

/* Returns name number idx, from 0, of the caller's verified certificate; NULL: there are no more.
 * The names are written as in rpc.access: first "spiffe://..." and "dns:...", and last
 * "sha256:...". A caller without a certificate has none, and neither has a call in early data. */
const char *rpcnet_call_caller_name(struct rpcnet_call *c, size_t idx);

/* ---- metadata and traces ---- */

/* Returns the value of the caller's first entry with this key, with a NUL behind it; NULL: there is
 * none. Sets *len, unless len is NULL. The value comes from the caller, and may hold any bytes. */
const char *rpcnet_call_metadata(struct rpcnet_call *c, const char *key, size_t *len);

/* Returns all of the caller's entries, and sets *count. To pass them on, give both to the options
 * of another call. */
const struct rpcnet_metadata *rpcnet_call_all_metadata(struct rpcnet_call *c, size_t *count);

/* Returns the call's trace context; NULL: it has none. Its span is the parent of yours. */
const struct rpcnet_trace *rpcnet_call_trace(struct rpcnet_call *c);

/* Returns the call's `tracestate`; "": it has none. */
const char *rpcnet_call_trace_state(struct rpcnet_call *c);

/* Returns c as the parent of calls that you make with client.h: they get its deadline, its trace
 * and its cancellation, but not its metadata. Never NULL: without memory, the parent is
 * cancelled. */
const struct rpcnet_parent *rpcnet_call_parent(struct rpcnet_call *c);

/* Adds an entry to the metadata of the answer, be it a result or an error. A stream's entries go
 * with its first item, and those added after that with its end. A client of the Rust crate gets
 * none.
 *   RPCNET_OK      added
 *   RPCNET_CLOSED  the call is finished
 *   RPCNET_TOOBIG  the call's entries would take more than RPCNET_METADATA_BYTES
 *   RPCNET_ERROR   the key is not valid (context.h), or there is no memory */
int rpcnet_call_add_metadata(struct rpcnet_call *c, const char *key, const void *value, size_t len);

/* Sends the entries that a stream has so far, even if there are none, ahead of its first item. The
 * gateway sends its response headers then, and the stream is no longer retried. Later entries go
 * with the stream's end. This does nothing the second time, after an item, for a unary call, or on
 * a node that lacks it. Returns RPCNET_OK, or RPCNET_CLOSED if the call is finished. */
int rpcnet_call_send_metadata(struct rpcnet_call *c);

/* ---- deadline and cancellation ---- */

/* Returns the nanoseconds until the caller, a director or the node gives up the call: 0 if that
 * time has passed, UINT64_MAX if there is no limit. If a call's time runs out while the call is
 * queued, its handler is never run. */
uint64_t rpcnet_call_left_ns(const struct rpcnet_call *c);

/* Returns 1 if the caller does not wait for the answer any more, else 0. A handler that blocks can
 * poll this: it sees a cancellation, the deadline and the end of the node. A plugin's handler must
 * not block, and sees them only after it has returned. */
int rpcnet_call_is_cancelled(const struct rpcnet_call *c);

/* Sets the function that the library calls when the call is cancelled, on the thread that serves
 * the application. You still have to finish the call, in fn or later. Use this in a handler
 * only. */
void rpcnet_call_on_cancel(struct rpcnet_call *c, void (*fn)(struct rpcnet_call *c));

/* ---- memory and names ---- */

/* Returns memory that the library frees when the call is finished: 16-byte aligned, not cleared.
 * NULL: out of memory. */
void *rpcnet_call_alloc(struct rpcnet_call *c, size_t bytes);

/* Keeps parameters or an item until the call is finished. Returns where they are from now on; NULL:
 * out of memory. Use this in the handler that was given them. */
const void *rpcnet_call_keep(struct rpcnet_call *c, const void *data, size_t len);

/* A pointer of your own for this call, NULL at first. */
void rpcnet_call_set_state(struct rpcnet_call *c, void *state);
void *rpcnet_call_state(const struct rpcnet_call *c);

/* Returns the field `user` of the application's options. */
void *rpcnet_call_user(const struct rpcnet_call *c);

/* Returns the name of the method. It is valid until the call is finished. */
const char *rpcnet_call_method(const struct rpcnet_call *c);

#ifdef __GNUC__
#pragma GCC visibility pop
#endif
#ifdef __cplusplus
}
#endif
