#include "gateway/rdb/rdb_reader.h"

#include "gateway/rdb/dump_format.h"
#include "gateway/rdb/function_dump.h"
#include "gateway/rdb/rdb_input.h"
#include "gateway/rdb/value_reader.h"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

namespace nokv::command {
namespace {

struct FileHeader {
  RdbDialect dialect = RdbDialect::kRedis;
  unsigned version = 0;
};

constexpr unsigned kFirstVersionWithChecksum = 5;
constexpr uint8_t kFutureOpcodeMin = 192;  // New opcodes count down, and new types count up.

std::string ShowInError(std::string_view bytes) {
  constexpr size_t kShownBytesMax = 100;
  return fmt::format("\"{}\"{}", absl::CHexEscape(AbslView(bytes.substr(0, kShownBytesMax))),
                     bytes.size() > kShownBytesMax ? "..." : "");
}

absl::StatusOr<FileHeader> ReadFileHeader(RdbInput& input) {
  char bytes[9];
  input.Copy(bytes, sizeof(bytes));
  if (input.is_truncated()) {
    return DataLossError("the RDB file is truncated: it has only {} bytes; copy it again",
                         input.offset());
  }
  RETURN_IF_ERROR(input.status());
  const std::string_view text(bytes, sizeof(bytes));
  const bool is_valkey = text.starts_with("VALKEY");
  FileHeader header{.dialect = is_valkey ? RdbDialect::kValkey : RdbDialect::kRedis};
  const char* const end = bytes + sizeof(bytes);
  const bool has_version =
      std::from_chars(bytes + (is_valkey ? 6 : 5), end, header.version).ptr == end;
  if ((!is_valkey && !text.starts_with("REDIS")) || !has_version || header.version == 0) {
    return DataLossError(
        "this is not an RDB file: it begins with {}; use the file that SAVE writes, unpacked",
        ShowInError(text));
  }
  if (DialectOfVersion(header.version) == header.dialect) return header;
  return UnimplementedError(
      "the RDB file has version {} of {}, but that number belongs to {}; save it with one of them, "
      "or use a newer NoKV",
      header.version, is_valkey ? "Valkey" : "Redis", is_valkey ? "Redis" : "Valkey");
}

// As in Redis, -1 means never, and all other times before 1970 have passed.
uint64_t ExpiryFromFile(int64_t time_ms) {
  return time_ms == -1 ? 0 : static_cast<uint64_t>(std::max<int64_t>(time_ms, 1));
}

class RdbFileReader final : public RdbReader {
 public:
  RdbFileReader(RdbInput input, const FileHeader& header)
      : input_(std::move(input)), header_(header), value_(input_, header.dialect) {}

  absl::Status Next(RdbItem* item) override;
  absl::Status ReadPart(ValuePart* part) override;

  uint64_t offset() const override { return input_.offset(); }

 private:
  bool ReadRecord(RdbItem* item);
  void ReadKey(uint8_t type, RdbItem* item);
  bool ReportLoss(RdbItem* item);
  void SkipModuleData();
  void SkipSlotImport();
  void ReadEnd();
  absl::Status Failure() const;

  RdbInput input_;
  const FileHeader header_;
  ValueReader value_;
  ValuePart skipped_;
  uint64_t database_ = 0;
  uint64_t expiry_ms_ = 0;
  std::string key_;  // The key of the current or the last value.
  std::string name_;
  std::string text_;
  std::string unknown_type_;  // Set if a type of a newer version has stopped the reader.
  bool has_key_ = false;
  bool is_in_value_ = false;
  bool has_metadata_ = false;
  bool has_ended_ = false;
};

absl::Status RdbFileReader::Next(RdbItem* item) {
  while (!value_.is_done()) value_.ReadPart(&skipped_);
  if (!input_.ok()) return Failure();
  *item = {.database = database_};
  if (has_ended_ || ReportLoss(item)) return absl::OkStatus();
  is_in_value_ = has_metadata_ = false;
  expiry_ms_ = 0;
  bool has_item = false;
  while (!has_item && input_.ok()) has_item = ReadRecord(item);
  item->database = database_;
  return input_.ok() ? absl::OkStatus() : Failure();
}

// Returns true if the last key has lost something that its item didn't tell.
bool RdbFileReader::ReportLoss(RdbItem* item) {
  if (!std::exchange(is_in_value_, false)) return false;
  item->text = has_metadata_ ? kKeyMetadataText : value_.unsupported();
  if (item->text.empty()) return false;
  item->kind = RdbItem::Kind::kUnsupported;
  item->has_key = item->is_key_kept = true;
  item->key = key_;
  item->expiry_ms = expiry_ms_;
  item->type = value_.type();
  return true;
}

// Returns true if the record is an item.
bool RdbFileReader::ReadRecord(RdbItem* item) {
  const uint8_t first = input_.Byte();
  if (!input_.ok()) return false;
  switch (static_cast<RdbOpcode>(first)) {
    case RdbOpcode::kMetadataOrSlotImport:
      if (header_.dialect == RdbDialect::kRedis) {
        SkipKeyMetadata(input_);
        has_metadata_ = true;
        return false;
      }
      SkipSlotImport();
      *item = {.kind = RdbItem::Kind::kUnsupported, .text = "an unfinished migration of slots"};
      return true;
    case RdbOpcode::kSlotSizes:
      input_.SkipLengths(3);
      return false;
    case RdbOpcode::kFunctions:
    case RdbOpcode::kOldFunctions:
      text_ = ReadLibrarySource(input_, first);
      *item = {.kind = RdbItem::Kind::kLibrary, .text = text_};
      return true;
    case RdbOpcode::kModuleData:
      SkipModuleData();
      *item = {.kind = RdbItem::Kind::kUnsupported, .text = text_};
      return true;
    case RdbOpcode::kIdleTime:
      input_.Length();
      return false;
    case RdbOpcode::kFrequency:
      input_.Byte();
      return false;
    case RdbOpcode::kProperty:
      // Properties came after checksums. So a changed version can't turn off the checksum.
      if (header_.version < kFirstVersionWithChecksum) input_.Refuse("its version is wrong");
      input_.ReadString(&name_);
      input_.ReadString(&text_);
      *item = {.kind = RdbItem::Kind::kProperty, .key = name_, .text = text_};
      return true;
    case RdbOpcode::kDatabaseSizes:
      input_.SkipLengths(2);
      return false;
    case RdbOpcode::kExpiryMs:
      expiry_ms_ = ExpiryFromFile(input_.Fixed<int64_t>());
      return false;
    case RdbOpcode::kExpirySeconds:
      expiry_ms_ = ExpiryFromFile(int64_t{1000} * input_.Fixed<int32_t>());
      return false;
    case RdbOpcode::kDatabase:
      database_ = input_.Length();
      return false;
    case RdbOpcode::kEndOfFile:
      ReadEnd();
      *item = {};
      return true;
  }
  if (MayHaveUnknownTypes(header_.version)) {
    unknown_type_ = ValueReader::NameIfUnknown(first, header_.dialect);
    if (first >= kFutureOpcodeMin) {  // No key follows.
      input_.Refuse(unknown_type_);
      return false;
    }
  }
  ReadKey(first, item);
  return true;
}

void RdbFileReader::ReadKey(uint8_t type, RdbItem* item) {
  input_.ReadString(&key_);
  is_in_value_ = has_key_ = input_.ok();
  const bool is_supported = value_.Begin(type);
  if (!is_supported && input_.ok()) is_in_value_ = false;
  *item = {.kind = is_supported ? RdbItem::Kind::kKey : RdbItem::Kind::kUnsupported,
           .has_key = true,
           .key = key_,
           .expiry_ms = expiry_ms_,
           .type = value_.type(),
           .text = value_.unsupported()};
}

void RdbFileReader::SkipModuleData() {
  text_ = fmt::format("data of modules without a key (type {})", ModuleTypeName(input_.Length()));
  SkipModuleItems(input_);  // The first item says whether the data comes before or after the keys.
}

void RdbFileReader::SkipSlotImport() {
  input_.SkipString();
  for (uint64_t ranges = input_.Length(); ranges > 0 && input_.ok(); --ranges) {
    input_.SkipLengths(2);
  }
}

void RdbFileReader::ReadEnd() {
  has_ended_ = true;
  if (header_.version < kFirstVersionWithChecksum) return;
  has_key_ = false;  // The damage can be anywhere.
  const uint64_t computed = input_.Checksum();
  const auto stored = input_.Fixed<uint64_t>();
  // With `rdbchecksum no`, Redis writes 0.
  if (stored != 0 && stored != computed) input_.Refuse("its checksum is wrong");
}

absl::Status RdbFileReader::ReadPart(ValuePart* part) {
  if (input_.ok() && value_.is_done()) {
    return FailedPreconditionError("no value has a further part");
  }
  if (input_.ok()) value_.ReadPart(part);
  return input_.ok() ? absl::OkStatus() : Failure();
}

absl::Status RdbFileReader::Failure() const {
  const std::string place =
      has_key_ ? fmt::format(", {} the key {}", is_in_value_ ? "in" : "after", ShowInError(key_))
               : "";
  if (input_.is_truncated()) {
    return DataLossError("the RDB file is truncated: it ends at byte {}{}; copy it again",
                         input_.offset(), place);
  }
  if (!input_.is_damaged()) return input_.status();
  if (!unknown_type_.empty()) {
    return UnimplementedError(
        "the RDB file of version {} has {}{}, which this program can neither read nor skip; "
        "remove such data from the source, or use a newer NoKV",
        header_.version, unknown_type_, place);
  }
  return DataLossError(
      "the RDB file is damaged before byte {}{}: {}; copy it again, or save a new one",
      input_.offset(), place, StdView(input_.status().message()));
}

}  // namespace

absl::StatusOr<std::unique_ptr<RdbReader>> RdbReader::Open(ByteSource& source) {
  RdbInput input(source);
  ASSIGN_OR_RETURN(const FileHeader header, ReadFileHeader(input));
  return std::make_unique<RdbFileReader>(std::move(input), header);
}

}  // namespace nokv::command
