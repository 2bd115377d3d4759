// `nokv clone`: gives a copied directory of a store or of PD to a new cluster.
#include "pd/group/clone.h"

#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "pd/storage/records.h"
#include "raftstore/store/storage/home.h"
#include "raftstore/store/storage/ident.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <charconv>
#include <optional>

namespace nokv::cli {
namespace {

struct CloneFlags : CommonFlags {
  std::string cluster_id;
  uint64_t pd_member = 0;
  bool is_confirmed = false;
};

struct CloneSource {
  uint64_t cluster_id = 0;
  uint64_t store_id = 0;  // 0 for PD.
};

absl::StatusOr<uint64_t> IdOfClone(const std::string& text) {
  uint64_t id = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, id, 16);
  if (error == std::errc() && stop == end && id != 0) return id;
  return WithHint(InvalidArgumentError("--cluster-id {} is not 1 to 16 hex digits, or is 0", text),
                  "`openssl rand -hex 8` prints a new ID");
}

absl::StatusOr<CloneSource> ReadCloneSource(const std::string& workdir) {
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenReadOnly(workdir));
  ASSIGN_OR_RETURN(const std::optional<store::Ident> ident, store::ReadIdent(*db));
  if (ident.has_value())
    return CloneSource{.cluster_id = ident->cluster_id, .store_id = ident->store_id};
  ASSIGN_OR_RETURN(const std::optional<std::string> record, db->Get(pd::kClusterKey));
  const absl::StatusOr<uint64_t> id = pd::DecodeClusterId(record.value_or(""));
  if (absl::IsDataLoss(id.status())) {
    return WithHint(FailedPreconditionError("{} belongs neither to a store nor to PD", workdir),
                    "a copy of an embedded database can be used as it is");
  }
  RETURN_IF_ERROR(id.status());
  return CloneSource{.cluster_id = *id};
}

absl::Status WriteClone(const CloneFlags& flags, const CloneSource& source, uint64_t id) {
  if (!flags.is_confirmed) {
    return WithHint(
        FailedPreconditionError("nothing was changed: {} would leave cluster {:016x} for good",
                                flags.workdir, source.cluster_id),
        "check that it is a copy, then add --yes");
  }
  if (source.store_id == 0) {
    return pd::ClonePd(
        {.directory = flags.workdir, .cluster_id = id, .member_id = flags.pd_member});
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenWritable(flags.workdir, IfMissing::kFail));
  return store::CloneStore(*db, id);
}

absl::Status CloneDirectory(const CloneFlags& flags) {
  ASSIGN_OR_RETURN(const uint64_t id, IdOfClone(flags.cluster_id));
  ASSIGN_OR_RETURN(const CloneSource source, ReadCloneSource(flags.workdir));
  const bool is_changed = source.cluster_id != id;
  if (is_changed) RETURN_IF_ERROR(WriteClone(flags, source, id));
  const std::string owner = source.store_id == 0 ? "PD" : fmt::format("store {}", source.store_id);
  if (flags.json) {
    PrintLine(JsonText({{"cluster_id", fmt::format("{:016x}", id)},
                        {"old_cluster_id", fmt::format("{:016x}", source.cluster_id)},
                        {"owner", owner},
                        {"is_changed", is_changed}}));
  } else if (is_changed) {
    PrintLine(fmt::format("{} is now {} of cluster {:016x}", flags.workdir, owner, id));
  } else {
    PrintLine(
        fmt::format("nothing was changed: {} is {} of cluster {:016x} already; if that is "
                    "the original's ID, choose another one",
                    flags.workdir, owner, id));
  }
  return absl::OkStatus();
}

}  // namespace

void AddClone(CLI::App& app, Action& chosen) {
  const Command<CloneFlags> command =
      AddCommand(app, chosen,
                 {.name = "clone",
                  .description = "Give a copied directory of a store or of PD to a new cluster",
                  .example = "nokv clone --workdir staging/store-1 --cluster-id 5a1e0001 --yes"},
                 CloneDirectory);
  command.app
      .add_option("--cluster-id", command.flags.cluster_id,
                  "ID of the new cluster, the same for all its directories")
      ->required()
      ->type_name("HEX");
  command.app
      .add_option("--pd-member", command.flags.pd_member,
                  "The member of a group of PDs whose directory is used. Default: the first voter")
      ->check(CheckWhole)
      ->type_name("ID");
  command.app.add_flag("--yes", command.flags.is_confirmed, "Confirm that the directory is a copy");
}

}  // namespace nokv::cli
