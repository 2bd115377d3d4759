#include "cmd/serve/client_traffic.h"

#include "proto/pd.pb.h"

#include <algorithm>
#include <span>
#include <string_view>

namespace nokv::serve {
namespace {

constexpr std::array<uint64_t, ClientTraffic::kLimits> kTrafficLimitsMicros = [] {
  constexpr std::array<uint64_t, 10> kSteps = {10, 12, 15, 19, 24, 30, 38, 48, 62, 79};
  std::array<uint64_t, ClientTraffic::kLimits> limits = {};
  for (size_t i = 0; i < limits.size(); ++i) {
    limits[i] = i < kSteps.size() ? kSteps[i] : 10 * limits[i - kSteps.size()];
  }
  return limits;
}();

// System keys begin with FF. Only those that go on with 'r' hold the data of Redis clients.
bool IsInternalKey(std::string_view key) {
  return key.starts_with('\xff') && !key.starts_with("\xffr");
}

// A client's write may include internal records. The keys are sorted, so two of them tell enough.
CommandUse UseOfKeys(CommandUse::Kind kind, int keys, std::string_view first,
                     std::string_view last) {
  if (IsInternalKey(first) && IsInternalKey(last)) return {.kind = CommandUse::Kind::kInternal};
  return {.kind = kind, .keys = static_cast<uint32_t>(keys)};
}

bool IsConflictError(const errors::v1::KeyError& error) {
  return error.has_write_conflict() || error.has_locked() || error.has_deadlock();
}

void FillDurations(std::span<const uint64_t> counts, pd::v1::Durations& durations) {
  durations.mutable_limits_us()->Add(kTrafficLimitsMicros.begin(), kTrafficLimitsMicros.end());
  durations.mutable_counts()->Add(counts.begin(), counts.end());
}

}  // namespace

CommandUse UseOf(const kv::v1::Command& command) {
  using Kind = CommandUse::Kind;
  switch (command.request_case()) {
    case kv::v1::Command::kGet:
      return UseOfKeys(Kind::kRead, 1, command.get().key(), command.get().key());
    case kv::v1::Command::kScan:
      return UseOfKeys(Kind::kRead, 1, command.scan().start_key(), command.scan().start_key());
    case kv::v1::Command::kBatchGet: {
      const auto& keys = command.batch_get().keys();
      if (keys.empty()) return {};
      return UseOfKeys(Kind::kRead, keys.size(), *keys.begin(), *keys.rbegin());
    }
    case kv::v1::Command::kPrewrite: {
      const auto& mutations = command.prewrite().mutations();
      if (mutations.empty()) return {};
      return UseOfKeys(Kind::kWrite, mutations.size(), mutations.begin()->key(),
                       mutations.rbegin()->key());
    }
    case kv::v1::Command::kCommit: {  // The prewrite has counted its keys.
      const auto& keys = command.commit().keys();
      if (keys.empty()) return {};
      return UseOfKeys(Kind::kWrite, 0, *keys.begin(), *keys.rbegin());
    }
    default:
      return {};
  }
}

bool IsConflict(const kv::v1::CommandResult& result) {
  switch (result.response_case()) {
    case kv::v1::CommandResult::kGet:
      return IsConflictError(result.get().key_error());
    case kv::v1::CommandResult::kBatchGet:
      return IsConflictError(result.batch_get().key_error());
    case kv::v1::CommandResult::kScan:
      return IsConflictError(result.scan().key_error());
    case kv::v1::CommandResult::kCheckReads:
      return IsConflictError(result.check_reads().key_error());
    case kv::v1::CommandResult::kTakeTurn:
      return IsConflictError(result.take_turn().key_error());
    case kv::v1::CommandResult::kPrewrite: {
      const auto& errors = result.prewrite().key_errors().errors();
      return std::any_of(errors.begin(), errors.end(), IsConflictError);
    }
    default:
      return false;
  }
}

void ClientTraffic::Add(const CommandUse& use, bool is_conflict, uint64_t nanos) {
  if (use.kind == CommandUse::Kind::kInternal) return;
  if (is_conflict) ++conflicts_;
  if (use.kind == CommandUse::Kind::kOther) return;
  Side& side = use.kind == CommandUse::Kind::kRead ? reads_ : writes_;
  side.keys += use.keys;
  const auto* const limit = std::lower_bound(kTrafficLimitsMicros.begin(),
                                             kTrafficLimitsMicros.end(), (nanos + 999) / 1'000);
  ++side.durations[static_cast<size_t>(limit - kTrafficLimitsMicros.begin())];
}

void ClientTraffic::Fill(pd::v1::StoreTraffic& traffic) const {
  traffic.set_reads(reads_.keys);
  traffic.set_writes(writes_.keys);
  traffic.set_conflicts(conflicts_);
  FillDurations(reads_.durations, *traffic.mutable_read_durations());
  FillDurations(writes_.durations, *traffic.mutable_write_durations());
}

}  // namespace nokv::serve
