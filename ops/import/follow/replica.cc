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

Replica::Replica(CopyDirectory& directory)
    : copy_(directory.copy()),
      position_(*directory.position()),
      queue_(position_.offset),
      skipped_(copy_),
      outbox_(copy_),
      hooked_(copy_.db,
              [this](WriteBatch* batch, const WriteOptions& how) { return Write(batch, how); }) {}

absl::StatusOr<std::unique_ptr<Replica>> Replica::Open(const FollowOptions& options,
                                                       CopyDirectory& directory,
                                                       Unsupported* unsupported,
                                                       Progress& progress) {
  std::unique_ptr<Replica> replica(new Replica(directory));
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

absl::Status Replica::Apply(std::string_view bytes) {
  RETURN_IF_ERROR(queue_.Add(bytes));
  while (queue_.has_commands()) {
    queue_.Peek(kRunCommands, &run_);
    RETURN_IF_ERROR(ApplyRun());
    queue_.Pop(applied_);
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
  const Position& position = unwritten_ ? *unwritten_ : position_;
  if (copy_.is_for_cluster) outbox_.AddRecord(position.offset, batch);
  if (!unwritten_) return copy_.db.Write(*batch, options);
  skipped_.AddTo(batch);
  batch->Set(kPositionKey, EncodePosition(copy_, position), copy_.family);
  RETURN_IF_ERROR(copy_.db.Write(*batch, options));
  position_ = position;
  unwritten_.reset();
  skipped_.DropChanges();
  return absl::OkStatus();
}

void Replica::NameKeys(size_t, std::vector<backend::KeyUse>* keys) const {
  auto database = static_cast<int64_t>(position_.database);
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
  Position position = position_;
  applied_ = 0;
  for (const CommandRun::Entry& entry : run_.entries) {
    const Words words = WordsOf(run_, entry);
    if (watches_writes_) {
      ASSIGN_OR_RETURN(const bool is_write,
                       applier_->IsClientsWrite(words, keyspace, position.database));
      if (is_write) last_write_offset_ = entry.end_offset;
    }
    failure_ = applier_->Apply(words, keyspace, &position.database);
    RETURN_IF_ERROR(failure_);
    position.offset = entry.end_offset;
    ++applied_;
    if (!entry.is_in_block && keyspace.computed_bytes() > kRunBytesMax) break;
  }
  unwritten_ = std::move(position);
  return absl::OkStatus();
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
