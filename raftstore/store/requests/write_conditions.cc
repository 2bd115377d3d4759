#include "raftstore/store/requests/write_conditions.h"

#include "raftstore/store/requests/request.h"

#include <string>

namespace nokv::store {
namespace {

bool LiesWithin(const kv::v1::PrewriteRequest& request, const Region& region) {
  for (const kv::v1::Mutation& mutation : request.mutations()) {
    if (!region.Contains(mutation.key())) return false;
  }
  for (const std::string& key : request.read_keys()) {
    if (CheckKey(key, request.context(), region)) return false;
  }
  for (const kv::v1::VersionCheck& check : request.checks()) {
    if (CheckKey(check.key(), request.context(), region)) return false;
  }
  for (const kv::v1::KeyRange& range : request.read_ranges()) {
    const std::string& end = range.end_key();
    const bool ends_inside = region.end_key.empty() || (!end.empty() && end <= region.end_key);
    const bool is_empty = !end.empty() && range.start_key() >= end;
    if (!region.Contains(range.start_key()) || !ends_inside || is_empty) return false;
  }
  return true;
}

}  // namespace

void ChoosePhases(kv::v1::PrewriteRequest& request, const Region& region) {
  const int count = request.read_keys_size() + request.read_ranges_size() + request.checks_size();
  if (count == 0) return;
  const bool can_check =
      static_cast<size_t>(count) <= mvcc::kConditionsMax && LiesWithin(request, region);
  can_check ? request.set_is_one_phase(true) : DropConditions(request);
}

void DropConditions(kv::v1::PrewriteRequest& request) {
  request.set_is_one_phase(false);
  request.clear_read_keys();
  request.clear_read_ranges();
  if (request.checks_size() > 0) request.set_mutations_hash(0);  // Locks are refused without it.
  request.clear_checks();
}

mvcc::Conditions ConditionsOf(const kv::v1::PrewriteRequest& request) {
  mvcc::Conditions conditions;
  conditions.read_keys.assign(request.read_keys().begin(), request.read_keys().end());
  for (const kv::v1::KeyRange& range : request.read_ranges()) {
    conditions.read_ranges.push_back({.start = range.start_key(), .end = range.end_key()});
  }
  for (const kv::v1::VersionCheck& check : request.checks()) {
    conditions.versions.push_back(
        {.key = check.key(), .version = mvcc::Timestamp(check.version())});
  }
  return conditions;
}

bool MustWait(const mvcc::Conditions& conditions, const Latches& latches, const ReadPoint& point) {
  for (const std::string_view key : conditions.read_keys) {
    if (latches.Blocks(key, point)) return true;
  }
  for (const mvcc::KeyRange& range : conditions.read_ranges) {
    if (latches.BlocksAny(range.start, range.end, point)) return true;
  }
  for (const mvcc::ExpectedVersion& expected : conditions.versions) {
    if (latches.Blocks(expected.key, point)) return true;
  }
  return false;
}

}  // namespace nokv::store
