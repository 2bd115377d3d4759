#include "ops/health/names.h"

#include "ops/text/text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace nokv::health {
namespace {

constexpr size_t kIdsShownMax = 10;
constexpr size_t kGatewaysNamedMax = 3;

}  // namespace

std::string IdsText(std::string_view noun, const std::vector<uint64_t>& ids, uint64_t count) {
  const size_t shown = std::min(ids.size(), kIdsShownMax);
  std::string text = fmt::format("{}{} {}", noun, count == 1 ? "" : "s",
                                 fmt::join(ids.data(), ids.data() + shown, ", "));
  if (count > shown) text += fmt::format(" and {} more", count - shown);
  return text;
}

std::string GatewayHost(const pd::v1::GatewayReport& report) {
  std::string shown;
  for (const char& byte : report.host()) shown += byte == '\\' ? "\\" : cli::Escape({&byte, 1});
  return shown;
}

std::string GatewayNames(const std::vector<const pd::v1::GatewayStatus*>& gateways) {
  std::vector<std::string> names;
  for (size_t i = 0; i < std::min(gateways.size(), kGatewaysNamedMax); ++i) {
    const pd::v1::GatewayReport& report = gateways[i]->report();
    names.push_back(cli::Escape(report.address()) +
                    (report.host().empty() ? "" : " on " + GatewayHost(report)));
  }
  std::string text =
      fmt::format("gateway{} {}", gateways.size() == 1 ? "" : "s", fmt::join(names, ", "));
  if (gateways.size() > names.size()) {
    text += fmt::format(" and {} more", gateways.size() - names.size());
  }
  return text;
}

std::string_view TaskKindName(pd::v1::TaskKind kind) {
  switch (kind) {
    case pd::v1::TASK_KIND_REPAIR:
      return "repair";
    case pd::v1::TASK_KIND_MOVE:
      return "move";
    case pd::v1::TASK_KIND_COPY:
      return "copy";
    case pd::v1::TASK_KIND_SPLIT:
      return "split";
    case pd::v1::TASK_KIND_MERGE:
      return "merge";
    default:
      return "";
  }
}

}  // namespace nokv::health
