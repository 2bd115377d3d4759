#include "gateway/backend/string_chunks.h"

#include "engine/base/codec.h"
#include "gateway/backend/big_endian.h"

#include <algorithm>

namespace nokv::backend {
namespace {

constexpr char kStringChunkSpace = 's';
constexpr size_t kStringChunkIndexBytes = 4;
constexpr uint8_t kStringChunkBitsMax = 30;

}  // namespace

std::string EncodeStringHeader(const StringHeader& header) {
  std::string payload;
  PutFixed(payload, header.size);
  PutFixed(payload, header.chunk_bits);
  return payload;
}

StringHeader DecodeStringHeader(std::string_view payload) {
  StringHeader header;
  Decoder decoder(payload);
  decoder.Fixed(&header.size) && decoder.Fixed(&header.chunk_bits);
  header.chunk_bits = std::min(header.chunk_bits, kStringChunkBitsMax);
  return header;
}

std::string StringChunkKey(uint64_t index) {
  std::string key(1 + kStringChunkIndexBytes, kStringChunkSpace);
  PutBigEndian(key.data() + 1, index, kStringChunkIndexBytes);
  return key;
}

std::string_view EncodeStringChunk(std::string_view chunk, std::string* buffer) {
  const size_t zeros = chunk.find_first_not_of('\0');
  if (zeros == std::string_view::npos) return {};
  const std::string_view bytes = chunk.substr(zeros, chunk.find_last_not_of('\0') + 1 - zeros);
  if (zeros == 0) return bytes;
  buffer->assign(1, '\0');
  PutVarint(*buffer, zeros);
  return buffer->append(bytes);
}

StringPart DecodeStringChunk(const StringHeader& header, const Record& record) {
  if (record.key.size() != 1 + kStringChunkIndexBytes) return {};
  uint64_t zeros = 0;
  std::string_view bytes = record.value;
  if (bytes.starts_with('\0')) {
    Decoder decoder(bytes.substr(1));
    if (!decoder.Varint(&zeros) || !decoder.Bytes(decoder.remaining(), &bytes)) return {};
  }
  const uint64_t start = LoadBigEndian(record.key.substr(1)) * header.chunk_bytes();
  const uint64_t end = std::min(start + header.chunk_bytes(), header.size);
  if (start >= end || zeros >= end - start) return {};
  return {.offset = start + zeros, .bytes = bytes.substr(0, end - start - zeros)};
}

}  // namespace nokv::backend
