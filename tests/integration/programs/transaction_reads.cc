// Measures reads of a real cluster for tests/integration/cluster/transaction_reads_test.py, and
// prints the times as JSON.
//
//   transaction_reads PD locked KEY    of a key that stays locked for ten seconds
//   transaction_reads PD rows COMMITS  of a region's first ten rows, after a thousand commits and
//                                      after so many
#include "percolator/client/grpc/connection.h"
#include "proto/kv.grpc.pb.h"
#include "proto/pd.grpc.pb.h"
#include "tests/integration/programs/stop.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <grpcpp/grpcpp.h>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace nokv::client {
namespace {

std::shared_ptr<grpc::Channel> Channel(const std::string& address) {
  return grpc::CreateChannel(address, grpc::InsecureChannelCredentials());
}

// Locks `key` for ten seconds, like a client that dies before it commits. Returns
// Unavailable if PD doesn't know the current leader.
absl::Status LockForLong(const std::string& pd_address, const std::string& key, uint64_t start_ts) {
  grpc::ClientContext ask;
  pd::v1::GetRegionByKeyRequest where;
  pd::v1::GetRegionByKeyResponse found;
  where.set_key(key);
  const auto pd = pd::v1::Pd::NewStub(Channel(pd_address));
  if (!pd->GetRegionByKey(&ask, where, &found).ok() || found.route().leader_peer_id() == 0) {
    return absl::UnavailableError("PD names no leader");
  }
  const pd::v1::Route& route = found.route();
  kv::v1::PrewriteRequest request;
  kv::v1::PrewriteResponse response;
  kv::v1::Context& context = *request.mutable_context();
  context.set_cluster_id(found.cluster_id());
  context.set_region_id(route.region().id());
  *context.mutable_epoch() = route.region().epoch();
  int leader = 0;
  while (route.region().peers(leader).id() != route.leader_peer_id()) ++leader;
  *context.mutable_peer() = route.region().peers(leader);
  kv::v1::Mutation& mutation = *request.add_mutations();
  mutation.set_kind(kv::v1::MUTATION_KIND_PUT);
  mutation.set_key(key);
  mutation.set_value("new");
  request.set_primary_key(key);
  request.set_start_ts(start_ts);
  request.set_mutations_hash(1);
  request.set_lock_ttl_ms(10'000);
  grpc::ClientContext lock;
  const grpc::Status status = kv::v1::Kv::NewStub(Channel(route.stores(leader).address()))
                                  ->KvPrewrite(&lock, request, &response);
  if (response.has_region_error()) return absl::UnavailableError(response.ShortDebugString());
  if (status.ok() && response.has_done()) return absl::OkStatus();
  return absl::InternalError(status.error_message() + response.ShortDebugString());
}

void ReadLocked(Connection& connection, const std::string& pd_address, const std::string& key) {
  if (!connection.Run({}, [&](Transaction& t) { return t.Put(key, "old"); }).ok()) std::exit(1);
  Transaction drawn = connection.Begin();
  if (!drawn.Get(key).ok()) std::exit(1);
  Clock& clock = connection.client().clock();
  // A region serves requests before its leader has reported to PD.
  for (int tries = 1;; ++tries) {
    const absl::Status locked = LockForLong(pd_address, key, drawn.start().bits());
    if (locked.ok()) break;
    if (!absl::IsUnavailable(locked) || tries == 300) Stop("lock", locked);
    clock.SleepFor(absl::Milliseconds(100));
  }
  std::vector<uint64_t> micros;
  for (int i = 0; i < 50; ++i) {
    const uint64_t begin_nanos = clock.MonotonicNanos();
    const auto value = connection.Begin().Get(key);
    micros.push_back((clock.MonotonicNanos() - begin_nanos) / 1000);
    if (!value.ok()) Stop("get", value.status());
    if (*value != "old") Stop("get", absl::InternalError("the lock is gone"));
    clock.SleepFor(absl::Milliseconds(100));
  }
  std::sort(micros.begin(), micros.end());
  std::puts(fmt::format(R"({{"reads": {}, "median_us": {}, "max_us": {}}})", micros.size(),
                        micros[micros.size() / 2], micros.back())
                .c_str());
}

// The median of many reads, in microseconds.
uint64_t TimeFirstRows(Connection& connection) {
  Clock& clock = connection.client().clock();
  std::vector<uint64_t> micros;
  for (int i = 0; i < 200; ++i) {
    Transaction transaction = connection.Begin();
    const uint64_t begin_nanos = clock.MonotonicNanos();
    const auto page = transaction.Scan({.start = "a", .end = "b", .rows_max = 10});
    micros.push_back((clock.MonotonicNanos() - begin_nanos) / 1000);
    if (!page.ok()) Stop("scan", page.status());
    if (page->rows.size() != 10) Stop("scan", absl::InternalError("not ten rows"));
  }
  std::sort(micros.begin(), micros.end());
  return micros[micros.size() / 2];
}

// The keys of each commit lie in two regions, so it locks them first.
void CommitRows(Connection& connection, uint64_t from, uint64_t to) {
  constexpr uint64_t kClients = 64;
  std::vector<std::thread> threads;
  for (uint64_t client = 0; client < kClients; ++client) {
    threads.emplace_back([&, client] {
      for (uint64_t i = from + client; i < to; i += kClients) {
        const auto commit = connection.Run({}, [&](Transaction& transaction) {
          RETURN_IF_ERROR(transaction.Put(fmt::format("a row {:08}", i), "value"));
          return transaction.Put(fmt::format("z row {}", client), "value");
        });
        if (!commit.ok()) Stop("commit", commit.status());
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
}

void TimeRows(Connection& connection, uint64_t commits) {
  constexpr uint64_t kFew = 1000;
  CommitRows(connection, 0, kFew);
  const uint64_t after_few = TimeFirstRows(connection);
  CommitRows(connection, kFew, commits);
  std::puts(fmt::format(R"({{"after_1000_us": {}, "after_{}_us": {}}})", after_few, commits,
                        TimeFirstRows(connection))
                .c_str());
}

int Main(const std::vector<std::string>& words) {
  if (words.size() != 4) return 2;
  const auto connection = Connection::Open({.pd_address = words[1]});
  if (!connection.ok()) Stop("open", connection.status());
  if (words[2] == "locked") {
    ReadLocked(**connection, words[1], words[3]);
  } else if (words[2] == "rows") {
    TimeRows(**connection, std::stoull(words[3]));
  } else {
    return 2;
  }
  return 0;
}

}  // namespace
}  // namespace nokv::client

int main(int argc, char** argv) { return nokv::client::Main({argv, argv + argc}); }
