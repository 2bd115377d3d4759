#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/region_text.h"
#include "ops/text/text.h"
#include "ops/topology/key_text.h"
#include "raftstore/log_store/log_store.h"
#include "raftstore/store/storage/records.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <optional>
#include <vector>

namespace nokv::cli {
namespace {

using Json = nlohmann::ordered_json;

// A region in the directory, and the progress of its peer on this store.
struct RegionRow {
  store::RegionMeta meta;
  raft::PeerId peer = 0;
  raft::HardState hard_state;
  raft::Index first = 0;  // First index of the log.
  raft::Index last = 0;   // Last index of the log.
  raft::Index applied = 0;
};

struct StoreState {
  std::optional<store::Ident> ident;  // Empty if no store owns the database.
  std::vector<RegionRow> regions;
};

absl::StatusOr<StoreState> ReadStore(DB& db, uint64_t store_id) {
  StoreState state;
  ASSIGN_OR_RETURN(const std::vector<store::RegionMeta> regions, store::ListRegions(db));
  ASSIGN_OR_RETURN(const std::unique_ptr<log_store::LogStore> logs,
                   log_store::LogStore::Open(db.groups(), nullptr));
  for (const store::RegionMeta& meta : regions) {
    RegionRow row;
    row.meta = meta;
    row.applied = db.groups().MarkOf(meta.id);
    if (const nokv::Peer* peer = meta.PeerOn(store_id)) row.peer = peer->id;
    // A region may have no log if a crash interrupted its creation. The store creates the log when
    // it starts.
    if (const log_store::RegionLog* log = logs->Find(meta.id)) {
      row.hard_state = log->hard_state();
      row.first = log->first_index();
      row.last = log->last_index();
    }
    state.regions.push_back(std::move(row));
  }
  return state;
}

void PrintText(const StoreState& state) {
  if (!state.ident) {
    PrintLine("this is not the directory of a store: it has no regions");
    return;
  }
  PrintLine(fmt::format("store {} of cluster {:016x}, {}", state.ident->store_id,
                        state.ident->cluster_id,
                        Counted(state.regions.size(), "region", "regions")));
  if (state.regions.empty()) return;
  TextTable table({{"ID"},
                   {"START", Align::kLeft},
                   {"END", Align::kLeft},
                   {"VERSION"},
                   {"CONF_VERSION"},
                   {"PEERS", Align::kLeft},
                   {"TERM"},
                   {"FIRST"},
                   {"LAST"},
                   {"COMMIT"},
                   {"APPLIED"}});
  for (const RegionRow& row : state.regions) {
    table.AddRow({std::to_string(row.meta.id), config::KeyToText(row.meta.start_key),
                  config::KeyToText(row.meta.end_key), std::to_string(row.meta.epoch.version),
                  std::to_string(row.meta.epoch.conf_version), PeersText(row.meta),
                  std::to_string(row.hard_state.term), std::to_string(row.first),
                  std::to_string(row.last), std::to_string(row.hard_state.commit),
                  std::to_string(row.applied)});
  }
  Print(table.ToString());
}

Json RowJson(const RegionRow& row) {
  Json out = RegionJson(row.meta);
  out.update({{"gc_limit_ts", row.meta.gc_limit_ts},
              {"gc_delete_ts", row.meta.gc_delete_ts},
              {"peer_id", row.peer},
              {"term", row.hard_state.term},
              {"vote", row.hard_state.vote},
              {"first", row.first},
              {"last", row.last},
              {"commit", row.hard_state.commit},
              {"applied", row.applied}});
  return out;
}

void PrintJson(const StoreState& state) {
  Json out = {{"cluster_id", nullptr}, {"store_id", nullptr}};
  if (state.ident) {
    // Written in hexadecimal, as in all output.
    out["cluster_id"] = fmt::format("{:016x}", state.ident->cluster_id);
    out["store_id"] = state.ident->store_id;
  }
  out["regions"] = Json::array();
  for (const RegionRow& row : state.regions) out["regions"].push_back(RowJson(row));
  PrintLine(JsonText(out));
}

absl::Status Regions(const CommonFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenReadOnly(flags.workdir));
  StoreState state;
  ASSIGN_OR_RETURN(const std::optional<store::Ident> ident, store::ReadIdent(*db));
  if (ident) {
    ASSIGN_OR_RETURN(state, ReadStore(*db, ident->store_id));
    state.ident = ident;
  }
  flags.json ? PrintJson(state) : PrintText(state);
  return absl::OkStatus();
}

}  // namespace

void AddRegions(CLI::App& app, Action& chosen) {
  AddCommand(app, chosen,
             {.name = "regions",
              .description = "List the regions in the directory of a stopped store",
              .example = "nokv regions --workdir artifacts/cluster/store-1"},
             Regions);
}

}  // namespace nokv::cli
