#include "raftstore/store/probe/probe_server.h"

#include "engine/db.h"
#include "pd/client/pd_client.h"
#include "raftstore/store/requests/answers.h"
#include "raftstore/store/runtime/shortage.h"
#include "raftstore/store/storage/records.h"

#include <string>
#include <utility>

namespace nokv::store {
namespace {

constexpr std::string_view kProbeLacksTimestamp = "the store gets no timestamp from PD";

}  // namespace

void ProbeServer::Serve(std::unique_ptr<Pending> probe) {
  if (running_ != nullptr) {
    const std::string_view step =
        sync_began_nanos_.has_value() ? "the store waits for its disk" : kProbeLacksTimestamp;
    return probe->Answer(Refuse(probe->command, NotServed(step)));
  }
  running_ = std::move(probe);
  running_->ticket = Ticket();  // The end of the store must not wait for a probe.
  if (!parts_.shared.is_admitted) return GiveUp("PD has not admitted the store");
  if (parts_.shared.is_disk_full()) return GiveUp("the disk is full");
  pd::v1::TsoRequest request;
  request.set_cluster_id(parts_.shared.ident.cluster_id);
  request.set_count(1);
  parts_.dependencies.pd.Tso(
      std::move(request),
      [this, mailbox = parts_.mailbox](const absl::StatusOr<pd::v1::TsoResponse>& reply) {
        mailbox->Post(
            [this, timestamp = reply.ok() ? reply->first_timestamp() : 0] { Write(timestamp); });
      });
}

void ProbeServer::Write(uint64_t timestamp) {
  if (timestamp == 0) return GiveUp(kProbeLacksTimestamp);
  if (const absl::Status status = WriteAndRead(timestamp); !status.ok()) {
    GiveUp(StdView(status.message()));
    if (!IsShortage(status)) parts_.fail(status);
    return;
  }
  sync_began_nanos_ = parts_.shared.now_nanos;
  parts_.dependencies.db.SyncLog(
      [this, timestamp, mailbox = parts_.mailbox](const absl::Status& synced) {
        mailbox->Post([this, timestamp, synced] { EndSync(timestamp, synced); });
      });
}

// Reads at once, while the record is in memory, because the loop must not wait for the disk.
absl::Status ProbeServer::WriteAndRead(uint64_t timestamp) {
  DB& db = parts_.dependencies.db;
  const std::string written = std::to_string(timestamp);
  WriteBatch batch;
  batch.Set(ProbeKey(), written, parts_.families.meta);
  RETURN_IF_ERROR(db.Write(batch, {.never_wait = true}));
  std::string read;
  const absl::Status status =
      db.Get({.column_family = parts_.families.meta}, ProbeKey(), &read).status();
  if (status.ok() && read == written) return absl::OkStatus();
  return UnavailableError("the store can't read what it has written ({})", status.ToString());
}

void ProbeServer::EndSync(uint64_t timestamp, const absl::Status& synced) {
  const uint64_t began_nanos = *std::exchange(sync_began_nanos_, std::nullopt);
  if (!synced.ok()) {
    GiveUp(StdView(synced.message()));
    return parts_.fail(synced);
  }
  parts_.shared.disk_pace.NoteSync((parts_.shared.now_nanos - began_nanos) / 1'000'000);
  kv::v1::CommandResult result;
  result.mutable_probe()->set_timestamp(timestamp);
  std::exchange(running_, nullptr)->Answer(std::move(result));
}

void ProbeServer::GiveUp(std::string_view why) {
  const std::unique_ptr<Pending> probe = std::exchange(running_, nullptr);
  probe->Answer(Refuse(probe->command, NotServed(why)));
}

}  // namespace nokv::store
