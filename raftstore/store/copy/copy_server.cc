#include "raftstore/store/copy/copy_server.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kCopiesMax = 32;
// Copies whose receiver was silent for this long are closed. A receiver sends something every 5 s.
constexpr uint64_t kSilentNanos = 30'000'000'000;
constexpr uint64_t kChunkBytes = 1 << 20;
constexpr uint32_t kRangesMax = 64;
// After this time a response ends, with the rows read so far.
constexpr uint64_t kReadingNanos = 500'000'000;

raft::v1::CopyResponse RefuseCopy(std::string message) {
  raft::v1::CopyResponse response;
  response.mutable_refusal()->set_message(std::move(message));
  return response;
}

// Returns the part of `bounds` between `start` and `end`. An empty string means no bound.
RowRange Within(const RowRange& bounds, const std::string& start, const std::string& end) {
  RowRange range = bounds;
  range.start = std::max(start, bounds.start);
  if (!end.empty() && (range.end.empty() || end < range.end)) range.end = end;
  return range;
}

// Returns the smaller of the two limits. `wanted` is 0 if the receiver has none.
template <typename T>
T AtMost(T limit, T wanted) {
  return wanted == 0 ? limit : std::min(wanted, limit);
}

raft::v1::CopyResponse RefuseClosed() { return RefuseCopy("the copy is closed"); }

absl::StatusOr<raft::v1::CopyResponse> HashPart(DB& db, const Snapshot& state,
                                                const RowRange& bounds,
                                                const raft::v1::HashRows& request,
                                                const TimeLimit& time) {
  raft::v1::CopyResponse response;
  RowRange range = Within(bounds, request.start_key(), {});
  for (uint32_t i = 0; i < AtMost(kRangesMax, request.ranges_max()); ++i) {
    ASSIGN_OR_RETURN(RowChunk chunk, HashRows(db, &state, range, kChunkBytes, time));
    raft::v1::RowRange& hashed = *response.mutable_hashes()->add_ranges();
    hashed.set_hash(chunk.hash);
    hashed.set_size_bytes(chunk.size_bytes);
    hashed.set_end_key(chunk.next);
    if (chunk.next.empty() || time.is_over()) break;
    range.start = std::move(chunk.next);
  }
  return response;
}

absl::StatusOr<raft::v1::CopyResponse> ReadPart(DB& db, const Snapshot& state,
                                                const RowRange& bounds,
                                                const raft::v1::ReadRows& request,
                                                const TimeLimit& time) {
  const RowRange range = Within(bounds, request.start_key(), request.end_key());
  ASSIGN_OR_RETURN(RowChunk chunk,
                   ReadRows(db, &state, range, AtMost(kChunkBytes, request.bytes_max()), time));
  raft::v1::CopyResponse response;
  response.mutable_rows()->set_rows(std::move(chunk.rows));
  response.mutable_rows()->set_end_key(std::move(chunk.next));
  return response;
}

}  // namespace

void CopyServer::Serve(Peer* peer, const raft::v1::CopyRequest& request, CopyReply done) {
  using Step = raft::v1::CopyRequest::StepCase;
  raft::v1::CopyResponse response;
  switch (request.step_case()) {
    case Step::kOpen:
      return done(Open(peer, request));
    case Step::kClose:
      copies_.erase(request.close().copy_id());
      response.mutable_closed();
      return done(std::move(response));
    case Step::kKeep:
      if (Find(peer, request, request.keep().copy_id()) == nullptr) return done(RefuseClosed());
      response.mutable_kept();
      return done(std::move(response));
    case Step::kHash:
      return Answer(Find(peer, request, request.hash().copy_id()), request, std::move(done));
    case Step::kRead:
      return Answer(Find(peer, request, request.read().copy_id()), request, std::move(done));
    default:
      return done(InvalidArgumentError("a request for a region's copy without a step"));
  }
}

// A receiver may repeat a request if the response is late. Refuse the repetition, because reading
// the same rows twice would make a slow disk even slower.
void CopyServer::Answer(const std::shared_ptr<Copy>& copy, const raft::v1::CopyRequest& request,
                        CopyReply done) {
  if (copy == nullptr) return done(RefuseClosed());
  if (copy->is_being_read.exchange(true)) {
    return done(UnavailableError("store {} still reads rows for an earlier request",
                                 shared_.ident.store_id));
  }
  RowRange bounds = copy->bounds;
  const uint32_t family = request.has_hash() ? request.hash().family() : request.read().family();
  bounds.family =
      families_.Of(static_cast<mvcc::Family>(std::min<uint32_t>(family, mvcc::kFamilies - 1)));
  background_.Submit(
      Priority::kLow, [copy, request, bounds = std::move(bounds), &db = shared_.db,
                       &clock = shared_.clock, sent_bytes = sent_bytes_, done = std::move(done)] {
        const TimeLimit time{.clock = &clock, .end_nanos = clock.MonotonicNanos() + kReadingNanos};
        absl::StatusOr<raft::v1::CopyResponse> response =
            request.has_hash() ? HashPart(db, *copy->state, bounds, request.hash(), time)
                               : ReadPart(db, *copy->state, bounds, request.read(), time);
        if (response.ok()) *sent_bytes += response->rows().rows().size();
        copy->is_being_read = false;
        done(std::move(response));
      });
}

raft::v1::CopyResponse CopyServer::Open(Peer* peer, const raft::v1::CopyRequest& request) {
  const RegionId region = request.region_id();
  const StoreId store = shared_.ident.store_id;
  if (peer == nullptr || peer->is_frozen()) {
    return RefuseCopy(fmt::format("store {} has no complete replica of region {}", store, region));
  }
  if (peer->region().PeerOn(request.store_id()) == nullptr) {
    return RefuseCopy(fmt::format("region {} has no peer on store {}", region, request.store_id()));
  }
  const raft::Index index = peer->raft().applied();
  if (index < request.open().index_min()) {
    return RefuseCopy(fmt::format("store {} has applied region {} up to {}, and not up to {}",
                                  store, region, index, request.open().index_min()));
  }
  // If the receiver opens another copy, it has lost the first one.
  std::erase_if(copies_, [&](const auto& entry) {
    return entry.second->region == region && entry.second->receiver == request.store_id();
  });
  if (copies_.size() >= kCopiesMax) {
    return RefuseCopy(fmt::format("store {} is copying {} regions already", store, kCopiesMax));
  }
  const uint64_t id = ++last_id_;
  copies_[id].reset(new Copy{.region = region,
                             .receiver = request.store_id(),
                             .index = index,
                             .bounds = peer->rows(),
                             .state = shared_.db.NewSnapshot(),
                             .used_nanos = shared_.now_nanos});
  peer->KeepLogAfter(OldestOf(region, index));
  raft::v1::CopyResponse response;
  raft::v1::OpenedCopy& opened = *response.mutable_opened();
  opened.set_copy_id(id);
  opened.set_index(index);
  opened.set_term(peer->raft().log().TermAt(index).value_or(0));
  opened.set_region(Encode(peer->region(), kPeerChangesVersion));
  return response;
}

std::shared_ptr<CopyServer::Copy> CopyServer::Find(Peer* peer, const raft::v1::CopyRequest& request,
                                                   uint64_t copy_id) {
  const auto found = copies_.find(copy_id);
  if (found == copies_.end() || found->second->region != request.region_id() ||
      found->second->receiver != request.store_id()) {
    return nullptr;
  }
  found->second->used_nanos = shared_.now_nanos;
  if (peer != nullptr) peer->KeepLogAfter(OldestOf(found->second->region, found->second->index));
  return found->second;
}

raft::Index CopyServer::OldestOf(RegionId region, raft::Index otherwise) const {
  raft::Index oldest = otherwise;
  for (const auto& [id, copy] : copies_) {
    if (copy->region == region) oldest = std::min(oldest, copy->index);
  }
  return oldest;
}

void CopyServer::CloseUnused() {
  std::erase_if(copies_, [this](const auto& entry) {
    return shared_.now_nanos - entry.second->used_nanos > kSilentNanos;
  });
}

void CopyServer::CloseAll(RegionId region) {
  std::erase_if(copies_, [region](const auto& entry) { return entry.second->region == region; });
}

}  // namespace nokv::store
