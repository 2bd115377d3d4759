#include "gateway/command/host/limit_settings.h"

#include "gateway/command/arguments.h"
#include "gateway/command/host.h"

#include <array>
#include <charconv>
#include <optional>
#include <utility>

namespace nokv::command {
namespace {

// Reads a number with one of Redis's units.
std::optional<uint64_t> ParseMemoryValue(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, uint64_t>, 8> kUnits = {{{"", 1},
                                                                            {"b", 1},
                                                                            {"k", 1000},
                                                                            {"kb", 1 << 10},
                                                                            {"m", 1'000'000},
                                                                            {"mb", 1 << 20},
                                                                            {"g", 1'000'000'000},
                                                                            {"gb", 1 << 30}}};
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  for (const auto& [unit, factor] : kUnits) {
    if (IsWord(text, unit) && number <= UINT64_MAX / factor) return number * factor;
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<backend::EvictionPolicy> ParseEvictionPolicy(std::string_view name) {
  std::string names;
  for (const backend::EvictionPolicy& policy : backend::kEvictionPolicies) {
    if (IsWord(name, policy.name)) return policy;
    names.append(names.empty() ? "" : ", ").append(policy.name);
  }
  return InvalidArgumentError("argument(s) must be one of the following: {}", names);
}

std::string WhyNotLimit(const Host& host, std::string_view name, std::string_view value) {
  bool is_off = false;
  if (name == "maxmemory") {
    const std::optional<uint64_t> bytes = ParseMemoryValue(value);
    if (!bytes) return "argument must be a memory value";
    is_off = *bytes == 0;
  } else {
    const absl::StatusOr<backend::EvictionPolicy> policy = ParseEvictionPolicy(value);
    if (!policy.ok()) return std::string(policy.status().message());
    is_off = policy->order == backend::EvictionOrder::kNone;
  }
  return std::string(is_off || host.size_limit != nullptr ? "" : kWhyClustersDontEvict);
}

void ApplyLimitSettings(Host& host) {
  auto& texts = host.config.settings;
  const auto number = [&](const char* name) { return ParseMemoryValue(texts[name]).value_or(0); };
  const backend::LimitSettings settings{.bytes_max = number("maxmemory"),
                                        .policy = *ParseEvictionPolicy(texts["maxmemory-policy"]),
                                        .samples = number("maxmemory-samples"),
                                        .lfu_log_factor = number("lfu-log-factor"),
                                        .lfu_decay_minutes = number("lfu-decay-time")};
  texts["maxmemory"] = std::to_string(settings.bytes_max);
  texts["maxmemory-policy"] = settings.policy.name;
  if (host.size_limit != nullptr) host.size_limit->Configure(settings);
}

}  // namespace nokv::command
