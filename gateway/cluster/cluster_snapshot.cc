// The snapshots of a cluster: scans at one timestamp, which is protected from garbage collection.
#include "engine/base/call_results.h"
#include "gateway/backend/snapshot.h"
#include "gateway/cluster/cluster_backend.h"
#include "gateway/cluster/key_scan.h"

#include <memory>
#include <utility>

namespace nokv::cluster {
namespace {

// A page waits this long for a region without a leader. No client's command depends on it.
constexpr absl::Duration kSnapshotPageTimeout = absl::Minutes(1);
constexpr absl::Duration kCancelPeriod = absl::Milliseconds(50);

template <typename T>
T AwaitUnlessCancelled(const CallResults<T>& answer, Executor& executor,
                       const std::atomic<bool>& is_cancelled) {
  while (!is_cancelled.load()) {
    auto arrived = answer.Take(kCancelPeriod, &executor);
    if (!arrived.empty()) return std::move(arrived.front());
  }
  return absl::CancelledError("the snapshot is no longer wanted");
}

class ClusterSnapshot final : public backend::Snapshot {
 public:
  ClusterSnapshot(client::Client& client, Executor& executor, mvcc::Timestamp at,
                  const std::atomic<bool>& is_cancelled)
      : Snapshot(at.millis(), is_cancelled),
        client_(client),
        executor_(executor),
        at_(at),
        is_unwanted_(is_cancelled) {
    client_.KeepSnapshot(at_);
  }

  ~ClusterSnapshot() override { client_.DropSnapshot(at_); }

 private:
  PendingPage Scan(const Range& range) override {
    const CallResults<absl::StatusOr<client::ScanPage>> answer;
    client_.Scan({.start = range.start,
                  .end = range.end,
                  .is_reverse = range.is_reverse,
                  .at = at_,
                  .rows_max = static_cast<uint32_t>(range.rows_max),
                  .bytes_max = range.bytes_max,
                  .timeout = kSnapshotPageTimeout,
                  .skipped = range.skips_records ? kRecords : mvcc::SkippedKeys(),
                  .page_time = kPageTime},
                 answer.callback());
    return [this, answer]() -> absl::StatusOr<Page> {
      ASSIGN_OR_RETURN(client::ScanPage scanned,
                       AwaitUnlessCancelled(answer, executor_, is_unwanted_));
      return ToPage(std::move(scanned));
    };
  }

  static Page ToPage(client::ScanPage scanned) {
    Page page{.resume = std::move(scanned.resume)};
    page.rows.reserve(scanned.rows.size());
    for (client::Row& row : scanned.rows) {
      const uint64_t version_expiry_ms = row.value.expiry_ms;  // See stored_object.h.
      page.rows.push_back({.key = std::move(row.key),
                           .value = std::move(row.value.bytes),
                           .expiry_ms = version_expiry_ms == 0 ? 0 : version_expiry_ms - 1});
    }
    return page;
  }

  client::Client& client_;
  Executor& executor_;
  const mvcc::Timestamp at_;
  const std::atomic<bool>& is_unwanted_;
};

}  // namespace

absl::StatusOr<std::shared_ptr<backend::Snapshot>> ClusterBackend::OpenSnapshot(
    const std::atomic<bool>& is_cancelled) {
  const CallResults<absl::StatusOr<mvcc::Timestamp>> answer;
  context_.client.GetTimestamp(context_.options.command_timeout, answer.callback());
  ASSIGN_OR_RETURN(const mvcc::Timestamp at, AwaitUnlessCancelled(answer, executor_, is_cancelled));
  return std::make_shared<ClusterSnapshot>(context_.client, executor_, at, is_cancelled);
}

}  // namespace nokv::cluster
