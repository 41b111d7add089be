/* control/node/parcel.c */
#include "control/node/parcel.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "control/node/node.h"
#include "sys/channel.h"
#include "sys/memfd.h"
#include "util/err.h"

#define PARCEL_VERSION 1u

#define BAGS_MAX (RN_ATTACH_APPS_MAX / RN_SYS_CHANNEL_FDS_MAX)

static_assert(RN_ATTACH_APPS_MAX <= RN_BITSET_MAX &&
                  RN_ATTACH_APPS_MAX % RN_SYS_CHANNEL_FDS_MAX == 0,
              "a parcel holds all connections");

/* Makes a socket with one unread message, which has this byte and these descriptors. */
static int put_bag(char byte, const int *fds, size_t count, int *out_fd) {
  int pair[2];
  if (rn_sys_channel(pair) != RN_OK)
    return RN_ERR_SYS;
  const int err = rn_sys_send(pair[0], &byte, 1, fds, count);
  close(pair[0]);
  if (err == RN_OK)
    *out_fd = pair[1];
  else
    close(pair[1]);
  return err;
}

static int put_connections(const struct rn_packing *p, int *out_fd) {
  int bags[BAGS_MAX], err = RN_OK;
  size_t count = 0;
  if (p->app_count <= RN_SYS_CHANNEL_FDS_MAX)
    return put_bag(0, p->app_fds, p->app_count, out_fd);
  for (size_t at = 0; at < p->app_count && err == RN_OK; at += RN_SYS_CHANNEL_FDS_MAX) {
    err = put_bag(0, p->app_fds + at, MIN(p->app_count - at, RN_SYS_CHANNEL_FDS_MAX), &bags[count]);
    count += err == RN_OK;
  }
  if (err == RN_OK)
    err = put_bag(1, bags, count, out_fd);
  while (count > 0)
    close(bags[--count]);
  return err;
}

/* Adds the descriptors of a bag to p's. Returns its byte; 0 also if it cannot be read. */
static char get_bag(int fd, struct rn_parcel *p) {
  size_t len, count = RN_ATTACH_APPS_MAX - p->app_count;
  char byte;
  if (rn_sys_peek(fd, &byte, 1, &len, p->app_fds + p->app_count, &count) != RN_OK)
    return 0;
  p->app_count += count;
  return byte;
}

static void get_connections(int fd, struct rn_parcel *p) {
  int bags[BAGS_MAX];
  if (get_bag(fd, p) != 1 || p->app_count > BAGS_MAX)
    return;
  const size_t count = p->app_count;
  memcpy(bags, p->app_fds, count * sizeof(int));
  p->app_count = 0;
  for (size_t i = 0; i < count; i++) {
    (void)get_bag(bags[i], p);
    close(bags[i]);
  }
}

static int put_json(const yyjson_mut_doc *doc, int *out_fd) {
  size_t len;
  int fd = -1;
  char *json = yyjson_mut_write(doc, YYJSON_WRITE_ALLOW_INVALID_UNICODE, &len);
  const bool ok = json != NULL && rn_sys_memfd("rpcnet-parcel", len, &fd) == RN_OK &&
                  write(fd, json, len) == (ssize_t)len;
  free(json);
  if (ok)
    *out_fd = fd;
  else if (fd >= 0)
    close(fd);
  return ok ? RN_OK : RN_ERR_SYS;
}

int rn_parcel_pack_only(const struct rn_node *n, rn_parcel_packer *pack,
                        int out[RN_PARENT_PARCEL_FDS]) {
  yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
  if (doc == NULL)
    return RN_ERR_SYS;
  struct rn_packing p = { .doc = doc, .root = yyjson_mut_obj(doc) };
  yyjson_mut_doc_set_root(doc, p.root);
  yyjson_mut_obj_add_uint(doc, p.root, "version", PARCEL_VERSION);
  pack(n, &p);
  int bag = -1, err = put_connections(&p, &bag);
  if (err == RN_OK)
    err = put_json(doc, &out[0]);
  yyjson_mut_doc_free(doc);
  if (err == RN_OK)
    out[1] = bag;
  else if (bag >= 0)
    close(bag);
  return err == RN_OK ? RN_OK : RN_ERR_SYS;
}

static void pack_all(const struct rn_node *n, struct rn_packing *p) {
  RN_FEATURES_WITH (n, pack)
    (*f)->pack(n, p);
}

int rn_parcel_pack(const struct rn_node *n, int out[RN_PARENT_PARCEL_FDS]) {
  return rn_parcel_pack_only(n, pack_all, out);
}

/* SO_RCVLOWAT holds the number: all copies of the descriptor share the option, and a SEQPACKET
 * socket does not act on it. */
int rn_parcel_revision(int app_fd) {
  int revision = 0;
  (void)getsockopt(app_fd, SOL_SOCKET, SO_RCVLOWAT, &revision, &(socklen_t){ sizeof(revision) });
  return revision;
}

void rn_parcel_outdate(int app_fd) {
  const int next = rn_parcel_revision(app_fd) % INT32_MAX + 1;
  (void)setsockopt(app_fd, SOL_SOCKET, SO_RCVLOWAT, &next, sizeof(next));
}

void rn_parcel_hang_up(int app_fd) {
  rn_parcel_outdate(app_fd);
  (void)shutdown(app_fd, SHUT_RDWR);
  rn_sys_close_untrusted(app_fd);
}

static yyjson_doc *get_json(int fd) {
  const void *map;
  size_t bytes;
  if (rn_sys_memfd_check(fd, &bytes) != RN_OK || rn_sys_map_read(fd, bytes, &map) != RN_OK)
    return NULL;
  yyjson_doc *doc = yyjson_read(map, bytes, YYJSON_READ_ALLOW_INVALID_UNICODE);
  rn_sys_unmap((void *)(uintptr_t)map, bytes);
  return doc;
}

yyjson_val *rn_parcel_get(const struct rn_parcel *p, const char *pointer) {
  return yyjson_doc_ptr_get(p->doc, pointer);
}

static struct rn_bin_str str_of(yyjson_val *v) {
  return (struct rn_bin_str){ yyjson_get_str(v), yyjson_get_len(v) };
}

struct rn_tags rn_parcel_tags(const struct rn_parcel *p, const struct rn_tags *otherwise) {
  yyjson_val *packed = rn_parcel_get(p, "/cluster/tags"), *key, *value;
  struct rn_tags tags = { 0 };
  size_t i, count;
  if (!yyjson_is_obj(packed))
    return *otherwise;
  yyjson_obj_foreach(packed, i, count, key, value) {
    if (yyjson_is_str(value))
      (void)rn_tags_set(&tags, str_of(key), str_of(value));
  }
  return tags;
}

/* True if each connection has a place of its own. */
static bool find_places(struct rn_parcel *p) {
  yyjson_val *attached = rn_parcel_get(p, "/apps/attached"), *app;
  size_t i, count;
  yyjson_arr_foreach(attached, i, count, app) {
    const uint64_t place = yyjson_get_uint(yyjson_obj_get(app, "place"));
    if (place < RN_ATTACH_APPS_MAX)
      rn_bitset_add(&p->places, (uint32_t)place);
  }
  return count == p->app_count && count == p->places.count;
}

static void leave_out_outdated(struct rn_parcel *p) {
  for (size_t i = 0; i < p->app_count; i++) {
    yyjson_val *app = yyjson_arr_get(rn_parcel_get(p, "/apps/attached"), i);
    yyjson_val *revision = yyjson_obj_get(app, "revision"); /* earlier releases have none */
    if (revision != NULL && yyjson_get_int(revision) != rn_parcel_revision(p->app_fds[i]))
      rn_bitset_remove(&p->places, (uint32_t)yyjson_get_uint(yyjson_obj_get(app, "place")));
  }
}

int rn_parcel_open(const int fds[RN_PARENT_PARCEL_FDS], struct rn_parcel *out) {
  struct rn_parcel p = { .doc = get_json(fds[0]) };
  get_connections(fds[1], &p);
  if (yyjson_get_uint(rn_parcel_get(&p, "/version")) != PARCEL_VERSION || !find_places(&p)) {
    rn_parcel_close(&p);
    return RN_ERR_CORRUPT;
  }
  leave_out_outdated(&p);
  *out = p;
  return RN_OK;
}

void rn_parcel_drop_apps(struct rn_parcel *p) {
  while (p->app_count > 0)
    rn_sys_close_untrusted(p->app_fds[--p->app_count]);
  p->places = (struct rn_bitset){ 0 };
}

void rn_parcel_close(struct rn_parcel *p) {
  rn_parcel_drop_apps(p);
  yyjson_doc_free(p->doc);
  p->doc = NULL;
}
