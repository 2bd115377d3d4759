#include "gateway/backend/key_encoding.h"

#include "engine/base/random.h"
#include "gateway/backend/format_record.h"

#include <catch2/catch.hpp>

#include <vector>

namespace nokv::backend {
namespace {

std::string RandomKey(Random& random) {
  std::string key;
  for (uint64_t i = random.Uniform(12); i > 0; --i) {
    constexpr std::string_view kBytes("\x00\x01\xff{}ab", 7);
    key.push_back(kBytes[random.Uniform(kBytes.size())]);
  }
  return key;
}

TEST_CASE("slots are those of Redis Cluster", "[keys]") {
  CHECK(SlotOf("123456789") == 0x31c3 % kSlots);
  CHECK(SlotOf("foo") == 12182);
  CHECK(SlotOf("") == 0);
  CHECK(SlotOf("{user1000}.following") == SlotOf("user1000"));
  CHECK(SlotOf("foo{}{bar}") != SlotOf("bar"));
  CHECK(SlotOf("foo{{bar}}zap") == SlotOf("{bar"));
  CHECK(SlotOf("foo{bar}{zap}") == SlotOf("bar"));
}

TEST_CASE("the bytes of an object's key are fixed", "[keys]") {
  const std::string encoded = EncodeObjectKey(3, std::string_view("a\0b", 3));
  REQUIRE(encoded.size() == 10 + 4 + 2);
  CHECK(encoded.substr(0, 3) == std::string("\xffr\x03", 3));
  const uint16_t slot = SlotOf(std::string_view("a\0b", 3));
  CHECK(static_cast<unsigned char>(encoded[3]) == slot >> 8);
  CHECK(static_cast<unsigned char>(encoded[4]) == (slot & 0xff));
  CHECK(static_cast<unsigned char>(encoded[5]) < 0x40);  // 38 bits of hash.
  CHECK(encoded.substr(10) == std::string("a\0\xff"
                                          "b\0\1",
                                          6));
  // XXH3 of the empty key. Changing the hash function would lose every key on disk.
  CHECK(EncodeObjectKey(0, "") == std::string("\xffr\0\0\0\x05\x38\xd3\x94\xc2\0\1", 12));
}

TEST_CASE("any key comes back from its encoding, and no encoding begins another", "[keys]") {
  const uint64_t seed = 11;
  CAPTURE(seed);
  Random random(seed);
  std::vector<std::string> keys;
  for (int i = 0; i < 300; ++i) keys.push_back(RandomKey(random));
  for (const std::string& key : keys) {
    const std::string encoded = EncodeObjectKey(7, key);
    const std::optional<DecodedKey> decoded = DecodeObjectKey(encoded);
    REQUIRE(decoded.has_value());
    CHECK(decoded->database == 7);
    CHECK(decoded->key == key);
    CHECK_FALSE(DecodeObjectKey(encoded + "x").has_value());
    for (const std::string& other : keys) {
      if (other != key) REQUIRE_FALSE(EncodeObjectKey(7, other).starts_with(encoded));
    }
  }
}

TEST_CASE("only the keys of objects are decoded", "[keys]") {
  const std::string encoded = EncodeObjectKey(0, "key");
  for (size_t size = 0; size < encoded.size(); ++size) {
    CHECK_FALSE(DecodeObjectKey(encoded.substr(0, size)).has_value());
  }
  CHECK_FALSE(DecodeObjectKey(FormatKey()).has_value());
  CHECK_FALSE(DecodeObjectKey(CountKey(0)).has_value());
}

TEST_CASE("a database's keys lie between its bounds, and only they", "[keys]") {
  for (const int database : {0, 1, 15}) {
    const std::string encoded = EncodeObjectKey(database, "k");
    CHECK(encoded >= SpaceStart(kObjectSpace, database));
    CHECK(encoded < SpaceEnd(kObjectSpace, database));
    CHECK_FALSE(
        (EncodeObjectKey((database + 1) % kDatabases, "k") >= SpaceStart(kObjectSpace, database) &&
         EncodeObjectKey((database + 1) % kDatabases, "k") < SpaceEnd(kObjectSpace, database)));
  }
}

TEST_CASE("expiry records are in the order of time", "[keys]") {
  const std::string object_key = EncodeObjectKey(2, "k");
  CHECK(ExpiryKey(255, EncodeObjectKey(2, "z")) < ExpiryKey(256, EncodeObjectKey(2, "a")));
  CHECK(ExpiryKeyBound(2, 256) <= ExpiryKey(256, object_key));
  CHECK(ExpiryKeyBound(2, 256) > ExpiryKey(255, object_key));
  const std::optional<DecodedExpiry> decoded =
      DecodeExpiryKey(ExpiryKey(1234567890123, object_key));
  REQUIRE(decoded.has_value());
  CHECK(decoded->expiry_ms == 1234567890123);
  CHECK(decoded->object_key == object_key);
  CHECK_FALSE(DecodeExpiryKey(object_key).has_value());
}

TEST_CASE("records follow the objects of their slot", "[keys]") {
  const Collection collection{
      .id = 0x0102030405060708, .part = 0x090a0b0c, .slot = 0x0d0e, .database = 5};
  const std::string key = RecordKey(collection, "element");
  CHECK(key == std::string("\xffr\x05\x0d\x0e\x80\x09\x0a\x0b\x0c\x01\x02\x03\x04\x05\x06\x07\x08"
                           "element"));
  CHECK(CollectionOf(key) == collection);
  CHECK(CollectionOf(CollectionKey(kDroppedSpace, collection)) == collection);
  CHECK(IsRecordKey(key));
  CHECK_FALSE(DecodeObjectKey(key).has_value());
  CHECK(key < RecordsEnd(collection));
  CHECK(RecordKey({.id = 0x0102030405060709, .part = 0x090a0b0c, .slot = 0x0d0e, .database = 5},
                  {}) == RecordsEnd(collection));
  for (const char* name : {"a", "b", "{tag}", ""}) {
    const std::string object_key = EncodeObjectKey(5, name);
    CHECK_FALSE(IsRecordKey(object_key));
    const std::string record_key =
        RecordKey({.id = UINT64_MAX, .slot = SlotOf(name), .database = 5}, {});
    CHECK(object_key < record_key);
    CHECK(record_key < NextSlotStart(record_key));
    CHECK(NextSlotStart(record_key) <= SpaceEnd(kObjectSpace, 5));
  }
}

TEST_CASE("the format is refused if it is newer or damaged", "[keys]") {
  const FormatRecord large{.next_collection = 7};
  const FormatRecord chunks{.next_collection = 7, .has_chunks_or_users = true};
  const FormatRecord only_users{.has_chunks_or_users = true};
  CHECK(EncodeFormat(only_users) == std::string("\x04\x01\0\0\0\0\0\0\0", 9));
  CHECK(EncodeFormat({}) == "\x01");
  CHECK(EncodeFormat(large) == std::string("\x03\x07\0\0\0\0\0\0\0", 9));
  CHECK(EncodeFormat(chunks) == std::string("\x04\x07\0\0\0\0\0\0\0", 9));
  CHECK(DecodeFormat(std::string("\x02\x07\0\0\0\0\0\0\0", 9)).value() == large);
  for (const FormatRecord& format : {FormatRecord(), large, chunks, only_users}) {
    CHECK(DecodeFormat(EncodeFormat(format)).value() == format);
  }
  CHECK(absl::IsUnimplemented(DecodeFormat("\x06").status()));
  for (const std::string_view record : {"", "\x02", "\x01x"}) {
    CHECK(absl::IsDataLoss(DecodeFormat(record).status()));
  }
}

TEST_CASE("keys fit by their escaped size", "[keys]") {
  CHECK(KeyFits(std::string(32'000, '\0')));
  CHECK(KeyFits(std::string(65'000, 'a')));
  CHECK_FALSE(KeyFits(std::string(65'536, 'a')));
  CHECK_FALSE(KeyFits(std::string(40'000, '\0')));
}

}  // namespace
}  // namespace nokv::backend
