// Libraries of functions: what their code may do, and how long it keeps its variables.
#include "gateway/script/loaded_functions.h"

#include "gateway/script/test_script.h"

namespace nokv::script {
namespace {

// Loads libraries into one interpreter and calls their functions.
struct Loader {
  // Returns "" or the error.
  std::string Load(std::string_view code) {
    const std::string source = "#!lua name=lib\n" + std::string(code);
    const uint64_t end_nanos = runner.clock.nanos + 100 * runner.clock.step_nanos;
    auto library = functions.Load(source, runner, end_nanos);
    if (!library.ok()) return std::string(StdView(library.status().message()));
    functions.Set(FunctionLibraries(*std::move(library)), "version");
    return "";
  }

  std::string Call(std::string_view name, const std::vector<std::string_view>& keys = {},
                   const std::vector<std::string_view>& arguments = {}) {
    const FoundFunction found = functions.libraries().Find(name);
    if (found.function == nullptr) return "not found";
    std::string out;
    resp::Writer reply(&out, resp::Protocol::kResp2);
    const absl::Status status = functions.Run({.function = found.function->function,
                                               .name = found.function->name,
                                               .keys = keys,
                                               .arguments = arguments,
                                               .commands = runner},
                                              reply);
    return status.ok() ? out : "status: " + std::string(StdView(status.message()));
  }

  ScriptRunner runner;
  LoadedFunctions functions{runner.clock, 16 << 20};
};

TEST_CASE("a function gets its keys and arguments as parameters", "[script]") {
  Loader f;
  CHECK(f.Load("redis.register_function('f', function(keys, args) "
               "return {keys[1], args[1], #keys, #args} end)") == "");
  CHECK(f.Call("F", {"k"}, {"a", "b"}) == "*4\r\n" + Bulk("k") + Bulk("a") + ":1\r\n:2\r\n");
  CHECK(f.Load("redis.register_function('f', function() return KEYS end)") == "");
  CHECK(f.Call("f") ==
        "-ERR user_function:2: Script attempted to access nonexistent global variable 'KEYS' "
        "script: f, on @user_function:2.\r\n");
}

TEST_CASE("a library that is loaded can only register functions and write to the log", "[script]") {
  Loader f;
  for (const std::string name : {"math", "string", "error", "_G", "pcall", "KEYS"}) {
    CHECK(f.Load("return " + name) ==
          "Error registering functions: ERR user_function:2: Script attempted to access "
          "nonexistent global variable '" +
              name + "'");
  }
  CHECK_THAT(f.Load("redis.call('ping')"), Catch::EndsWith("global variable 'call'"));
  CHECK_THAT(f.Load("a = 1"), Catch::EndsWith("Attempt to modify a readonly table"));
  CHECK_THAT(f.Load("redis.log = 1"), Catch::EndsWith("Attempt to modify a readonly table"));
  CHECK(f.Load("redis.log(redis.LOG_WARNING, 'text')") == "No functions registered");
  CHECK(f.runner.logged == "text");
  CHECK(f.Load("while true do end") == "Error registering functions: ERR FUNCTION LOAD timeout");
  CHECK(f.Load("x x") == "Error compiling function: user_function:2: '=' expected near 'x'");
}

TEST_CASE("functions see all globals, also after a library has failed", "[script]") {
  Loader f;
  CHECK(f.Load("local loading = redis redis.register_function('f', function() "
               "return {redis.call('ping'), tostring(redis.register_function), math.abs(-1)} end) "
               "redis.register_function('g', function() loading.register_function('h', 1) end)") ==
        "");
  auto other = f.functions.Load("#!lua name=other\nerror()", f.runner, UINT64_MAX);
  CHECK_FALSE(other.ok());
  CHECK(f.Call("f") == "*3\r\n+PONG\r\n" + Bulk("nil") + ":1\r\n");
  CHECK_THAT(f.Call("g"), Catch::StartsWith("-ERR redis.register_function can only be called on "
                                            "FUNCTION LOAD command script: g"));
}

TEST_CASE("a library keeps its local variables", "[script]") {
  Loader f;
  const std::string_view code =
      "local n = 0 redis.register_function('count', function() n = n + 1 return n end)";
  CHECK(f.Load(code) == "");
  CHECK(f.Call("count") == ":1\r\n");
  CHECK(f.Call("count") == ":2\r\n");
  CHECK(f.Load(code) == "");
  CHECK(f.Call("count") == ":1\r\n");
}

TEST_CASE("functions that keep too much are dropped and can be loaded again", "[script]") {
  Loader f;
  const std::string_view code =
      "local kept = {} redis.register_function('keep', function() "
      "kept[#kept + 1] = ('x'):rep(2^20) .. #kept return #kept end)";
  CHECK(f.Load(code) == "");
  std::string reply;
  for (int i = 0; i < 20 && !f.functions.version().empty(); ++i) reply = f.Call("keep");
  CHECK(reply == ":8\r\n");
  CHECK(f.Call("keep") == "not found");
  CHECK(f.functions.memory_bytes() < 1 << 20);
  CHECK(f.Load(code) == "");
  CHECK(f.Call("keep") == ":1\r\n");
  CHECK(f.Load("local s = ('x'):rep(10 * 2^20) redis.register_function('f', function() "
               "return #s end)") == "NoKV: the libraries need more than 8 MiB of memory");
  CHECK(f.Load("local s = ('x'):rep(2^20) while true do s = s .. s end") ==
        "NoKV: the library needs too much memory");
}

TEST_CASE("the names and descriptions of functions have a limit", "[script]") {
  Loader f;
  CHECK_THAT(f.Load("redis.register_function{function_name = 'f', callback = function() end, "
                    "description = ('x'):rep(2^20)}"),
             Catch::Contains("ERR NoKV: the names and descriptions"));
  Loader other;
  CHECK_THAT(other.Load("local n = 'f' for i = 1, 1e5 do n = n .. 'f' "
                        "redis.register_function(n, function() end) end"),
             Catch::Contains("ERR NoKV: the names and descriptions"));
}

TEST_CASE("the header names the library", "[script]") {
  const auto read = [](std::string_view line) {
    const absl::StatusOr<LibraryHeader> header = ReadLibraryHeader(line);
    return header.ok() ? header->name + ":" + std::string(header->code)
                       : std::string(StdView(header.status().message()));
  };
  CHECK(read("#!lua name=a\ncode") == "a:\ncode");
  CHECK(read("#!LUA \t NAME=\"a\"\n") == "a:\n");
  CHECK(read("") == "Missing library metadata");
  CHECK(read("#!lua name=a") == "Invalid library metadata");
  CHECK(read(std::string_view("#!lua name=a\0\n", 14)) == "Invalid library metadata");
  CHECK(read("#!lua name='a\n") == "Invalid library metadata");
  CHECK(read("#!lua\n") == "Library name was not given");
  CHECK(read("#!lua name=a name=b\n") ==
        "Invalid metadata value, name argument was given multiple times");
  CHECK(read("#!lua name=a x=b\n") == "Invalid metadata value given: x=b");
  CHECK(read("#! name=a\n") == "Engine '' not found");
  CHECK_THAT(read("#!lua name=a-b\n"), Catch::StartsWith("Library names can only contain"));
  CHECK_THAT(read("#!lua name=\n"), Catch::StartsWith("Library names can only contain"));
}

}  // namespace
}  // namespace nokv::script
