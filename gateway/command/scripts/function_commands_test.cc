// FUNCTION and FCALL.
#include "gateway/command/test_client.h"
#include "gateway/rdb/dump_format.h"
#include "gateway/rdb/function_dump.h"

namespace nokv::command {
namespace {

std::string Bulk(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}

// A library with one function that returns `value`.
std::string Library(const std::string& library, const std::string& function,
                    const std::string& value) {
  return "#!lua name=" + library + "\nredis.register_function('" + function +
         "', function(keys, args) return " + value + " end)";
}

// The text of a bulk reply.
std::string TextOf(const std::string& reply) {
  const size_t start = reply.find("\r\n") + 2;
  return reply.substr(start, reply.size() - start - 2);
}

TEST_CASE("functions run commands over the client's data", "[command]") {
  Client client;
  CHECK(client({"FUNCTION", "LOAD",
                Library("lib", "put", "redis.call('set', keys[1], args[1])")}) == Bulk("lib"));
  CHECK(client({"FCALL", "put", "1", "k", "v"}) == kOk);
  CHECK(client({"GET", "k"}) == "$1\r\nv\r\n");
  CHECK(client({"FCALL", "none", "0"}) == "-ERR Function not found\r\n");
  CHECK(client({"FCALL", "put", "x"}) == "-ERR Bad number of keys provided\r\n");
  CHECK(client({"FCALL", "put", "1"}) ==
        "-ERR Number of keys can't be greater than number of args\r\n");
  CHECK(client({"FCALL_RO", "put", "1", "k", "v"}) ==
        "-ERR Can not execute a script with write flag using *_ro command.\r\n");
}

TEST_CASE("a function without writes refuses commands that write", "[command]") {
  Client client;
  client({"FUNCTION", "LOAD",
          "#!lua name=lib\nredis.register_function{function_name='f', flags={'no-writes'}, "
          "callback=function(keys) return redis.pcall(unpack(keys)) end}"});
  CHECK(client({"FCALL_RO", "f", "2", "get", "k"}) == kNil);
  for (const std::string_view name : {"FCALL", "FCALL_RO"}) {
    CHECK(client({name, "f", "3", "set", "k", "v"}) ==
          "-ERR Write commands are not allowed from read-only scripts.\r\n");
  }
}

TEST_CASE("libraries are data that only FUNCTION shows and deletes", "[command]") {
  Client client;
  client({"FUNCTION", "LOAD", Library("lib", "f", "1")});
  CHECK(client({"DBSIZE"}) == ":0\r\n");
  CHECK(client({"KEYS", "*"}) == "*0\r\n");
  CHECK(client({"RANDOMKEY"}) == kNil);
  client({"FLUSHALL"});
  CHECK(client({"FCALL", "f", "0"}) == ":1\r\n");

  // Another process with the same data.
  client.host.scripting.functions.reset();
  CHECK(client({"FCALL", "f", "0"}) == ":1\r\n");
  CHECK(client({"FUNCTION", "DELETE", "lib"}) == kOk);
  CHECK(client({"FUNCTION", "DELETE", "lib"}) == "-ERR Library not found\r\n");
  CHECK(client({"FCALL", "f", "0"}) == "-ERR Function not found\r\n");
}

TEST_CASE("names of libraries and functions are unique", "[command]") {
  Client client;
  client({"FUNCTION", "LOAD", Library("a", "f", "1")});
  CHECK(client({"FUNCTION", "LOAD", Library("a", "g", "2")}) ==
        "-ERR Library 'a' already exists\r\n");
  CHECK(client({"FUNCTION", "LOAD", Library("b", "F", "2")}) ==
        "-ERR Function F already exists\r\n");
  CHECK(client({"FUNCTION", "LOAD", "REPLACE", Library("a", "g", "2")}) == Bulk("a"));
  CHECK(client({"FCALL", "f", "0"}) == "-ERR Function not found\r\n");
  CHECK(client({"FCALL", "g", "0"}) == ":2\r\n");
  CHECK(client({"FUNCTION", "LOAD", "x", "y"}) == "-ERR Unknown option given: x\r\n");
}

TEST_CASE("a library that fails changes nothing", "[command]") {
  Client client;
  client({"FUNCTION", "LOAD", Library("a", "f", "1")});
  CHECK_THAT(client({"FUNCTION", "LOAD", "REPLACE", "#!lua name=a\nx x"}),
             Catch::StartsWith("-ERR Error compiling function: "));
  CHECK(client({"FCALL", "f", "0"}) == ":1\r\n");
}

TEST_CASE("FUNCTION LIST shows libraries and their functions", "[command]") {
  Client client;
  const std::string source =
      "#!lua name=lib\nredis.register_function{function_name='f', description='d', "
      "callback=function() end, flags={'allow-oom', 'No-Writes'}}";
  client({"FUNCTION", "LOAD", source});
  const std::string functions = Bulk("functions") + "*1\r\n*6\r\n" + Bulk("name") + Bulk("f") +
                                Bulk("description") + Bulk("d") + Bulk("flags") +
                                "*2\r\n+no-writes\r\n+allow-oom\r\n";
  const std::string library = Bulk("library_name") + Bulk("lib") + Bulk("engine") + Bulk("LUA");
  CHECK(client({"FUNCTION", "LIST"}) == "*1\r\n*6\r\n" + library + functions);
  CHECK(client({"FUNCTION", "LIST", "LIBRARYNAME", "L*", "WITHCODE"}) ==
        "*1\r\n*8\r\n" + library + functions + Bulk("library_code") + Bulk(source));
  CHECK(client({"FUNCTION", "LIST", "LIBRARYNAME", "x*"}) == "*0\r\n");
  CHECK(client({"FUNCTION", "LIST", "x"}) == "-ERR Unknown argument x\r\n");
  CHECK(client({"FUNCTION", "LIST", "LIBRARYNAME"}) ==
        "-ERR library name argument was not given\r\n");
  CHECK_THAT(client({"FUNCTION", "STATS"}), Catch::EndsWith(Bulk("libraries_count") + ":1\r\n" +
                                                            Bulk("functions_count") + ":1\r\n"));
}

TEST_CASE("FUNCTION RESTORE adds the libraries of a dump", "[command]") {
  Client client;
  client({"FUNCTION", "LOAD", Library("a", "f", "1")});
  const std::string dump = TextOf(client({"FUNCTION", "DUMP"}));
  CHECK(client({"FUNCTION", "RESTORE", dump}) == "-ERR Library a already exists\r\n");
  client({"FUNCTION", "LOAD", "REPLACE", Library("a", "f", "2")});
  CHECK(client({"FUNCTION", "RESTORE", dump, "REPLACE"}) == kOk);
  CHECK(client({"FCALL", "f", "0"}) == ":1\r\n");
  client({"FUNCTION", "FLUSH", "ASYNC"});
  client({"FUNCTION", "LOAD", Library("b", "f", "3")});
  CHECK(client({"FUNCTION", "RESTORE", dump}) == "-ERR Function f already exists\r\n");
  CHECK(client({"FUNCTION", "RESTORE", dump, "FLUSH"}) == kOk);
  CHECK(client({"FUNCTION", "DUMP"}) == Bulk(dump));
  CHECK_THAT(client({"FUNCTION", "RESTORE", dump, "x"}), Catch::StartsWith("-ERR Wrong restore"));
  CHECK_THAT(client({"FUNCTION", "RESTORE", dump, "FLUSH", "x"}),
             Catch::StartsWith("-ERR unknown subcommand or wrong number"));
  const std::string_view wrong = "-ERR DUMP payload version or checksum are wrong\r\n";
  CHECK(client({"FUNCTION", "RESTORE", "x"}) == wrong);
  CHECK(client({"FUNCTION", "RESTORE", dump.substr(1)}) == wrong);
}

TEST_CASE("dumps of libraries have the format of Redis", "[command]") {
  using namespace std::string_literals;
  const std::string source = "#!lua name=a\nredis.register_function('f', redis.log)";
  const std::string dump = "\xf5\x34" + source + "\n\x00\x10\xb0\xc9m\x14\xd4&\xa2"s;
  CHECK(DumpLibraries({source}) == dump);
  CHECK(*LoadLibraryDump(dump) == std::vector<std::string>{source});
  CHECK(LoadLibraryDump(DumpLibraries({}))->empty());
}

TEST_CASE("dumps of libraries by release candidates of Redis 7.0 can be read", "[command]") {
  for (const bool has_description : {false, true}) {
    DumpWriter writer;
    writer.AddByte(0xf6);
    writer.AddString("lib");
    writer.AddString("LUA");
    writer.AddLength(has_description ? 1 : 0);
    if (has_description) writer.AddString("about");
    writer.AddString("code");
    CHECK(*LoadLibraryDump(std::move(writer).Finish()) ==
          std::vector<std::string>{"#!LUA name=lib\ncode"});
  }
}

TEST_CASE("damaged dumps of libraries are refused", "[command]") {
  const auto load = [](std::initializer_list<uint8_t> bytes) {
    DumpWriter writer;
    for (const uint8_t byte : bytes) writer.AddByte(byte);
    return std::string(StdView(LoadLibraryDump(std::move(writer).Finish()).status().message()));
  };
  CHECK(load({0}) == "given type is not a function");
  CHECK(load({0xf5}) == "Failed loading library payload");
  CHECK(load({0xf5, 9, 'x'}) == "Failed loading library payload");
  CHECK(load({0xf6, 1, 'x', 1, 'x', 1}) == "Failed loading library payload");
}

TEST_CASE("a MULTI block sees the libraries that it loads", "[command]") {
  Client client;
  client({"MULTI"});
  client({"FUNCTION", "LOAD", Library("a", "f", "1")});
  client({"FCALL", "f", "0"});
  client({"FUNCTION", "FLUSH"});
  client({"FCALL", "f", "0"});
  CHECK(client({"EXEC"}) == "*4\r\n" + Bulk("a") + ":1\r\n+OK\r\n-ERR Function not found\r\n");
}

TEST_CASE("a trial run changes neither libraries nor their variables", "[command]") {
  Client client;
  client({"FUNCTION", "LOAD",
          "#!lua name=a\nlocal n = 0 redis.register_function('f', function() n = n + 1 return n "
          "end)"});
  CHECK(client({"FCALL", "f", "0"}) == ":1\r\n");

  // The libraries are not fetched yet, so they seem absent.
  FakeKeyspace dry_run(client.clock);
  dry_run.set_is_dry_run(true);
  const auto run_in_dry_run = [&](const std::vector<std::string_view>& words) {
    std::string out;
    resp::Writer reply(&out, resp::Protocol::kResp2);
    Call call{.arguments = words,
              .named = FindCommand(words[0]),
              .is_authenticated = true,
              .session = client.session,
              .host = client.host,
              .keyspace = dry_run,
              .reply = reply};
    CHECK(Dispatch(call).ok());
    return out;
  };
  CHECK(run_in_dry_run({"FCALL", "f", "0"}) == ":1\r\n");
  CHECK(run_in_dry_run({"FCALL", "f", "0"}) == ":2\r\n");
  CHECK(run_in_dry_run({"FUNCTION", "FLUSH"}) == kOk);
  CHECK(client({"FCALL", "f", "0"}) == ":2\r\n");
}

TEST_CASE("libraries have a total size limit", "[command]") {
  Client client;
  const std::string comment = " -- " + std::string(3 << 20, 'x');
  CHECK(client({"FUNCTION", "LOAD", Library("a", "f", "1") + comment}) == Bulk("a"));
  CHECK(client({"FUNCTION", "LOAD", Library("b", "g", "2") + comment}) ==
        "-ERR NoKV: all libraries together can have at most 4194304 bytes\r\n");
  CHECK(client({"FCALL", "f", "0"}) == ":1\r\n");
  CHECK(client({"FCALL", "g", "0"}) == "-ERR Function not found\r\n");
}

TEST_CASE("scripts can't call functions or change libraries", "[command]") {
  Client client;
  client({"FUNCTION", "LOAD", Library("a", "f", "redis.pcall(unpack(args))")});
  const std::string_view refusal = "-ERR This Redis command is not allowed from script\r\n";
  CHECK(client({"FCALL", "f", "0", "fcall", "f", "0"}) == refusal);
  CHECK(client({"FCALL", "f", "0", "function", "flush"}) == refusal);
}

TEST_CASE("functions don't run after the time of the batch", "[command]") {
  Client client;
  client({"FUNCTION", "LOAD", Library("a", "f", "1")});
  client.host.scripting.end_nanos = 0;
  CHECK_THAT(client({"FCALL", "f", "0"}), Catch::StartsWith("-BUSY "));
  CHECK_THAT(client({"FUNCTION", "LOAD", Library("b", "g", "1")}), Catch::StartsWith("-BUSY "));
}

}  // namespace
}  // namespace nokv::command
