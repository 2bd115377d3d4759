#include "ops/daemon/suggestion.h"

#include <CLI/CLI.hpp>
#include <catch2/catch.hpp>

namespace nokv::daemon::suggestion_test {
namespace {

// Returns the suggestion for a command line. The program has commands and flags like those of
// `nokv`.
std::string SaidTo(const std::string& line) {
  CLI::App app;
  app.require_subcommand(1);
  std::string workdir;
  for (const char* name : {"get", "set", "del", "scan", "checkpoint"}) {
    CLI::App* command = app.add_subcommand(name);
    command->add_option("--workdir", workdir)->required();
    command->add_flag("--keys-only");
    command->add_option("key");
  }
  CLI::App* kv = app.add_subcommand("kv");
  kv->require_subcommand(1);
  kv->add_subcommand("put");
  try {
    app.parse(line);
  } catch (const CLI::ParseError&) {
    return SuggestionFor(app);
  }
  return "it is understood";
}

TEST_CASE("a mistyped command is answered with the nearest one", "[cli]") {
  REQUIRE(SaidTo("get --workdir d k") == "it is understood");
  REQUIRE(SaidTo("gte --workdir d k") == "unknown command gte; did you mean get?");
  REQUIRE(SaidTo("delete --workdir d k") == "unknown command delete; did you mean del?");
  REQUIRE(SaidTo("chekpoint") == "unknown command chekpoint; did you mean checkpoint?");
  REQUIRE(SaidTo("kv putt k v") == "unknown command putt; did you mean put?");
  REQUIRE(SaidTo("frobnicate") == "unknown command frobnicate");
  REQUIRE(SaidTo("ls") == "unknown command ls");
}

TEST_CASE("a mistyped flag is answered with the nearest one", "[cli]") {
  REQUIRE(SaidTo("get --wrkdir d k") == "unknown flag --wrkdir; did you mean --workdir?");
  REQUIRE(SaidTo("scan --workdir=d --key-only") ==
          "unknown flag --key-only; did you mean --keys-only?");
  REQUIRE(SaidTo("scan --workdri=d") == "unknown flag --workdri; did you mean --workdir?");
  REQUIRE(SaidTo("scan --workdir d --colour") == "unknown flag --colour");
}

TEST_CASE("where all words are there, nothing is suggested", "[cli]") {
  REQUIRE(SaidTo("get k").empty());  // --workdir is missing.
  REQUIRE(SaidTo("get --workdir d k superfluous").empty());
  REQUIRE(SaidTo("").empty());
}

}  // namespace
}  // namespace nokv::daemon::suggestion_test
