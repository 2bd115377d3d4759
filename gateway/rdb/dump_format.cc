#include "gateway/rdb/dump_format.h"

#include "engine/base/codec.h"
#include "gateway/rdb/crc64.h"
#include "gateway/resp/integer.h"

#include <optional>
#include <utility>

namespace nokv::command {
namespace {

constexpr uint16_t kRdbVersion = 10;
constexpr size_t kFooterBytes = 10;

template <typename Int>
void PutInteger(std::string& out, uint8_t head, int64_t value) {
  out.push_back(static_cast<char>(head));
  PutFixed<Int>(out, static_cast<Int>(value));
}

// Encodes `text` as an integer. Returns false unless it is an integer of at most 32 bits.
bool PutAsInteger(std::string& out, std::string_view text) {
  const std::optional<int64_t> value = resp::ParseInteger(text);
  if (!value || *value < INT32_MIN || *value > INT32_MAX) return false;
  if (*value >= INT8_MIN && *value <= INT8_MAX) {
    PutInteger<uint8_t>(out, dump_heads::kInt8, *value);
  } else if (*value >= INT16_MIN && *value <= INT16_MAX) {
    PutInteger<uint16_t>(out, dump_heads::kInt16, *value);
  } else {
    PutInteger<uint32_t>(out, dump_heads::kInt32, *value);
  }
  return true;
}

void PutLength(std::string& out, uint64_t length) {
  if (length < 1u << 6) {
    out.push_back(static_cast<char>(length));
  } else if (length < 1u << 14) {
    out.push_back(static_cast<char>(0x40u | length >> 8));
    out.push_back(static_cast<char>(length));
  } else {
    const bool is_long = length > UINT32_MAX;
    out.push_back(static_cast<char>(is_long ? dump_heads::kLength64 : dump_heads::kLength32));
    for (int shift = is_long ? 56 : 24; shift >= 0; shift -= 8) {
      out.push_back(static_cast<char>(length >> shift));
    }
  }
}

}  // namespace

void DumpWriter::AddLength(uint64_t length) { PutLength(dump_, length); }

void DumpWriter::AddString(std::string_view text) {
  if (PutAsInteger(dump_, text)) return;
  PutLength(dump_, text.size());
  dump_ += text;
}

void DumpWriter::AddScore(double score) { PutFixed(dump_, score); }

std::string DumpWriter::Finish() && {
  PutFixed<uint16_t>(dump_, kRdbVersion);
  PutFixed<uint64_t>(dump_, Crc64(dump_));
  return std::move(dump_);
}

std::string DumpString(std::string_view text) {
  DumpWriter writer(DumpType::kString);
  writer.AddString(text);
  return std::move(writer).Finish();
}

std::optional<RdbDialect> DialectOfVersion(unsigned version) {
  if (version <= kRedisRdbVersionMax) return RdbDialect::kRedis;
  return version == kValkeyRdbVersion ? std::optional(RdbDialect::kValkey) : std::nullopt;
}

std::optional<DumpContent> ContentOfDump(std::string_view dump) {
  if (dump.size() < kFooterBytes) return std::nullopt;
  const std::string_view bytes = dump.substr(0, dump.size() - kFooterBytes);
  const std::string_view checked = dump.substr(0, dump.size() - sizeof(uint64_t));
  const std::optional<RdbDialect> dialect =
      DialectOfVersion(LoadFixed<uint16_t>(dump.data() + bytes.size()));
  if (!dialect || LoadFixed<uint64_t>(dump.data() + checked.size()) != Crc64(checked)) {
    return std::nullopt;
  }
  return DumpContent{.bytes = bytes, .dialect = *dialect};
}

}  // namespace nokv::command
