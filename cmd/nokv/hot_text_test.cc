#include "cmd/nokv/hot_text.h"

#include "gateway/backend/key_encoding.h"
#include "ops/text/stored_key.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::cli::hot_text_test {
namespace {

TEST_CASE("a hot Redis key is shown with its name", "[cli]") {
  CHECK(StoredKeyJson("raw\n").dump() == R"({"key":"raw\\x0a"})");
  CHECK(StoredKeyJson(backend::EncodeObjectKey(3, "user:1")).dump() ==
        R"({"key":"user:1","redis_database":3})");

  const std::string cut = backend::EncodeObjectKey(0, std::string(1'000, 'k')).substr(0, 256);
  CHECK_THAT(StoredKeyJson(cut)["key"].get<std::string>(),
             Catch::StartsWith("kkk") && Catch::EndsWith("k..."));

  const backend::Collection collection{.id = 9, .slot = 77, .database = 2};
  CHECK(StoredKeyJson(backend::RecordKey(collection, "member"))["redis_slot"].get<int>() == 77);
}

TEST_CASE("the tables of hot keys have only the columns that the rows have", "[cli]") {
  const auto lists = nlohmann::ordered_json::parse(R"({
    "most_read": [{"key": "a", "reads_per_second": 1200.4, "writes_per_second": 0},
                  {"key": "b", "reads_per_second": 3.0, "writes_per_second": 0}],
    "most_written": []})");
  CHECK(HotText(FirstHotRows(lists, 1)) ==
        "READS/S  WRITES/S  MOST READ KEY\n"
        "   1200         0  a\n");
}

TEST_CASE("idle rows and the gateways' own keys are not hot", "[cli]") {
  const auto lists = nlohmann::ordered_json::parse(R"({
    "most_read": [{"key": "\\xffm1", "reads_per_second": 9},
                  {"key": "a", "reads_per_second": 0.4, "writes_per_second": 7},
                  {"key": "\\xffm", "redis_database": 0, "reads_per_second": 1}],
    "most_written": [{"key": "b", "reads_per_second": 5, "writes_per_second": 0}],
    "busiest_regions": [{"id": 1, "reads_per_second": 0, "writes_per_second": 0},
                        {"id": 2, "reads_per_second": 0, "writes_per_second": 1}]})");
  const nlohmann::ordered_json shown = FirstHotRows(lists, 1);
  CHECK(shown["most_read"].at(0).contains("redis_database"));
  CHECK(shown["most_written"].empty());
  CHECK(shown["busiest_regions"].at(0)["id"] == 2);
}

TEST_CASE("lists of hot keys in another form are left out", "[cli]") {
  for (const char* text : {"3", "[]", R"({"most_read": 3})", R"({"most_read": [3, []]})"}) {
    CAPTURE(text);
    CHECK(HotText(FirstHotRows(nlohmann::ordered_json::parse(text), 10)) ==
          "no keys were read or written lately\n");
  }
}

}  // namespace
}  // namespace nokv::cli::hot_text_test
