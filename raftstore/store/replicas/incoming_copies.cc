#include "raftstore/store/replicas/incoming_copies.h"

#include "raftstore/store/runtime/injected_fault.h"
#include "raftstore/store/runtime/shortage.h"
#include "raftstore/store/storage/region_removal.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kCopyAgainNanos = 800'000'000;  // The pause of a region after a failure.

}  // namespace

void IncomingCopies::Recover() {
  for (const auto& [region, copy] : replicas_.copies()) {
    if (!copy.is_complete) continue;
    arrivals_[region] = Arrival{.copy = copy, .sync = ++last_sync_, .is_durable = true};
  }
}

// Also runs when a copy has ended. Many regions may be small, so a pause between two copies could
// take most of the time.
void IncomingCopies::Run() {
  if (parts_.dependencies.ask_for_copy == nullptr || !shared_.is_admitted) return;
  for (auto at = arrivals_.begin(); at != arrivals_.end();) {
    const absl::Status status = Finish(at->second);
    if (!status.ok() && !IsShortage(status)) return parts_.fail(status);
    at = status.ok() ? arrivals_.erase(at) : std::next(at);
  }
  if (shared_.cluster_version >= kRegionCopiesVersion && !shared_.is_disk_full()) BeginMore();
}

void IncomingCopies::Continue() {
  for (const std::unique_ptr<Copier>& copier : copiers_) copier->Run();
}

bool IncomingCopies::Stop(RegionId region) {
  for (const std::unique_ptr<Copier>& copier : copiers_) {
    if (copier->last_region() != region) continue;
    copier->Stop();
    if (!copier->is_free()) return false;
  }
  return true;
}

std::map<RegionId, uint64_t> IncomingCopies::ReceivedBytes() const {
  std::map<RegionId, uint64_t> bytes;
  for (const std::unique_ptr<Copier>& copier : copiers_) {
    if (copier->region() != 0) bytes[copier->region()] = copier->received_bytes();
  }
  return bytes;
}

size_t IncomingCopies::CountRunning() const {
  size_t count = arrivals_.size();
  for (const std::unique_ptr<Copier>& copier : copiers_) count += copier->is_free() ? 0 : 1;
  return count;
}

// Regions take turns, so that one that can't be copied doesn't block the others.
void IncomingCopies::BeginMore() {
  if (CountRunning() >= shared_.copies_max) return;
  std::map<RegionId, StoreId> sources = FindSources();
  while (!sources.empty() && CountRunning() < shared_.copies_max) {
    auto next = sources.upper_bound(last_region_);
    if (next == sources.end()) next = sources.begin();
    last_region_ = next->first;
    Begin(next->first, next->second);
    sources.erase(next);
  }
}

// Returns the regions whose copy may begin now, with the stores to copy from.
std::map<RegionId, StoreId> IncomingCopies::FindSources() {
  std::map<RegionId, StoreId> sources = replicas_.invitations().Sources();
  for (const Peer* const peer : parts_.peers.In(WorkList::kNeedsCopy)) {
    const StoreId leader = peer->StoreOf(peer->raft().leader());
    if (leader != 0 && leader != shared_.ident.store_id) sources[peer->region().id] = leader;
  }
  std::erase_if(failed_nanos_, [this](const auto& entry) {
    return shared_.now_nanos - entry.second >= kCopyAgainNanos;
  });
  for (const auto& entry : failed_nanos_) sources.erase(entry.first);
  for (const auto& entry : arrivals_) sources.erase(entry.first);
  for (const std::unique_ptr<Copier>& copier : copiers_) {
    if (!copier->is_free()) sources.erase(copier->last_region());
  }
  return sources;
}

void IncomingCopies::Begin(RegionId region, StoreId from) {
  const Peer* const peer = parts_.peers.Find(region);
  raft::v1::OpenCopy open;
  open.set_index_min(peer == nullptr ? 1 : peer->raft().committed() + 1);
  if (const auto found = replicas_.copies().find(region); found != replicas_.copies().end()) {
    const RegionCopy& begun = found->second;
    // A replica in quarantine may have acknowledged entries up to its record's index. An older copy
    // would lack some of them.
    if (begun.is_quarantine) open.set_index_min(begun.index);
    // A copy from before the end of a merge is refused now. A new leader may be unable to commit
    // that end without this replica, so tell it that the end is committed already.
    if (peer == nullptr ? !begun.is_quarantine
                        : begun.region.epoch.version > peer->region().epoch.version) {
      open.set_committed_index(begun.index);
      open.set_committed_term(begun.term);
    }
  }
  FreeCopier().Begin(region, from, open);
}

Copier& IncomingCopies::FreeCopier() {
  for (const std::unique_ptr<Copier>& copier : copiers_) {
    if (copier->is_free()) return *copier;
  }
  Copier::Events events{
      .on_opened = [this](const RegionCopy& copy) { return replicas_.AdmitCopy(copy); },
      .on_copied =
          [this](RegionCopy copy, std::vector<std::string> locks) {
            const RegionId region = copy.region.id;
            arrivals_[region] = Arrival{.copy = std::move(copy), .locks = std::move(locks)};
            Run();
          },
      .on_failed = [this](RegionId region) { failed_nanos_[region] = shared_.now_nanos; }};
  return *copiers_.emplace_back(std::make_unique<Copier>(parts_, std::move(events)));
}

// Installs a complete copy in two steps. First it records that the copy is complete, and syncs
// this. After a crash, recovery then installs the copy. Only after the sync may this store vote or
// acknowledge entries as a replica. Returns Unavailable until then.
absl::Status IncomingCopies::Finish(Arrival& arrival) {
  if (arrival.sync == 0) {
    RETURN_IF_ERROR(replicas_.RecordCopy(arrival.copy));
    arrival.sync = ++last_sync_;
    arrival.is_durable = Injected(Fault::kCopyDoneTooEarly);
    shared_.db.SyncLog([this, mailbox = parts_.mailbox, region = arrival.copy.region.id,
                        number = arrival.sync](const absl::Status& status) {
      mailbox->Post([this, region, number, status] { TakeSynced(region, number, status); });
    });
  }
  if (!arrival.is_durable) return UnavailableError("the copy is not durable yet");
  RETURN_IF_ERROR(replicas_.Install(arrival.copy));
  ++shared_.statistics.copies_done;
  if (!arrival.locks.has_value()) return absl::OkStatus();
  const RowBounds bounds = BoundsOf(SpanOf(arrival.copy.region));
  shared_.locks.DeleteRange(bounds.start, bounds.end);
  for (const std::string& lock : *arrival.locks) shared_.locks.Set(lock);
  return absl::OkStatus();
}

void IncomingCopies::TakeSynced(RegionId region, uint64_t number, const absl::Status& status) {
  if (!status.ok()) return parts_.fail(status);
  const auto arrival = arrivals_.find(region);
  if (arrival != arrivals_.end() && arrival->second.sync == number) {
    arrival->second.is_durable = true;
  }
  Run();
}

}  // namespace nokv::store
