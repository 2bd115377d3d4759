// Tests CLIENT TRACKING and CLIENT CACHING.
#include "gateway/command/test_client.h"

namespace nokv::command::tracking_commands_test {
namespace {

TEST_CASE("CLIENT TRACKING refuses options that don't fit together", "[command]") {
  Client client;
  CHECK(client({"CLIENT", "GETREDIR"}) == ":-1\r\n");
  CHECK(client({"CLIENT", "TRACKING", "x"}) == kSyntax);
  CHECK(client({"CLIENT", "TRACKING", "ON", "REDIRECT"}) == kSyntax);
  CHECK(client({"CLIENT", "TRACKING", "ON", "REDIRECT", "99"}) ==
        "-ERR The client ID you want redirect to does not exist\r\n");
  CHECK(client({"CLIENT", "TRACKING", "ON", "PREFIX", "a"}) ==
        "-ERR PREFIX option requires BCAST mode to be enabled\r\n");
  CHECK(client({"CLIENT", "TRACKING", "ON", "BCAST", "OPTIN"}) ==
        "-ERR OPTIN and OPTOUT are not compatible with BCAST\r\n");
  CHECK(client({"CLIENT", "TRACKING", "ON", "OPTOUT", "OPTIN"}) ==
        "-ERR You can't specify both OPTIN mode and OPTOUT mode\r\n");
  CHECK(client({"CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "ab", "PREFIX", "a"}) ==
        "-ERR Prefix 'ab' overlaps with another provided prefix 'a'. Prefixes for a single client "
        "must not overlap.\r\n");
  const std::string long_prefix(2000, 'x');
  CHECK(client({"CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", long_prefix}) ==
        "-ERR NoKV: a prefix can have at most 1024 bytes\r\n");
  CHECK_FALSE(client.host.messages.tracking.is_on());

  CHECK(client({"CLIENT", "TRACKING", "ON", "OPTIN", "REDIRECT", "7"}) == kOk);
  CHECK(client({"CLIENT", "GETREDIR"}) == ":7\r\n");
  CHECK(client({"CLIENT", "TRACKING", "ON", "BCAST"})[0] == '-');
  CHECK(client({"CLIENT", "TRACKING", "ON", "OPTOUT"})[0] == '-');
  CHECK(client({"CLIENT", "CACHING", "NO"})[0] == '-');
  CHECK(client({"CLIENT", "CACHING", "YES"}) == kOk);
  CHECK(client({"CLIENT", "TRACKINGINFO"}) ==
        "*6\r\n$5\r\nflags\r\n*3\r\n$2\r\non\r\n$5\r\noptin\r\n$11\r\ncaching-yes\r\n"
        "$8\r\nredirect\r\n:7\r\n$8\r\nprefixes\r\n*0\r\n");
  CHECK(client({"RESET"}) == "+RESET\r\n");
  CHECK_FALSE(client.host.messages.tracking.is_on());
}

TEST_CASE("keys that clients have read are forgotten with their clients", "[command]") {
  Tracking tracking;
  for (uint64_t client = 1; client <= 100; ++client) {
    tracking.Start(client, {}, {});
    tracking.NoteRead(client, "key");
    if (client > 1) tracking.Stop(client);
  }
  CHECK(tracking.keys() == 1);
  CHECK(tracking.items() < 20);
  const std::vector<Invalidation> told = tracking.NoteChange("key", 0);
  REQUIRE(told.size() == 1);
  CHECK(told[0].client == 1);
  CHECK(tracking.items() == 0);
  tracking.NoteRead(1, "key");
  tracking.Stop(1);
  CHECK(tracking.keys() == 0);
}

}  // namespace
}  // namespace nokv::command::tracking_commands_test
