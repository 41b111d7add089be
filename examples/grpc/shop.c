/* examples/grpc/shop.c: the service of shop.proto in C, with protobuf-c. Clients of gRPC call it
 * through rpcnet-gateway.
 *
 *   protoc --c_out=. shop.proto
 *   cc shop.c shop.pb-c.c $(pkg-config --cflags --libs rpcnet-app libprotobuf-c) */
#include <rpcnet/app.h>

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "shop.pb-c.h"

#define ITEM(name_, cents_) { PROTOBUF_C_MESSAGE_INIT(&shop__v1__item__descriptor), name_, cents_ }
#define ITEM_COUNT          (sizeof(items) / sizeof(items[0]))

static const Shop__V1__Item items[] = { ITEM("tea", 250), ITEM("coffee", 320), ITEM("cake", 410) };

static const Shop__V1__Item *find(const char *name) {
  for (size_t i = 0; i < ITEM_COUNT; i++) {
    if (strcmp(items[i].name, name) == 0)
      return &items[i];
  }
  return NULL;
}

static void get_item(struct rpcnet_call *c, const void *data, size_t len) {
  Shop__V1__GetItemRequest *request = shop__v1__get_item_request__unpack(NULL, len, data);
  if (request == NULL) {
    rpcnet_call_fail(c, RPCNET_CODE_INVALID_ARGUMENT, "the request is no GetItemRequest");
    return;
  }
  const Shop__V1__Item *item = find(request->name);
  uint8_t *room = item != NULL ? rpcnet_call_room(c, shop__v1__item__get_packed_size(item)) : NULL;
  if (item == NULL)
    rpcnet_call_failf(c, RPCNET_CODE_NOT_FOUND, "we have no %s", request->name);
  else if (room == NULL)
    rpcnet_call_fail(c, RPCNET_CODE_RESOURCE_EXHAUSTED, "no memory");
  else
    rpcnet_call_done(c, shop__v1__item__pack(item, room));
  shop__v1__get_item_request__free_unpacked(request, NULL);
}

/* Sends items until the caller has all of them, or reads too slowly. Then `writable` follows. */
static void send_items(struct rpcnet_call *c) {
  size_t *next = rpcnet_call_state(c);
  for (; *next < ITEM_COUNT; ++*next) {
    uint8_t *packed = malloc(shop__v1__item__get_packed_size(&items[*next]));
    int status = RPCNET_ERROR;
    if (packed != NULL)
      status = rpcnet_call_send(c, packed, shop__v1__item__pack(&items[*next], packed));
    free(packed);
    if (status == RPCNET_AGAIN)
      return;
    if (status != RPCNET_OK) {
      rpcnet_call_fail(c, RPCNET_CODE_RESOURCE_EXHAUSTED, "an item cannot be sent");
      return;
    }
  }
  rpcnet_call_end(c);
}

/* The request has no fields, so the answer begins at its end. */
static void list_items(struct rpcnet_call *c) {
  size_t *next = rpcnet_call_alloc(c, sizeof(*next));
  if (next == NULL) {
    rpcnet_call_fail(c, RPCNET_CODE_RESOURCE_EXHAUSTED, "no memory");
    return;
  }
  *next = 0;
  rpcnet_call_set_state(c, next);
  send_items(c);
}

int main(void) {
  static const struct rpcnet_stream_events list = { RPCNET_SIZE(list), .end = list_items,
                                                    .writable = send_items };
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  rpcnet_app_unary(app, "shop.v1.Shop.GetItem", get_item);
  rpcnet_app_stream(app, "shop.v1.Shop.ListItems", &list);
  return rpcnet_app_run(app);
}
