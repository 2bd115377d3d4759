// The sandbox and the limits of scripts.
#include "gateway/script/test_script.h"

namespace nokv::script {
namespace {

TEST_CASE("a script gets its keys and arguments", "[script]") {
  ScriptRunner run;
  CHECK(run("return {KEYS[1], KEYS[2], ARGV[1], #ARGV}", {"a", "b"}, {"c", "d"}) ==
        "*4\r\n" + Bulk("a") + Bulk("b") + Bulk("c") + ":2\r\n");
  CHECK(run("KEYS[1] = 5 return {KEYS[1], #KEYS}") == "*2\r\n:5\r\n:1\r\n");
  CHECK(run("return #KEYS") == ":0\r\n");
}

TEST_CASE("an error names the script and the line", "[script]") {
  ScriptRunner run;
  CHECK(run("error('x')") == Failed("ERR user_script:1: x"));
  CHECK(run("error('x', 0)") == Failed("ERR x"));
  CHECK(run("error()") == Failed("ERR nil"));
  CHECK(run("error({err = 'FOO bar'})") == Failed("FOO bar"));
  CHECK(run("error({1})") == Failed("ERR unknown error"));
  CHECK(run("\n\nlocal x = nil; x.y = 1") ==
        "-ERR user_script:3: attempt to index local 'x' (a nil value) script: SHA, on "
        "@user_script:3.\r\n");
  CHECK(run("x x") ==
        "not loaded: Error compiling script (new function): user_script:1: '=' expected near 'x'");
}

TEST_CASE("a script can't change what other scripts see", "[script]") {
  ScriptRunner run;
  const std::string refusal = "Attempt to modify a readonly table";
  for (const std::string_view change :
       {"x = 1", "KEYS = 1", "redis = 1", "_G = {}", "_G.x = 1", "redis.call = 1",
        "cjson.encode = 1", "string.rep = 1", "math.pi = 3", "getmetatable(_G).__index = {}",
        "getmetatable(redis).__index = {}", "getmetatable('').__index = {}",
        "getmetatable('').__add = 1", "local s = string s.x = 1"}) {
    CAPTURE(std::string(change));
    CHECK(run(change) == Failed("ERR user_script:1: " + refusal));
  }
  for (const std::string_view change :
       {"setmetatable(_G, {})", "rawset(_G, 'x', 1)", "rawset(string, 'rep', 1)",
        "setmetatable(math, nil)", "table.insert(redis, 1)", "table.insert(redis, 1, 2)"}) {
    CAPTURE(std::string(change));
    CHECK(run(change) == Failed("ERR " + refusal));
  }
  CHECK(run("for _, t in pairs({redis, string, _G}) do table.sort(t) table.remove(t) end "
            "return {#redis, #_G, ('ab'):rep(2)}") == "*3\r\n:0\r\n:0\r\n" + Bulk("abab"));
}

TEST_CASE("a script can read the tables that it can't change", "[script]") {
  ScriptRunner run;
  CHECK(run("return rawget(redis, 'REPL_ALL')") == ":3\r\n");
  CHECK(run("local names = {} for name in pairs(bit) do names[#names + 1] = name end "
            "table.sort(names) return table.concat(names, ' ')") ==
        Bulk("arshift band bnot bor bswap bxor lshift rol ror rshift tobit tohex"));
  CHECK(run("local count = 0 for name in pairs(_G) do count = count + 1 end return count > 30") ==
        ":1\r\n");
  CHECK(run("return {type(next(redis)), type(_G._G), _G.redis == redis}") ==
        "*3\r\n" + Bulk("string") + Bulk("table") + ":1\r\n");
  CHECK(run("return redis.none") == "$-1\r\n");
}

TEST_CASE("a script has only the globals that Redis gives it", "[script]") {
  ScriptRunner run;
  for (const std::string name : {"io", "print", "dofile", "loadfile", "require", "module",
                                 "package", "debug", "getfenv", "setfenv", "newproxy", "a"}) {
    CHECK(run("return " + name) ==
          Failed("ERR user_script:1: Script attempted to access nonexistent global variable '" +
                 name + "'"));
  }
}

TEST_CASE("the settings of a script end with it", "[script]") {
  ScriptRunner run;
  run.replies["get"] = "_\r\n";
  CHECK(run("redis.setresp(3) cjson.encode_number_precision(3) math.randomseed(1) return 1") ==
        ":1\r\n");
  CHECK(run("return {cjson.encode(1/3), tostring(math.random()), redis.call('get') == false}") ==
        "*3\r\n" + Bulk("0.33333333333333") + Bulk("0") + "$-1\r\n");
}

TEST_CASE("equal seeds give the random numbers of Redis", "[script]") {
  ScriptRunner run;
  CHECK(run("math.randomseed(10) return {tostring(math.random()), math.random(100), "
            "math.random(5, 10)}") == "*3\r\n" + Bulk("0.87885112309775") + ":80\r\n:7\r\n");
  CHECK(run("return math.random(0)") ==
        Failed("ERR user_script:1: bad argument #1 to 'random' (interval is empty)"));
  run.seed = 12345;
  const std::string first = run("return tostring(math.random())");
  CHECK(run("return tostring(math.random())") == first);
  run.seed = uint64_t{1} << 40;
  CHECK(run("return tostring(math.random())") != first);
}

TEST_CASE("compiled code is never loaded", "[script]") {
  ScriptRunner run;
  CHECK(run("\x1bLua") ==
        "not loaded: Error compiling script (new function): user_script:1: "
        "unexpected symbol near 'char(27)'");
  const std::string code = "string.dump(function() return 1 end)";
  CHECK(run("return loadstring(" + code + ")") == "$-1\r\n");
  CHECK(run("local code = " + code +
            " return load(function() local c = code code = nil return c end)") == "$-1\r\n");
  CHECK(run("return loadstring('return 7')()") == ":7\r\n");
  CHECK(run("local parts = {'return ', '8'} return load(function() return table.remove(parts, 1) "
            "end)()") == ":8\r\n");
  CHECK(run("local f, e = loadstring('x x', '@name') return e") ==
        Bulk("name:1: '=' expected near 'x'"));
}

TEST_CASE("pcall returns the text of a command's error", "[script]") {
  ScriptRunner run;
  run.replies["incr"] = "-ERR no\r\n";
  CHECK(run("local ok, e = pcall(redis.call, 'incr') return {tostring(ok), e}") ==
        "*2\r\n" + Bulk("false") + Bulk("ERR no"));
  CHECK(run("return select(2, xpcall(function() redis.call('incr') end, function(e) return e.err "
            "end))") == Bulk("ERR no"));
  CHECK(run("return {pcall(function(...) return ... end, 1, 2)}") == "*3\r\n:1\r\n:1\r\n:2\r\n");
}

TEST_CASE("an endless script is stopped, whatever it does", "[script]") {
  ScriptRunner run;
  for (const std::string_view source :
       {"while true do end", "while true do pcall(function() while true do end end) end",
        "while true do redis.call('ping') end",
        "local function f() while true do end end while true do xpcall(f, f) end",
        "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
        "coroutine.wrap(function() while true do pcall(redis.call, 'ping') end end)()",
        "string.find(('a'):rep(200), ('a-'):rep(100) .. 'b')",
        "return ('a'):rep(100):gsub(('a*'):rep(50) .. 'b', '')", "table.insert({}, -2147483648, 1)",
        "table.sort({3, 2, 1, 5, 4}, function() while true do end end)",
        "local t = {} for i = 1, 1000 do t[i] = -i end table.sort(t)",
        "local t = {} for i = 1, 1000 do t[i] = -i end table.sort(t, rawequal)",
        "for i = 1, 200 do collectgarbage() end", "while true do string.rep('x', 1.1e6) end",
        "local a, b = ('x'):rep(2e6), 'y' for i = 1, 2000 do local is_less = a < b end",
        "coroutine.wrap(function() local a = ('x'):rep(2e6) for i = 1, 9000 do end end)()",
        "local t = {} for i = 1, 60 do t = {t, t} end return cjson.encode(t)"}) {
    CAPTURE(std::string(source));
    const std::string reply = run(source);
    CHECK_THAT(reply, Catch::StartsWith("-ERR NoKV: the script took too long and was stopped"));
  }
  CHECK(run("return 1") == ":1\r\n");
}

TEST_CASE("table.sort has the results and errors of Lua", "[script]") {
  ScriptRunner run;
  CHECK(run("local t = {3, 1, 2} table.sort(t) return table.concat(t)") == Bulk("123"));
  CHECK(run("local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) "
            "return table.concat(t)") == Bulk("321"));
  CHECK(run("table.sort({{}, {}})") == Failed("ERR attempt to compare two table values"));
  CHECK_THAT(run("table.sort({}, 1)"), Catch::Contains("bad argument #2 to 'sort' (function exp"));
  CHECK_THAT(run("table.sort()"), Catch::Contains("#1 to 'sort' (table expected, got no value)"));
}

TEST_CASE("a script that needs too much memory fails, and the memory is free again", "[script]") {
  ScriptRunner run;
  run.has_time_limit = false;
  for (const std::string_view source :
       {"local t = {} for i = 1, 1e9 do t[i] = i end", "local s = 'x' while true do s = s .. s end",
        "local t = {} while true do t[#t + 1] = ('x'):rep(1e6 + #t) end"}) {
    CAPTURE(std::string(source));
    CHECK(run(source) == "-OOM NoKV: the script SHA needs more than 16 MiB of memory\r\n");
    CHECK(run.scripts.memory_bytes() < 64 << 20);
  }
  CHECK(run("return ('x'):rep(1e9)") == Failed("ERR user_script:1: not enough memory"));
  CHECK(run("local t, s = {}, ('x'):rep(1e5) for i = 1, 1000 do t[i] = s end return "
            "cjson.encode(t)") == Failed("ERR user_script:1: not enough memory"));
  CHECK(run("local t, s = {}, ('x'):rep(1e5) for i = 1, 1000 do t[i] = s end return t") ==
        "status: the reply of the script needs more than 16 MiB");
  CHECK(run("local t = {} for i = 1, 60 do t = {t, t} end return t") ==
        "status: the reply of the script needs more than 16 MiB");
  // Each of the nested calls has written 3 MB.
  CHECK(run("local s = ('x'):rep(3e6) .. '!' local function f(n) s:gsub('.%a*', function(c) "
            "if c == '!' and n > 0 then f(n - 1) end end) end f(20)") ==
        Failed("ERR user_script:1: not enough memory"));
}

TEST_CASE("garbage doesn't count as the memory of a script", "[script]") {
  ScriptRunner run;
  CHECK(run("for i = 1, 1000 do local s = ('x'):rep(1e5 + i) end return 1") == ":1\r\n");
}

TEST_CASE("a script can keep nearly all its memory while it makes garbage", "[script]") {
  ScriptRunner run;
  run.has_time_limit = false;
  const std::string keep =
      "local function keep(n) local t = {} for i = 1, n do t[i] = ('x'):rep(1e5 + i) end "
      "for i = 1, 1000 do local s = ('y'):rep(1e5 + i) end return #t end ";
  CHECK(run(keep + "return keep(155)") == ":155\r\n");
  CHECK(run(keep + "return keep(210)") ==
        "-OOM NoKV: the script SHA needs more than 16 MiB of memory\r\n");
  CHECK(run(keep + "return select(2, pcall(keep, 210))") == Bulk("not enough memory"));
}

TEST_CASE("garbage doesn't take the room of a large reply", "[script]") {
  ScriptRunner run;
  run.has_time_limit = false;
  std::string& reply = run.replies["lrange"];
  reply = "*140\r\n";
  for (size_t i = 0; i < 140; ++i) reply += Bulk(std::string(100'000 + i, 'x'));
  CHECK(run("local t = {} for i = 1, 140 do t[i] = ('y'):rep(1e5 + i) end collectgarbage() "
            "t = nil return #redis.call('lrange')") == ":140\r\n");
}

TEST_CASE("the thread of a run is no coroutine for the script", "[script]") {
  ScriptRunner run;
  CHECK(run("return type(coroutine.running())") == Bulk("nil"));
  CHECK(run("return type(coroutine.wrap(function() return coroutine.running() end)())") ==
        Bulk("thread"));
  CHECK_THAT(run("coroutine.yield()"), Catch::Contains("attempt to yield across"));
}

TEST_CASE("deep recursion is an error", "[script]") {
  ScriptRunner run;
  run.has_time_limit = false;
  CHECK(run("local function f() return f() + 1 end return f()") ==
        Failed("ERR user_script:1: stack overflow"));
  CHECK(run("return string.find(('a'):rep(1e5), ('a?'):rep(1e5))") ==
        Failed("ERR user_script:1: pattern too complex"));
  CHECK_THAT(run("return loadstring('return ' .. ('('):rep(1e5))"), Catch::Equals("$-1\r\n"));
  const std::string nested = "local t = {} for i = 1, 1e5 do t = {t} end ";
  CHECK_THAT(run(nested + "return t"), Catch::EndsWith("*1\r\n-ERR reached lua stack limit\r\n"));
  CHECK(run(nested + "return cjson.encode(t)") ==
        Failed("ERR user_script:1: Cannot serialise, excessive nesting (1001)"));
  CHECK(
      run("return cjson.decode(('['):rep(1e5))") ==
      Failed("ERR user_script:1: Found too many nested data structures (1001) at character 1001"));
  CHECK_THAT(run("return cmsgpack.unpack(('\\145'):rep(1e5))"),
             Catch::Contains("too many return values at once"));
}

TEST_CASE("a failed command stops the script, even if it catches errors", "[script]") {
  ScriptRunner run;
  run.failure = UnavailableError("no data yet");
  for (const std::string_view source :
       {"redis.call('get', 'a') redis.call('get', 'b')",
        "pcall(redis.call, 'get', 'a') redis.call('get', 'b')",
        "while true do pcall(redis.pcall, 'get', 'a') end",
        "coroutine.resume(coroutine.create(function() redis.call('get', 'a') end)) "
        "redis.call('get', 'b')"}) {
    CAPTURE(std::string(source));
    run.calls.clear();
    CHECK(run(source) == "status: no data yet");
    CHECK(run.calls == std::vector<std::vector<std::string>>{{"get", "a"}});
  }
  run.failure = absl::OkStatus();
  CHECK(run("return redis.call('ping')") == "+PONG\r\n");
}

}  // namespace
}  // namespace nokv::script
