/* bench/peers/protobuf_echo.c: the service in C of bench/run --only gateway. It decodes and encodes
 * each message of echo.proto, as the server of grpc_echo.cc does. */
#include <rpcnet/app.h>

#include <protobuf-c/protobuf-c.h>
#include <stdlib.h>

extern const ProtobufCMessageDescriptor peers__octets__descriptor; /* protoc writes it */

static void echo(struct rpcnet_call *c, const void *params, size_t len) {
  ProtobufCMessage *m = protobuf_c_message_unpack(&peers__octets__descriptor, NULL, len, params);
  uint8_t *bytes = m != NULL ? malloc(protobuf_c_message_get_packed_size(m) + 1) : NULL;
  if (bytes != NULL)
    rpcnet_call_reply(c, bytes, protobuf_c_message_pack(m, bytes));
  else
    rpcnet_call_fail(c, RPCNET_CODE_INTERNAL, "no Octets, or no memory");
  free(bytes);
  protobuf_c_message_free_unpacked(m, NULL);
}

int main(void) {
  struct rpcnet_app *app = rpcnet_app_open(NULL, NULL);
  rpcnet_app_unary(app, "peers.Echo.Call", echo);
  return rpcnet_app_run(app);
}
