#include "gateway/backend/format_record.h"

#include "engine/base/codec.h"

namespace nokv::backend {
namespace {

constexpr char kWithoutCollections = 1;

}  // namespace

std::string EncodeFormat(const FormatRecord& format) {
  if (format == FormatRecord()) return {kWithoutCollections};
  int version = format.has_chunks_or_users ? kFormatWithChunks : kFormatWithJournals;
  if (format.has_expiring_fields) version = kFormatWithExpiringFields;
  std::string record(1, static_cast<char>(version));
  PutFixed<uint64_t>(record, format.next_collection);
  return record;
}

absl::StatusOr<FormatRecord> DecodeFormat(std::string_view record) {
  Decoder decoder(record);
  uint8_t version = 0;
  uint64_t next_collection = 1;
  bool is_complete = decoder.Fixed(&version);
  if (version > kWithoutCollections) {
    // Users and expiring fields need no collection.
    const uint64_t next_collection_min = version >= kFormatWithChunks ? 1 : 2;
    is_complete = decoder.Fixed(&next_collection) && next_collection >= next_collection_min;
  }
  if (version > kNewestFormat) {
    return UnimplementedError("the Redis data has format {}, but this program supports only {}",
                              version, kNewestFormat);
  }
  if (!is_complete || version == 0 || !decoder.done()) {
    return DataLossError("the record of the Redis data's format is damaged: {} bytes, version {}",
                         record.size(), version);
  }
  return FormatRecord{.next_collection = next_collection,
                      .has_chunks_or_users = version >= kFormatWithChunks,
                      .has_expiring_fields = version >= kFormatWithExpiringFields};
}

}  // namespace nokv::backend
