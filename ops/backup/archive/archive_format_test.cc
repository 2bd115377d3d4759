#include "ops/backup/archive/archive_format.h"

#include "engine/base/codec.h"
#include "engine/base/crc32c.h"
#include "ops/backup/archive/part_boundaries.h"
#include "tests/support/from_hex.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::backup::archive_format_test {
namespace {

// Files of version 1, which every later version must read.
constexpr const char* kGoldenContent = "01610278790002626300ac02";
constexpr const char* kGoldenHash =
    "4c6c421945b8a9793ebeb53e17d9eca6eb22945099a964ad5ebd6d9698a40672";
constexpr const char* kGoldenPart =
    "4e6f4b567061727401000000350000004c6c421945b8a9793ebeb53e17d9eca6eb22945099a964ad5ebd6d9698a406"
    "7228b52ffd200c61000001610278790002626300ac02282b8770";
constexpr const char* kGoldenList =
    "4e6f4b566c697374010000002e00000001020380800405060701614c6c421945b8a9793ebeb53e17d9eca6eb229450"
    "99a964ad5ebd6d9698a406720c0205ed8a476a";

PartRef GoldenRef() { return {"a", HashOfContent(FromHex(kGoldenContent)), 12, 2, 5}; }

TEST_CASE("a part has its golden bytes", "[archive]") {
  std::string content;
  AppendRow(content, {"a", "xy", 0});
  AppendRow(content, {"bc", "", 300});
  CHECK(content == FromHex(kGoldenContent));
  CHECK(HashText(HashOfContent(content)) == kGoldenHash);
  // The compressed bytes may vary with the version of zstd.
  CHECK(DecodePartFile(FromHex(kGoldenPart), GoldenRef()).value() == content);
  const std::string file = EncodePartFile(GoldenRef().hash, content).value();
  CHECK(DecodePartFile(file, GoldenRef()).value() == content);
}

TEST_CASE("a list has its golden bytes", "[archive]") {
  const ArchiveList list{1, 2, 3, 65536, 5, 6, 7, {GoldenRef()}};
  CHECK(EncodeList(list) == FromHex(kGoldenList));
  CHECK((DecodeList(FromHex(kGoldenList)).value() == list));
}

TEST_CASE("the borders of parts and pages stay where they are", "[archive]") {
  uint64_t part_sum = 0;
  uint64_t page_sum = 0;
  for (uint64_t i = 0; i < 10'000; ++i) {
    const std::string key = fmt::format("key{}", i);
    if (BeginsPart({key, std::string(100, 'v'), 0}, 4096)) part_sum += i;
    if (BeginsPage(key)) page_sum += i;
  }
  CHECK(part_sum == 1'051'124);
  CHECK(page_sum == 1'511'790);
}

TEST_CASE("each changed bit and each truncation is found", "[archive]") {
  const bool is_list = GENERATE(false, true);
  const std::string file = FromHex(is_list ? kGoldenList : kGoldenPart);
  const auto check = [&](std::string_view bytes) {
    return is_list ? DecodeList(bytes).status() : DecodePartFile(bytes, GoldenRef()).status();
  };
  for (size_t i = 0; i < file.size(); ++i) {
    CHECK_THAT(check(file.substr(0, i)).ToString(), Catch::Contains("is truncated"));
    for (int bit = 0; bit < 8; ++bit) {
      std::string changed = file;
      changed[i] = static_cast<char>(changed[i] ^ (1 << bit));
      REQUIRE(absl::IsDataLoss(check(changed)));
    }
  }
  CHECK_THAT(check(file + "x").ToString(), Catch::Contains("was changed"));

  std::string newer = file.substr(0, file.size() - 4);
  newer[8] = 2;
  PutFixed(newer, Crc32c(newer));
  CHECK(absl::IsUnimplemented(check(newer)));
  CHECK_THAT(check(newer).ToString(), Catch::Contains("newer format 2"));
}

TEST_CASE("wrong content with a right checksum is refused", "[archive]") {
  const std::string other = EncodePartFile(GoldenRef().hash, "twelve bytes").value();
  CHECK(absl::IsDataLoss(DecodePartFile(other, GoldenRef()).status()));
  CHECK(absl::IsDataLoss(
      DecodePartFile(FromHex(kGoldenPart), {"a", HashOfContent(""), 12}).status()));

  const std::string twice = FromHex(kGoldenContent) + FromHex(kGoldenContent);
  CHECK(absl::IsDataLoss(DecodeRows(twice, [](const Row&) { return true; }).status()));
  std::string refs;
  AppendRef(refs, GoldenRef());
  REQUIRE_OK(DecodeRefs(refs).status());
  CHECK(absl::IsDataLoss(DecodeRefs(refs + refs).status()));
}

}  // namespace
}  // namespace nokv::backup::archive_format_test
