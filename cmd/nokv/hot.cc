#include "cmd/nokv/hot.h"

#include "cmd/nokv/expvar.h"
#include "cmd/nokv/hot_text.h"
#include "cmd/nokv/layout.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <memory>

namespace nokv::cli {
namespace {

struct ProcessHotFlags : CommonFlags {
  HotFlags hot;
};

absl::Status ShowHotOfProcess(const ProcessHotFlags& flags) {
  ASSIGN_OR_RETURN(const nlohmann::ordered_json lists, HotOfProcess(flags.hot, flags.credentials));
  PrintHot(flags, lists);
  return absl::OkStatus();
}

}  // namespace

void AddHotFlags(CLI::App& command, HotFlags& flags) {
  command.add_option("--expvar", flags.expvar, "Metrics address of a running nokv-redis")
      ->type_name("URL");
  command.add_option("--limit", flags.limit, "Largest number of rows in each list")
      ->capture_default_str()
      ->check(CLI::Range(1, kHotRowsMax))
      ->type_name("N");
}

absl::StatusOr<nlohmann::ordered_json> HotOfProcess(const HotFlags& flags,
                                                    const CredentialFlags& credentials) {
  ASSIGN_OR_RETURN(const nlohmann::ordered_json variables,
                   FetchVariables(flags.expvar, credentials));
  const auto lists = variables.find(kHotKeysVariable);
  if (lists == variables.end()) {
    return WithHint(
        NotFoundError("the process at {} counts no hot keys, or hides them", flags.expvar),
        "for a cluster use --pd-addr; while authentication is enabled, only administrators see "
        "keys; an embedded nokv-redis may need an upgrade");
  }
  return FirstHotRows(*lists, flags.limit);
}

void PrintHot(const CommonFlags& flags, const nlohmann::ordered_json& lists) {
  flags.json ? PrintLine(JsonText(lists)) : Print(HotText(lists));
}

void AddHotWithoutCluster(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<ProcessHotFlags>();
  CLI::App& command = AddBareCommand(
      app,
      {.name = "hot",
       .description = "Show the most read and most written keys of a running process",
       .example = "nokv hot --expvar http://127.0.0.1:9100"},
      [flags, &chosen] { chosen = [flags] { return ShowHotOfProcess(*flags); }; });
  AddHotFlags(command, flags->hot);
  AddJsonFlag(command, *flags);
  AddCredentialFlags(command, flags->credentials);
  command.get_option("--expvar")->required();
}

}  // namespace nokv::cli
