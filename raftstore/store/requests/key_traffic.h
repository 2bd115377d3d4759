// Finds the most read and the most written keys of a store, and limits the writes of one key.
//
// Gets read their keys. Puts, deletes and adds write theirs when they are prewritten; other
// mutations count as reads. Commands that end a transaction don't count, and are never refused,
// because its locks would stay.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/base/clock.h"
#include "lib/hot/hot_keys.h"
#include "lib/hot/sampler.h"
#include "lib/hot/write_limit.h"
#include "raftstore/store/requests/request.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace nokv::store {

class KeyTraffic {
 public:
  static constexpr size_t kKeysListed = 32;  // Of each kind. A heartbeat may have 64.

  // `clock` must outlive this object. `writes_max` is StoreOptions::key_writes_max.
  KeyTraffic(Clock& clock, uint64_t seed, uint64_t writes_max);

  // Counts the keys of a command. Returns KeyTooHot if one of them has had too many writes. The
  // lists count refused writes too, so that they show the load of the clients.
  Refusal Admit(const Command& command, uint64_t now_nanos);

  hot::Hottest List() const { return keys_.List(kKeysListed); }

 private:
  void Note(std::string_view key, hot::Use use);
  Refusal Limit(const kv::v1::PrewriteRequest& request, uint64_t now_nanos);

  hot::Sampler sampler_;
  hot::HotKeys keys_;
  std::optional<hot::WriteLimit> limit_;
};

}  // namespace nokv::store
