// `nokv hot` in builds with the cluster: asks PD for the busiest keys and regions, or a single
// process (hot.h).
#include "cmd/nokv/hot.h"
#include "cmd/nokv/hot_text.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/region_text.h"
#include "ops/text/stored_key.h"
#include "ops/topology/key_text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <memory>
#include <utility>

namespace nokv::cli {
namespace {

using Json = nlohmann::ordered_json;

struct ClusterHotFlags : PdFlags {
  HotFlags hot;
};

Json HotKeyRow(const pd::v1::HotKey& key) {
  Json row = StoredKeyJson(key.key());
  row["reads_per_second"] = key.reads_per_second();
  row["writes_per_second"] = key.writes_per_second();
  row["region_id"] = key.region_id();
  row["store_id"] = key.store_id();
  return row;
}

Json HotRegionRow(const pd::v1::Route& route) {
  return {{"id", route.region().id()},
          {"start_key", config::KeyToText(route.region().start_key())},
          {"end_key", config::KeyToText(route.region().end_key())},
          {"leader_store_id", LeaderStore(route)},
          {"reads_per_second", route.reads_per_second()},
          {"writes_per_second", route.writes_per_second()}};
}

absl::StatusOr<Json> HotOfCluster(const ClusterHotFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  pd::v1::HotRequest request;
  request.set_limit(kHotRowsMax);  // Some rows may be left out.
  const absl::StatusOr<pd::v1::HotResponse> hot =
      pd->Call(&pd::PdClient::GetHot, std::move(request));
  if (!hot.ok()) return WithPdHint(hot.status());
  Json lists = {{"most_read", Json::array()},
                {"most_written", Json::array()},
                {"busiest_regions", Json::array()}};
  for (const auto& key : hot->most_read()) lists["most_read"].push_back(HotKeyRow(key));
  for (const auto& key : hot->most_written()) lists["most_written"].push_back(HotKeyRow(key));
  for (const auto& route : hot->busiest_regions()) {
    lists["busiest_regions"].push_back(HotRegionRow(route));
  }
  return FirstHotRows(lists, flags.hot.limit);
}

absl::Status ShowHot(const ClusterHotFlags& flags) {
  ASSIGN_OR_RETURN(const Json lists, flags.hot.expvar.empty()
                                         ? HotOfCluster(flags)
                                         : HotOfProcess(flags.hot, flags.credentials));
  PrintHot(flags, lists);
  return absl::OkStatus();
}

}  // namespace

void AddHot(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<ClusterHotFlags>();
  CLI::App& command = AddPdCommand(
      app, chosen, flags,
      {.name = "hot",
       .description = "Show the most read and most written keys of a cluster, with its busiest "
                      "regions, or those of a running nokv-redis",
       .example = "nokv hot --pd-addr 127.0.0.1:2379\n"
                  "  nokv hot --expvar http://127.0.0.1:9100"},
      ShowHot);
  AddHotFlags(command, flags->hot);
  command.get_option("--expvar")
      ->excludes(command.get_option("--pd-addr"))
      ->excludes(command.get_option("--config"));
}

}  // namespace nokv::cli
