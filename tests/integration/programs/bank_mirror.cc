// A mirror of the keys "bank/", for tests/integration/watch/watch_bank_test.py.
//
//   bank_mirror PD CA USER PASSWORD
//
// The values must add up to 0 after every transaction, and the rows must equal the snapshot at each
// progress. Prints a line for each compared snapshot: its timestamp, and the numbers of loads,
// transactions and expiries so far. Runs until it is killed, or finds an error.
#include "engine/base/mutex.h"
#include "percolator/client/grpc/connection.h"
#include "tests/integration/programs/stop.h"

#include <cstdio>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::client {
namespace {

class Auditor {
 public:
  void Take(const MirrorUpdate& update, const MirrorRows& rows) {
    using Kind = MirrorUpdate::Kind;
    ++updates_[update.kind];
    Progress progress{.at = update.at};
    int64_t sum = 0;
    for (const auto& [key, value] : rows) {
      sum += std::stoll(value.bytes);
      progress.rows.push_back({key, value.bytes});
    }
    if (sum != 0) Stop("mirror", DataLossError("the sum at {} is {}", update.at.bits(), sum));
    if (update.kind != Kind::kProgress) return;
    progress.line = fmt::format("{} {} {} {}", update.at.bits(), updates_[Kind::kSnapshot],
                                updates_[Kind::kTransaction], updates_[Kind::kExpiry]);
    const MutexLock lock(mutex_);
    unchecked_.push_back(std::move(progress));
  }

  void CompareWithSnapshots(Connection& connection) {
    for (const Progress& progress : TakeUnchecked()) {
      Transaction snapshot =
          connection.Begin({.read_at = progress.at, .timeout = absl::Minutes(1)});
      const auto row = snapshot.NewIterator({.prefix = "bank/"});
      std::vector<RangePage::Row> rows;
      for (row->SeekToFirst(); row->Valid(); row->Next()) {
        rows.push_back({std::string(row->key()), std::string(row->value())});
      }
      if (!row->status().ok()) Stop("scan", row->status());
      if (rows != progress.rows) {
        Stop("mirror", DataLossError("the snapshot at {} differs", progress.at.bits()));
      }
      std::puts(progress.line.c_str());
      std::fflush(stdout);
    }
  }

 private:
  struct Progress {
    mvcc::Timestamp at = {};
    std::vector<RangePage::Row> rows = {};
    std::string line = {};
  };

  std::vector<Progress> TakeUnchecked() {
    const MutexLock lock(mutex_);
    return std::exchange(unchecked_, {});
  }

  std::map<MirrorUpdate::Kind, uint64_t> updates_;
  Mutex mutex_;
  std::vector<Progress> unchecked_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace
}  // namespace nokv::client

int main(int count, char** words) {
  namespace client = nokv::client;
  if (count != 5) return 2;
  const auto connection = client::Connection::Open({.pd_address = words[1],
                                                    .tls_ca_file = words[2],
                                                    .user = words[3],
                                                    .password = words[4],
                                                    .timeout = absl::Minutes(1)});
  if (!connection.ok()) client::Stop("open", connection.status());
  client::Auditor auditor;
  const auto mirror =
      (*connection)
          ->NewMirror({.range = client::PrefixRange("bank/"),
                       .on_update = std::bind_front(&client::Auditor::Take, &auditor)});
  if (!mirror.ok()) client::Stop("mirror", mirror.status());
  while (true) {
    auditor.CompareWithSnapshots(**connection);
    (*connection)->client().clock().SleepFor(absl::Milliseconds(50));
  }
}
