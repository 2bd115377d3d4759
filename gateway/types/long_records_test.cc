// Objects with chunks over the real engine.
#include "gateway/backend/key_encoding.h"
#include "gateway/server/test_embedded.h"
#include "gateway/types/test_replies.h"

#include <catch2/catch.hpp>

#include <optional>
#include <string>

namespace nokv::types::long_records_test {
namespace {

int StoredFormat(server::EmbeddedServer& server) {
  const absl::StatusOr<std::optional<std::string>> record =
      server.storage.db->Get(backend::FormatKey());
  REQUIRE((record.ok() && record->has_value()));
  return (**record)[0];
}

TEST_CASE("a database gets format 4 with its first pieces, and keeps it", "[types]") {
  server::EmbeddedServer server;
  server({"SET", "medium", std::string(100'000, 'x')});
  CHECK(StoredFormat(server) == 1);
  server({"SADD", "s", std::string(65'000, 'x')});
  CHECK(StoredFormat(server) == 3);
  server({"SADD", "s", std::string(100'000, 'x')});  // Creates no collection.
  CHECK(StoredFormat(server) == 4);
  server({"SADD", "t", std::string(5000, 'x')});
  server.Reopen();
  server({"SADD", "u", std::string(5000, 'x')});
  CHECK(StoredFormat(server) == 4);
}

TEST_CASE("long members and strings in pieces survive a restart", "[types]") {
  server::EmbeddedServer server;
  const auto job = [](int number) { return std::string(70'000, 'j') + std::to_string(number); };
  for (int i = 0; i < 300; ++i) server({"ZADD", "z", "0", std::to_string(i)});
  for (const int i : {5, 1, 9, 3, 7}) server({"ZADD", "z", "0", job(i)});
  server({"SETRANGE", "k", "1000000", "abc"});
  server.Reopen();
  CHECK(server({"ZRANK", "z", job(7)}) == ":303\r\n");
  CHECK((server({"ZRANGE", "z", "301", "301"}) == "*1\r\n" + Bulk(job(3))));
  CHECK((server({"GET", "k"}) == Bulk(std::string(1'000'000, '\0') + "abc")));
}

}  // namespace
}  // namespace nokv::types::long_records_test
