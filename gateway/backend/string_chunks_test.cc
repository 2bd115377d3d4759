#include "gateway/backend/string_chunks.h"

#include <catch2/catch.hpp>

namespace nokv::backend {
namespace {

TEST_CASE("the header and the keys of a string in pieces keep their bytes", "[keys]") {
  const std::string payload = EncodeStringHeader({.size = 258, .chunk_bits = 12});
  CHECK(payload == std::string("\x02\x01\0\0\0\0\0\0\x0c", 9));
  CHECK(DecodeStringHeader(payload).size == 258);
  CHECK(DecodeStringHeader(payload).chunk_bytes() == 4096);
  CHECK(StringChunkKey(258) == std::string("s\0\0\x01\x02", 5));
}

TEST_CASE("a piece of a string is stored without the zeros at its ends", "[keys]") {
  std::string buffer;
  CHECK(EncodeStringChunk(std::string(8, '\0'), &buffer).empty());
  CHECK(std::string(EncodeStringChunk(std::string("x\0y\0", 4), &buffer)) ==
        std::string("x\0y", 3));
  const std::string value(EncodeStringChunk(std::string("\0\0\0xy\0", 6), &buffer));
  CHECK(value == std::string("\0\x03xy", 4));

  const std::string key = StringChunkKey(2);
  const Record record{.key = key, .value = value};
  const StringPart part = DecodeStringChunk({.size = 100, .chunk_bits = 3}, record);
  CHECK(part.offset == 19);
  CHECK(std::string(part.bytes) == "xy");
  CHECK(DecodeStringChunk({.size = 19, .chunk_bits = 3}, record).bytes.empty());
}

}  // namespace
}  // namespace nokv::backend
