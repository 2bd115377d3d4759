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

// Gets the range that an iterator has passed since its last seek, after each move.
using PassedRange = std::function<void(KeyRange)>;

std::unique_ptr<Iterator> NewPagedIterator(const ScanOptions& options, PageReader read,
                                           PassedRange note = {});

// The part of the requested range that `page` covers.
KeyRange RangeOf(const RangeRequest& request, const ScanPage& page);

ScanRequest ScanOf(const RangeRequest& request, mvcc::Timestamp at, absl::Duration timeout);

}  // namespace nokv::client
