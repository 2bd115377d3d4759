// The embedded database's iterator, over the pages of a cluster's scans.
//
// Thread-safety: none.
#pragma once

#include "engine/iterator.h"
#include "percolator/client/transaction.h"

#include <functional>
#include <memory>

namespace nokv::client {

using PageReader = std::function<absl::StatusOr<ScanPage>(const RangeRequest&)>;

std::unique_ptr<Iterator> NewPagedIterator(const ScanOptions& options, PageReader read);

ScanRequest ScanOf(const RangeRequest& request, mvcc::Timestamp at, absl::Duration timeout);

}  // namespace nokv::client
