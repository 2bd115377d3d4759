// 1. Each value is built in a ValueKeyspace, and its rows go to a RowSorter.
// 2. The sorted rows go to one bulk load. So the database gets all files or nothing.
#include "ops/import/rdb/rdb_import.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_rows.h"
#include "gateway/rdb/rdb_reader.h"
#include "ops/import/rdb/imported_libraries.h"
#include "ops/import/rdb/row_sorter.h"
#include "ops/import/rdb/value_keyspace.h"

#include <absl/strings/escaping.h>

#include <charconv>
#include <memory>
#include <optional>
#include <utility>

namespace nokv::backup {
namespace {

using command::RdbItem;

constexpr size_t kClusterChangesMax = 100'000;  // Keyspace::changes_max() of a cluster.
constexpr uint64_t kImportProgressBytes = 256 << 10;
constexpr std::string_view kAppendOnlyFile =
    "the commands of an append-only file (AOF): start Redis with it, and import its RDB file";

// Reports the bytes as they are read, so also those of a long value that the reader skips.
class ReportedSource final : public command::ByteSource {
 public:
  ReportedSource(command::ByteSource& input, Progress& progress)
      : input_(input), progress_(progress) {}

  absl::StatusOr<std::string_view> Read() override {
    ASSIGN_OR_RETURN(const std::string_view bytes, input_.Read());
    RETURN_IF_ERROR(progress_.Advance(bytes.size()));
    return bytes;
  }

 private:
  command::ByteSource& input_;
  Progress& progress_;
};

uint64_t NumberOfProperty(std::string_view text) {
  uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::string KeyForMessage(int database, std::string_view key) {
  return fmt::format("key \"{}\" of database {}",
                     absl::CHexEscape(AbslView(key.substr(0, Unsupported::kKeyBytesMax))),
                     database);
}

// `row_key` is the key of an object, of its record in the expiry index, or of a member.
absl::Status KeyComesTwice(std::string_view row_key, size_t files) {
  const std::optional<backend::DecodedExpiry> expiry = backend::DecodeExpiryKey(row_key);
  const std::optional<backend::DecodedKey> twice =
      backend::DecodeObjectKey(expiry ? expiry->object_key : row_key);
  if (!twice) {
    return DataLossError(
        "the RDB file is damaged: a field or member comes twice in a large collection of database "
        "{}",
        backend::DatabaseOf(row_key));
  }
  if (files > 1) {
    return DataLossError(
        "{} is in two of the RDB files\nname one file for each master and none of a replica, saved "
        "while no slots move",
        KeyForMessage(twice->database, twice->key));
  }
  return DataLossError("the RDB file is damaged: {} comes twice",
                       KeyForMessage(twice->database, twice->key));
}

class RdbImport {
 public:
  // No pointer of `options` is null.
  RdbImport(const ImportOptions& options, Unsupported* unsupported, Progress& progress)
      : options_(options),
        unsupported_(unsupported),
        progress_(progress),
        now_ms_(options.clock->WallMillis()),
        sorter_(*options.files, options.scratch_directory, *options.executor, options.sort_bytes),
        keyspace_({.files = *options.files,
                   .directory = vfs::JoinPath(options.scratch_directory, "value"),
                   .memory_bytes = options.value_bytes_max,
                   .payload_bytes_max = options.is_for_cluster ? kClusterPayloadBytesMax : SIZE_MAX,
                   .changes_max = options.is_for_cluster ? kClusterChangesMax : SIZE_MAX}),
        libraries_(*options.clock) {}

  absl::Status Read(const ImportedFile& file);
  absl::Status Store(DB& db);

  const ImportReport& report() const { return report_; }

 private:
  bool will_fail() const { return unsupported_count_ > 0 && !options_.skips_unsupported; }

  bool HasExpired(const RdbItem& item) const {
    return item.expiry_ms != 0 && item.expiry_ms < now_ms_;
  }

  void NoteUnsupported(std::string_view what, const RdbItem& item);
  void TakeProperty(const RdbItem& item);
  void TakeLibrary(const RdbItem& item);
  absl::Status TakeKey(const RdbItem& item, command::RdbReader& reader);
  absl::Status BuildValue(const RdbItem& item, command::RdbReader& reader);
  absl::Status AddObject(int database, std::string_view key, const backend::Object& object);
  absl::Status AddRecord(std::string_view key, std::string_view value);

  auto RowSink() {
    return [this](std::string_view key, std::string_view value, uint64_t expiry_ms) {
      return sorter_.Add({.key = key, .value = value, .expiry_ms = expiry_ms});
    };
  }

  auto RecordSink() {
    return [this](std::string_view key, std::string_view value) { return AddRecord(key, value); };
  }

  const ImportOptions& options_;
  Unsupported* const unsupported_;
  Progress& progress_;
  const uint64_t now_ms_;
  RowSorter sorter_;
  ValueKeyspace keyspace_;
  ImportedLibraries libraries_;
  backend::ObjectRows objects_;
  command::ValuePart part_;
  std::string object_key_;
  uint64_t unreported_bytes_ = 0;  // Bytes of records.
  uint64_t file_time_ms_ = 0;
  uint64_t unsupported_count_ = 0;
  ImportReport report_;
};

absl::Status RdbImport::Read(const ImportedFile& file) {
  ReportedSource source(*file.bytes, progress_);
  ASSIGN_OR_RETURN(const std::unique_ptr<command::RdbReader> reader,
                   command::RdbReader::Open(source));
  report_.stream_databases.push_back(0);
  RdbItem item;
  do {
    RETURN_IF_ERROR(reader->Next(&item));
    if (item.has_key && file.check_key) RETURN_IF_ERROR(file.check_key(item.key));
    switch (item.kind) {
      case RdbItem::Kind::kKey:
        RETURN_IF_ERROR(TakeKey(item, *reader));
        break;
      case RdbItem::Kind::kLibrary:
        TakeLibrary(item);
        break;
      case RdbItem::Kind::kProperty:
        TakeProperty(item);
        break;
      case RdbItem::Kind::kUnsupported:
        if (!HasExpired(item)) NoteUnsupported(item.text, item);
        break;
      case RdbItem::Kind::kEnd:
        break;
    }
  } while (item.kind != RdbItem::Kind::kEnd);
  return absl::OkStatus();
}

void RdbImport::NoteUnsupported(std::string_view what, const RdbItem& item) {
  ++unsupported_count_;
  if (unsupported_ == nullptr) return;
  std::optional<Unsupported::Key> key;
  if (item.has_key) {
    key = {.database = item.database, .name = std::string(item.key)};
  }
  unsupported_->Add(what, key);
}

void RdbImport::TakeProperty(const RdbItem& item) {
  if (item.key == "repl-stream-db") report_.stream_databases.back() = NumberOfProperty(item.text);
  if (item.key == kMissingProperty) NoteUnsupported(item.text, {});
  // Commands follow such a snapshot, in the same file or in others.
  if ((item.key == "aof-base" || item.key == "aof-preamble") && item.text != "0") {
    NoteUnsupported(kAppendOnlyFile, {});
  }
  // The time seeds the index of a large sorted set. The file's time gives the same rows each time.
  if (item.key == "ctime") file_time_ms_ = NumberOfProperty(item.text) * 1000;
}

void RdbImport::TakeLibrary(const RdbItem& item) {
  const absl::Status status = libraries_.Add(item.text);
  if (!status.ok()) return NoteUnsupported(StdView(status.message()), item);
  report_.libraries = libraries_.size();
}

absl::Status RdbImport::TakeKey(const RdbItem& item, command::RdbReader& reader) {
  const bool has_expired = HasExpired(item);
  const bool has_database = item.database < backend::kDatabases;
  ++(has_expired ? report_.expired_keys : report_.keys);
  if (!has_database || !backend::KeyFits(item.key)) {
    if (has_expired) return absl::OkStatus();
    --report_.keys;
    NoteUnsupported(has_database ? "keys that are too long" : "keys in databases above 15", item);
    return absl::OkStatus();
  }
  if (will_fail() || (has_expired && !options_.is_for_cluster)) return absl::OkStatus();
  RETURN_IF_ERROR(BuildValue(item, reader));
  // An interrupted restore may have written some records before the key expired. So a cluster gets
  // such an object anyway, and removes it with its records. The IDs of later collections also stay.
  backend::Object* const object = keyspace_.object();
  if (object == nullptr && !has_expired) --report_.keys;  // Redis skips empty collections too.
  if (object != nullptr && (!has_expired || object->collection)) {
    object->SetKeyExpiry(item.expiry_ms);
    RETURN_IF_ERROR(AddObject(static_cast<int>(item.database), item.key, *object));
  }
  return keyspace_.EndValue(RecordSink());
}

absl::Status RdbImport::BuildValue(const RdbItem& item, command::RdbReader& reader) {
  const command::PartTarget target{.database = static_cast<int>(item.database), .key = item.key};
  keyspace_.BeginValue(item.type);
  // Expired fields stay, because the source's later commands may need them. A gateway removes them.
  keyspace_.set_now_ms(item.type == backend::ObjectType::kHash ? 0 : file_time_ms_);
  while (true) {
    RETURN_IF_ERROR(reader.ReadPart(&part_));
    if (const absl::Status status = command::StorePart(keyspace_, target, part_); !status.ok()) {
      return absl::Status(status.code(),
                          AbslView(fmt::format("{} at offset {} of the RDB file: {}",
                                               KeyForMessage(target.database, target.key),
                                               reader.offset(), StdView(status.message()))));
    }
    if (part_.is_last) return absl::OkStatus();
    RETURN_IF_ERROR(keyspace_.LimitMemory(RecordSink()));
  }
}

absl::Status RdbImport::AddObject(int database, std::string_view key,
                                  const backend::Object& object) {
  const size_t bytes_max = backend::ObjectKeyBytesMax(key);
  if (object_key_.size() < bytes_max) object_key_.resize(bytes_max);
  const size_t size = backend::EncodeObjectKey(database, key, object_key_.data());
  return objects_.Add({object_key_.data(), size}, object, RowSink());
}

// The records of a huge value take long, and no input is read meanwhile.
absl::Status RdbImport::AddRecord(std::string_view key, std::string_view value) {
  unreported_bytes_ += key.size() + value.size();
  if (unreported_bytes_ >= kImportProgressBytes) {
    unreported_bytes_ = 0;
    RETURN_IF_ERROR(progress_.Advance(0));
  }
  return sorter_.Add({.key = key, .value = value});
}

absl::Status RdbImport::Store(DB& db) {
  if (will_fail()) return FailedPreconditionError("the data has content that NoKV doesn't support");
  RETURN_IF_ERROR(libraries_.Store([this](std::string_view key, std::string_view text) {
    return AddObject(backend::kSystemDatabase, key, {.payload = text});
  }));
  RETURN_IF_ERROR(objects_.Finish(RowSink()));
  ASSIGN_OR_RETURN(const std::unique_ptr<BulkLoad> load, db.NewBulkLoad());
  std::string last_key;
  RETURN_IF_ERROR(sorter_.Finish("writing the database", progress_, [&](const Row& row) {
    if (row.key == last_key) return KeyComesTwice(row.key, report_.stream_databases.size());
    last_key.assign(row.key);
    return load->SetWithExpiry(row.key, row.value, row.expiry_ms);
  }));
  return load->Commit();
}

}  // namespace

absl::StatusOr<ImportReport> ImportRdb(std::span<const ImportedFile> files, DB& db,
                                       const ImportOptions& options, Unsupported* unsupported,
                                       Progress& progress) {
  ImportOptions complete = options;
  const std::unique_ptr<Executor> thread = options.executor == nullptr ? NewThreadPool(1) : nullptr;
  if (complete.executor == nullptr) complete.executor = thread.get();
  if (complete.files == nullptr) complete.files = &vfs::PosixFileSystem();
  if (complete.clock == nullptr) complete.clock = &SystemClock();

  progress.BeginStep("reading the data", options.input_bytes);
  RdbImport import(complete, unsupported, progress);
  for (const ImportedFile& file : files) {
    const absl::Status status = import.Read(file);
    if (!file.name.empty() && (absl::IsDataLoss(status) || absl::IsUnimplemented(status))) {
      return absl::Status(status.code(),
                          AbslView(fmt::format("{}: {}", file.name, StdView(status.message()))));
    }
    RETURN_IF_ERROR(status);
  }
  RETURN_IF_ERROR(import.Store(db));
  return import.report();
}

}  // namespace nokv::backup
