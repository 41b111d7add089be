/* bench/peers/nats_echo.cc: echo by request and reply over NATS with TLS, for bench/run.
 *
 *   nats-echo worker ADDRESS MODE
 *   nats-echo client ADDRESS MODE CONNECTIONS OUTSTANDING PAYLOAD SECONDS [RATE] --cue
 *
 * MODE is the subject. With asap, a worker sends each reply at once. With buffered, libnats waits for
 * further replies, which is its default.
 *
 * The workers use libnats, and form a queue group. The client speaks the protocol itself, on one
 * thread: libnats has three threads for each connection, which would take the workers' core. */
#include "tls_load.hh"

#include <nats/nats.h>

namespace {

constexpr uint16_t kPort = 4222;

/* ---- a worker ---- */

void echo(natsConnection *connection, natsSubscription *, natsMsg *request, void *) {
  natsConnection_Publish(connection, natsMsg_GetReply(request), natsMsg_GetData(request),
                         natsMsg_GetDataLength(request));
  natsMsg_Destroy(request);
}

int work(const char *address, const char *mode) {
  natsOptions *options;
  natsConnection *connection;
  natsSubscription *subscription;
  if (natsOptions_Create(&options) || natsOptions_SetURL(options, address) ||
      natsOptions_SetTimeout(options, 60000) || natsOptions_SetSecure(options, true) ||
      natsOptions_SkipServerVerification(options, true) ||
      natsOptions_SetSendAsap(options, strcmp(mode, "asap") == 0) ||
      natsOptions_SetCipherSuites(options, "TLS_AES_128_GCM_SHA256") ||
      natsConnection_Connect(&connection, options) ||
      natsConnection_QueueSubscribe(&subscription, connection, mode, "workers", echo, nullptr) ||
      natsConnection_Flush(connection))
    errx(1, "%s", nats_GetLastError(nullptr));
  say("ready");
  return pause();
}

/* ---- the client ---- */

/* Each request begins with the time at which it was due. */
class Requester : public Connection {
public:
  Requester(Round &round, const std::string &subject) : Connection(round) {
    char greeting[4096]; // one line, which comes before TLS
    for (ssize_t got = 0; got == 0 || greeting[got - 1] != '\n';)
      if ((got = read(fd_, greeting, sizeof(greeting))) <= 0)
        errx(1, "no greeting from %s", round.address);
    const std::string inbox = std::to_string(getpid()) + "." + std::to_string(fd_);
    publish_ = "PUB " + subject + " " + inbox + " " + std::to_string(round.payload) + "\r\n";
    out_ = "CONNECT {\"verbose\":false,\"pedantic\":false}\r\nSUB " + inbox + " 1\r\n";
  }

  void request(double due) override {
    out_.append(publish_).append(reinterpret_cast<const char *>(&due), sizeof(due));
    out_.append(round_.payload - sizeof(due), 'x').append("\r\n");
  }

private:
  /* Handles the first message, if it is complete. */
  size_t handle(std::string_view bytes) override {
    const size_t end = bytes.find("\r\n"), body = end + 2;
    if (end == bytes.npos)
      return 0;
    const std::string_view verb = bytes.substr(0, 4);
    if (verb == "-ERR")
      errx(1, "%.*s", int(end), bytes.data());
    if (verb == "PING")
      out_ += "PONG\r\n";
    if (verb != "MSG ")
      return body;
    if (strtoul(&bytes[bytes.rfind(' ', end)], nullptr, 10) != round_.payload)
      errx(1, "a reply has the wrong size");
    const size_t length = body + round_.payload + 2;
    if (bytes.size() < length)
      return 0;
    double due;
    memcpy(&due, &bytes[body], sizeof(due));
    answered(due);
    return length;
  }

  std::string publish_;
};

} // namespace

int main(int argc, char **argv) {
  if (argc == 4 && strcmp(argv[1], "worker") == 0)
    return work(argv[2], argv[3]);
  if ((argc == 9 || argc == 10) && strcmp(argv[1], "client") == 0 &&
      strcmp(argv[argc - 1], "--cue") == 0)
    return run_load<Requester>({ argv[2], kPort, atoi(argv[4]), atoi(argv[5]),
                                 size_t(atoi(argv[6])), atof(argv[7]),
                                 argc == 10 ? atof(argv[8]) : 0 },
                               "", argv[3]);
  errx(2, "usage: nats-echo worker ADDRESS MODE, or nats-echo client ADDRESS MODE CONNECTIONS "
          "OUTSTANDING PAYLOAD SECONDS [RATE] --cue");
}
