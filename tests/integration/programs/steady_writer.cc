// A client for tls_switch_test.py. It commits transactions until its standard input ends, and
// prints "committed" for each. Then it reads all keys again. The first error ends it.
//
//   steady_writer PD PREFIX [CA_FILE CERT_FILE KEY_FILE]
#include "percolator/client/grpc/connection.h"
#include "tests/integration/programs/stop.h"

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <poll.h>
#include <string>
#include <unistd.h>
#include <vector>

namespace nokv::client {
namespace {

constexpr int kPauseMillis = 10;
constexpr size_t kKeysPerRead = 200;

// The keys of one transaction are in different regions.
std::array<std::string, 2> KeysOf(const std::string& prefix, int number) {
  return {fmt::format("a-{}-{}", prefix, number), fmt::format("z-{}-{}", prefix, number)};
}

bool HasInputEnded() {
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  return poll(&input, 1, kPauseMillis) > 0;
}

void WriteAndCheck(Connection& connection, const std::string& prefix) {
  int count = 0;
  for (; !HasInputEnded(); ++count) {
    const auto commit = connection.Run({}, [&](Transaction& transaction) {
      for (const std::string& key : KeysOf(prefix, count)) {
        RETURN_IF_ERROR(transaction.Put(key, key));
      }
      return absl::OkStatus();
    });
    if (!commit.ok()) Stop("write", commit.status());
    std::puts("committed");
    std::fflush(stdout);
  }
  // Single reads would take minutes on a busy machine.
  for (int number = 0; number < count;) {
    std::vector<std::string> keys;
    for (; number < count && keys.size() < kKeysPerRead; ++number) {
      for (const std::string& key : KeysOf(prefix, number)) keys.push_back(key);
    }
    const auto values = connection.Begin().BatchGet(keys);
    if (!values.ok()) Stop("read", values.status());
    for (size_t i = 0; i < keys.size(); ++i) {
      if (values->at(i) != keys[i]) Stop("read", DataLossError("{} is lost", keys[i]));
    }
  }
}

}  // namespace
}  // namespace nokv::client

int main(int argc, char** argv) {
  if (argc != 3 && argc != 6) {
    std::puts("usage: steady_writer PD PREFIX [CA_FILE CERT_FILE KEY_FILE]");
    return 2;
  }
  nokv::client::ConnectionOptions options{.pd_address = argv[1]};
  if (argc == 6) {
    options.tls_ca_file = argv[3];
    options.tls_cert_file = argv[4];
    options.tls_key_file = argv[5];
  }
  const auto connection = nokv::client::Connection::Open(options);
  if (!connection.ok()) nokv::client::Stop("open", connection.status());
  nokv::client::WriteAndCheck(**connection, argv[2]);
}
