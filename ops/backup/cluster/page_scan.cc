#include "ops/backup/cluster/page_scan.h"

#include "engine/base/call_results.h"
#include "gateway/backend/key_encoding.h"
#include "percolator/client/cause.h"
#include "percolator/client/client.h"

#include <string>
#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

constexpr uint32_t kPageRowsMax = 4096;
constexpr size_t kPageBytesMax = 1 << 20;
constexpr absl::Duration kPageTime = absl::Seconds(2);

// Reads one page at a time in the background.
class PageReader {
 public:
  PageReader(const ClusterCalls& calls, const PageScanOptions& options)
      : calls_(calls), options_(options) {}

  absl::Status Request(std::string start) {
    start_ = std::move(start);
    return Send();
  }

  absl::StatusOr<client::ScanPage> Await() {
    const Stopwatch trouble(calls_.access().clock);
    while (true) {
      std::vector<Answer> answers = calls_.Poll(answers_);
      if (answers.empty()) {
        RETURN_IF_ERROR(calls_.progress().Advance(0));
        continue;
      }
      if (answers.front().ok()) return std::move(answers.front());
      const absl::Status& failure = answers.front().status();
      RETURN_IF_ERROR(options_.may_retry());
      if (!MayPass(failure)) return failure;
      if (trouble.time() >= kTroubleTimeMax) return LastingFailure(failure, trouble.time());
      RETURN_IF_ERROR(calls_.Pause());
      RETURN_IF_ERROR(Send());
    }
  }

 private:
  using Answer = absl::StatusOr<client::ScanPage>;

  // A store learns a moment after PD that a restore has begun or ended.
  bool MayPass(const absl::Status& failure) const {
    if (client::CauseOf(failure) == client::Cause::kSnapshotTooOld) return !options_.at.has_value();
    return IsPassing(failure) || client::IsBeingRestored(failure);
  }

  absl::Status Send() {
    mvcc::Timestamp at = options_.at.value_or(mvcc::Timestamp());
    if (!options_.at.has_value()) {
      ASSIGN_OR_RETURN(at, calls_.GetTimestamp());
    }
    calls_.access().client.Scan({.start = start_,
                                 .end = options_.range.end,
                                 .is_keys_only = options_.is_keys_only,
                                 .at = at,
                                 .rows_max = kPageRowsMax,
                                 .bytes_max = kPageBytesMax,
                                 .page_time = kPageTime},
                                answers_.callback());
    return absl::OkStatus();
  }

  const ClusterCalls& calls_;
  const PageScanOptions& options_;
  const CallResults<Answer> answers_;
  std::string start_;
};

}  // namespace

bool IsGatewayRow(std::string_view key) {
  if (key.size() < 2 || key[0] != backend::kSystemByte) return false;
  if (key[1] == backend::kOwnerSpace) return key.substr(2) == "\xff";
  return key[1] == backend::kGatewaySpace || key[1] == backend::kDueSpace;
}

absl::Status ScanPages(const ClusterCalls& calls, const PageScanOptions& options,
                       RowVisitor visit) {
  PageReader reader(calls, options);
  RETURN_IF_ERROR(reader.Request(options.range.start));
  while (true) {
    ASSIGN_OR_RETURN(const client::ScanPage page, reader.Await());
    if (page.resume.has_value()) RETURN_IF_ERROR(reader.Request(*page.resume));
    for (const client::Row& row : page.rows) {
      if (IsGatewayRow(row.key)) continue;
      ASSIGN_OR_RETURN(
          const bool goes_on,
          visit({.key = row.key, .value = row.value.bytes, .expiry_ms = row.value.expiry_ms}));
      if (!goes_on) return absl::OkStatus();
    }
    if (!page.resume.has_value()) return absl::OkStatus();
  }
}

}  // namespace nokv::backup
