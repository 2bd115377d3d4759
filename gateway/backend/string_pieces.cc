#include "gateway/backend/string_pieces.h"

#include "engine/base/codec.h"
#include "gateway/backend/big_endian.h"

#include <algorithm>

namespace nokv::backend {
namespace {

constexpr char kStringPieceSpace = 's';
constexpr size_t kStringPieceIndexBytes = 4;
constexpr uint8_t kStringPieceBitsMax = 30;

}  // namespace

std::string EncodeStringHeader(const StringHeader& header) {
  std::string payload;
  PutFixed(payload, header.size);
  PutFixed(payload, header.piece_bits);
  return payload;
}

StringHeader DecodeStringHeader(std::string_view payload) {
  StringHeader header;
  Decoder decoder(payload);
  decoder.Fixed(&header.size) && decoder.Fixed(&header.piece_bits);
  header.piece_bits = std::min(header.piece_bits, kStringPieceBitsMax);
  return header;
}

std::string StringPieceKey(uint64_t index) {
  std::string key(1 + kStringPieceIndexBytes, kStringPieceSpace);
  PutBigEndian(key.data() + 1, index, kStringPieceIndexBytes);
  return key;
}

std::string_view EncodeStringPiece(std::string_view piece, std::string* buffer) {
  const size_t zeros = piece.find_first_not_of('\0');
  if (zeros == std::string_view::npos) return {};
  const std::string_view bytes = piece.substr(zeros, piece.find_last_not_of('\0') + 1 - zeros);
  if (zeros == 0) return bytes;
  buffer->assign(1, '\0');
  PutVarint(*buffer, zeros);
  return buffer->append(bytes);
}

StringPart DecodeStringPiece(const StringHeader& header, const Record& record) {
  if (record.key.size() != 1 + kStringPieceIndexBytes) return {};
  uint64_t zeros = 0;
  std::string_view bytes = record.value;
  if (bytes.starts_with('\0')) {
    Decoder decoder(bytes.substr(1));
    if (!decoder.Varint(&zeros) || !decoder.Bytes(decoder.remaining(), &bytes)) return {};
  }
  const uint64_t start = LoadBigEndian(record.key.substr(1)) * header.piece_bytes();
  const uint64_t end = std::min(start + header.piece_bytes(), header.size);
  if (start >= end || zeros >= end - start) return {};
  return {.offset = start + zeros, .bytes = bytes.substr(0, end - start - zeros)};
}

}  // namespace nokv::backend
