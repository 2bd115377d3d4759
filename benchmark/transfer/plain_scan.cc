// nokv-plain-scan PD_ADDRESS: reads all rows of a cluster with one scan, in the largest pages, and
// prints their number and size. backup.py compares a backup with it.
#include "percolator/client/blocking_client.h"
#include "percolator/client/grpc/connection.h"

#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>

namespace nokv::bench {
namespace {

absl::Status ScanEverything(const std::string& pd_address) {
  ASSIGN_OR_RETURN(const auto connection,
                   client::Connection::Open({.pd_address = pd_address,
                                             .key_owner = mvcc::KeyOwner::kSystem,
                                             .has_short_callbacks = true}));
  client::BlockingClient client(connection->client(), connection->executor());
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, client.GetTimestamp());
  connection->client().KeepSnapshot(now);
  uint64_t rows = 0;
  uint64_t bytes = 0;
  for (std::optional<std::string> next = ""; next.has_value();) {
    ASSIGN_OR_RETURN(client::ScanPage page,
                     client.Scan({.start = *next, .at = now, .rows_max = 4096}));
    rows += page.rows.size();
    for (const client::Row& row : page.rows) bytes += row.key.size() + row.value.bytes.size();
    next = std::move(page.resume);
  }
  fmt::print("{{\"rows\": {}, \"bytes\": {}}}\n", rows, bytes);
  return absl::OkStatus();
}

}  // namespace
}  // namespace nokv::bench

int main(int argc, char** argv) {
  const absl::Status status = argc == 2
                                  ? nokv::bench::ScanEverything(argv[1])
                                  : nokv::InvalidArgumentError("usage: nokv-plain-scan PD_ADDRESS");
  if (!status.ok()) fmt::print(stderr, "{}\n", nokv::StdView(status.message()));
  return status.ok() ? 0 : 1;
}
