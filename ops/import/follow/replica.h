// Applies the source's commands to the copy, in batches.
//
// Invariant: the data equals the source at the stored position, apart from the skipped keys. So
// each write has whole MULTI blocks, the new position, and for a cluster the record of the outbox.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/embedded.h"
#include "ops/import/follow/command_applier.h"
#include "ops/import/follow/command_queue.h"
#include "ops/import/follow/copy_directory.h"
#include "ops/import/follow/hooked_db.h"
#include "ops/import/follow/outbox.h"

#include <memory>
#include <optional>
#include <string>

namespace nokv::backup {

class Replica : private backend::CommandBatch {
 public:
  // `directory` must have a position. Without `skips_unsupported`, content that NoKV doesn't
  // support is added to `unsupported`. The references must outlive the replica.
  static absl::StatusOr<std::unique_ptr<Replica>> Open(const FollowOptions& options,
                                                       CopyDirectory& directory,
                                                       Unsupported* unsupported,
                                                       Progress& progress);

  // Takes the next bytes of commands. Fails as CommandApplier::Apply(), or with the database's
  // status. Then destroy the replica: the stored position is before the failed command.
  absl::Status Apply(std::string_view bytes);

  // Removes some records of deleted values. A gateway removes those that are left.
  void RemoveSomeGarbage();

  // The source has a new replication ID for the same history.
  void set_id(std::string id) { position_.id = std::move(id); }

  const Position& position() const { return position_; }

  uint64_t keys() const;

  // From this call on, last_write_offset() is the offset after the last write of a client.
  void WatchWrites() { watches_writes_ = true; }

  uint64_t last_write_offset() const { return last_write_offset_; }

 private:
  explicit Replica(CopyDirectory& directory);

  absl::Status ApplyRun();
  absl::Status Write(WriteBatch* batch, const WriteOptions& options);

  // The backend sees all commands as one. So it can't write them one by one after a failure.
  size_t size() const override { return run_.entries.empty() ? 0 : 1; }

  backend::Traits TraitsOf(size_t) const override { return {.may_write = true}; }

  void NameKeys(size_t, std::vector<backend::KeyUse>* keys) const override;
  absl::Status Run(size_t, backend::Keyspace& keyspace) override;

  void Fail(size_t, const absl::Status& cause) override { failure_ = cause; }

  const CopyDatabase copy_;
  Position position_;
  CommandQueue queue_;
  SkippedKeys skipped_;
  OutboxWriter outbox_;
  HookedDB hooked_;
  std::unique_ptr<backend::EmbeddedBackend> backend_;
  std::optional<CommandRunner> runner_;
  std::optional<CommandApplier> applier_;

  CommandRun run_;
  size_t applied_ = 0;                 // How many commands of `run_` have run.
  std::optional<Position> unwritten_;  // The position after them, until it is written.
  absl::Status failure_;

  bool watches_writes_ = false;
  uint64_t last_write_offset_ = 0;
};

}  // namespace nokv::backup
