// Scripts with many strings that differ only in a few bytes.
#include "gateway/script/string_table.h"

#include "gateway/script/context.h"
#include "gateway/script/memory.h"
#include "gateway/script/test_script.h"

#include <algorithm>
#include <memory>

namespace nokv::script {
namespace {

// Lua's own hash ignores the first 39 bytes of a string of 1,000 bytes.
std::string SimilarJob(int id) { return std::to_string(100'000 + id) + std::string(994, 'x'); }

std::string SimilarJobsReply(int jobs) {
  std::string reply = "*" + std::to_string(jobs) + "\r\n";
  for (int i = 1; i <= jobs; ++i) reply += Bulk(SimilarJob(i));
  return reply;
}

TEST_CASE("Lua hashes whole strings, and keeps those that are used again during a collection",
          "[script]") {
  StepClock clock;
  Context context(clock, 16 << 20);
  const std::unique_ptr<lua_State, void (*)(lua_State*)> owner(
      lua_newstate(AllocateForLua, &context), lua_close);
  lua_State* const lua = owner.get();
  REQUIRE(HashesWholeStrings(lua));
  lua_newtable(lua);
  for (int i = 0; i < 20'000; ++i) {
    PushText(lua, SimilarJob(i % 300));
    lua_rawseti(lua, 1, i % 50);
    lua_rawgeti(lua, 1, std::max(i - 49, 0) % 50);
    REQUIRE(TextAt(lua, 2) == SimilarJob(std::max(i - 49, 0) % 300));
    lua_pop(lua, 1);
  }
  lua_settop(lua, 0);
  lua_gc(lua, LUA_GCCOLLECT, 0);
  CHECK(context.memory_bytes < 10'000);
}

TEST_CASE("similar strings are equal however they were made", "[script]") {
  ScriptRunner run;
  run.has_time_limit = false;
  run.replies["lrange"] = SimilarJobsReply(1000);
  CHECK(run(R"(
      local tail, equal = ('x'):rep(994), 0
      for pass = 1, 3 do
        local made = {}
        for i = 1, 1000, 10 do made[i] = (100000 + i) .. tail end
        local jobs = redis.call('lrange')
        local decoded = cjson.decode(cjson.encode(jobs))
        local unpacked = cmsgpack.unpack(cmsgpack.pack(jobs))
        for i = 1, 1000 do
          local job = made[i] or (100000 + i) .. tail
          if jobs[i] == job and decoded[i] == job and unpacked[i] == job then equal = equal + 1 end
        end
      end
      return equal)") == ":3000\r\n");
}

TEST_CASE("the time is checked in a reply of many small elements", "[script]") {
  ScriptRunner run;
  std::string& numbers = run.replies["smismember"];
  numbers = "*100000\r\n";
  for (int i = 0; i < 100'000; ++i) numbers += ":1\r\n";
  run.yield_failure = UnavailableError("checked");
  CHECK(run("return #redis.call('smismember')") == "status: checked");
}

TEST_CASE("the time is checked while a long text is compiled", "[script]") {
  ScriptRunner run;
  run.clock.step_nanos = 1'000'000'000;
  const std::string source = std::string(200'000, ' ') + "return 1";
  CHECK_THAT(run(source), Catch::EndsWith("NoKV: compiling takes too long"));
  run.clock.step_nanos = 1'000'000;
  CHECK(run(source) == ":1\r\n");
  CHECK(run("local s = ARGV[1] return load(function() local p = s s = nil return p end)()", {},
            {source}) == ":1\r\n");
  run.yield_failure = UnavailableError("checked");
  CHECK(run("return type(loadstring(ARGV[1]))", {}, {source}) == "status: checked");
}

}  // namespace
}  // namespace nokv::script
