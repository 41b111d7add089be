/* bench/peers/grpc_load.cc: calls the echo of echo.proto from many connections, for bench/run.
 *
 *   grpc-load ADDRESS PORT CONNECTIONS OUTSTANDING PAYLOAD SECONDS RATE --cue
 *
 * It speaks HTTP/2 with nghttp2. A thousand channels of gRPC C++ would take the workers' core, and
 * h2load counts no latency from the time at which a call was due. */
#include "tls_load.hh"

#include <nghttp2/nghttp2.h>

namespace {

constexpr int32_t kWindowBytes = 1 << 24;

/* A message of gRPC with one field of bytes. */
std::string message_of(size_t payload) {
  std::string field = "\x0a";
  size_t rest = payload;
  for (; rest >= 0x80; rest >>= 7)
    field += char(rest | 0x80);
  field += char(rest);
  field.append(payload, 'x');
  const uint32_t length = htonl(uint32_t(field.size()));
  return std::string(1, '\0').append(reinterpret_cast<const char *>(&length), sizeof(length)) +
         field;
}

nghttp2_nv header(const char *name, const char *value) {
  return { (uint8_t *)name, (uint8_t *)value, strlen(name), strlen(value),
           NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE };
}

class Caller : public Connection {
public:
  Caller(Round &round, std::string_view message) : Connection(round), message_(message) {
    nghttp2_session_callbacks *callbacks;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_session_client_new(&session_, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    const nghttp2_settings_entry window = { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes };
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindowBytes);
  }

  void request(double due) override {
    static const nghttp2_nv headers[] = { header(":method", "POST"),
                                          header(":scheme", "https"),
                                          header(":authority", "localhost"),
                                          header(":path", "/peers.Echo/Call"),
                                          header("content-type", "application/grpc"),
                                          header("te", "trailers") };
    const nghttp2_data_provider body = { { .ptr = new Call{ due } }, read_request };
    if (nghttp2_submit_request(session_, nullptr, headers, std::size(headers), &body,
                               body.source.ptr) < 0)
      errx(1, "a call cannot begin");
  }

private:
  struct Call {
    double due;
    size_t sent = 0, received = 0;
  };

  static Call *call_of(nghttp2_session *session, int32_t id) {
    return static_cast<Call *>(nghttp2_session_get_stream_user_data(session, id));
  }

  static ssize_t read_request(nghttp2_session *, int32_t, uint8_t *to, size_t room, uint32_t *flags,
                              nghttp2_data_source *source, void *self) {
    const std::string_view message = static_cast<Caller *>(self)->message_;
    Call *call = static_cast<Call *>(source->ptr);
    const size_t count = message.copy(reinterpret_cast<char *>(to), room, call->sent);
    if ((call->sent += count) == message.size())
      *flags |= NGHTTP2_DATA_FLAG_EOF;
    return ssize_t(count);
  }

  static int on_data(nghttp2_session *session, uint8_t, int32_t id, const uint8_t *, size_t count,
                     void *) {
    call_of(session, id)->received += count;
    return 0;
  }

  /* An error of gRPC has no message. */
  static int on_close(nghttp2_session *session, int32_t id, uint32_t, void *user) {
    Caller *self = static_cast<Caller *>(user);
    Call *call = call_of(session, id);
    if (call->received != self->message_.size())
      errx(1, "a call has failed");
    self->answered(call->due);
    delete call;
    return 0;
  }

  size_t handle(std::string_view bytes) override {
    if (nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t *>(bytes.data()),
                                 bytes.size()) < 0)
      errx(1, "the server does not speak HTTP/2");
    return bytes.size();
  }

  void fill() override {
    const uint8_t *bytes;
    for (ssize_t count; (count = nghttp2_session_mem_send(session_, &bytes)) > 0;)
      out_.append(reinterpret_cast<const char *>(bytes), size_t(count));
  }

  const std::string_view message_;
  nghttp2_session *session_;
};

} // namespace

int main(int argc, char **argv) {
  if (argc != 9 || strcmp(argv[8], "--cue") != 0)
    errx(2, "usage: grpc-load ADDRESS PORT CONNECTIONS OUTSTANDING PAYLOAD SECONDS RATE --cue");
  const Round round = { argv[1],       uint16_t(atoi(argv[2])), atoi(argv[3]),
                        atoi(argv[4]), size_t(atoi(argv[5])),   atof(argv[6]),
                        atof(argv[7]) };
  const std::string message = message_of(round.payload);
  return run_load<Caller>(round, "\2h2", std::string_view(message));
}
