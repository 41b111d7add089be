/* bench/peers/grpc_echo.cc: echo over gRPC C++ with TLS, server and client, for bench/run.
 *
 *   grpc-echo server ADDRESS:PORT CERT KEY
 *   grpc-echo client ADDRESS:PORT CERT CONNECTIONS OUTSTANDING PAYLOAD RATE WARMUP_S SECONDS [--cue]
 *
 * Both use one thread and one completion queue, which is gRPC's quickest way on one core. RATE: calls
 * offered a second; 0: a call is made as soon as another has its answer. With a rate, a second thread
 * starts the calls, because a wait of gRPC lasts whole milliseconds. The client prints the same
 * figures as rpcnet-bench --json, and has the same option --cue. */
#include "grpc_setup.hh"

#include <sys/prctl.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace {

constexpr int kWaitingCalls = 256; // requests that can arrive at once

/* ---- the server ---- */

/* One call: waits for a request, answers it, and deletes itself. */
class Served {
public:
  Served(peers::Echo::AsyncService *service, grpc::ServerCompletionQueue *queue)
      : service_(service), queue_(queue), responder_(&context_) {
    service->RequestCall(&context_, &message_, &responder_, queue, queue, this);
  }

  void next(bool ok) {
    if (!ok || answered_) {
      delete this;
      return;
    }
    new Served(service_, queue_);
    answered_ = true;
    responder_.Finish(message_, grpc::Status::OK, this);
  }

private:
  peers::Echo::AsyncService *service_;
  grpc::ServerCompletionQueue *queue_;
  grpc::ServerContext context_;
  peers::Octets message_;
  grpc::ServerAsyncResponseWriter<peers::Octets> responder_;
  bool answered_ = false;
};

int serve(const char *address, const char *cert, const char *key) {
  peers::Echo::AsyncService service;
  grpc::ServerBuilder builder;
  builder.AddListeningPort(address, server_tls(cert, key));
  builder.RegisterService(&service);
  auto queue = builder.AddCompletionQueue();
  auto server = builder.BuildAndStart();
  if (!server)
    return 1;
  for (int i = 0; i < kWaitingCalls; i++)
    new Served(&service, queue.get());
  std::cout << "listening on " << address << std::endl;
  void *tag;
  bool ok;
  while (queue->Next(&tag, &ok))
    static_cast<Served *>(tag)->next(ok);
  return 0;
}

/* ---- the client ---- */

struct Call {
  peers::Echo::Stub *stub;
  std::unique_ptr<grpc::ClientContext> context;
  std::unique_ptr<grpc::ClientAsyncResponseReader<peers::Octets>> reader;
  peers::Octets answer;
  grpc::Status status;
  Clock::time_point due;

  void start(const peers::Octets &request, grpc::CompletionQueue *queue, Clock::time_point at) {
    due = at;
    context = std::make_unique<grpc::ClientContext>(); // good for one call only
    reader = stub->AsyncCall(context.get(), request, queue);
    reader->Finish(&answer, &status, this);
  }
};

double cpu_s() {
  rusage u;
  getrusage(RUSAGE_SELF, &u);
  return double(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
         double(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

int call(char **args, bool cue) {
  const std::string cert = read_file(args[1]);
  const int connections = atoi(args[2]), outstanding = atoi(args[3]), payload = atoi(args[4]);
  const double rate = atof(args[5]);
  std::vector<std::unique_ptr<peers::Echo::Stub>> stubs;
  for (int i = 0; i < connections; i++)
    stubs.push_back(connect(args[0], cert));
  peers::Octets request;
  request.set_data(std::string(size_t(payload), 'x'));
  grpc::CompletionQueue queue;
  const Seconds warmup = cue ? until_cue() : Seconds(atof(args[6]));
  const auto start = Clock::now();
  const auto from = start + std::chrono::duration_cast<Clock::duration>(warmup);
  const auto until = from + std::chrono::duration_cast<Clock::duration>(Seconds(atof(args[7])));
  std::vector<double> took_us;
  uint64_t errors = 0;
  double cpu = -1;
  for (size_t i = 0; rate <= 0 && i < size_t(connections) * size_t(outstanding); i++)
    (new Call{ stubs[i % stubs.size()].get() })->start(request, &queue, start);
  std::thread offers([&] {
    prctl(PR_SET_TIMERSLACK, 1);
    for (size_t i = 0; rate > 0; i++) {
      const auto due =
          start + std::chrono::duration_cast<Clock::duration>(Seconds(double(i) / rate));
      std::this_thread::sleep_until(due);
      (new Call{ stubs[i % stubs.size()].get() })->start(request, &queue, due);
    }
  });
  for (auto now = start; now < until; now = Clock::now()) {
    if (cpu < 0 && now >= from)
      cpu = cpu_s();
    void *tag;
    bool ok;
    const auto wait = std::chrono::system_clock::now() + std::chrono::milliseconds(100);
    if (queue.AsyncNext(&tag, &ok, wait) != grpc::CompletionQueue::GOT_EVENT)
      continue;
    auto *done = static_cast<Call *>(tag);
    const auto end = Clock::now();
    if (!done->status.ok() || done->answer.data().size() != size_t(payload))
      errors++;
    else if (end >= from && end < until)
      took_us.push_back(std::chrono::duration<double, std::micro>(end - done->due).count());
    if (rate > 0)
      delete done;
    else
      done->start(request, &queue, end);
  }
  const double seconds = atof(args[7]), used = 100 * (cpu_s() - cpu) / seconds;
  std::sort(took_us.begin(), took_us.end());
  auto us = [&](double q) {
    return took_us.empty() ? 0 : took_us[size_t(double(took_us.size()) * q)];
  };
  printf("{\"seconds\": %.3f, \"rps\": %.0f, \"calls\": %zu, \"errors\": %llu, \"p50_us\": %.1f, "
         "\"p99_us\": %.1f, "
         "\"p999_us\": %.1f, \"client_cpu_pct\": %.1f}\n",
         seconds, double(took_us.size()) / seconds, took_us.size(), (unsigned long long)errors,
         us(0.5), us(0.99), us(0.999), used);
  fflush(stdout);
  _exit(0); /* calls are still in flight */
}

} // namespace

int main(int argc, char **argv) {
  if (argc == 5 && std::string(argv[1]) == "server")
    return serve(argv[2], argv[3], argv[4]);
  const bool cue = argc == 11 && std::string(argv[10]) == "--cue";
  if ((argc == 10 || cue) && std::string(argv[1]) == "client")
    return call(argv + 2, cue);
  std::cerr << "usage: grpc-echo server ADDRESS:PORT CERT KEY\n"
               "       grpc-echo client ADDRESS:PORT CERT CONNECTIONS OUTSTANDING PAYLOAD RATE "
               "WARMUP_S SECONDS [--cue]\n";
  return 2;
}
