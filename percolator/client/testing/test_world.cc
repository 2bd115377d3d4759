#include "percolator/client/testing/test_world.h"

#include "percolator/client/routing/commands.h"
#include "percolator/client/routing/region_cache.h"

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
    case Command::kCheckReads:
      return All(command.check_reads().keys());
    default:
      return {};
  }
}

}  // namespace

TestWorld::TestWorld(const std::vector<std::string>& borders) {
  for (size_t i = 0; i <= borders.size(); ++i) {
    Region region;
    const uint64_t id = next_region_++;
    region.meta.set_id(id);
    if (i > 0) region.meta.set_start_key(borders[i - 1]);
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
  for (Region& region : regions) {
    if (Contains(region.meta, key)) return region;
  }
  return regions.back();
}

void TestWorld::Split(const std::string& key) {
  Region& left = RegionOf(key);
  Region right = left;
  left.meta.set_end_key(key);
  left.meta.mutable_epoch()->set_version(left.meta.epoch().version() + 1);
  const uint64_t id = next_region_++;
  right.meta.set_id(id);
  right.meta.set_start_key(key);
  right.meta.mutable_epoch()->set_version(left.meta.epoch().version());
  for (meta::v1::Peer& peer : *right.meta.mutable_peers()) peer.set_id(100 * id + peer.store_id());
  const auto place = std::find_if(regions.begin(), regions.end(), [&](const Region& region) {
    return region.meta.start_key() > key;
  });
  regions.insert(place, std::move(right));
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
  time.After(kLatency, [=, this, store = listener->second] {
    CommandResult result = Serve(store, command);
    if (what == Fate::kReplyLost) {
      time.After(timeout, [=] { done(absl::DeadlineExceededError("no answer")); });
      return;
    }
    if (what == Fate::kUnknown) {
      result.Clear();
      result.mutable_unknown()->set_message("leadership was lost");
    }
    time.After(kLatency, [=] { done(result); });
  });
}

CommandResult TestWorld::Serve(uint64_t store_id, const Command& command) {
  CommandResult result;
  Command copy = command;
  const std::vector<std::string> keys = KeysOf(command);
  std::optional<RegionError> error = refuse ? refuse(store_id, command) : std::nullopt;
  if (!error) error = Check(store_id, ContextOf(copy), keys);
  if (error) {
    Refuse(result, command, *error);
    return result;
  }
  const auto region = std::find_if(regions.begin(), regions.end(), [&](const Region& candidate) {
    return candidate.meta.id() == ContextOf(copy).region_id();
  });
  return data.Serve(command, {.region_start = region->meta.start_key(),
                              .region_end = region->meta.end_key(),
                              .now_ms = DriverMillis(),
                              .rows_max = rows_per_page,
                              .timestamp = [this] { return NextTimestamp(); }});
}

std::optional<RegionError> TestWorld::Check(uint64_t store_id, const kv::v1::Context& context,
                                            const std::vector<std::string>& keys) {
  RegionError error;
  if (context.cluster_id() != kClusterId) {
    error.mutable_cluster_id_mismatch()->set_actual_cluster_id(kClusterId);
    return error;
  }
  if (context.peer().store_id() != store_id) {
    error.mutable_store_not_match()->set_actual_store_id(store_id);
    return error;
  }
  const auto region = std::find_if(regions.begin(), regions.end(), [&](const Region& candidate) {
    return candidate.meta.id() == context.region_id();
  });
  if (region == regions.end()) {
    error.mutable_region_not_found()->set_region_id(context.region_id());
    return error;
  }
  if (region->leader_store != store_id) {
    error.mutable_not_leader()->set_region_id(context.region_id());
    for (const meta::v1::Peer& peer : region->meta.peers()) {
      if (peer.store_id() == region->leader_store) {
        *error.mutable_not_leader()->mutable_leader() = peer;
      }
    }
    return error;
  }
  if (region->meta.epoch().version() != context.epoch().version()) {
    auto* current = error.mutable_epoch_not_match();
    if (!tells_epoch) return error;
    *current->add_current_regions() = region->meta;
    if (std::next(region) != regions.end()) {
      *current->add_current_regions() = std::next(region)->meta;
    }
    return error;
  }
  for (const std::string& key : keys) {
    if (Contains(region->meta, key)) continue;
    error.mutable_key_not_in_region()->set_key(key);
    return error;
  }
  return std::nullopt;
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
    response.set_count(request.count());
    last_timestamp += request.count() - 1;
    done(response);
  });
}

void TestWorld::HoldGc(pd::v1::HoldGcRequest request, pd::Done<pd::v1::HoldGcResponse> done) {
  time.After(kLatency, [=, this] {
    if (is_pd_down) return done(UnavailableError("PD is away"));
    gc_holds[request.name()] = request.start_ts();
    if (request.start_ts() == 0) gc_holds.erase(request.name());
    done(pd::v1::HoldGcResponse());
  });
}

void TestWorld::GetRegionByKey(pd::v1::GetRegionByKeyRequest request,
                               pd::Done<pd::v1::GetRegionByKeyResponse> done) {
  ++route_calls;
  if (is_pd_silent) return;
  time.After(kLatency, [=, this] {
    if (is_pd_down) return done(UnavailableError("PD is away"));
    pd::v1::GetRegionByKeyResponse response;
    response.set_cluster_id(cluster_id);
    for (const Region& region : stale_routes ? *stale_routes : regions) {
      if (!Contains(region.meta, request.key())) continue;
      pd::v1::Route& route = *response.mutable_route();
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
    done(response);
  });
}

}  // namespace nokv::client
