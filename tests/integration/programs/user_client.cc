// A user of the C++ library, for tests/integration/security/permissions_test.py.
//
//   user_client PD CA USER PASSWORD scan|reverse START END  prints the keys
//   user_client PD CA USER PASSWORD each START END          scans the prefix in each line of input
//                                                           both ways; the range for an empty line
//   user_client PD CA USER PASSWORD load KEY OTHER_KEY      changes and scans both keys in four
//                                                           threads, until standard input ends
#include "percolator/client/grpc/connection.h"
#include "tests/integration/programs/stop.h"

#include <array>
#include <atomic>
#include <cstdio>
#include <cstring>
#include <string>
#include <thread>
#include <vector>

namespace nokv::client {
namespace {

void PrintKeys(Connection& connection, const RangeRequest& range) {
  const auto page = connection.Begin().Scan(range);
  if (!page.ok()) Stop("scan", page.status());
  for (const auto& row : page->rows) std::puts(row.key.c_str());
}

// The connection keeps its routes from one scan to the next.
void ScanForEachLine(Connection& connection, const std::string& start, const std::string& end) {
  for (std::array<char, 256> input{}; std::fgets(input.data(), input.size(), stdin) != nullptr;) {
    const std::string line(input.data(), std::strcspn(input.data(), "\n"));
    for (const bool is_reverse : {false, true}) {
      const RangeRequest range{.start = line.empty() ? start : line,
                               .end = line.empty() ? end : line + "~",
                               .is_reverse = is_reverse};
      const auto page = connection.Begin().Scan(range);
      if (absl::IsPermissionDenied(page.status())) {
        std::fputs("denied ", stdout);
        continue;
      }
      if (!page.ok()) Stop("scan", page.status());
      for (const auto& row : page->rows) std::fputs((row.key + " ").c_str(), stdout);
    }
    std::puts("");
    std::fflush(stdout);
  }
}

// The threads meet each other's locks all the time.
void Load(Connection& connection, const std::string& key, const std::string& other_key) {
  const auto change = [&](Transaction& transaction) -> absl::Status {
    RETURN_IF_ERROR(transaction.Scan({.start = key, .end = other_key + "0"}).status());
    RETURN_IF_ERROR(transaction.Put(key, "1"));
    return transaction.Put(other_key, "1");
  };
  std::atomic<bool> is_over = false;
  const auto work = [&] {
    for (bool is_last = false; !is_last;) {
      is_last = is_over;
      // A turn on the scanned range would make the commits of other clients conflict.
      const auto commit =
          connection.Run({.isolation = Isolation::kSnapshot, .timeout = absl::Seconds(60)}, change);
      if (!commit.ok()) Stop("commit", commit.status());
      connection.client().clock().SleepFor(absl::Milliseconds(5));
    }
  };
  std::vector<std::thread> threads(4);
  for (std::thread& thread : threads) thread = std::thread(work);
  std::getchar();
  is_over = true;
  for (std::thread& thread : threads) thread.join();
}

}  // namespace
}  // namespace nokv::client

int main(int count, char** words) {
  namespace client = nokv::client;
  if (count != 8) return 2;
  const auto connection = client::Connection::Open(
      {.pd_address = words[1], .tls_ca_file = words[2], .user = words[3], .password = words[4]});
  if (!connection.ok()) client::Stop("open", connection.status());
  const std::string work = words[5];
  if (work == "load") {
    client::Load(**connection, words[6], words[7]);
  } else if (work == "each") {
    client::ScanForEachLine(**connection, words[6], words[7]);
  } else {
    client::PrintKeys(**connection,
                      {.start = words[6], .end = words[7], .is_reverse = work == "reverse"});
  }
  return 0;
}
