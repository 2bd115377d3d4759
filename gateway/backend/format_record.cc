#include "gateway/backend/format_record.h"

#include "engine/base/codec.h"

namespace nokv::backend {
namespace {

constexpr char kWithoutCollections = 1;
constexpr char kWithJournals = 3;

}  // namespace

std::string EncodeFormat(uint64_t next_collection) {
  if (next_collection == 1) return {kWithoutCollections};
  std::string record(1, kWithJournals);
  PutFixed<uint64_t>(record, next_collection);
  return record;
}

absl::StatusOr<uint64_t> DecodeFormat(std::string_view record) {
  Decoder decoder(record);
  uint8_t version = 0;
  uint64_t next_collection = 1;
  const bool is_complete =
      decoder.Fixed(&version) &&
      (version <= kWithoutCollections || (decoder.Fixed(&next_collection) && next_collection > 1));
  if (version > kWithJournals) {
    return UnimplementedError("the Redis data has format {}, but this program supports only {}",
                              version, static_cast<int>(kWithJournals));
  }
  if (!is_complete || version == 0 || !decoder.done()) {
    return DataLossError("the record of the Redis data's format is damaged: {} bytes, version {}",
                         record.size(), version);
  }
  return next_collection;
}

}  // namespace nokv::backend
