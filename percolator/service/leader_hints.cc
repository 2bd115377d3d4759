#include "percolator/service/leader_hints.h"

#include <string_view>
#include <utility>
#include <vector>

namespace nokv::txn {
namespace {

constexpr int kHintsMax = 64;
constexpr size_t kHintBytesMax = 4096;

// Empty if the call has no key.
std::string_view FirstKeyOf(const v1::Call& call) {
  if (call.has_get()) return call.get().key();
  if (call.has_write()) return call.write().key();
  if (!call.batch_get().keys().empty()) return call.batch_get().keys(0);
  if (!call.commit().mutations().empty()) return call.commit().mutations(0).key();
  if (!call.begin_and_get().for_update().empty()) return call.begin_and_get().for_update(0);
  if (!call.begin_and_get().keys().empty()) return call.begin_and_get().keys(0);
  return {};
}

}  // namespace

void AddLeaderHints(client::Client& client, uint64_t own_store_id, const users::Caller& caller,
                    const v1::MultiplexRequest& request, v1::MultiplexResponse& response) {
  static const auto* const all = new users::KeyRanges(std::vector<std::string>{""});
  const users::KeyRanges& usable = caller.is_restricted() ? caller.account()->usable : *all;
  std::vector<std::string_view> keys;
  for (const v1::Call& call : request.calls()) {
    const std::string_view key = FirstKeyOf(call);
    if (!key.empty() && usable.Covers(key)) keys.push_back(key);
  }
  for (client::RangeLeader& leader : client.LeadersOf(std::move(keys))) {
    if (response.leaders_size() == kHintsMax) return;
    const client::KeyRange& range = leader.range;
    if (leader.store_id == own_store_id) continue;
    if (range.start.size() + range.end.size() > kHintBytesMax) continue;
    v1::Leader& hint = *response.add_leaders();
    hint.set_start_key(usable.HideStart(range.start));
    hint.set_end_key(usable.HideEnd(range.end));
    hint.set_store_id(leader.store_id);
    hint.set_address(std::move(leader.address));
  }
}

}  // namespace nokv::txn
