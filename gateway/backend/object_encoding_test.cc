#include "gateway/backend/object_encoding.h"

#include <catch2/catch.hpp>

namespace nokv::backend {
namespace {

TEST_CASE("an object has fixed bytes and comes back from them", "[keys]") {
  std::string encoded;
  EncodeObject({.payload = "hello"}, &encoded);
  CHECK(encoded == std::string("\x11\0hello", 7));
  EncodeObject({.type = ObjectType::kHash, .expiry_ms = 1, .payload = "x"}, &encoded);
  CHECK(encoded == std::string("\x15\x01\x01\0\0\0\0\0\0\0x", 11));

  const Collection collection{.id = 2, .part = 3, .slot = 4, .database = 5};
  EncodeObject(
      {.type = ObjectType::kHash, .collection = collection, .expiry_ms = 1, .payload = "x"},
      &encoded);
  CHECK(encoded ==
        std::string("\x25\x03\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\0\0\0\x04\0\x05x", 26));
  Object object;
  REQUIRE(DecodeObject(encoded, &object).ok());
  CHECK(object.type == ObjectType::kHash);
  CHECK(object.collection == collection);
  CHECK(object.expiry_ms == 1);
  CHECK(object.payload == "x");
}

TEST_CASE("invalid objects are reported as damaged or too new", "[keys]") {
  Object object;
  for (const std::string_view bytes :
       {std::string_view(), std::string_view("\x11", 1), std::string_view("\x11\x01", 2),
        std::string_view("\x11\x04", 2), std::string_view("\x10\0", 2),
        std::string_view("\x17\0", 2), std::string_view("\x15\x02", 2),
        std::string_view("\x25\0", 2), std::string_view("\x25\x02\x01", 3)}) {
    CHECK(absl::IsDataLoss(DecodeObject(bytes, &object)));
  }
  CHECK(absl::IsUnimplemented(DecodeObject(std::string_view("\x51\0", 2), &object)));
}

TEST_CASE("an object with pieces has format 3", "[keys]") {
  std::string encoded;
  EncodeObject({.has_chunks = true, .collection = {.id = 1}, .payload = "x"}, &encoded);
  CHECK(encoded == std::string("\x31\x02\x01\0\0\0\0\0\0\0\0\0\0\0\0\0\0x", 18));
  Object object;
  REQUIRE(DecodeObject(encoded, &object).ok());
  CHECK(object.has_chunks);
  CHECK(absl::IsDataLoss(DecodeObject(std::string_view("\x31\0", 2), &object)));
}

}  // namespace
}  // namespace nokv::backend
