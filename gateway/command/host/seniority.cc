#include "gateway/command/host/seniority.h"

#include "gateway/resp/integer.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

namespace nokv::command {
namespace {

// Gateways in containers get new addresses at each start, and perhaps no client reads the slots.
constexpr size_t kSeniorAddressesMax = 1000;

bool HasAddress(const Seniority::Addresses& addresses, const std::string& address) {
  return std::ranges::find(addresses, address) != addresses.end();
}

}  // namespace

void Seniority::NoteServing(const Addresses& serving) {
  const MutexLock lock(mutex_);
  for (const std::string& address : serving) {
    if (order_.size() >= kSeniorAddressesMax || HasAddress(order_, address)) continue;
    order_.push_back(address);
    ++version_;
  }
}

void Seniority::NoteShown(const Addresses& shown) {
  NoteServing(shown);
  const MutexLock lock(mutex_);
  const auto is_missing = [&shown](const std::string& known) { return !HasAddress(shown, known); };
  if (std::erase_if(order_, is_missing) == 0) return;
  ++losses_;
  ++version_;
}

size_t Seniority::FindSenior(const Addresses& serving) const {
  const MutexLock lock(mutex_);
  const auto senior = std::ranges::find_first_of(order_, serving);
  if (senior == order_.end()) return 0;
  return static_cast<size_t>(std::ranges::find(serving, *senior) - serving.begin());
}

std::string Seniority::Encode() const {
  const MutexLock lock(mutex_);
  if (order_.empty()) return {};
  std::string encoded = std::to_string(losses_);
  for (const std::string& address : order_) encoded.append(" ").append(address);
  return encoded;
}

void Seniority::Merge(std::string_view encoded) {
  size_t space = encoded.find(' ');
  const std::optional<int64_t> losses = resp::ParseInteger(encoded.substr(0, space));
  Addresses order;
  while (space != std::string_view::npos) {
    encoded.remove_prefix(space + 1);
    space = encoded.find(' ');
    order.emplace_back(encoded.substr(0, space));
  }
  if (!losses || order.empty()) return;
  const MutexLock lock(mutex_);
  if (std::tuple(*losses, order.size(), order) <= std::tuple(losses_, order_.size(), order_))
    return;
  losses_ = *losses;
  order_ = std::move(order);
  ++version_;
}

}  // namespace nokv::command
