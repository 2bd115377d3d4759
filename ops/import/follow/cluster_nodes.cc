#include "ops/import/follow/cluster_nodes.h"

#include "gateway/resp/integer.h"
#include "ops/import/follow/source_link.h"

#include <absl/strings/str_split.h>

#include <optional>
#include <span>

namespace nokv::backup {
namespace {

constexpr size_t kNodeWordsMin = 8;

bool AddSlotRange(std::string_view word, SlotSet* slots) {
  const size_t dash = word.find('-');
  const int64_t first = resp::ParseInteger(word.substr(0, dash)).value_or(-1);
  const int64_t last = resp::ParseInteger(word.substr(dash + 1)).value_or(-1);  // npos + 1 is 0.
  if (first < 0 || last < first || last >= backend::kSlots) return false;
  for (int64_t slot = first; slot <= last; ++slot) slots->set(static_cast<size_t>(slot));
  return true;
}

std::vector<SourceAddress> AddressesOfNode(const std::string& word, SourceAddress address) {
  std::vector<std::string> parts = absl::StrSplit(word, ',');
  parts.resize(2);
  const std::string endpoint = parts[0].substr(0, parts[0].find('@'));
  const size_t colon = endpoint.rfind(':');
  const int64_t port = resp::ParseInteger(endpoint.substr(colon + 1)).value_or(0);
  if (port <= 0 || port > UINT16_MAX) return {};
  address.port = static_cast<uint16_t>(port);
  std::vector<SourceAddress> addresses;
  for (const std::string& host : {parts[1], endpoint.substr(0, colon)}) {
    address.host = host;
    if (!host.empty()) addresses.push_back(address);
  }
  return addresses;
}

std::optional<ClusterNode> ParseClusterNode(absl::string_view line, const SourceAddress& seed) {
  const std::vector<std::string> words = absl::StrSplit(line, ' ', absl::SkipEmpty());
  const int64_t epoch =
      words.size() < kNodeWordsMin ? -1 : resp::ParseInteger(words[6]).value_or(-1);
  if (epoch < 0) return std::nullopt;
  ClusterNode node{.id = words[0],
                   .addresses = AddressesOfNode(words[1], seed),
                   .master_id = words[3],
                   .epoch = static_cast<uint64_t>(epoch),
                   .is_asked = words[2].starts_with("myself"),
                   .is_failing = words[2].find(",fail") != std::string::npos};
  if (node.is_asked && words[1].starts_with(':') && !words[1].starts_with("::")) {
    node.addresses = {seed};
  }
  for (const std::string& word : std::span(words).subspan(kNodeWordsMin)) {
    if (word.starts_with('[')) {
      node.moves_slots = true;
    } else if (!AddSlotRange(word, &node.slots)) {
      return std::nullopt;
    }
  }
  return node;
}

}  // namespace

absl::StatusOr<std::vector<ClusterNode>> ParseClusterNodes(std::string_view text,
                                                           const SourceAddress& seed) {
  std::vector<ClusterNode> nodes;
  for (const absl::string_view line :
       absl::StrSplit(AbslView(text), absl::ByAnyChar("\r\n"), absl::SkipEmpty())) {
    std::optional<ClusterNode> node = ParseClusterNode(line, seed);
    if (!node) {
      return DataLossError("CLUSTER NODES of the Redis Cluster has an invalid line: {}",
                           Printable(StdView(line)));
    }
    nodes.push_back(*std::move(node));
  }
  return nodes;
}

std::string NameOfSlots(const SlotSet& slots) {
  size_t first = 0;
  while (first < slots.size() && !slots[first]) ++first;
  size_t end = first;
  while (end < slots.size() && slots[end]) ++end;
  const std::string_view rest = slots.count() > end - first ? " and others" : "";
  if (end == first + 1) return fmt::format("slot {}{}", first, rest);
  return fmt::format("slots {}-{}{}", first, end - 1, rest);
}

}  // namespace nokv::backup
