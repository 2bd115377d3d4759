#include "ops/import/follow/replica.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/command/effects/member_words.h"
#include "gateway/resp/integer.h"
#include "gateway/text/words.h"
#include "ops/import/rdb/rdb_import.h"

namespace nokv::backup {
namespace {

constexpr size_t kRunCommands = 1024;
constexpr size_t kRunBytesMax = 64 << 20;  // For computed values. A MULTI block may exceed it.

Words WordsOf(const CommandRun& run, const CommandRun::Entry& entry) {
  return Words(run.words).subspan(entry.first_word, entry.words);
}

}  // namespace

Replica::Replica(CopyDirectory& directory, const SourceCluster* cluster)
    : copy_(directory.copy()),
      cluster_(cluster),
      positions_(directory.positions()),
      skipped_(copy_),
      outbox_(copy_),
      hooked_(copy_.db,
              [this](WriteBatch* batch, const WriteOptions& how) { return Write(batch, how); }),
      last_write_offsets_(positions_.size()) {
  for (const Position& position : positions_) queues_.emplace_back(position.offset);
}

absl::StatusOr<std::unique_ptr<Replica>> Replica::Open(const FollowOptions& options,
                                                       CopyDirectory& directory,
                                                       const SourceCluster* cluster,
                                                       Unsupported* unsupported,
                                                       Progress& progress) {
  std::unique_ptr<Replica> replica(new Replica(directory, cluster));
  RETURN_IF_ERROR(replica->skipped_.Load());
  RETURN_IF_ERROR(replica->outbox_.Load());
  ASSIGN_OR_RETURN(replica->backend_,
                   backend::EmbeddedBackend::Create(replica->hooked_, directory.clock(),
                                                    options.database.memory_bytes / 8));
  if (options.cluster) replica->backend_->set_payload_bytes_max(kClusterPayloadBytesMax);
  replica->runner_.emplace(*replica->backend_, options.clock);
  replica->applier_.emplace(
      CommandApplier::Parts{.runner = *replica->runner_,
                            .skipped = replica->skipped_,
                            .progress = progress,
                            .refused = options.skips_unsupported ? nullptr : unsupported});
  return replica;
}

absl::Status Replica::Apply(size_t shard, std::string_view bytes) {
  shard_ = shard;
  CommandQueue& queue = queues_[shard];
  RETURN_IF_ERROR(queue.Add(bytes));
  while (queue.has_commands()) {
    queue.Peek(kRunCommands, &run_);
    RETURN_IF_ERROR(ApplyRun());
    queue.Pop(applied_);
  }
  return absl::OkStatus();
}

absl::Status Replica::ApplyRun() {
  backend_->Execute(*this, [] {});
  RETURN_IF_ERROR(failure_);
  if (!unwritten_) return absl::OkStatus();
  WriteBatch batch;  // The commands have changed no data.
  return Write(&batch, {});
}

absl::Status Replica::Write(WriteBatch* batch, const WriteOptions& options) {
  const Positions& positions = unwritten_ ? *unwritten_ : positions_;
  if (copy_.is_for_cluster) outbox_.AddRecord(SumOfOffsets(positions), batch);
  if (!unwritten_) return copy_.db.Write(*batch, options);
  skipped_.AddTo(batch);
  batch->Set(kPositionKey, EncodePositions(copy_, positions), copy_.family);
  RETURN_IF_ERROR(copy_.db.Write(*batch, options));
  positions_ = positions;
  unwritten_.reset();
  skipped_.DropChanges();
  return absl::OkStatus();
}

void Replica::NameKeys(size_t, std::vector<backend::KeyUse>* keys) const {
  auto database = static_cast<int64_t>(positions_[shard_].database);
  for (const CommandRun::Entry& entry : run_.entries) {
    const Words words = WordsOf(run_, entry);
    if (words.size() < 2) continue;
    if (command::IsWord(words[0], "select")) database = resp::ParseInteger(words[1]).value_or(-1);
    const command::Command* const named = command::FindCommand(words[0]);
    if (named == nullptr || database < 0 || database >= backend::kDatabases ||
        (named->flags & command::kWrite) == 0 || !command::HasArity(*named, words.size())) {
      continue;
    }
    const command::KeyPlaces places = command::PlacesOfKeys(*named, words);
    for (size_t i = places.first; i < places.end; i += places.step) {
      if (!backend::KeyFits(words[i])) continue;
      keys->push_back({.database = static_cast<int>(database),
                       .key = words[i],
                       .wants_value = (named->flags & command::kOverwrites) == 0});
      if (i == places.first) keys->back().members = command::MembersIn(*named, words);
    }
  }
}

absl::Status Replica::Run(size_t, backend::Keyspace& keyspace) {
  RETURN_IF_ERROR(failure_);  // A second run would name unsupported content twice.
  unwritten_.reset();
  skipped_.DropChanges();
  Positions positions = positions_;
  Position& position = positions[shard_];
  applied_ = 0;
  for (const CommandRun::Entry& entry : run_.entries) {
    const Words words = WordsOf(run_, entry);
    if (watches_writes_) {
      ASSIGN_OR_RETURN(const bool is_write,
                       applier_->IsClientsWrite(words, keyspace, position.database));
      if (is_write) last_write_offsets_[shard_] = entry.end_offset;
    }
    failure_ = ApplyCommand(words, keyspace, &position.database);
    RETURN_IF_ERROR(failure_);
    position.offset = entry.end_offset;
    ++applied_;
    if (!entry.is_in_block && keyspace.computed_bytes() > kRunBytesMax) break;
  }
  unwritten_ = std::move(positions);
  return absl::OkStatus();
}

absl::Status Replica::ApplyCommand(Words words, backend::Keyspace& keyspace, uint64_t* database) {
  if (cluster_ == nullptr) return applier_->Apply(words, keyspace, database);
  RETURN_IF_ERROR(cluster_->CheckCommand(shard_, words));
  if (words.size() == 3 && command::IsWord(words[0], "function") &&
      command::IsWord(words[1], "load")) {
    // Clients load a library at each master, but the copy has it once.
    const std::string_view replacing[] = {words[0], words[1], "replace", words[2]};
    return applier_->Apply(replacing, keyspace, database);
  }
  return applier_->Apply(words, keyspace, database);
}

void Replica::RemoveSomeGarbage() {
  run_.entries.clear();
  backend_->Execute(*this, [] {});
}

uint64_t Replica::keys() const {
  uint64_t keys = 0;
  for (int i = 0; i < backend::kDatabases; ++i) keys += backend_->Counts(i).keys;
  return keys;
}

}  // namespace nokv::backup
