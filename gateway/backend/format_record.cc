#include "gateway/backend/format_record.h"

#include "engine/base/codec.h"

namespace nokv::backend {
namespace {

constexpr char kWithoutCollections = 1;

}  // namespace

std::string EncodeFormat(const FormatRecord& format) {
  if (format.next_collection == 1) return {kWithoutCollections};
  const int version = format.has_pieces ? kFormatWithPieces : kFormatWithJournals;
  std::string record(1, static_cast<char>(version));
  PutFixed<uint64_t>(record, format.next_collection);
  return record;
}

absl::StatusOr<FormatRecord> DecodeFormat(std::string_view record) {
  Decoder decoder(record);
  uint8_t version = 0;
  uint64_t next_collection = 1;
  const bool is_complete =
      decoder.Fixed(&version) &&
      (version <= kWithoutCollections || (decoder.Fixed(&next_collection) && next_collection > 1));
  if (version > kNewestFormat) {
    return UnimplementedError("the Redis data has format {}, but this program supports only {}",
                              version, kNewestFormat);
  }
  if (!is_complete || version == 0 || !decoder.done()) {
    return DataLossError("the record of the Redis data's format is damaged: {} bytes, version {}",
                         record.size(), version);
  }
  return FormatRecord{.next_collection = next_collection,
                      .has_pieces = version == kFormatWithPieces};
}

}  // namespace nokv::backend
