/* tests/unit/app/node.h: a fake node, as an application sees it: the socket, served by a thread,
 * and the rings, which the test drives. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "attach/annex.h"
#include "attach/calls.h"
#include "attach/hello.h"

#define NODE_LCORES     2u
#define NODE_ATTACH_MAX 32u
#define NODE_SLOTS      256u
#define NODE_BYTES      262144u
#define NODE_ANSWER_MAX (8u << 20)

struct node;

/* A message from the application, with its pieces put together. An offer has len, but no data.
 * The message after its grant has the type RN_UP_MORE. */
struct node_said {
  uint16_t type;
  uint64_t call;
  uint64_t value;
  uint32_t len;
  /* Owned by the test, which frees it. */
  uint8_t *data;
};

/* Listens at node_path, in a new directory. */
struct node *node_new(void);
void node_free(struct node *n);
const char *node_path(const struct node *n);

/* Closes all connections. absent: also stops listening, until the next call with false. */
void node_restart(struct node *n, bool absent);

/* While hold is true, the node accepts connections but does not answer HELLO, like a node that is
 * starting. */
void node_hold_welcome(struct node *n, bool hold);

/* Refuses the application's next requests with this text. NULL: accepts them again. */
void node_refuse(struct node *n, const char *text);
/* While hold is true, the node does not answer LEAVE. By default it answers at once. */
void node_hold_leave(struct node *n, bool hold);
bool node_was_left(struct node *n);

/* Attachments since the start. */
uint32_t node_attachments(struct node *n);
/* Waits up to 5 s until there are count attachments. */
bool node_wait(struct node *n, uint32_t count);
/* The method's number at the newest attachment; -1: not served. */
int node_method(struct node *n, const char *name);
bool node_is_idempotent(struct node *n, const char *name);
const struct rn_attach_msg *node_hello(struct node *n);
const struct rn_attach_msg *node_last_serve(struct node *n);
struct rn_annex *node_annex(struct node *n);
/* The limit of open calls of later attachments. Default: half of NODE_SLOTS. */
void node_allow_calls(struct node *n, uint32_t calls);
/* Selects the attachment, counted from 0, for the functions below. Default, also after a restart:
 * the newest. */
void node_use(struct node *n, uint32_t attachment);

/* Sends a message to the application, in pieces if it is long. False: the ring has no room. */
bool node_say(struct node *n, uint32_t lcore, uint16_t type, const struct rn_attach_head *head,
              const void *data, size_t len);
/* Sends one ring message unchanged. */
bool node_say_raw(struct node *n, uint32_t lcore, uint16_t type, const void *payload, uint32_t len);
/* Sends a call of a method that the application serves. */
void node_call(struct node *n, uint32_t lcore, uint64_t call, const char *method,
               const void *params, size_t len);

/* The application's next message. Answers and skips RN_UP_ROOM. Skips RN_UP_TAKEN too, unless
 * node_hear_taken() asked for it. False: no message yet. */
bool node_hear(struct node *n, uint32_t lcore, struct node_said *out);
/* Reads and drops all messages of the application. */
void node_drop(struct node *n);
void node_hear_taken(struct node *n, bool taken);
/* As node_hear, but waits up to 5 s: for applications with a thread or process of their own. */
bool node_await(struct node *n, uint32_t lcore, struct node_said *out);

/* Messages from the application that have arrived only in part. */
uint32_t node_under_way(struct node *n);

/* Marks the lcore as asleep: the application has to ring its bell. */
void node_sleep(struct node *n, uint32_t lcore);
/* How often the lcore's bell was rung since the last call. */
uint64_t node_rings(struct node *n, uint32_t lcore);

/* The shared region itself, so that a test can write nonsense into it. */
void *node_down_ring(struct node *n, uint32_t lcore);
/* Sends these bytes on the connection, valid or not. */
void node_babble(struct node *n, const void *msg, size_t len);
