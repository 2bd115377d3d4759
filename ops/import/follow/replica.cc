#include "ops/import/follow/replica.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/command/effects/member_words.h"
#include "gateway/command/scripts/stored_functions.h"
#include "gateway/rdb/crc64.h"
#include "gateway/resp/integer.h"
#include "gateway/script/loaded_functions.h"
#include "gateway/text/words.h"
#include "ops/import/rdb/rdb_import.h"

#include <set>

namespace nokv::backup {
namespace {

constexpr size_t kRunCommands = 1024;
constexpr size_t kRunBytesMax = 64 << 20;  // For computed values. A MULTI block may exceed it.
constexpr std::string_view kLoadedLibrariesKey = "f";
constexpr size_t kCodeChecksumChars = 16;

absl::StatusOr<std::string> VersionOfFunctions(backend::Keyspace& keyspace) {
  ASSIGN_OR_RETURN(const backend::Object* const version,
                   keyspace.Find(backend::kSystemDatabase, command::kFunctionVersionKey));
  return version == nullptr ? std::string() : std::string(version->payload);
}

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
  ASSIGN_OR_RETURN(
      const std::optional<std::string> libraries,
      replica->copy_.db.Get(kLoadedLibrariesKey, {.column_family = replica->copy_.family}));
  replica->libraries_ = libraries.value_or("");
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
  if (unwritten_libraries_ != libraries_) {
    batch->Set(kLoadedLibrariesKey, unwritten_libraries_, copy_.family);
  }
  batch->Set(kPositionKey, EncodePositions(copy_, positions), copy_.family);
  RETURN_IF_ERROR(copy_.db.Write(*batch, options));
  positions_ = positions;
  libraries_ = unwritten_libraries_;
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
  unwritten_libraries_ = libraries_;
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
  if (words.size() >= 3 && command::IsWord(words[0], "function") &&
      command::IsWord(words[1], "load")) {
    return LoadLibrary(words.back(), keyspace, database);
  }
  return applier_->Apply(words, keyspace, database);
}

// Clients load a library at each master in turn, but the copy has it once. So the masters may
// differ for a while, and only the end of the import needs them to agree.
absl::Status Replica::LoadLibrary(std::string_view code, backend::Keyspace& keyspace,
                                  uint64_t* database) {
  const std::string_view adding[] = {"function", "load", code};
  const std::string_view replacing[] = {"function", "load", "replace", code};
  ASSIGN_OR_RETURN(const std::string before, VersionOfFunctions(keyspace));
  runner_->Use(keyspace, 0);
  const bool is_new = runner_->Run(Words(adding)).ok();
  if (!is_new) RETURN_IF_ERROR(applier_->Apply(replacing, keyspace, database));
  ASSIGN_OR_RETURN(const std::string after, VersionOfFunctions(keyspace));
  const absl::StatusOr<script::LibraryHeader> header = script::ReadLibraryHeader(code);
  if (!header.ok()) return absl::OkStatus();  // The applier has reported the library.
  const std::string label = fmt::format("\n{}:", header->name);
  std::string& record = unwritten_libraries_;
  if (record.find(label) == std::string::npos) {
    if (before == after) return absl::OkStatus();
    record.append(label).append(positions_.size() * kCodeChecksumChars, is_new ? '-' : '?');
  }
  record.replace(record.find(label) + label.size() + shard_ * kCodeChecksumChars,
                 kCodeChecksumChars, fmt::format("{:016x}", command::Crc64(code, 0)));
  return absl::OkStatus();
}

std::vector<std::string> Replica::DifferingLibraries() const {
  std::vector<std::string> names;
  for (size_t at = 0; at < libraries_.size();) {
    const size_t colon = std::min(libraries_.find(':', at), libraries_.size());
    std::string name = libraries_.substr(at + 1, colon - at - 1);
    std::set<std::string> codes;
    for (at = colon + 1; at < libraries_.size() && libraries_[at] != '\n';
         at += kCodeChecksumChars) {
      if (libraries_[at] != '-') codes.insert(libraries_.substr(at, kCodeChecksumChars));
    }
    if (codes.size() > 1) names.push_back(std::move(name));
  }
  return names;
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
