// `nokv region split` and `release`: make a boundary between two regions that no merge removes, and
// give it back to PD.
#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/region_text.h"
#include "engine/base/clock.h"
#include "engine/base/retry.h"
#include "ops/topology/key_text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <memory>
#include <string>
#include <utility>

namespace nokv::cli {
namespace {

constexpr absl::Duration kSplitPause = absl::Milliseconds(100);
constexpr absl::Duration kSplitTimeMax = absl::Seconds(45);

struct BoundaryFlags : PdFlags {
  bool no_wait = false;
};

absl::StatusOr<std::string> BoundaryOf(const BoundaryFlags& flags) {
  ASSIGN_OR_RETURN(std::string key, BoundFromText(flags.key));
  if (!key.empty()) return key;
  return WithHint(InvalidArgumentError("no boundary can be before the first key"),
                  "choose a key that is not empty, and not -");
}

// Returns the ID of the region that begins at `key`, or 0 if there is none.
absl::StatusOr<uint64_t> RegionFrom(PdCaller& pd, const std::string& key) {
  pd::v1::GetRegionByKeyRequest request;
  request.set_key(key);
  ASSIGN_OR_RETURN(const pd::v1::GetRegionByKeyResponse found,
                   pd.Call(&pd::PdClient::GetRegionByKey, std::move(request)));
  const meta::v1::Region& region = found.route().region();
  return region.start_key() == key ? region.id() : uint64_t{0};
}

// Returns the ID of the new region. Continues to wait if PD is restarted.
absl::StatusOr<uint64_t> AwaitSplit(PdCaller& pd, const std::string& key) {
  Retry retry(SystemClock(), {.pause = kSplitPause, .timeout = kSplitTimeMax});
  do {
    const uint64_t region = RegionFrom(pd, key).value_or(0);
    if (region != 0) return region;
  } while (retry.Pause());
  return WithHint(UnavailableError("the region has not split at {} yet", config::KeyToText(key)),
                  "PD keeps trying until `nokv region release`; `nokv status` shows what is wrong");
}

absl::Status SplitAtKey(const BoundaryFlags& flags) {
  ASSIGN_OR_RETURN(const std::string key, BoundaryOf(flags));
  const std::string text = config::KeyToText(key);
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  absl::StatusOr<uint64_t> region = RegionFrom(*pd, key);
  if (!region.ok()) return WithPdHint(region.status());
  pd::v1::SetBorderRequest request;
  request.set_key(key);
  RETURN_IF_ERROR(WithPdHint(pd->Call(&pd::PdClient::SetBorder, std::move(request)).status()));
  if (!flags.no_wait) region = AwaitSplit(*pd, key);
  if (!region.ok()) return region.status();
  if (flags.json) {
    const nlohmann::ordered_json out = {
        {"key", text}, {"region_id", *region}, {"is_complete", *region != 0}};
    PrintLine(JsonText(out));
  } else if (*region == 0) {
    PrintLine(fmt::format("the split at {} has begun; `nokv region list` shows its result", text));
  } else {
    PrintLine(fmt::format("region {} begins at {}; no merge removes this boundary", *region, text));
  }
  return absl::OkStatus();
}

absl::Status ReleaseBoundary(const BoundaryFlags& flags) {
  ASSIGN_OR_RETURN(const std::string key, BoundaryOf(flags));
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> pd, ConnectToPd(flags));
  pd::v1::SetBorderRequest request;
  request.set_key(key);
  request.set_is_released(true);
  RETURN_IF_ERROR(WithPdHint(pd->Call(&pd::PdClient::SetBorder, std::move(request)).status()));
  const std::string text = config::KeyToText(key);
  if (flags.json) {
    const nlohmann::ordered_json out = {{"key", text}, {"is_released", true}};
    PrintLine(JsonText(out));
  } else {
    PrintLine(
        fmt::format("the boundary at {} is released: small regions beside it may merge", text));
  }
  return absl::OkStatus();
}

void AddBoundaryArgument(CLI::App& command, BoundaryFlags& flags) {
  command
      .add_option(
          "key", flags.key,
          R"(Split key, the first key of the right region: text with \xHH for any byte, or hex: and digits)")
      ->required()
      ->type_name("");
}

}  // namespace

void AddRegionBoundaries(CLI::App& region, Action& chosen) {
  const auto flags = std::make_shared<BoundaryFlags>();
  CLI::App& split =
      AddPdCommand(region, chosen, flags,
                   {.name = "split",
                    .description = "Split a region at a key, and wait until that is done. The "
                                   "boundary is pinned: no merge removes it until it is released",
                    .example = "nokv region split user:5000"},
                   SplitAtKey);
  AddBoundaryArgument(split, *flags);
  split.add_flag("--no-wait", flags->no_wait, "Return as soon as PD has accepted the split key");
  split.add_flag("--keep")->description(
      "Has no effect: a boundary that PD has made at this key is always pinned");
  AddBoundaryArgument(
      AddPdCommand(region, chosen, flags,
                   {.name = "release",
                    .description = "Unpin a region boundary, so that merges may remove it: one "
                                   "from `nokv region split` or from the topology file",
                    .example = "nokv region release user:5000"},
                   ReleaseBoundary),
      *flags);
}

}  // namespace nokv::cli
