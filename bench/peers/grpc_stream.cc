/* bench/peers/grpc_stream.cc: one stream of gRPC C++ with TLS that fills a link, for bench/run.
 *
 *   grpc-stream server ADDRESS:PORT CERT KEY
 *   grpc-stream client ADDRESS:PORT CERT up|down ITEM_BYTES SECONDS --cue
 *
 * The client prints the items that arrived in the measured time, as rpcnet-bench --stream does. */
#include "grpc_setup.hh"

#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <thread>

namespace {

class Streams : public peers::Echo::Service {
  grpc::Status Sink(grpc::ServerContext *,
                    grpc::ServerReaderWriter<peers::Octets, peers::Octets> *stream) override {
    for (peers::Octets item; stream->Read(&item) && stream->Write(peers::Octets());) {
    }
    return grpc::Status::OK;
  }

  grpc::Status Source(grpc::ServerContext *, const peers::Octets *item,
                      grpc::ServerWriter<peers::Octets> *stream) override {
    while (stream->Write(*item)) {
    }
    return grpc::Status::OK;
  }
};

int serve(const char *address, const char *cert, const char *key) {
  Streams service;
  grpc::ServerBuilder builder;
  auto server =
      builder.AddListeningPort(address, server_tls(cert, key)).RegisterService(&service).BuildAndStart();
  if (!server)
    return 1;
  std::cout << "listening on " << address << std::endl;
  server->Wait();
  return 0;
}

int call(const char *address, const char *cert, bool up, size_t item_bytes, Seconds measured) {
  const auto stub = connect(address, read_file(cert));
  peers::Octets item;
  item.set_data(std::string(item_bytes, 'x'));
  grpc::ClientContext context;
  std::atomic<unsigned long> items{ 0 };
  std::atomic<int> errors{ 0 };
  const auto count = [&](auto &stream) {
    for (peers::Octets answer; stream.Read(&answer);)
      items++;
    errors++; /* the server never ends a stream */
  };
  const Seconds warmup = until_cue();
  std::thread reader([&] {
    if (!up)
      return count(*stub->Source(&context, item));
    const auto stream = stub->Sink(&context);
    std::thread writer([&] {
      while (stream->Write(item)) {
      }
    });
    count(*stream);
    writer.join();
  });
  std::this_thread::sleep_for(warmup);
  const auto from = Clock::now();
  const unsigned long before = items;
  std::this_thread::sleep_for(measured);
  printf("{\"seconds\": %.3f, \"calls\": %lu, \"errors\": %d}\n", Seconds(Clock::now() - from).count(),
         items - before, errors.load());
  fflush(stdout);
  _exit(0); /* the stream is still open */
}

} // namespace

int main(int argc, char **argv) {
  const std::string mode = argc > 1 ? argv[1] : "";
  if (argc == 5 && mode == "server")
    return serve(argv[2], argv[3], argv[4]);
  if (argc == 8 && mode == "client" && std::string(argv[7]) == "--cue")
    return call(argv[2], argv[3], std::string(argv[4]) == "up", size_t(atoi(argv[5])),
                Seconds(atof(argv[6])));
  std::cerr << "usage: grpc-stream server ADDRESS:PORT CERT KEY\n"
               "       grpc-stream client ADDRESS:PORT CERT up|down ITEM_BYTES SECONDS --cue\n";
  return 2;
}
