#include "pd/model/admission.h"

#include "engine/base/cluster_version.h"

#include <algorithm>
#include <limits>

namespace nokv::pd {
namespace {

// A store waits this long for PD's answer (GrpcPdOptions::timeout), unless its connection breaks.
// It must report more often than that.
constexpr uint64_t kAnswerWaitMs = 2'000;

// Old programs don't say when they have sent a report. PD assumes that it took no longer than this.
constexpr uint64_t kLateReportMs = 500;

// Returns the time when PD first accepted the process, or the highest number if it never has.
uint64_t AcceptedMs(const StoreReport& report, uint64_t now_ms) {
  if (report.accepted_for_ms == 0) return std::numeric_limits<uint64_t>::max();
  return now_ms - std::min(now_ms, report.accepted_for_ms);
}

StoreRefused OldDirectoryOf(const StoreReport& report, const StoreRecord& known) {
  return {
      .reason = StoreRefused::OldDirectory{.known_incarnation = known.incarnation},
      .message = fmt::format(
          "the directory of store {0} is an old copy: it has incarnation {1}, but incarnation {2} "
          "has reported already, from {3}; the copy lacks votes and writes that the store has "
          "acknowledged, so it must not be used. If the latest directory still exists, start the "
          "store with it. Otherwise start a store with a new ID and an empty directory, and remove "
          "store {0} with `nokv store decommission {0}` and `nokv store forget {0}`. If no other "
          "store has the data, use `nokv region recover`",
          report.id, report.incarnation, known.incarnation, known.address)};
}

// Decides whether the report comes from the restarted store or from a copy of its directory.
std::optional<StoreRefused> CheckDirectory(const StoreReport& report, const Store& store,
                                           uint64_t now_ms) {
  const StoreRecord& known = store.record;
  const StoreProcess& last = store.process;
  const bool is_other = report.process != 0 && last.id != 0 && report.process != last.id;
  if (is_other && AcceptedMs(report, now_ms) < last.accepted_ms) {
    // This may also be a late message of a process that has ended. So let the store answer with a
    // higher incarnation, which only a running process can do.
    if (report.incarnation > known.incarnation) return std::nullopt;
    return StoreRefused{
        .reason = StoreRefused::DirectoryCopied{.known_incarnation = known.incarnation},
        .message = fmt::format(
            "a copy of its directory was started at {} while PD did not hear this store; PD will "
            "refuse the copy",
            known.address)};
  }
  if (report.incarnation != 0 && report.incarnation < known.incarnation) {
    return OldDirectoryOf(report, known);
  }
  // At a new address the directory may be a copy of a store that only PD doesn't hear.
  const bool has_moved = report.process != 0 && report.accepted_for_ms == 0 &&
                         !known.address.empty() && report.address != known.address;
  const uint64_t alive_ms = std::max(store.last_report_ms, has_moved ? store.witnessed_ms : 0);
  const bool may_be_other = is_other || (has_moved && !HasReported(store));
  if (may_be_other && !last.is_leaving && now_ms < alive_ms + kTakeoverMs) {
    return StoreRefused{
        .reason = StoreRefused::AlreadyRuns{},
        .message = fmt::format(
            "another process with the directory of store {}, or with a copy of it, has just "
            "been heard from {}; one of them must end",
            report.id, known.address)};
  }
  return std::nullopt;
}

// Checks the report of a store that PD knows only because regions have peers on it.
std::optional<StoreRefused> CheckHost(const StoreReport& report, const Store& store) {
  const StoreRefused::OtherIdentity reason{.known_identity = 0};
  if (store.record.intent == StoreIntent::kDraining) {
    return StoreRefused{
        .reason = reason,
        .message = fmt::format(
            "store {0} was decommissioned as lost, before it reported to this PD. If the directory "
            "at {1} is its latest one, run `nokv store decommission --cancel {0}` and start it "
            "again. Otherwise start a store with a new ID and an empty directory",
            report.id, report.address)};
  }
  if (!store.may_have_voted || report.incarnation != kIncarnationFirst) return std::nullopt;
  return StoreRefused{
      .reason = reason,
      .message = fmt::format(
          "regions have replicas on store {0}, and the directory at {1} is new, so it lacks the "
          "votes and writes that the store has acknowledged. Start the store with its old "
          "directory. If that is lost, start a store with a new ID and an empty directory, and "
          "remove store {0} with `nokv store decommission {0}` and `nokv store forget {0}`",
          report.id, report.address)};
}

std::optional<StoreRefused> CheckKnownStore(const StoreReport& report, const Store& store,
                                            uint64_t now_ms) {
  const StoreRecord& known = store.record;
  if (known.intent == StoreIntent::kTombstone) {
    return StoreRefused{
        .reason = StoreRefused::Tombstone{},
        .message = fmt::format("store {} was removed, and its ID is never reused; start the store "
                               "at {} with a new ID and an empty directory",
                               report.id, report.address)};
  }
  if (IsOnlyHost(store)) return CheckHost(report, store);
  if (known.identity != report.identity) {
    return StoreRefused{
        .reason = StoreRefused::OtherIdentity{.known_identity = known.identity},
        .message = fmt::format(
            "store {} is known with another directory (identity {:016x}, at {}), but {} reports "
            "identity {:016x}; a store that lost its directory needs a new ID",
            report.id, known.identity, known.address, report.address, report.identity)};
  }
  return CheckDirectory(report, store, now_ms);
}

}  // namespace

absl::Status CheckAddress(std::string_view owner, std::string_view address) {
  if (address.empty() || address.size() > kAddressBytesMax) {
    return InvalidArgumentError("{}: its address has {} bytes; 1 to {} are allowed", owner,
                                address.size(), kAddressBytesMax);
  }
  const bool is_printable =
      std::all_of(address.begin(), address.end(), [](char c) { return c > ' ' && c <= '~'; });
  if (is_printable) return absl::OkStatus();
  return InvalidArgumentError("{}: its address has characters that HOST:PORT does not allow",
                              owner);
}

bool HasAddress(const Store& store, std::string_view address, uint64_t now_ms) {
  return store.record.intent != StoreIntent::kTombstone && store.record.address == address &&
         now_ms - store.last_report_ms < kTakeoverMs;
}

absl::Status CheckReport(const StoreReport& report) {
  if (report.id == 0 || report.id > kIdMax) {
    return InvalidArgumentError("a store has the ID {}; IDs must be 1 to 2^62", report.id);
  }
  if (report.identity == 0) {
    return InvalidArgumentError("store {} has no identity", report.id);
  }
  RETURN_IF_ERROR(CheckAddress(fmt::format("store {}", report.id), report.address));
  const StoreLocation& location = report.location;
  const size_t longest =
      std::max({location.zone.size(), location.rack.size(), location.host.size()});
  if (longest > kLocationBytesMax) {
    return InvalidArgumentError(
        "store {}: a name in its location has {} bytes; at most {} are allowed", report.id, longest,
        kLocationBytesMax);
  }
  if (report.leaderless.size() > kLeaderlessMax) {
    return InvalidArgumentError(
        "store {} reports {} regions without a leader; at most {} are allowed", report.id,
        report.leaderless.size(), kLeaderlessMax);
  }
  return absl::OkStatus();
}

uint32_t SupportedBy(const StoreReport& report) {
  return std::max(report.cluster_version_max, kClusterVersionMin);
}

std::optional<StoreRefused> RefusalOf(const StoreReport& report,
                                      const std::map<StoreId, Store>& stores, uint32_t version,
                                      uint64_t now_ms) {
  if (const auto known = stores.find(report.id); known != stores.end()) {
    std::optional<StoreRefused> refused = CheckKnownStore(report, known->second, now_ms);
    if (refused.has_value()) return refused;
  }
  if (SupportedBy(report) < version) {
    return StoreRefused{
        .reason = StoreRefused::ProgramTooOld{},
        .message = fmt::format("the program of store {} is too old: it supports cluster versions "
                               "up to {}, and the cluster has version {}; start the store with the "
                               "program that the other stores run",
                               report.id, SupportedBy(report), version)};
  }
  // After its start, PD doesn't know which of two stores with one address has replaced the other.
  const bool had_address =
      stores.contains(report.id) && stores.at(report.id).record.address == report.address;
  for (const auto& [id, other] : stores) {
    if (had_address && !HasReported(other)) continue;
    if (id != report.id && HasAddress(other, report.address, now_ms)) {
      return StoreRefused{
          .reason = StoreRefused::AddressTaken{.by = id},
          .message = fmt::format("store {}: its address {} belongs to store {}, which is alive",
                                 report.id, report.address, id)};
    }
  }
  return std::nullopt;
}

StoreProcess ProcessOf(const StoreReport& report, const StoreProcess& last, uint64_t now_ms) {
  StoreProcess process{.id = report.process,
                       .accepted_ms = now_ms,
                       .newest_age_ms = report.accepted_for_ms,
                       .newest_heard_ms = now_ms};
  if (process.id == last.id) process = last;
  process.accepted_ms = std::min(process.accepted_ms, AcceptedMs(report, now_ms));
  process.is_leaving = report.is_leaving;
  if (report.process == 0) process.ran_ms = now_ms - std::min(now_ms, kLateReportMs);
  if (report.accepted_for_ms <= process.newest_age_ms) return process;
  // A report may arrive long after its process has ended. But if the next one follows it soon, the
  // process has most likely got the answer.
  if (report.accepted_for_ms - process.newest_age_ms < kAnswerWaitMs) {
    process.ran_ms = process.newest_heard_ms;
  }
  process.newest_age_ms = report.accepted_for_ms;
  process.newest_heard_ms = now_ms;
  return process;
}

}  // namespace nokv::pd
