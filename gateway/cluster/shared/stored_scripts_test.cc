#include "gateway/cluster/shared/stored_scripts.h"

#include "gateway/cluster/test_fixture.h"
#include "gateway/script/sha1.h"

namespace nokv::cluster {
namespace {

struct SharingGateway : Fixture {
  SharingGateway() {
    host.peers.token = "token";
    host.peers.NoteScriptEpoch(1);
  }

  // Runs the script as a gateway would that has never seen it.
  std::string RunElsewhere(const std::string& source) {
    host.scripting.scripts.reset();
    return (*this)({"EVALSHA", script::Sha1Hex(source), "0"});
  }
};

TEST_CASE("scripts are stored until SCRIPT FLUSH", "[cluster][shared]") {
  SharingGateway f;
  f({"SCRIPT", "LOAD", "return 1"});
  f({"EVAL_RO", "return 2", "0"});
  CHECK(f.RunElsewhere("return 1") == ":1\r\n");
  CHECK(f.RunElsewhere("return 2") == ":2\r\n");
  f.host.peers.versions[7] = {};  // This gateway never answers.
  CHECK(f({"SCRIPT", "FLUSH"}) == kOk);
  CHECK(f.RunElsewhere("return 1").starts_with("-NOSCRIPT"));
  f({"SCRIPT", "LOAD", "return 3"});
  client::BlockingClient client(f.client, f.world.time);
  CHECK(RemoveScriptsBefore(client, f.host.peers.script_epoch).value());
  CHECK_FALSE(RemoveScriptsBefore(client, f.host.peers.script_epoch).value());
  CHECK(f.RunElsewhere("return 3") == ":3\r\n");
}

TEST_CASE("the limit of SCRIPT LOAD counts each script once, and outlasts gateways",
          "[cluster][shared]") {
  SharingGateway f;
  client::BlockingClient client(f.client, f.world.time);
  const std::string size_key("\xff\x64\xff\0\0\0\0\0\0\0\1s", 12);
  REQUIRE(client.Add({.key = size_key, .delta = (64 << 20) - 1100}).ok());
  for (uint64_t id = 2; id < 10; ++id) f.Add(id, {"SCRIPT", "LOAD", "return 1"});
  f.Run();
  CHECK(f.RunElsewhere("return 1") == ":1\r\n");
  CHECK(f({"SCRIPT", "LOAD", std::string(100, ' ')}).starts_with("-OOM"));
  CHECK(f({"SCRIPT", "LOAD", "return 2"}) == Bulk(script::Sha1Hex("return 2")));
}

TEST_CASE("a known script needs no request", "[cluster][shared]") {
  SharingGateway f;
  f({"EVAL", "return 1", "0"});
  int requests = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command&) {
    ++requests;
    return Fate::kArrives;
  };
  CHECK(f({"EVAL", "return 1", "0"}) == ":1\r\n");
  CHECK(f({"EVALSHA", script::Sha1Hex("return 1"), "0"}) == ":1\r\n");
  CHECK(requests == 0);
}

TEST_CASE("EVAL works while the stored scripts are unavailable", "[cluster][shared]") {
  SharingGateway f;
  f.world.RegionOf("\xff\x64\xff").leader_store = 0;
  CHECK(f.RunElsewhere("return 1").starts_with("-NOSCRIPT"));
  CHECK(f({"EVAL", "return 1", "0"}) == ":1\r\n");
  CHECK(f({"SCRIPT", "LOAD", "return 1"}).starts_with("-TRYAGAIN"));
}

}  // namespace
}  // namespace nokv::cluster
