/* bench/peers/grpc_setup.hh: TLS, connections and the option --cue, for the programs on gRPC C++. */
#pragma once
#include "echo.grpc.pb.h"

#include <grpcpp/grpcpp.h>

#include <cerrno>
#include <chrono>
#include <fstream>
#include <iostream>
#include <iterator>
#include <memory>
#include <string>

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

inline std::string read_file(const char *path) {
  std::ifstream file(path);
  std::string text((std::istreambuf_iterator<char>(file)), std::istreambuf_iterator<char>());
  if (text.empty()) {
    std::cerr << program_invocation_short_name << ": cannot read " << path << "\n";
    exit(1);
  }
  return text;
}

inline std::shared_ptr<grpc::ServerCredentials> server_tls(const char *cert, const char *key) {
  grpc::SslServerCredentialsOptions tls;
  tls.pem_key_cert_pairs.push_back({ read_file(key), read_file(cert) });
  return grpc::SslServerCredentials(tls);
}

/* Opens a separate connection. Channels with equal arguments would share a connection. */
inline std::unique_ptr<peers::Echo::Stub> connect(const char *address, const std::string &cert) {
  grpc::SslCredentialsOptions tls;
  tls.pem_root_certs = cert;
  grpc::ChannelArguments args;
  args.SetSslTargetNameOverride("localhost");
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  auto channel = grpc::CreateCustomChannel(address, grpc::SslCredentials(tls), args);
  if (!channel->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds(10))) {
    std::cerr << program_invocation_short_name << ": no connection to " << address << "\n";
    exit(1);
  }
  return peers::Echo::NewStub(channel);
}

/* Asks for the Unix time at which the measured time begins. Returns the time until then. */
inline Seconds until_cue() {
  double at_s;
  std::cout << "connected" << std::endl;
  if (!(std::cin >> at_s)) {
    std::cerr << program_invocation_short_name << ": --cue: the input has no Unix time\n";
    exit(1);
  }
  return Seconds(at_s) - std::chrono::system_clock::now().time_since_epoch();
}
