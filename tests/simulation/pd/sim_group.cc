#include "tests/simulation/pd/sim_group.h"

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "pd/storage/records.h"

#include <algorithm>

namespace nokv::simulation {

absl::StatusOr<MemberDirectory> ReadDirectory(const MemberHost& host) {
  const std::unique_ptr<vfs::MemFileSystem> disk = host.CopyDisk();
  ManualClock clock;
  ManualExecutor executor;
  ASSIGN_OR_RETURN(const std::unique_ptr<pd::PdStorage> storage,
                   pd::PdStorage::OpenDirectory({.directory = kMemberDirectory,
                                                 .environment = {disk.get(), &clock, &executor}}));
  MemberDirectory directory;
  RETURN_IF_ERROR(storage->Load(&directory.saved));
  const std::unique_ptr<Iterator> it = storage->db().NewIterator({});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    if (it->key() < pd::kRecordsEnd) {
      directory.records.emplace(it->key(), it->value());
    } else {
      ++directory.group_rows;
    }
  }
  RETURN_IF_ERROR(it->status());
  return directory;
}

SimGroup::SimGroup(const GroupOptions& options) : world_(options) {
  for (HostId id = 1; id <= options.members; ++id) {
    hosts_.push_back(std::make_unique<MemberHost>(world_, id));
  }
}

std::vector<std::string> SimGroup::Addresses() const {
  std::vector<std::string> addresses;
  addresses.reserve(hosts_.size());
  for (const auto& host : hosts_) addresses.push_back(host->address());
  return addresses;
}

HostId SimGroup::Leader() {
  HostId leader = 0;
  uint64_t term = 0;
  for (const auto& host : hosts_) {
    const pd::v1::MembersResponse view = host->View();
    if (view.term() <= term || view.leader_id() != view.member_id()) continue;
    leader = host->id();
    term = view.term();
  }
  return leader;
}

bool SimGroup::IsComplete() {
  std::vector<uint64_t> ids;
  for (const auto& host : hosts_) {
    if (host->member() == nullptr || !host->member()->CheckJoined().ok()) return false;
    ids.push_back(host->View().member_id());
  }
  std::sort(ids.begin(), ids.end());
  for (const auto& host : hosts_) {
    const pd::v1::MembersResponse view = host->View();
    std::vector<uint64_t> voters;
    for (const pd::v1::MemberStatus& status : view.members()) {
      if (!status.member().is_learner()) voters.push_back(status.member().id());
    }
    if (voters != ids) return false;
  }
  return true;
}

bool SimGroup::RunUntil(absl::Duration patience, absl::FunctionRef<bool()> is_done) {
  constexpr absl::Duration kStep = absl::Milliseconds(50);
  for (; patience > absl::ZeroDuration() && world_.oracle.violation().empty(); patience -= kStep) {
    if (is_done()) return true;
    world_.queue.RunFor(kStep);
  }
  return false;
}

}  // namespace nokv::simulation
