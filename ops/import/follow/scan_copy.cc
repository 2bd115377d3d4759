#include "ops/import/follow/scan_copy.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/rdb/crc64.h"
#include "gateway/rdb/value_reader.h"
#include "gateway/resp/integer.h"
#include "gateway/resp/writer.h"
#include "ops/import/rdb/rdb_import.h"

#include <algorithm>
#include <utility>

namespace nokv::backup {
namespace {

using command::RdbOpcode;

constexpr uint64_t kSeenKeysEngineBytes = 16 << 20;
constexpr uint64_t kDumpPieceBytes = 256 << 10;
// The server holds the replies to one batch in its memory.
constexpr uint64_t kDumpBatchBytes = 4 << 20;
constexpr uint64_t kDumpBatchKeysMax = 256;

}  // namespace

absl::StatusOr<bool> ScanCopy::Step() {
  if (seen_ == nullptr) {
    RETURN_IF_ERROR(OpenSeenKeys());
    RETURN_IF_ERROR(FindDatabases());
  } else if (!keys_.empty()) {
    RETURN_IF_ERROR(version_ ? CopyKeys() : AskFormats());
  } else if (cursor_) {
    RETURN_IF_ERROR(ScanPage());
  } else if (!databases_.empty()) {
    RETURN_IF_ERROR(SelectNextDatabase());
  } else {
    RETURN_IF_ERROR(EndFile());
    return false;
  }
  return true;
}

absl::Status ScanCopy::OpenSeenKeys() {
  RETURN_IF_ERROR(parts_.files.CreateDirectory(parts_.directory));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, parts_.files.List(parts_.directory));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(parts_.files.Remove(vfs::JoinPath(parts_.directory, name)));
  }
  Options options;
  options.directory = parts_.directory;
  options.durability = Durability::kProcess;  // Scratch data.
  options.memory_bytes = kSeenKeysEngineBytes;
  options.reserve_bytes = 0;
  options.prefer_mapping = false;  // Mapped pages would count as memory of the process.
  options.environment.files = &parts_.files;
  ASSIGN_OR_RETURN(seen_, DB::Open(options));
  return absl::OkStatus();
}

absl::Status ScanCopy::FindDatabases() {
  ASSIGN_OR_RETURN(const std::optional<std::string> info, AskOptional({"INFO", "keyspace"}));
  if (!info || info->find("# Keyspace") == std::string::npos) {
    // A proxy that accepts every number has only one database.
    ASSIGN_OR_RETURN(const auto accepted, AskOptional({"SELECT", "2147483647"}));
    guesses_databases_ = true;
    if (!accepted) databases_ = {1};
    return absl::OkStatus();
  }
  for (size_t at = info->find("\ndb"); at != std::string::npos; at = info->find("\ndb", at + 1)) {
    const std::string_view rest = std::string_view(*info).substr(at + 3);
    const int64_t number = resp::ParseInteger(rest.substr(0, rest.find(':'))).value_or(0);
    if (number > 0) databases_.push_back(static_cast<uint64_t>(number));
  }
  return absl::OkStatus();
}

absl::Status ScanCopy::SelectNextDatabase() {
  database_ = databases_.front();
  databases_.pop_front();
  ASSIGN_OR_RETURN(const std::string line, parts_.link.Ask({"SELECT", std::to_string(database_)}));
  if (line == "+OK") {
    output_.AddOpcode(RdbOpcode::kDatabase);
    output_.AddLength(database_);
    cursor_ = "0";
    if (guesses_databases_) databases_.push_back(database_ + 1);
    return absl::OkStatus();
  }
  absl::Status refusal = Refusal("SELECT", line);
  if (!absl::IsFailedPrecondition(refusal)) return refusal;
  if (!guesses_databases_) {
    NoteMissing(fmt::format("database {}, because the source refuses SELECT", database_));
  } else if (line.find("cluster mode") != std::string::npos) {
    if (parts_.source.shard_name.empty()) {
      NoteMissing("the other masters of a Redis Cluster, because the source refuses CLUSTER NODES");
    }
  } else if (line.find("out of range") == std::string::npos) {
    parts_.progress.Say(
        fmt::format("WARNING: {} refuses INFO and SELECT, so databases above {} are not copied",
                    parts_.source.Name(), database_ - 1));
  }
  return absl::OkStatus();
}

absl::Status ScanCopy::ScanPage() {
  const auto take_text = [this]() -> absl::StatusOr<std::string> {
    ASSIGN_OR_RETURN(const int64_t size, TakeNumber('$', "SCAN"));
    return parts_.link.TakeText(size);
  };
  RETURN_IF_ERROR(parts_.link.Send({"SCAN", *cursor_, "COUNT", "1000"}));
  RETURN_IF_ERROR(TakeNumber('*', "SCAN").status());
  ASSIGN_OR_RETURN(cursor_, take_text());
  if (cursor_ == "0") cursor_.reset();
  ASSIGN_OR_RETURN(int64_t left, TakeNumber('*', "SCAN"));
  for (; left > 0; --left) {
    ASSIGN_OR_RETURN(std::string key, take_text());
    // SCAN repeats keys when the server's table shrinks. Longer keys are only reported.
    if (backend::KeyFits(key)) {
      std::string record;
      PutFixed(record, static_cast<uint16_t>(std::min<uint64_t>(database_, UINT16_MAX)));
      ASSIGN_OR_RETURN(const std::optional<std::string> earlier, seen_->Get(record.append(key)));
      if (earlier) continue;
      RETURN_IF_ERROR(seen_->Set(record, ""));
    }
    keys_.push_back(std::move(key));
  }
  return absl::OkStatus();
}

// Reads the first key ahead: a dump ends with its version, but the file begins with it.
absl::Status ScanCopy::AskFormats() {
  RETURN_IF_ERROR(parts_.link.Send({"DUMP", keys_.front()}));
  RETURN_IF_ERROR(TakeDump(keys_.front(), std::nullopt).status());
  if (!version_) {
    keys_.pop_front();
    return absl::OkStatus();
  }
  for (const std::string_view name : {"PEXPIRETIME", "PTTL", "TTL"}) {
    ASSIGN_OR_RETURN(const auto reply, AskOptional({name, keys_.front()}));
    if (!reply) continue;
    expiry_command_ = name;
    return absl::OkStatus();
  }
  NoteMissing("the expiries of keys, because the source refuses PTTL");
  return absl::OkStatus();
}

absl::Status ScanCopy::CopyKeys() {
  const size_t count = std::min(batch_keys_, keys_.size());
  std::string request;
  resp::Writer writer(&request, resp::Protocol::kResp2);
  for (size_t i = 0; i < count; ++i) {
    for (const std::string_view name : {expiry_command_, std::string_view("DUMP")}) {
      if (name.empty()) continue;
      writer.Array(2);
      writer.Bulk(name);
      writer.Bulk(keys_[i]);
    }
  }
  const uint64_t start_ms = expiry_command_ == "PEXPIRETIME" ? 0 : parts_.clock.WallMillis();
  const uint64_t unit_ms = expiry_command_ == "TTL" ? 1000 : 1;
  RETURN_IF_ERROR(parts_.link.SendEncoded(request));
  uint64_t largest_bytes = 1;
  for (size_t i = 0; i < count; ++i, keys_.pop_front()) {
    int64_t time = -1;  // The key has no expiry. With -2, it is gone.
    if (!expiry_command_.empty()) {
      ASSIGN_OR_RETURN(time, TakeNumber(':', expiry_command_));
    }
    std::optional<uint64_t> expiry_ms;
    if (time >= -1) expiry_ms = time < 0 ? 0 : start_ms + static_cast<uint64_t>(time) * unit_ms;
    ASSIGN_OR_RETURN(const uint64_t bytes, TakeDump(keys_.front(), expiry_ms));
    largest_bytes = std::max(largest_bytes, bytes);
  }
  batch_keys_ =
      std::min<uint64_t>({2 * batch_keys_, 1 + kDumpBatchBytes / largest_bytes, kDumpBatchKeysMax});
  return Flush();
}

absl::StatusOr<uint64_t> ScanCopy::TakeDump(std::string_view key,
                                            std::optional<uint64_t> expiry_ms) {
  const auto damage = [&] {
    return DataLossError(
        "{} has sent a dump of the key \"{}\" that is damaged, or not in Redis's format\nimport "
        "its RDB file with --rdb",
        parts_.source.Name(), Printable(key));
  };
  ASSIGN_OR_RETURN(const int64_t size, TakeNumber('$', "DUMP"));
  if (size < 0) return 0;
  if (size <= int64_t{command::kDumpFooterBytes}) return damage();
  uint64_t checksum = 0;
  std::optional<uint8_t> type;
  for (uint64_t left = static_cast<uint64_t>(size) - command::kDumpFooterBytes; left > 0;) {
    ASSIGN_OR_RETURN(const std::string_view piece,
                     parts_.link.Await(std::min(left, kDumpPieceBytes)));
    checksum = command::Crc64(piece, checksum);
    command::RdbInput head(piece);
    if (expiry_ms && !type) {
      for (type = head.Byte(); type == command::kKeyMetadataOpcode; type = head.Byte()) {
        command::SkipKeyMetadata(head);
      }
      if (!head.ok()) return damage();
      output_.AddKeyExpiry(std::min<uint64_t>(*expiry_ms, INT64_MAX));
      output_.AddBytes(piece.substr(0, head.offset()));
      output_.AddString(key);
    }
    if (expiry_ms) output_.AddBytes(piece.substr(head.offset()));
    if (expiry_ms && output_.size_bytes() >= kDumpPieceBytes) RETURN_IF_ERROR(Flush());
    left -= piece.size();
    parts_.link.Consume(piece.size());
  }
  ASSIGN_OR_RETURN(const std::string footer, parts_.link.TakeText(command::kDumpFooterBytes));
  const std::optional<unsigned> version = command::VersionOfFooter(footer, checksum);
  if (!version) return damage();
  if (!version_) version_ = version;
  const bool has_other_meaning =
      type > command::kSharedTypeMax &&
      command::DialectOfVersion(*version) != command::DialectOfVersion(*version_);
  if (has_other_meaning) return damage();
  return static_cast<uint64_t>(size);
}

absl::Status ScanCopy::EndFile() {
  ASSIGN_OR_RETURN(const std::optional<std::string> dump, AskOptional({"FUNCTION", "DUMP"}));
  if (const auto libraries = dump ? command::ContentOfDump(*dump) : std::nullopt) {
    output_.AddBytes(libraries->bytes);
  } else if (version_.value_or(command::kRdbVersion) >= command::kRdbVersion) {
    parts_.progress.Say(
        fmt::format("WARNING: {} refuses FUNCTION DUMP; if you use functions, load them again",
                    parts_.source.Name()));
  }
  output_.AddOpcode(RdbOpcode::kEndOfFile);
  output_.AddNumber(0);  // No checksum: each dump had its own.
  return Flush();
}

absl::StatusOr<int64_t> ScanCopy::TakeNumber(char type, std::string_view command) {
  ASSIGN_OR_RETURN(const std::string line, parts_.link.AwaitLine());
  if (line.starts_with(type)) {
    if (const auto number = resp::ParseInteger(std::string_view(line).substr(1))) return *number;
  }
  if (keys_.empty()) return Refusal(command, line);
  return Refusal(fmt::format("{} \"{}\"", command, Printable(keys_.front())), line);
}

absl::StatusOr<std::optional<std::string>> ScanCopy::AskOptional(
    std::initializer_list<std::string_view> words) {
  ASSIGN_OR_RETURN(std::string reply, parts_.link.Ask(words));
  if (reply.starts_with('-')) {
    absl::Status refusal = Refusal(*words.begin(), reply);
    if (absl::IsFailedPrecondition(refusal)) return std::nullopt;
    return refusal;
  }
  if (reply.starts_with('$')) {
    ASSIGN_OR_RETURN(reply, parts_.link.TakeText(resp::ParseInteger(reply.substr(1)).value_or(-1)));
  }
  return reply;
}

absl::Status ScanCopy::Refusal(std::string_view command, std::string_view line) const {
  if (line.starts_with("-MOVED") || line.starts_with("-ASK")) {
    return DataLossError(
        "{} has passed keys to another node during the scan: {}\nimport again when no slots move",
        parts_.source.Name(), Printable(line.substr(1)));
  }
  absl::Status refusal = parts_.link.Refusal(command, line);
  if (!absl::IsFailedPrecondition(refusal)) return refusal;
  return FailedPreconditionError(
      "{} has refused {}: {}\nuse a user with the permissions +info +replconf +psync, or with ~* "
      "+scan +dump +pttl +select; or import the server's RDB file with --rdb",
      parts_.source.Name(), command, Printable(line.substr(1)));
}

void ScanCopy::NoteMissing(std::string_view what) { output_.AddProperty(kMissingProperty, what); }

absl::Status ScanCopy::Flush() {
  if (!std::exchange(has_header_, true)) {
    RETURN_IF_ERROR(parts_.sink(command::RdbHeader(version_.value_or(command::kRdbVersion))));
  }
  RETURN_IF_ERROR(parts_.sink(output_.bytes()));
  output_.Clear();
  return absl::OkStatus();
}

}  // namespace nokv::backup
