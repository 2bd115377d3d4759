// Decides when the store may take part in Raft: when PD has accepted this process.
//
// PD registers the identity of a new directory, and refuses every other directory with the same
// store ID. PD also refuses an old copy of the directory, because the copy lacks votes and
// acknowledged entries. PD recognises a copy by its lineage: a number in the directory that rises
// while PD accepts the store.
#include "raftstore/store/loop.h"
#include "raftstore/store/runtime/injected_fault.h"
#include "raftstore/store/runtime/shortage.h"
#include "raftstore/store/storage/records.h"

#include <algorithm>
#include <string>

namespace nokv::store {
namespace {

Home HomeOf(const StoreOptions& options) {
  return {.address = options.address, .pd_addresses = options.pd_addresses};
}

}  // namespace

// A restarted store waits for PD without a limit, because only PD can tell an old copy of its
// directory. Its regions lose little by that: without PD they take no writes anyway.
void Loop::AwaitPd() {
  if (shared_.is_admitted || !shared_.ident.is_admitted) return;
  shared_.is_admitted = Injected(Fault::kVoteWithoutAskingPd);
  heartbeats_.ReportStoreSoon();  // If the last call failed, repeat it at once.
}

// Lets the store take part in Raft. Records that the directory's first start is complete.
void Loop::Admit(uint32_t cluster_version) {
  if (cluster_version > kClusterVersionMax) {
    return Fail(FailedPreconditionError(
        "the cluster has version {}, and this program supports versions up to {}; start store {} "
        "with the program that the other stores run",
        cluster_version, kClusterVersionMax, shared_.ident.store_id));
  }
  // After a shortage, the reply to the next heartbeat tries again.
  if (const absl::Status status = RecordHome(); !status.ok() && !IsShortage(status))
    return Fail(status);
  if (dependencies_.on_accepted != nullptr) dependencies_.on_accepted();
  if (written_ident_.is_admitted) {
    shared_.is_admitted = true;
    return RaiseClusterVersion(cluster_version);
  }
  Ident ident = written_ident_;
  ident.is_admitted = true;
  ident.cluster_version = std::max(cluster_version, shared_.cluster_version);
  const absl::Status status = WriteIdent(ident, {.durability = Durability::kPower});
  // The reply to the next heartbeat calls this function again.
  if (IsShortage(status)) return;
  if (!status.ok()) return Fail(status);
  shared_.is_admitted = true;
  shared_.cluster_version = ident.cluster_version;
}

absl::Status Loop::RecordHome() {
  const Home now = HomeOf(shared_.options);
  if (home_ == now) return absl::OkStatus();
  if (dependencies_.on_new_home != nullptr) RETURN_IF_ERROR(dependencies_.on_new_home());
  WriteBatch batch;
  batch.Set(HomeKey(), Encode(now), families_.meta);
  RETURN_IF_ERROR(dependencies_.db.Write(batch, {.never_wait = true}));
  home_ = now;
  return absl::OkStatus();
}

absl::Status Loop::WriteIdent(const Ident& ident, const WriteOptions& options) {
  WriteBatch batch;
  batch.Set(IdentKey(), Encode(ident), families_.meta);
  RETURN_IF_ERROR(dependencies_.db.Write(batch, options));
  written_ident_ = ident;
  return absl::OkStatus();
}

// Calls `then` when everything that was written before is durable.
void Loop::AfterSync(std::function<void()> then) {
  dependencies_.db.SyncLog(
      [this, mailbox = mailbox_, then = std::move(then)](const absl::Status& synced) {
        mailbox->Post([this, then, synced] { synced.ok() ? then() : Fail(synced); });
      });
}

// Stores a new cluster version, and uses it only when it is durable. Otherwise an older program
// could open the directory and find records that it can't read.
void Loop::RaiseClusterVersion(uint32_t version) {
  if (version <= written_ident_.cluster_version) return;
  Ident ident = written_ident_;
  ident.cluster_version = version;
  const absl::Status status = WriteIdent(ident, {.never_wait = true});
  // The reply to the next heartbeat contains the version again.
  if (IsShortage(status)) return;
  if (!status.ok()) return Fail(status);
  AfterSync(
      [this, version] { shared_.cluster_version = std::max(shared_.cluster_version, version); });
}

// A snapshot from the time of the restore has only a part of the data. An older PD doesn't name the
// time of the end, so the store gets a timestamp itself before it opens.
void Loop::TakeRestore(const RestoreStage& stage, uint64_t asked_nanos) {
  const bool lacks_time = stage.id == 0 && stage.ts == RestoreStage::kUnordered;
  if (!lacks_time || !shared_.fence.WasJustClosed(asked_nanos))
    return SetRestore(stage, asked_nanos);
  AskForTimestamps(1, [this, stage, asked_nanos](std::optional<uint64_t> timestamp) {
    // After a failure, the reply to the next heartbeat opens the store.
    if (!timestamp.has_value() || shared_.fence.HasLaterReply(asked_nanos)) return;
    shared_.fence.set_read_ts_min(*timestamp);
    SetRestore(stage, asked_nanos);
  });
}

// Closes or opens the store, and saves this.
void Loop::SetRestore(const RestoreStage& named, uint64_t asked_nanos) {
  shared_.fence.Learn(named, asked_nanos);
  const RestoreStage stage = shared_.fence.stage();
  if (shared_.fence.is_durable() && stage.id == written_ident_.restore_id) return;
  Ident ident = written_ident_;
  ident.restore_id = stage.id;
  WriteBatch batch;
  batch.Set(IdentKey(), Encode(ident), families_.meta);
  batch.Set(RestoreStageKey(), EncodeRestoreStage(stage), families_.meta);
  const absl::Status status = dependencies_.db.Write(batch, {.never_wait = true});
  // The reply to the next heartbeat calls this function again.
  if (IsShortage(status)) return;
  if (!status.ok()) return Fail(status);
  written_ident_ = ident;
  AfterSync([this, stage] { shared_.fence.NoteDurable(stage); });
}

// Raises the lineage after PD has accepted the store in this run, then at an interval, and once
// more before the store ends. After that, PD refuses all copies that were made earlier. Without
// PD's answer the lineage must not rise, because that would make an old copy look like the latest
// directory.
//
// Doesn't raise it again if nothing was written since the last time. Copies then lack nothing, and
// this write would keep the engine from freeing disk space, which it does only when nobody writes.
void Loop::RaiseLineage() {
  if (!heartbeats_.has_been_welcome() || shared_.now_nanos < lineage_due_nanos_) return;
  const uint64_t writes = shared_.statistics.log_writes + shared_.statistics.copies_done + 1;
  if (writes == writes_at_raise_ && !shared_.is_leaving) return;
  if (!WriteLineage(written_lineage_ + 1)) return;
  writes_at_raise_ = writes;
  lineage_due_nanos_ =
      shared_.now_nanos +
      static_cast<uint64_t>(absl::ToInt64Nanoseconds(shared_.options.lineage_interval));
}

// Called when PD has accepted a copy of the directory, because this store was running but could not
// reach PD. The copy lacks everything that this store has done since. So this store reports a
// higher lineage, and PD refuses the copy.
void Loop::OutrankCopy(uint64_t known_lineage) {
  if (written_lineage_ <= known_lineage) WriteLineage(known_lineage + 1);
}

// Writes the lineage. PD gets it once it is durable. Returns false if there is no room to write it.
bool Loop::WriteLineage(uint64_t lineage) {
  WriteBatch batch;
  batch.Set(LineageKey(), EncodeLineage(lineage), families_.meta);
  const absl::Status status = dependencies_.db.Write(batch, {.never_wait = true});
  if (IsShortage(status)) return false;
  if (!status.ok()) {
    Fail(status);
    return false;
  }
  written_lineage_ = lineage;
  AfterSync([this, lineage] {
    shared_.lineage = std::max(shared_.lineage, lineage);
    heartbeats_.ReportStoreSoon();
  });
  return true;
}

// Leaders also notice a copy that is too young for PD. The other regions of the directory may lack
// votes and entries too, so the whole store ends.
void Loop::CheckRollback() {
  if (shared_.rolled_back_region == 0) return;
  GiveUpDirectory(fmt::format(
      "the directory of store {0} is an old copy, or its disk has lost writes: it lacks entries of "
      "region {1} that the store has acknowledged. Start a store with a new ID and an empty "
      "directory, and remove store {0} with `nokv store decommission {0}` and `nokv store forget "
      "{0}`",
      shared_.ident.store_id, shared_.rolled_back_region));
}

// Called when the directory has turned out to be an old copy. Writes the refusal to the directory.
// Otherwise a PD that can't recognise the copy would admit it at its next start.
void Loop::GiveUpDirectory(const std::string& why) {
  WriteBatch batch;
  batch.Set(RefusalKey(), EncodeRefusal(why), families_.meta);
  const absl::Status status = dependencies_.db.Write(batch, {.durability = Durability::kPower});
  Fail(status.ok()
           ? RefusedDirectory(why)
           : FailedPreconditionError("don't start this directory again. {}; it can't record "
                                     "this: {}",
                                     why, StdView(status.message())));
}

}  // namespace nokv::store
