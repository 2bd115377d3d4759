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
#include "ops/import/follow/source_cluster.h"

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::backup {

class Replica : private backend::CommandBatch {
 public:
  // `directory` must have positions. Without `skips_unsupported`, content that NoKV doesn't
  // support is added to `unsupported`. The references must outlive the replica. `cluster` is null
  // for a single server.
  static absl::StatusOr<std::unique_ptr<Replica>> Open(const FollowOptions& options,
                                                       CopyDirectory& directory,
                                                       const SourceCluster* cluster,
                                                       Unsupported* unsupported,
                                                       Progress& progress);

  // Takes the next bytes of a shard's commands. Fails as CommandApplier::Apply(), or with the
  // database's status. Then destroy the replica: the stored position is before the failed command.
  absl::Status Apply(size_t shard, std::string_view bytes);

  // Removes some records of deleted values. A gateway removes those that are left.
  void RemoveSomeGarbage();

  // The source has a new replication ID for the same history.
  void set_id(size_t shard, std::string id) { positions_[shard].id = std::move(id); }

  const Positions& positions() const { return positions_; }

  uint64_t keys() const;

  // Names the libraries of functions whose code may differ between the masters.
  std::vector<std::string> DifferingLibraries() const;

  // From this call on, last_write_offset() is the offset after the last write of a client.
  void WatchWrites() { watches_writes_ = true; }

  uint64_t last_write_offset(size_t shard) const { return last_write_offsets_[shard]; }

 private:
  Replica(CopyDirectory& directory, const SourceCluster* cluster);

  absl::Status ApplyRun();
  absl::Status ApplyCommand(Words words, backend::Keyspace& keyspace, uint64_t* database);
  absl::Status LoadLibrary(std::string_view code, backend::Keyspace& keyspace, uint64_t* database);
  absl::Status Write(WriteBatch* batch, const WriteOptions& options);

  // The backend sees all commands as one. So it can't write them one by one after a failure.
  size_t size() const override { return run_.entries.empty() ? 0 : 1; }

  backend::Traits TraitsOf(size_t) const override { return {.may_write = true}; }

  void NameKeys(size_t, std::vector<backend::KeyUse>* keys) const override;
  absl::Status Run(size_t, backend::Keyspace& keyspace) override;

  void Fail(size_t, const absl::Status& cause) override { failure_ = cause; }

  const CopyDatabase copy_;
  const SourceCluster* const cluster_;
  Positions positions_;
  std::deque<CommandQueue> queues_;
  SkippedKeys skipped_;
  OutboxWriter outbox_;
  HookedDB hooked_;
  std::unique_ptr<backend::EmbeddedBackend> backend_;
  std::optional<CommandRunner> runner_;
  std::optional<CommandApplier> applier_;

  CommandRun run_;
  size_t shard_ = 0;                    // Has sent `run_`.
  size_t applied_ = 0;                  // How many commands of `run_` have run.
  std::optional<Positions> unwritten_;  // The positions after them, until they are written.
  absl::Status failure_;

  std::string libraries_;            // The record 'f' of records.h.
  std::string unwritten_libraries_;  // The same at `unwritten_`.

  bool watches_writes_ = false;
  std::vector<uint64_t> last_write_offsets_;
};

}  // namespace nokv::backup
