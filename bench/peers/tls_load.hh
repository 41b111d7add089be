/* bench/peers/tls_load.hh: a load generator with many TLS connections on one thread, as rpcnet-bench is.
 * A program adds its protocol. It prints the same figures as rpcnet-bench --json, and has the same option --cue. */
#pragma once
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <openssl/ssl.h>

#include <algorithm>
#include <cstring>
#include <ctime>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

inline void say(const char *line) {
  puts(line);
  fflush(stdout);
}

inline double seconds_of(clockid_t clock) {
  timespec t;
  clock_gettime(clock, &t);
  return double(t.tv_sec) + double(t.tv_nsec) / 1e9;
}

struct Round {
  const char *address;
  uint16_t port;
  int connections, outstanding;
  size_t payload;
  double seconds;
  double rate; // calls offered a second; 0: each response starts the next call
  double from = 0, until = 0; // the measured time, as Unix times
  std::vector<double> took_us = {};
};

class Connection {
 public:
  explicit Connection(Round &round) : round_(round), fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    const int on = 1;
    const sockaddr_in server = { AF_INET, htons(round.port), { inet_addr(round.address) }, {} };
    if (fd_ < 0 || connect(fd_, reinterpret_cast<const sockaddr *>(&server), sizeof(server)) != 0)
      err(1, "cannot connect to %s", round.address);
    setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  }

  void secure(SSL_CTX *tls, int poller) {
    ssl_ = SSL_new(tls);
    if (SSL_set_fd(ssl_, fd_) != 1 || SSL_connect(ssl_) != 1)
      errx(1, "no TLS with %s", round_.address);
    flush();
    fcntl(fd_, F_SETFL, O_NONBLOCK);
    epoll_event event = { EPOLLIN | EPOLLOUT | EPOLLET, { this } };
    epoll_ctl(poller, EPOLL_CTL_ADD, fd_, &event);
  }

  /* The call's latency counts from `due`, a Unix time. */
  virtual void request(double due) = 0;

  void flush() {
    fill();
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

 protected:
  /* Returns how many of the bytes it has used. */
  virtual size_t handle(std::string_view bytes) = 0;
  /* Adds to out_ what the protocol has queued. */
  virtual void fill() {}

  void answered(double due) {
    const double now = seconds_of(CLOCK_REALTIME);
    if (now >= round_.from && now < round_.until)
      round_.took_us.push_back(1e6 * (now - due));
    if (round_.rate == 0)
      request(now);
  }

  Round &round_;
  const int fd_;
  std::string out_;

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

  SSL *ssl_ = nullptr;
  std::string in_;
};

inline void report(Round &round, double cpu_s) {
  std::vector<double> &took_us = round.took_us;
  std::sort(took_us.begin(), took_us.end());
  auto us = [&](double q) { return took_us.empty() ? 0 : took_us[size_t(double(took_us.size()) * q)]; };
  /* Each error ends the client, so a round that gets here had none. */
  printf("{\"seconds\": %.3f, \"calls\": %zu, \"errors\": 0, \"p50_us\": %.1f, \"p90_us\": %.1f, \"p99_us\": %.1f, \"p999_us\": %.1f, \"client_cpu_pct\": %.1f}\n",
         round.seconds, took_us.size(), us(0.5), us(0.9), us(0.99), us(0.999), 100 * cpu_s / round.seconds);
}

/* alpn: in the format of TLS; may be empty. Each connection is made from the round and `more`. */
template <typename Protocol, typename... More> int run_load(Round round, std::string_view alpn, More... more) {
  if (round.connections < 1 || round.outstanding < 1 || round.payload < sizeof(double) || round.seconds <= 0 || round.rate < 0)
    errx(2, "all numbers but RATE must be above 0, and PAYLOAD at least 8");
  if (rlimit files; getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }
  prctl(PR_SET_TIMERSLACK, 1);
  SSL_CTX *tls = SSL_CTX_new(TLS_client_method());
  SSL_CTX_set_ciphersuites(tls, "TLS_AES_128_GCM_SHA256");
  SSL_CTX_set_mode(tls, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_read_ahead(tls, 1);
  SSL_CTX_set_alpn_protos(tls, reinterpret_cast<const unsigned char *>(alpn.data()), unsigned(alpn.size()));
  const int poller = epoll_create1(0);
  std::deque<Protocol> connections;
  for (int i = 0; i < round.connections; i++)
    connections.emplace_back(round, more...).secure(tls, poller);
  say("connected");
  if (scanf("%lf", &round.from) != 1)
    errx(1, "--cue: the input has no Unix time");
  round.until = round.from + round.seconds;
  const double began = seconds_of(CLOCK_REALTIME);
  for (Connection &c : connections) {
    for (int i = 0; round.rate == 0 && i < round.outstanding; i++)
      c.request(seconds_of(CLOCK_REALTIME));
    c.flush();
  }
  size_t offered = 0;
  auto run_until = [&](double end) {
    epoll_event events[64];
    for (double now; (now = seconds_of(CLOCK_REALTIME)) < end;) {
      double due = end;
      for (; round.rate > 0 && (due = began + double(offered) / round.rate) <= now; offered++) {
        Connection &c = connections[offered % connections.size()];
        c.request(due);
        c.flush();
      }
      const timespec wait = { 0, long(1e9 * std::clamp(due - seconds_of(CLOCK_REALTIME), 0.0, 0.1)) };
      for (int i = 0, ready = epoll_pwait2(poller, events, 64, &wait, nullptr); i < ready; i++) {
        auto *c = static_cast<Connection *>(events[i].data.ptr);
        c->receive();
        c->flush();
      }
    }
    return seconds_of(CLOCK_PROCESS_CPUTIME_ID);
  };
  const double cpu_before = run_until(round.from), cpu_after = run_until(round.until);
  report(round, cpu_after - cpu_before);
  return 0;
}
