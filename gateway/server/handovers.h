// Delays clients that have woken others, until those have taken what was added.
//
// In Redis, a client that waits in BLPOP or BLMOVE gets its element within the command that adds
// it. On a cluster, the waiting command runs again in a batch of its own, after that. So the next
// command of the client that has added the element is delayed until then, or for kNanosMax: it must
// not wait long for a region without a leader.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

namespace nokv::server {

class Handovers {
 public:
  static constexpr uint64_t kNanosMax = 100'000'000;

  // Call this when a batch of `waker` has woken other clients. Returns the client that is delayed.
  // If `waker` was woken itself, that is the client at the start of the chain.
  uint64_t Begin(uint64_t waker, const std::vector<uint64_t>& woken, uint64_t now_nanos) {
    const auto found = delayed_by_.find(waker);
    const uint64_t first = found == delayed_by_.end() ? waker : found->second;
    for (const uint64_t client : woken) {
      if (client == first || !delayed_by_.try_emplace(client, first).second) continue;
      Delay& delay = delays_.try_emplace(first, Delay{.since_nanos = now_nanos}).first->second;
      ++delay.clients;
    }
    return first;
  }

  // Call this when the batch of a client has ended, or the client is gone. Returns the client whose
  // delay ends, if there is one.
  std::optional<uint64_t> End(uint64_t client) {
    const auto ended = delayed_by_.extract(client);
    if (ended.empty()) return std::nullopt;
    const auto delay = delays_.find(ended.mapped());
    if (delay == delays_.end() || --delay->second.clients > 0) return std::nullopt;
    delays_.erase(delay);
    return ended.mapped();
  }

  // Call this when `successor` runs in the place of a woken client. Returns the same as End().
  std::optional<uint64_t> Pass(uint64_t client, uint64_t successor, uint64_t now_nanos) {
    if (delayed_by_.contains(client)) Begin(client, {successor}, now_nanos);
    return End(client);
  }

  // Ends the delays that have lasted too long, and returns their clients.
  std::vector<uint64_t> TakeLate(uint64_t now_nanos) {
    std::vector<uint64_t> late;
    for (const auto& [client, delay] : delays_) {
      if (now_nanos >= delay.since_nanos + kNanosMax) late.push_back(client);
    }
    std::sort(late.begin(), late.end());
    if (late.empty()) return late;
    for (const uint64_t client : late) delays_.erase(client);
    std::erase_if(delayed_by_, [this](const auto& item) { return !delays_.contains(item.second); });
    return late;
  }

  bool IsDelayed(uint64_t client) const { return delays_.contains(client); }

 private:
  struct Delay {
    uint64_t since_nanos = 0;
    size_t clients = 0;  // How many woken clients it waits for.
  };

  std::unordered_map<uint64_t, Delay> delays_;         // By the delayed client.
  std::unordered_map<uint64_t, uint64_t> delayed_by_;  // Delayed clients, by the woken one.
};

}  // namespace nokv::server
