// The batches of a watch as encoded responses, which many streams can send without a copy.
//
// Protobuf merges messages that follow each other. So pages in a row are one valid response.
//
// Thread-safety: a page is constant. Its counter may be shared with other threads.
#pragma once

#include "percolator/client/watch/watch.h"

#include <atomic>
#include <compare>
#include <cstdint>
#include <grpcpp/support/slice.h>
#include <memory>
#include <string>

namespace nokv::txn {

// A point in the order of changes. By default it lies after everything at `commit_ts`.
struct WatchPosition {
  uint64_t commit_ts = 0;
  uint64_t start_ts = UINT64_MAX;
  bool is_at_end = true;  // Otherwise the transaction goes on after `key`.
  std::string key = {};

  auto operator<=>(const WatchPosition&) const = default;
};

// Has exactly the changes in (after, through].
struct WatchPage {
  WatchPosition after = {};
  WatchPosition through = {};
  mvcc::Timestamp resolved = {};
  bool is_last = false;
  grpc::Slice bytes = {};

  uint64_t memory_bytes() const {
    return sizeof(WatchPage) + after.key.size() + through.key.size() + bytes.size();
  }
};

using SharedPage = std::shared_ptr<const WatchPage>;

// Adds the page's size to `memory_bytes` for as long as it lives.
SharedPage SharePage(WatchPage page, std::atomic<uint64_t>& memory_bytes);

WatchPage EncodePage(client::WatchBatch batch, const WatchPosition& after);

// Returns the rest of `page` for a consumer that has got everything up to `sent`, and `resolved`.
WatchPage RestOfPage(const WatchPage& page, const WatchPosition& sent, mvcc::Timestamp resolved);

}  // namespace nokv::txn
