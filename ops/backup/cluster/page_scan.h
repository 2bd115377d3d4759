// Scans a range of a cluster. The stores read the next page while the caller visits the present
// one.
//
// Thread-safety: safe. Calls block.
#pragma once

#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/rows/row.h"
#include "percolator/mvcc/timestamp.h"

#include <functional>
#include <optional>
#include <string_view>

namespace nokv::backup {

// Says whether an operation that has failed may be tried again. Its error ends the operation.
using RetryCheck = std::function<absl::Status()>;

struct PageScanOptions {
  KeyRange range = {};
  // Unset reads each page at a new timestamp, so that a long scan needs no hold on GC.
  std::optional<mvcc::Timestamp> at = {};
  bool is_keys_only = false;
  RetryCheck may_retry = [] { return absl::OkStatus(); };
};

// True for the rows that only describe running gateways: their list, the time of their last sweep,
// and the expiry events that they have to send.
bool IsGatewayRow(std::string_view key);

// Visits all rows except those of gateways. Repeats a page for up to kTroubleTimeMax.
absl::Status ScanPages(const ClusterCalls& calls, const PageScanOptions& options, RowVisitor visit);

}  // namespace nokv::backup
