#include "gateway/rdb/dump_format.h"

#include "engine/base/codec.h"
#include "gateway/rdb/crc64.h"
#include "gateway/resp/integer.h"
#include "gateway/text/words.h"

#include <optional>
#include <utility>

namespace nokv::command {
namespace {

constexpr unsigned kPossibleRdbVersionMax = 999;  // Valkey's files have three digits for it.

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

void DumpWriter::AddProperty(std::string_view name, std::string_view value) {
  AddOpcode(RdbOpcode::kProperty);
  AddString(name);
  AddString(value);
}

void DumpWriter::AddKeyExpiry(uint64_t expiry_ms) {
  if (expiry_ms == 0) return;
  AddOpcode(RdbOpcode::kExpiryMs);
  AddNumber(expiry_ms);
}

std::string DumpWriter::Finish(unsigned version) && {
  PutFixed(dump_, static_cast<uint16_t>(version));
  PutFixed<uint64_t>(dump_, Crc64(dump_));
  return std::move(dump_);
}

std::string DumpString(std::string_view text) {
  DumpWriter writer(DumpType::kString);
  writer.AddString(text);
  return std::move(writer).Finish();
}

RdbDialect DialectNamed(std::string_view name) {
  return IsWord(name, "valkey") ? RdbDialect::kValkey : RdbDialect::kRedis;
}

std::string RdbHeader(unsigned version) {
  return DialectOfVersion(version) == RdbDialect::kRedis ? fmt::format("REDIS{:04}", version)
                                                         : fmt::format("VALKEY{:03}", version);
}

std::optional<unsigned> VersionOfFooter(std::string_view footer, uint64_t checksum) {
  const auto version = LoadFixed<uint16_t>(footer.data());
  const bool is_intact = LoadFixed<uint64_t>(footer.data() + sizeof(version)) ==
                         Crc64(footer.substr(0, sizeof(version)), checksum);
  if (!is_intact || version > kPossibleRdbVersionMax) return std::nullopt;
  return version;
}

std::optional<DumpContent> ContentOfDump(std::string_view dump) {
  if (dump.size() < kDumpFooterBytes) return std::nullopt;
  const std::string_view bytes = dump.substr(0, dump.size() - kDumpFooterBytes);
  const std::optional<unsigned> version = VersionOfFooter(dump.substr(bytes.size()), Crc64(bytes));
  if (!version) return std::nullopt;
  return DumpContent{.bytes = bytes, .dialect = DialectOfVersion(*version), .version = *version};
}

}  // namespace nokv::command
