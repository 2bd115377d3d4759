#include "gateway/rdb/dump_reader.h"

namespace nokv::command {
namespace {

// The unpacked bytes are in the reader, in the batch and in the write.
constexpr size_t kCopiesOfRestoredBytes = 3;

// Returns the memory that an element needs until it is written, without its bytes.
size_t BytesPerRestoredElement(backend::ObjectType type) {
  if (type == backend::ObjectType::kSortedSet) return 1200;
  if (type == backend::ObjectType::kStream) return 400;
  return HasNames(type) ? 800 : 128;
}

PartLimits LimitsOfDump(const std::optional<DumpContent>& content, size_t bytes_max) {
  if (!content || content->bytes.empty()) return {};
  const backend::ObjectType type =
      ValueReader::TypeOf(static_cast<uint8_t>(content->bytes[0]), content->dialect);
  return {.bytes_max = bytes_max / kCopiesOfRestoredBytes,
          .elements_max = bytes_max / BytesPerRestoredElement(type)};
}

size_t MemoryToRestore(const ValuePart& value) {
  // An expiry needs a record of its own.
  size_t bytes = value.expiries_ms.size() * BytesPerRestoredElement(value.type);
  for (const std::string_view word : value.words) bytes += kCopiesOfRestoredBytes * word.size();
  // An entry of a stream has any number of words, so each counts as an element of a list.
  const backend::ObjectType type =
      value.type == backend::ObjectType::kStream ? backend::ObjectType::kList : value.type;
  return bytes + value.words.size() / WordsOfElement(type) * BytesPerRestoredElement(type);
}

}  // namespace

DumpReader::DumpReader(std::string_view dump, size_t bytes_max)
    : content_(ContentOfDump(dump)),
      input_(content_ ? content_->bytes : std::string_view()),
      reader_(input_, content_ ? content_->dialect : RdbDialect::kRedis,
              LimitsOfDump(content_, bytes_max)) {
  input_.set_unpacked_bytes_max(bytes_max / kCopiesOfRestoredBytes);
  error_ = content_ ? Read(bytes_max) : DumpError::kChecksum;
}

std::optional<DumpError> DumpReader::Read(size_t bytes_max) {
  const uint8_t type = input_.Byte();
  if (type == kKeyMetadataOpcode && content_->dialect == RdbDialect::kRedis) {
    SkipKeyMetadata(input_);
    unsupported_ = kKeyMetadataText;
  } else if (MayHaveUnknownTypes(content_->version)) {
    unsupported_ = ValueReader::NameIfUnknown(type, content_->dialect);
  }
  if (unsupported_.empty()) {
    if (reader_.Begin(type)) reader_.ReadPart(&value_);
    unsupported_ = reader_.unsupported();
  }
  if (absl::IsResourceExhausted(input_.status())) return DumpError::kTooLarge;
  if (!input_.ok()) return DumpError::kFormat;
  if (!unsupported_.empty()) return DumpError::kUnsupported;
  if (!value_.is_last || MemoryToRestore(value_) > bytes_max) return DumpError::kTooLarge;
  const bool has_rest =
      (value_.type == backend::ObjectType::kStream || MayHaveUnknownTypes(content_->version)) &&
      input_.offset() < content_->bytes.size();
  if (has_rest || value_.words.empty() || RepeatsName(value_.type, value_.words)) {
    return DumpError::kFormat;
  }
  return std::nullopt;
}

}  // namespace nokv::command
