#include "percolator/service/watch_pages.h"

#include "engine/base/check.h"
#include "pd/timestamp.h"
#include "proto/txn.pb.h"

#include <algorithm>
#include <utility>

namespace nokv::txn {
namespace {

WatchPosition PositionAtKey(const v1::CommittedChanges& part, const std::string& key) {
  return {
      .commit_ts = part.commit_ts(), .start_ts = part.start_ts(), .is_at_end = false, .key = key};
}

WatchPosition PositionAfter(const v1::CommittedChanges& part) {
  if (!part.has_more()) return {.commit_ts = part.commit_ts(), .start_ts = part.start_ts()};
  return PositionAtKey(part, part.changes().empty() ? "" : part.changes().rbegin()->key());
}

void MoveChange(client::KeyChange& from, v1::Change& to) {
  if (from.previous) {
    v1::KeyValue& previous = *to.mutable_previous();
    previous.set_key(from.key);
    previous.set_value(std::move(from.previous->bytes));
    previous.set_commit_ts(from.previous->commit.bits());
    previous.set_expiry_ms(from.previous->expiry_ms);
  }
  to.set_key(std::move(from.key));
  to.set_is_delete(from.is_delete);
  to.set_value(std::move(from.value));
  to.set_expiry_ms(from.expiry_ms);
}

// Sets `through` and `bytes`.
WatchPage CompletePage(WatchPage page, v1::WatchResponse& response) {
  const uint64_t resolved_ts = page.resolved.bits();
  response.set_resolved_ts(resolved_ts - resolved_ts % pd::ExactStep(resolved_ts));
  response.set_resolved_ms(page.resolved.millis());
  page.through = std::max(page.after, WatchPosition{.commit_ts = resolved_ts});
  if (!response.transactions().empty()) {
    page.through = std::max(page.through, PositionAfter(*response.transactions().rbegin()));
  }
  grpc_slice bytes = grpc_slice_malloc(response.ByteSizeLong());
  response.SerializeWithCachedSizesToArray(GRPC_SLICE_START_PTR(bytes));
  page.bytes = grpc::Slice(bytes, grpc::Slice::STEAL_REF);
  return page;
}

}  // namespace

SharedPage SharePage(WatchPage page, std::atomic<uint64_t>& memory_bytes) {
  memory_bytes += page.memory_bytes();
  return {new WatchPage(std::move(page)), [&memory_bytes](const WatchPage* shared) {
            memory_bytes -= shared->memory_bytes();
            delete shared;
          }};
}

WatchPage EncodePage(client::WatchBatch batch, const WatchPosition& after) {
  google::protobuf::Arena arena;
  auto& response = *google::protobuf::Arena::CreateMessage<v1::WatchResponse>(&arena);
  response.set_history_id(std::move(batch.history_id));
  for (client::CommittedChanges& from : batch.transactions) {
    v1::CommittedChanges& part = *response.add_transactions();
    part.set_commit_ts(from.commit.bits());
    part.set_start_ts(from.start.bits());
    part.set_has_more(from.has_more);
    for (client::KeyChange& change : from.changes) MoveChange(change, *part.add_changes());
  }
  return CompletePage({.after = after, .resolved = batch.resolved, .is_last = batch.is_last},
                      response);
}

WatchPage RestOfPage(const WatchPage& page, const WatchPosition& sent, mvcc::Timestamp resolved) {
  v1::WatchResponse response;
  const bool is_parsed =
      response.ParseFromArray(page.bytes.begin(), static_cast<int>(page.bytes.size()));
  NOKV_CHECK(is_parsed);
  auto& parts = *response.mutable_transactions();
  parts.erase(parts.begin(),
              std::partition_point(parts.begin(), parts.end(),
                                   [&](const auto& part) { return PositionAfter(part) <= sent; }));
  if (!parts.empty()) {
    auto& changes = *parts[0].mutable_changes();
    changes.erase(changes.begin(),
                  std::partition_point(changes.begin(), changes.end(), [&](const auto& change) {
                    return PositionAtKey(parts[0], change.key()) <= sent;
                  }));
  }
  return CompletePage(
      {.after = sent, .resolved = std::max(resolved, page.resolved), .is_last = page.is_last},
      response);
}

}  // namespace nokv::txn
