// The limit for the size of the data (`maxmemory`), as commands and metrics see it.
//
// Thread-safety: figures() is safe; the event loop's thread calls the rest.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace nokv::backend {

enum class EvictionOrder : uint8_t { kNone, kLru, kLfu, kRandom, kTtl };

struct EvictionPolicy {
  std::string_view name;
  EvictionOrder order;
  bool is_volatile;  // Evicts only keys with an expiry.
};

inline constexpr std::array<EvictionPolicy, 8> kEvictionPolicies = {{
    {"volatile-lru", EvictionOrder::kLru, true},
    {"volatile-lfu", EvictionOrder::kLfu, true},
    {"volatile-random", EvictionOrder::kRandom, true},
    {"volatile-ttl", EvictionOrder::kTtl, true},
    {"allkeys-lru", EvictionOrder::kLru, false},
    {"allkeys-lfu", EvictionOrder::kLfu, false},
    {"allkeys-random", EvictionOrder::kRandom, false},
    {"noeviction", EvictionOrder::kNone, false},
}};

struct LimitSettings {
  uint64_t bytes_max = 0;  // 0: no limit.
  EvictionPolicy policy = kEvictionPolicies.back();
  uint64_t samples = 5;  // At least 1.
  uint64_t lfu_log_factor = 10;
  uint64_t lfu_decay_minutes = 1;  // 0: frequencies never fall.
};

inline constexpr uint8_t kNewKeyFrequency = 5;

struct KeyUsage {
  uint64_t idle_ms = 0;
  uint8_t frequency = kNewKeyFrequency;  // Redis's logarithmic counter.
};

struct LimitFigures {
  uint64_t bytes_max = 0;
  uint64_t used_bytes = 0;   // 0 without a limit.
  bool is_counting = false;  // `used_bytes` is not exact yet.
  uint64_t evicted_keys = 0;
  uint64_t exceeded_ms = 0;  // For how long the data has been above the limit.
  uint64_t total_exceeded_ms = 0;
};

class SizeLimit {
 public:
  virtual ~SizeLimit() = default;

  // Keys are evicted before the next batch.
  virtual void Configure(const LimitSettings& settings) = 0;

  const LimitSettings& settings() const { return settings_; }

  // True if there is a limit or a policy. Only then may the functions for keys be called.
  bool is_on() const {
    return settings_.bytes_max != 0 || settings_.policy.order != EvictionOrder::kNone;
  }

  // True if the data is above the limit, and the policy can evict nothing.
  bool is_full() const { return is_full_; }

  // The key must exist. These functions use only memory.
  virtual void Touch(int database, std::string_view key) = 0;
  virtual KeyUsage UsageOf(int database, std::string_view key) = 0;
  virtual void SetUsage(int database, std::string_view key, const KeyUsage& usage) = 0;

  virtual LimitFigures figures() const = 0;

 protected:
  LimitSettings settings_;
  bool is_full_ = false;
};

}  // namespace nokv::backend
