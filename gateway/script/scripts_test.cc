#include "gateway/script/scripts.h"

#include "gateway/script/sha1.h"
#include "gateway/script/test_script.h"

namespace nokv::script {
namespace {

TEST_CASE("scripts are found by their SHA1 in any case", "[script]") {
  ScriptRunner run;
  const auto script = run.scripts.Load("return 1+1");
  REQUIRE(script.ok());
  CHECK((*script)->sha == "a27e7e8a43702b7046d4f6a7ccf5b60cef6b9bd9");
  CHECK(run.scripts.Find("A27E7E8A43702B7046D4F6A7CCF5B60CEF6B9BD9") == *script);
  CHECK(run.scripts.Find("a27e") == nullptr);
  CHECK(run.scripts.Find(std::string(40, '0')) == nullptr);
  CHECK(*run.scripts.Load("return 1+1") == *script);
  CHECK(run.scripts.size() == 1);
  run.scripts.Clear();
  CHECK(run.scripts.Find("a27e7e8a43702b7046d4f6a7ccf5b60cef6b9bd9") == nullptr);
  CHECK(run.scripts.size() == 0);
}

TEST_CASE("the least recently used scripts are forgotten", "[script]") {
  ScriptRunner run;
  const std::string first = "return 'first'";
  const std::string second = "return 'second'";
  run(first);
  run(second);
  const size_t before = run.scripts.memory_bytes();
  const std::string long_comment = "--" + std::string(1 << 20, 'x') + "\n";
  for (int i = 0; i < 20; ++i) {
    run(long_comment + "return " + std::to_string(i));
    REQUIRE(run.scripts.Find(Sha1Hex(first)) != nullptr);
  }
  CHECK(run.scripts.Find(Sha1Hex(second)) == nullptr);
  CHECK(run.scripts.size() < 20);
  for (int i = 0; i < 20'000; ++i) REQUIRE(run.scripts.Load("return " + std::to_string(i)).ok());
  CHECK(run.scripts.size() == 10'000);
  CHECK(run.scripts.memory_bytes() < before + (32 << 20));
  CHECK(run(first) == Bulk("first"));
}

TEST_CASE("scripts of SCRIPT LOAD are never forgotten", "[script]") {
  ScriptRunner run;
  REQUIRE(run.scripts.Keep("return 'loaded'").ok());
  REQUIRE(run.scripts.Load("return 'run first'").ok());
  REQUIRE(run.scripts.Keep("return 'run first'").ok());
  CHECK(run("return 'loaded'") == Bulk("loaded"));
  for (int i = 0; i < 10'010; ++i) REQUIRE(run.scripts.Load("return " + std::to_string(i)).ok());
  CHECK(run.scripts.size() == 10'002);
  CHECK(run.scripts.Find(Sha1Hex("return 'loaded'")) != nullptr);
  CHECK(run.scripts.Find(Sha1Hex("return 'run first'")) != nullptr);
}

TEST_CASE("too many scripts of SCRIPT LOAD are refused until they are flushed", "[script]") {
  ScriptRunner run;
  const std::string comment = "--" + std::string(1 << 20, 'x') + "\n";
  for (int i = 0; i < 3; ++i) {
    REQUIRE(run.scripts.Keep(comment + "return " + std::to_string(i)).ok());
  }
  CHECK(absl::IsResourceExhausted(run.scripts.Keep(comment + "return 3").status()));
  CHECK(run.scripts.Keep(comment + "return 0").ok());
  CHECK(run(comment + "return 3") == ":3\r\n");
  run.scripts.Clear();
  CHECK(run.scripts.Keep(comment + "return 3").ok());
}

TEST_CASE("the first line of a script can have flags", "[script]") {
  ScriptRunner run;
  const auto load = [&run](std::string_view source) {
    const absl::StatusOr<const Script*> script = run.scripts.Load(source);
    if (!script.ok()) return std::string(StdView(script.status().message()));
    return std::string((*script)->has_header ? "header" : "") +
           ((*script)->is_read_only ? " read-only" : "");
  };
  CHECK(load("return 1") == "");
  CHECK(load("#!lua\nreturn 1") == "header");
  CHECK(load("#!lua flags=\nreturn 1") == "header");
  CHECK(load("#!lua flags=no-writes,allow-stale\nreturn 1") == "header read-only");
  CHECK(load("#!lua") == "Invalid script shebang");
  CHECK(load("#!not-lua\nreturn 1") == "Unexpected engine in script shebang: #!not-lua");
  CHECK(load("#!lua badger=data\nreturn 1") == "Unknown lua shebang option: badger=data");
  CHECK(load("#!lua flags=allow-oom,what?\nreturn 1") ==
        "Unexpected flag in script shebang: what?");
  CHECK(run("#!lua\nerror('x')") == "-ERR user_script:2: x script: SHA, on @user_script:2.\r\n");
}

}  // namespace
}  // namespace nokv::script
