#include "percolator/client/testing/test_world.h"

#include "percolator/client/routing/commands.h"
#include "percolator/client/routing/region_cache.h"

#include <cstddef>
#include <iterator>

namespace nokv::client {
namespace {

using errors::v1::RegionError;
using kv::v1::Command;
using kv::v1::CommandResult;

void Refuse(CommandResult& result, const Command& command, const RegionError& error) {
  // In kv.proto, a response field has the same name as its request field, and each response has a
  // `region_error`.
  const auto* const request = Command::descriptor()->FindFieldByNumber(command.request_case());
  const auto* const response = CommandResult::descriptor()->FindFieldByName(request->name());
  google::protobuf::Message* const message =
      result.GetReflection()->MutableMessage(&result, response);
  const auto* const field = message->GetDescriptor()->FindFieldByName("region_error");
  message->GetReflection()->MutableMessage(message, field)->CopyFrom(error);
}

template <typename Keys>
std::vector<std::string> All(const Keys& keys) {
  return {keys.begin(), keys.end()};
}

// The keys of the command, which must all be in the region.
std::vector<std::string> KeysOf(const Command& command) {
  std::vector<std::string> keys;
  switch (command.request_case()) {
    case Command::kGet:
      return {command.get().key()};
    case Command::kBatchGet:
      return All(command.batch_get().keys());
    case Command::kPrewrite:
      for (const kv::v1::Mutation& mutation : command.prewrite().mutations()) {
        keys.push_back(mutation.key());
      }
      return keys;
    case Command::kCommit:
      return All(command.commit().keys());
    case Command::kBatchRollback:
      return All(command.batch_rollback().keys());
    case Command::kResolveLock:
      return All(command.resolve_lock().keys());
    case Command::kCheckTxnStatus:
      return {command.check_txn_status().primary_key()};
    case Command::kTxnHeartBeat:
      return {command.txn_heart_beat().primary_key()};
    case Command::kInspectKey:
      return {command.inspect_key().key()};
    case Command::kCheckReads:
      return All(command.check_reads().keys());
    default:
      return {};
  }
}

// The ranges of the command, which must all be in the region.
std::vector<kv::v1::KeyRange> RangesOf(const Command& command) {
  if (!command.has_scan()) {
    return {command.check_reads().ranges().begin(), command.check_reads().ranges().end()};
  }
  std::vector<kv::v1::KeyRange> ranges(1);
  ranges[0].set_start_key(command.scan().start_key());
  ranges[0].set_end_key(command.scan().end_key());
  return ranges;
}

// Returns a key of the command that the region does not hold.
std::optional<std::string> FindOutside(const Command& command, const meta::v1::Region& region) {
  for (const std::string& key : KeysOf(command)) {
    if (!Contains(region, key)) return key;
  }
  for (const kv::v1::KeyRange& range : RangesOf(command)) {
    if (!Contains(region, range.start_key())) return range.start_key();
    if (!region.end_key().empty() && range.end_key() > region.end_key()) return range.end_key();
  }
  return std::nullopt;
}

// Returns the number of regions that end at or before `key`.
size_t RegionsBefore(const std::vector<TestWorld::Region>& all, std::string_view key) {
  const auto found = std::partition_point(all.begin(), all.end(), [key](const auto& region) {
    return !region.meta.end_key().empty() && std::string_view(region.meta.end_key()) <= key;
  });
  return static_cast<size_t>(found - all.begin());
}

const meta::v1::Peer* PeerOn(const meta::v1::Region& region, uint64_t store_id) {
  for (const meta::v1::Peer& peer : region.peers()) {
    if (peer.store_id() == store_id) return &peer;
  }
  return nullptr;
}

}  // namespace

TestWorld::TestWorld(const std::vector<std::string>& borders) {
  for (size_t i = 0; i <= borders.size(); ++i) {
    Region region;
    const uint64_t id = i + 1;
    region.meta.set_id(id);
    if (i > 0) region.meta.set_start_key(borders[i - 1]);
    starts_.push_back(region.meta.start_key());
    if (i < borders.size()) region.meta.set_end_key(borders[i]);
    region.meta.mutable_epoch()->set_version(1);
    region.meta.mutable_epoch()->set_conf_version(1);
    for (uint64_t store = 1; store <= 3; ++store) {
      meta::v1::Peer& peer = *region.meta.add_peers();
      peer.set_id(100 * id + store);
      peer.set_store_id(store);
      peer.set_role(meta::v1::PEER_ROLE_VOTER);
    }
    region.leader_store = (id - 1) % 3 + 1;
    regions.push_back(std::move(region));
  }
  for (uint64_t store = 1; store <= 3; ++store) listeners[AddressOf(store)] = store;
}

TestWorld::Region& TestWorld::RegionOf(std::string_view key) {
  return regions[RegionsBefore(regions, key)];
}

TestWorld::Region* TestWorld::FindRegion(uint64_t id) {
  if (id == 0 || id > starts_.size()) return nullptr;
  Region& region = RegionOf(starts_[id - 1]);
  return region.meta.id() == id ? &region : nullptr;
}

void TestWorld::Split(const std::string& key) {
  const size_t place = RegionsBefore(regions, key);
  Region& left = regions[place];
  if (left.meta.start_key() == key) return;
  left.meta.mutable_epoch()->set_version(left.meta.epoch().version() + 1);
  Region right = left;
  left.meta.set_end_key(key);
  starts_.push_back(key);
  const uint64_t id = starts_.size();
  right.meta.set_id(id);
  right.meta.set_start_key(key);
  for (meta::v1::Peer& peer : *right.meta.mutable_peers()) peer.set_id(100 * id + peer.store_id());
  regions.insert(regions.begin() + static_cast<ptrdiff_t>(place) + 1, std::move(right));
}

void TestWorld::Merge(const std::string& key) {
  const size_t place = RegionsBefore(regions, key);
  if (place + 1 == regions.size()) return;
  meta::v1::Region& left = regions[place].meta;
  const meta::v1::Region& right = regions[place + 1].meta;
  left.set_end_key(right.end_key());
  left.mutable_epoch()->set_version(std::max(left.epoch().version(), right.epoch().version()) + 1);
  regions.erase(regions.begin() + static_cast<ptrdiff_t>(place) + 1);
}

void TestWorld::Move(const std::string& key, uint64_t store_id) {
  Region& region = RegionOf(key);
  if (region.leader_store == 0 || PeerOn(region.meta, store_id) != nullptr) return;
  listeners[AddressOf(store_id)] = store_id;
  for (meta::v1::Peer& peer : *region.meta.mutable_peers()) {
    if (peer.store_id() != region.leader_store) continue;
    peer.set_id(100 * region.meta.id() + store_id);
    peer.set_store_id(store_id);
  }
  region.leader_store = store_id;
  region.meta.mutable_epoch()->set_conf_version(region.meta.epoch().conf_version() + 1);
}

absl::Duration TestWorld::TimeToCarry(size_t bytes) {
  if (bytes_per_second == 0 || bytes <= 4 << 10) return kLatency;
  const uint64_t now_nanos = time.MonotonicNanos();
  carried_nanos_ = std::max(carried_nanos_, now_nanos) + bytes * 1'000'000'000 / bytes_per_second;
  return kLatency + absl::Nanoseconds(carried_nanos_ - now_nanos);
}

void TestWorld::Call(const std::string& address, Command command, absl::Duration timeout,
                     Done done) {
  ++commands;
  const Fate what = fate ? fate(address, command) : Fate::kArrives;
  const auto listener = listeners.find(address);
  if (listener == listeners.end() || is_down[listener->second]) {
    time.After(kLatency,
               [=] { done(NotSent(UnavailableError("connection to {} refused", address))); });
    return;
  }
  if (what == Fate::kLate) {
    time.After(timeout + kLateness, [=, this, store = listener->second] { Serve(store, command); });
  }
  if (what == Fate::kLost || what == Fate::kLate) {
    time.After(timeout, [=] { done(absl::DeadlineExceededError("no answer")); });
    return;
  }
  if (bytes_per_second > 0) {
    done = [first = std::make_shared<Done>(done)](absl::StatusOr<CommandResult> reply) {
      if (*first) std::exchange(*first, nullptr)(std::move(reply));
    };
    time.After(timeout, [=] { done(absl::DeadlineExceededError("no answer")); });
  }
  time.After(TimeToCarry(command.ByteSizeLong()), [=, this, store = listener->second] {
    CommandResult result = Serve(store, command);
    if (what == Fate::kReplyLost) {
      time.After(timeout, [=] { done(absl::DeadlineExceededError("no answer")); });
      return;
    }
    if (what == Fate::kUnknown) {
      result.Clear();
      result.mutable_unknown()->set_message("leadership was lost");
    }
    time.After(TimeToCarry(result.ByteSizeLong()), [=] { done(result); });
  });
}

CommandResult TestWorld::Serve(uint64_t store_id, const Command& command) {
  CommandResult result;
  Command copy = command;
  const kv::v1::Context& context = ContextOf(copy);
  std::optional<RegionError> error = refuse ? refuse(store_id, command) : std::nullopt;
  if (!error) error = Check(store_id, context, command);
  if (!error && is_pd_down && command.prewrite().is_blind()) {
    error.emplace().mutable_server_is_busy()->set_is_brief(true);  // It gets no commit timestamp.
  }
  if (error) {
    Refuse(result, command, *error);
    return result;
  }
  const Region* const region = FindRegion(context.region_id());
  return data.Serve(command, {.region_start = region->meta.start_key(),
                              .region_end = region->meta.end_key(),
                              .now_ms = DriverMillis(),
                              .rows_max = rows_per_page,
                              .timestamp = [this] { return NextTimestamp(); }});
}

std::optional<RegionError> TestWorld::Check(uint64_t store_id, const kv::v1::Context& context,
                                            const Command& command) {
  RegionError error;
  if (context.cluster_id() != kClusterId) {
    error.mutable_cluster_id_mismatch()->set_actual_cluster_id(kClusterId);
    return error;
  }
  if (context.peer().store_id() != store_id) {
    error.mutable_store_not_match()->set_actual_store_id(store_id);
    return error;
  }
  const Region* const region = FindRegion(context.region_id());
  if (region == nullptr || PeerOn(region->meta, store_id) == nullptr) {
    error.mutable_region_not_found()->set_region_id(context.region_id());
    return error;
  }
  if (region->leader_store != store_id) {
    error.mutable_not_leader()->set_region_id(context.region_id());
    if (const meta::v1::Peer* const leader = PeerOn(region->meta, region->leader_store)) {
      *error.mutable_not_leader()->mutable_leader() = *leader;
    }
    return error;
  }
  const meta::v1::RegionEpoch& epoch = region->meta.epoch();
  if (epoch.version() != context.epoch().version() ||
      epoch.conf_version() != context.epoch().conf_version()) {
    auto* current = error.mutable_epoch_not_match();
    if (!tells_epoch) return error;
    *current->add_current_regions() = region->meta;
    if (region != &regions.back()) *current->add_current_regions() = std::next(region)->meta;
    return error;
  }
  const std::optional<std::string> outside = FindOutside(command, region->meta);
  if (!outside) return std::nullopt;
  error.mutable_key_not_in_region()->set_key(*outside);
  return error;
}

uint64_t TestWorld::DriverMillis() {
  const uint64_t millis = time.WallMillis() + static_cast<uint64_t>(driver_ahead_ms);
  return std::max(last_timestamp >> 18, millis);
}

uint64_t TestWorld::NextTimestamp() {
  last_timestamp = std::max(last_timestamp + 1, DriverMillis() << 18);
  return last_timestamp;
}

void TestWorld::Tso(pd::v1::TsoRequest request, pd::Done<pd::v1::TsoResponse> done) {
  ++tso_calls;
  if (is_pd_silent) return;
  time.After(kLatency, [=, this] {
    if (is_pd_down) return done(UnavailableError("PD is away"));
    if (request.cluster_id() != cluster_id) return done(FailedPreconditionError("other cluster"));
    pd::v1::TsoResponse response;
    response.set_first_timestamp(NextTimestamp());
    response.set_history_ts(history_ts);
    response.set_commit_marks_ts(commit_marks_ts);
    response.set_count(request.count());
    last_timestamp += request.count() - 1;
    done(response);
  });
}

void TestWorld::HoldGc(pd::v1::HoldGcRequest request, pd::Done<pd::v1::HoldGcResponse> done) {
  time.After(kLatency, [=, this] {
    if (is_pd_down) return done(UnavailableError("PD is away"));
    if (request.start_ts() >= gc_limit_at_pd) gc_holds[request.name()] = request.start_ts();
    if (request.start_ts() == 0) gc_holds.erase(request.name());
    pd::v1::HoldGcResponse response;
    response.set_gc_limit_ts(gc_limit_at_pd);
    done(response);
  });
}

std::span<const TestWorld::Region> TestWorld::RoutesFrom(std::string_view start) const {
  const std::vector<Region>& known = stale_routes ? *stale_routes : regions;
  return std::span<const Region>(known).subspan(RegionsBefore(known, start));
}

void TestWorld::FillRoute(const Region& region, pd::v1::Route& route) {
  ++routes_sent;
  *route.mutable_region() = region.meta;
  for (const meta::v1::Peer& peer : region.meta.peers()) {
    if (peer.store_id() == region.leader_store) route.set_leader_peer_id(peer.id());
    meta::v1::Store& store = *route.add_stores();
    store.set_id(peer.store_id());
    for (const auto& [address, id] : listeners) {
      if (id == peer.store_id()) store.set_address(address);
    }
  }
}

void TestWorld::GetRegionByKey(pd::v1::GetRegionByKeyRequest request,
                               pd::Done<pd::v1::GetRegionByKeyResponse> done) {
  ++route_calls;
  if (is_pd_silent) return;
  time.After(kLatency, [=, this] {
    if (is_pd_down) return done(UnavailableError("PD is away"));
    pd::v1::GetRegionByKeyResponse response;
    response.set_cluster_id(cluster_id);
    const std::span<const Region> known = RoutesFrom(request.key());
    if (!known.empty() && Contains(known.front().meta, request.key())) {
      FillRoute(known.front(), *response.mutable_route());
    }
    done(response);
  });
}

void TestWorld::ScanRegions(pd::v1::ScanRegionsRequest request,
                            pd::Done<pd::v1::ScanRegionsResponse> done) {
  constexpr uint32_t kPageRoutesMax = 1024;
  ++route_calls;
  if (is_pd_silent) return;
  time.After(kLatency, [=, this] {
    if (is_pd_down) return done(UnavailableError("PD is away"));
    if (request.cluster_id() != cluster_id) return done(FailedPreconditionError("other cluster"));
    uint32_t left = request.limit();
    if (left == 0 || left > kPageRoutesMax) left = kPageRoutesMax;
    pd::v1::ScanRegionsResponse response;
    for (const Region& region : RoutesFrom(request.start_key())) {
      if (!request.end_key().empty() && region.meta.start_key() >= request.end_key()) break;
      FillRoute(region, *response.add_routes());
      if (--left == 0) break;
    }
    done(response);
  });
}

void TestWorld::GetStatus(pd::v1::StatusRequest, pd::Done<pd::v1::StatusResponse> done) {
  if (is_pd_silent) return;
  time.After(kLatency, [=, this] {
    if (is_pd_down) return done(UnavailableError("PD is away"));
    pd::v1::StatusResponse response;
    response.set_cluster_id(cluster_id);
    for (const Region& region : RoutesFrom("")) {
      if (region.leader_store == 0) response.add_without_leader()->set_region_id(region.meta.id());
    }
    done(response);
  });
}

}  // namespace nokv::client
