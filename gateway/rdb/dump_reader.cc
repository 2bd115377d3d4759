#include "gateway/rdb/dump_reader.h"

namespace nokv::command {
namespace {

constexpr size_t kBytesPerDumpedElement = 32;  // The memory of an element without its bytes.

}  // namespace

DumpReader::DumpReader(std::string_view dump, size_t bytes_max)
    : content_(ContentOfDump(dump)),
      input_(content_ ? content_->bytes : std::string_view()),
      reader_(input_, content_ ? content_->dialect : RdbDialect::kRedis,
              {.bytes_max = bytes_max, .elements_max = bytes_max / kBytesPerDumpedElement}) {
  error_ = content_ ? Read() : DumpError::kChecksum;
}

std::optional<DumpError> DumpReader::Read() {
  const uint8_t type = input_.Byte();
  if (type == kKeyMetadataOpcode && content_->dialect == RdbDialect::kRedis) {
    SkipKeyMetadata(input_);
    unsupported_ = kKeyMetadataText;
  } else {
    if (reader_.Begin(type)) reader_.ReadPart(&value_);
    unsupported_ = reader_.unsupported();
  }
  if (!input_.ok()) return DumpError::kFormat;
  if (!unsupported_.empty()) return DumpError::kUnsupported;
  if (!value_.is_last) return DumpError::kTooLarge;
  const bool has_rest =
      value_.type == backend::ObjectType::kStream && input_.offset() < content_->bytes.size();
  if (has_rest || value_.words.empty() || RepeatsName(value_.type, value_.words)) {
    return DumpError::kFormat;
  }
  return std::nullopt;
}

}  // namespace nokv::command
