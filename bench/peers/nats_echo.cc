/* bench/peers/nats_echo.cc: echo by request and reply over NATS with TLS, for bench/run.
 *
 *   nats-echo worker ADDRESS MODE
 *   nats-echo client ADDRESS MODE CONNECTIONS OUTSTANDING PAYLOAD SECONDS --cue
 *
 * MODE is the subject. With asap, a worker sends each reply at once. With buffered, libnats waits for
 * further replies, which is its default.
 *
 * The workers use libnats, and form a queue group. The client speaks the protocol itself, on one
 * thread: libnats has three threads for each connection, which would take the workers' core. It
 * prints the same figures as rpcnet-bench --json, and has the same option --cue. */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <nats/nats.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <cstring>
#include <ctime>
#include <string>
#include <string_view>
#include <vector>

namespace {

constexpr uint16_t kPort = 4222;

void say(const char *line) {
  puts(line);
  fflush(stdout);
}

/* ---- a worker ---- */

void echo(natsConnection *connection, natsSubscription *, natsMsg *request, void *) {
  natsConnection_Publish(connection, natsMsg_GetReply(request), natsMsg_GetData(request), natsMsg_GetDataLength(request));
  natsMsg_Destroy(request);
}

int work(const char *address, const char *mode) {
  natsOptions *options;
  natsConnection *connection;
  natsSubscription *subscription;
  if (natsOptions_Create(&options) || natsOptions_SetURL(options, address) || natsOptions_SetTimeout(options, 60000) ||
      natsOptions_SetSecure(options, true) || natsOptions_SkipServerVerification(options, true) ||
      natsOptions_SetSendAsap(options, strcmp(mode, "asap") == 0) ||
      natsOptions_SetCipherSuites(options, "TLS_AES_128_GCM_SHA256") || natsConnection_Connect(&connection, options) ||
      natsConnection_QueueSubscribe(&subscription, connection, mode, "workers", echo, nullptr) || natsConnection_Flush(connection))
    errx(1, "%s", nats_GetLastError(nullptr));
  say("ready");
  return pause();
}

/* ---- the client ---- */

double seconds_of(clockid_t clock) {
  timespec t;
  clock_gettime(clock, &t);
  return double(t.tv_sec) + double(t.tv_nsec) / 1e9;
}

struct Round {
  std::string subject;
  size_t payload;
  double from = 0, until = 0; // the measured time, as Unix times
  std::vector<double> took_us = {};
};

/* Each request begins with the time at which it was made, and each reply starts the next request. */
class Connection {
 public:
  Connection(SSL_CTX *tls, const char *address, int poller, Round &round) : ssl_(SSL_new(tls)), round_(round) {
    const int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    const sockaddr_in server = { AF_INET, htons(kPort), { inet_addr(address) }, {} };
    if (fd < 0 || connect(fd, reinterpret_cast<const sockaddr *>(&server), sizeof(server)) != 0)
      err(1, "cannot connect to %s", address);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    char greeting[4096]; // one line, which comes before TLS
    for (ssize_t got = 0; got == 0 || greeting[got - 1] != '\n';)
      if ((got = read(fd, greeting, sizeof(greeting))) <= 0)
        errx(1, "no greeting from %s", address);
    if (SSL_set_fd(ssl_, fd) != 1 || SSL_connect(ssl_) != 1)
      errx(1, "no TLS with %s", address);
    const std::string inbox = std::to_string(getpid()) + "." + std::to_string(fd);
    publish_ = "PUB " + round.subject + " " + inbox + " " + std::to_string(round.payload) + "\r\n";
    out_ = "CONNECT {\"verbose\":false,\"pedantic\":false}\r\nSUB " + inbox + " 1\r\n";
    flush();
    fcntl(fd, F_SETFL, O_NONBLOCK);
    epoll_event event = { EPOLLIN | EPOLLOUT | EPOLLET, { this } };
    epoll_ctl(poller, EPOLL_CTL_ADD, fd, &event);
  }

  void request() {
    const double now = seconds_of(CLOCK_REALTIME);
    out_.append(publish_).append(reinterpret_cast<const char *>(&now), sizeof(now));
    out_.append(round_.payload - sizeof(now), 'x').append("\r\n");
  }

  void flush() {
    size_t sent = 0;
    while (sent < out_.size()) {
      const size_t count = moved(SSL_write(ssl_, &out_[sent], int(out_.size() - sent)));
      if (count == 0)
        break;
      sent += count;
    }
    out_.erase(0, sent);
  }

  void receive() {
    char record[SSL3_RT_MAX_PLAIN_LENGTH];
    while (const size_t count = moved(SSL_read(ssl_, record, sizeof(record))))
      in_.append(record, count);
    size_t used = 0;
    while (const size_t count = handle(std::string_view(in_).substr(used)))
      used += count;
    in_.erase(0, used);
  }

 private:
  /* The bytes that a read or write has moved; 0 if it has to wait. */
  size_t moved(int result) {
    if (result > 0)
      return size_t(result);
    const int why = SSL_get_error(ssl_, result);
    if (why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE)
      errx(1, "the server has closed a connection");
    return 0;
  }

  /* Handles the first message, and returns its length; 0 if it is incomplete. */
  size_t handle(std::string_view bytes) {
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
    double began;
    memcpy(&began, &bytes[body], sizeof(began));
    if (const double now = seconds_of(CLOCK_REALTIME); now >= round_.from && now < round_.until)
      round_.took_us.push_back(1e6 * (now - began));
    request();
    return length;
  }

  SSL *ssl_;
  Round &round_;
  std::string publish_, in_, out_;
};

void report(std::vector<double> &took_us, double seconds, double cpu_s) {
  std::sort(took_us.begin(), took_us.end());
  auto percentile = [&](size_t p) { return took_us.empty() ? 0 : took_us[took_us.size() * p / 100]; };
  /* Each error ends the client, so a round that gets here had none. */
  printf("{\"seconds\": %.3f, \"calls\": %zu, \"errors\": 0, \"p50_us\": %.1f, \"p99_us\": %.1f, \"client_cpu_pct\": %.1f}\n", seconds,
         took_us.size(), percentile(50), percentile(99), 100 * cpu_s / seconds);
}

int call(const char *address, const char *mode, int count, int outstanding, int payload, double seconds) {
  if (count < 1 || outstanding < 1 || payload < int(sizeof(double)) || seconds <= 0)
    errx(2, "all numbers must be above 0, and PAYLOAD at least 8");
  if (rlimit files; getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }
  SSL_CTX *tls = SSL_CTX_new(TLS_client_method());
  SSL_CTX_set_ciphersuites(tls, "TLS_AES_128_GCM_SHA256");
  SSL_CTX_set_mode(tls, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_read_ahead(tls, 1);
  const int poller = epoll_create1(0);
  Round round = { mode, size_t(payload) };
  std::vector<Connection> connections;
  connections.reserve(size_t(count)); // the poller has their addresses
  for (int i = 0; i < count; i++)
    connections.emplace_back(tls, address, poller, round);
  say("connected");
  if (scanf("%lf", &round.from) != 1)
    errx(1, "--cue: the input has no Unix time");
  round.until = round.from + seconds;
  for (Connection &c : connections) {
    for (int i = 0; i < outstanding; i++)
      c.request();
    c.flush();
  }
  auto run_until = [&](double end) {
    epoll_event events[64];
    while (seconds_of(CLOCK_REALTIME) < end)
      for (int i = 0, ready = epoll_wait(poller, events, 64, 100); i < ready; i++) {
        auto *c = static_cast<Connection *>(events[i].data.ptr);
        c->receive();
        c->flush();
      }
    return seconds_of(CLOCK_PROCESS_CPUTIME_ID);
  };
  const double cpu_before = run_until(round.from), cpu_after = run_until(round.until);
  report(round.took_us, seconds, cpu_after - cpu_before);
  return 0;
}

} // namespace

int main(int argc, char **argv) {
  if (argc == 4 && strcmp(argv[1], "worker") == 0)
    return work(argv[2], argv[3]);
  if (argc == 9 && strcmp(argv[1], "client") == 0 && strcmp(argv[8], "--cue") == 0)
    return call(argv[2], argv[3], atoi(argv[4]), atoi(argv[5]), atoi(argv[6]), atof(argv[7]));
  errx(2, "usage: nats-echo worker ADDRESS MODE, or nats-echo client ADDRESS MODE CONNECTIONS OUTSTANDING PAYLOAD SECONDS --cue");
}
