#include "cmd/nokv-config/commands.h"

#include "cmd/nokv/layout.h"
#include "ops/text/text.h"
#include "ops/topology/key_text.h"
#include "ops/topology/topology.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace nokv::config {
namespace {

using Json = nlohmann::ordered_json;

struct Flags {
  std::string config;
  std::string format = "simple";
  bool json = false;
  std::string scope = "host";
  std::string field = "addr";
  uint64_t store_id = 0;
  uint64_t member = 0;  // Of PD, from 1. 0 for all.
};

struct CommandText {
  std::string name;
  std::string description;
  std::string example;  // Printed at the end of the help.
};

using Command = absl::Status (*)(const Flags&);

CLI::App& AddCommand(CLI::App& app, Action& chosen, const CommandText& text, Command run,
                     const std::shared_ptr<Flags>& flags) {
  CLI::App* command = app.add_subcommand(text.name, text.description);
  command->footer("Example:\n  " + text.example);
  command->callback([flags, run, &chosen] { chosen = [flags, run] { return run(*flags); }; });
  const auto is_not_empty = [](const std::string& path) {
    return path.empty() ? std::string("is empty: add the path of a topology file") : "";
  };
  command->add_option("--config", flags->config, "Topology file of the cluster")
      ->required()
      ->type_name("FILE")
      ->check(is_not_empty);
  command->add_flag("--json", flags->json, "Print JSON");
  return *command;
}

void AddFormatFlag(CLI::App& command, Flags& flags) {
  command
      .add_option("--format", flags.format,
                  "simple: one line per row, - for an empty value; table: with titles; json")
      ->capture_default_str()
      ->check(CLI::IsMember({"simple", "table", "json"}))
      ->type_name("FORMAT");
}

// Collects rows and prints them in one of three formats: plain lines for scripts, a table, or JSON.
class Rows {
 public:
  explicit Rows(std::vector<cli::TextTable::Column> columns) : table_(std::move(columns)) {}

  // `cells` are the columns of a line. None of them may be empty. `object` is the same row in JSON.
  // Its names must never change, because scripts use them.
  void Add(std::vector<std::string> cells, Json object) {
    simple_ += fmt::format("{}\n", fmt::join(cells, " "));
    table_.AddRow(std::move(cells));
    objects_.push_back(std::move(object));
  }

  // In JSON, prints the fields of `head` first, and then the rows as the array `name`.
  void Print(const Flags& flags, std::string_view name, Json head = Json::object()) const {
    if (flags.json || flags.format == "json") {
      head[std::string(name)] = objects_;
      cli::PrintLine(cli::JsonText(head));
    } else {
      cli::Print(flags.format == "table" ? table_.ToString() : simple_);
    }
  }

 private:
  cli::TextTable table_;
  std::string simple_;
  Json objects_ = Json::array();
};

absl::StatusOr<Topology> Load(const Flags& flags) {
  return LoadFile(vfs::PosixFileSystem(), flags.config);
}

// Returns a directory as one word for `read` in a shell: with a backslash before each blank and
// each backslash, or `-` if it is empty.
std::string DirectoryCell(const std::string& path) {
  if (path.empty()) return "-";
  std::string cell;
  for (const char c : path) {
    if (c == ' ' || c == '\t' || c == '\\') cell.push_back('\\');
    cell.push_back(c);
  }
  return cell;
}

absl::Status Stores(const Flags& flags) {
  ASSIGN_OR_RETURN(const Topology topology, Load(flags));
  using cli::Align;
  Rows rows({{"ID"},
             {"LISTEN", Align::kLeft},
             {"ADDR", Align::kLeft},
             {"DOCKER_LISTEN", Align::kLeft},
             {"DOCKER_ADDR", Align::kLeft},
             {"WORK_DIR", Align::kLeft},
             {"DOCKER_WORK_DIR", Align::kLeft}});
  for (const Store& store : topology.stores) {
    rows.Add({std::to_string(store.id), store.host.listen_addr, store.host.addr,
              store.docker.listen_addr, store.docker.addr, DirectoryCell(store.host.work_dir),
              DirectoryCell(store.docker.work_dir)},
             {{"store_id", store.id.number},
              {"listen_addr", store.host.listen_addr},
              {"addr", store.host.addr},
              {"docker_listen_addr", store.docker.listen_addr},
              {"docker_addr", store.docker.addr},
              {"work_dir", store.host.work_dir},
              {"docker_work_dir", store.docker.work_dir}});
  }
  rows.Print(flags, "stores");
  return absl::OkStatus();
}

Json RegionJson(const FirstRegion& region) {
  Json peers = Json::array();
  for (const Peer& peer : region.peers) {
    peers.push_back({{"store_id", peer.store.number}, {"peer_id", peer.id.number}});
  }
  Json object = {{"id", region.id.number},
                 {"start_key", KeyToText(region.start_key)},
                 {"end_key", KeyToText(region.end_key)}};
  if (region.slots) {
    object["start_slot"] = region.slots->start;
    object["end_slot"] = region.slots->end;
  }
  object["epoch"] = {{"version", region.epoch.version},
                     {"conf_version", region.epoch.conf_version}};
  object["peers"] = std::move(peers);
  if (region.leader_store_id) object["leader_store_id"] = region.leader_store_id->number;
  return object;
}

// Returns STORE:PEER pairs: "1:101,2:201,3:301".
std::string PeersText(const FirstRegion& region) {
  std::vector<std::string> peers;
  for (const Peer& peer : region.peers) {
    peers.push_back(fmt::format("{}:{}", peer.store, peer.id));
  }
  return fmt::format("{}", fmt::join(peers, ","));
}

absl::Status Regions(const Flags& flags) {
  ASSIGN_OR_RETURN(const Topology topology, Load(flags));
  using cli::Align;
  Rows rows({{"ID"},
             {"START", Align::kLeft},
             {"END", Align::kLeft},
             {"VERSION"},
             {"CONF_VERSION"},
             {"PEERS", Align::kLeft},
             {"LEADER"}});
  for (const FirstRegion& region : topology.regions) {
    rows.Add(
        {std::to_string(region.id), KeyToText(region.start_key), KeyToText(region.end_key),
         std::to_string(region.epoch.version), std::to_string(region.epoch.conf_version),
         PeersText(region), region.leader_store_id ? std::to_string(*region.leader_store_id) : "-"},
        RegionJson(region));
  }
  rows.Print(flags, "regions");
  return absl::OkStatus();
}

absl::Status CheckStoreIsThere(const Topology& topology, const Flags& flags) {
  std::vector<uint64_t> ids;
  for (const Store& store : topology.stores) {
    if (store.id == flags.store_id) return absl::OkStatus();
    ids.push_back(store.id);
  }
  return NotFoundError("store {} is not in {}, which has the stores {}", flags.store_id,
                       flags.config, fmt::join(ids, ", "));
}

// Shows the peers that a store creates in an empty directory.
absl::Status Manifest(const Flags& flags) {
  ASSIGN_OR_RETURN(const Topology topology, Load(flags));
  RETURN_IF_ERROR(CheckStoreIsThere(topology, flags));
  using cli::Align;
  Rows rows({{"ID"},
             {"PEER"},
             {"START", Align::kLeft},
             {"END", Align::kLeft},
             {"VERSION"},
             {"CONF_VERSION"},
             {"PEERS", Align::kLeft},
             {"LEADS", Align::kLeft}});
  for (const FirstRegion& region : topology.regions) {
    const auto peer =
        std::find_if(region.peers.begin(), region.peers.end(),
                     [&flags](const Peer& candidate) { return candidate.store == flags.store_id; });
    if (peer == region.peers.end()) continue;
    const bool leads = region.leader_store_id == flags.store_id;
    Json object = RegionJson(region);
    object["peer_id"] = peer->id.number;
    object["leads"] = leads;
    rows.Add({std::to_string(region.id), std::to_string(peer->id), KeyToText(region.start_key),
              KeyToText(region.end_key), std::to_string(region.epoch.version),
              std::to_string(region.epoch.conf_version), PeersText(region), leads ? "yes" : "-"},
             std::move(object));
  }
  rows.Print(flags, "regions", {{"store_id", flags.store_id}});
  return absl::OkStatus();
}

absl::Status ShowPd(const Flags& flags) {
  ASSIGN_OR_RETURN(Topology topology, Load(flags));
  const Scope scope = flags.scope == "docker" ? Scope::kDocker : Scope::kHost;
  if (flags.member > topology.pd_members.size()) {
    return NotFoundError("member {} of PD is not in {}, which has {}", flags.member, flags.config,
                         cli::Counted(topology.pd_members.size(), "member", "members"));
  }
  if (flags.member != 0) topology.pd_members = std::vector{topology.pd_members[flags.member - 1]};
  if (flags.json) {
    Json out = {{"scope", flags.scope},
                {"addr", topology.PdAddresses(scope)},
                {"work_dir", topology.pd_members.front().At(scope).work_dir},
                {"members", Json::array()}};
    for (const Pd& member : topology.pd_members) {
      out["members"].push_back(
          {{"addr", member.At(scope).addr}, {"work_dir", member.At(scope).work_dir}});
    }
    cli::PrintLine(cli::JsonText(out));
  } else if (flags.field == "workdir") {
    for (const Pd& member : topology.pd_members) cli::PrintLine(member.At(scope).work_dir);
  } else {
    cli::PrintLine(topology.PdAddresses(scope));
  }
  return absl::OkStatus();
}

Json ProblemsJson(const Problems& problems) {
  Json listed = Json::array();
  for (const Problem& problem : problems.listed) {
    listed.push_back({{"pointer", problem.pointer},
                      {"line", problem.line},
                      {"column", problem.column},
                      {"message", problem.message}});
  }
  return listed;
}

absl::Status ValidateFile(const Flags& flags) {
  Problems problems;
  const auto topology = LoadFile(vfs::PosixFileSystem(), flags.config, &problems);
  if (!topology.ok() && problems.count == 0) return topology.status();  // The file can't be read.
  const size_t stores = topology.ok() ? topology->stores.size() : 0;
  const size_t regions = topology.ok() ? topology->regions.size() : 0;
  if (flags.json) {
    Json out = {{"config", flags.config}, {"ok", topology.ok()}};
    if (topology.ok()) {
      out["stores"] = stores;
      out["regions"] = regions;
      if (topology->tls) out["tls_mode"] = TlsModeName(topology->tls->mode);
    }
    out["problem_count"] = problems.count;
    out["problems"] = ProblemsJson(problems);
    cli::PrintLine(cli::JsonText(out));
  } else if (topology.ok()) {
    cli::PrintLine(fmt::format("{}: {} and {}, nothing wrong", flags.config,
                               cli::Counted(stores, "store", "stores"),
                               cli::Counted(regions, "region", "regions")));
  }
  return topology.status();
}

}  // namespace

void AddStores(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<Flags>();
  CLI::App& command = AddCommand(
      app, chosen,
      {.name = "stores",
       .description =
           "List the stores with their addresses and directories, on the host and in containers",
       .example = "nokv-config stores --config deploy/raft_config.example.json --format table"},
      Stores, flags);
  AddFormatFlag(command, *flags);
}

void AddRegions(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<Flags>();
  CLI::App& command = AddCommand(
      app, chosen,
      {.name = "regions",
       .description =
           "List the regions with their key ranges, epochs, peers (STORE:PEER) and first leaders",
       .example = "nokv-config regions --config deploy/raft_config.example.json --format table"},
      Regions, flags);
  AddFormatFlag(command, *flags);
}

void AddManifest(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<Flags>();
  CLI::App& command = AddCommand(
      app, chosen,
      {.name = "manifest",
       .description = "List the regions and peers that a store creates at its first start",
       .example = "nokv-config manifest --config deploy/raft_config.example.json --store-id 1 "
                  "--format table"},
      Manifest, flags);
  command.add_option("--store-id", flags->store_id, "ID of the store")
      ->required()
      ->check(CLI::Range(uint64_t{1}, kFileIdMax))
      ->type_name("ID");
  AddFormatFlag(command, *flags);
}

void AddPd(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<Flags>();
  CLI::App& command = AddCommand(
      app, chosen,
      {.name = "pd",
       .description = "Show the addresses or the directories of the placement driver (PD)",
       .example = "nokv-config pd --config deploy/raft_config.example.json --field addr"},
      ShowPd, flags);
  command.add_option("--scope", flags->scope, "Show the value for the host, or for containers")
      ->capture_default_str()
      ->check(CLI::IsMember({"host", "docker"}))
      ->type_name("host|docker");
  command
      .add_option("--field", flags->field, "Show the address or the directory; --json shows both")
      ->capture_default_str()
      ->check(CLI::IsMember({"addr", "workdir"}))
      ->type_name("addr|workdir");
  command.add_option("--member", flags->member, "Show only this member of PD; the first is 1")
      ->check(CLI::Range(uint64_t{1}, kFileIdMax))
      ->type_name("N");
}

void AddValidate(CLI::App& app, Action& chosen) {
  AddCommand(app, chosen,
             {.name = "validate",
              .description =
                  "Check the file, and report each mistake with its line and the expected value",
              .example = "nokv-config validate --config deploy/raft_config.example.json"},
             ValidateFile, std::make_shared<Flags>());
}

}  // namespace nokv::config
