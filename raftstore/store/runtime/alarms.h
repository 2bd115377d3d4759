// Alarms: problems that a store finds and that only an operator can fix.
//
// Raise() reports a new alarm at once, and then once a minute while the problem lasts. An alarm
// ends when it is cleared, or when Raise() was not called for a minute. At most kTopicsMax alarms
// are kept.
//
// Thread-safety: none.
#pragma once

#include "raftstore/transport/envelope.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::store {

// Identifies an alarm. There is at most one for each kind, region and store.
struct AlarmTopic {
  enum class Kind : uint8_t {
    kNotAdmitted,  // PD refuses this store for now, and may accept it later.
    kRefused,      // PD refuses a region that this store leads.
    kOtherRegion,  // Another store has another region with the same ID. Either may be wrong.
    kLeftBehind,   // This store lacks truncated log entries, so it needs a copy.
    kLeftOther,    // Another store lacks truncated log entries, so it needs a copy.
    kQuarantined,  // A replica on this store differs from the others and is being copied again.
    kDifferent,    // A replica on any store differs. Raised by the region's leader.
    kUndecided,    // Replicas differ, and no majority of them is equal.
    kDamaged,      // A replica on this store has lost rows, and is being repaired.
    kUnreadable,   // A replica on this store can't be read, and no repair has succeeded.
    // Another store has recovered the same region, and this store leads its own group of it.
    kRecoveredTwice,
  };

  Kind kind = Kind::kNotAdmitted;
  RegionId region = 0;
  StoreId store = 0;

  friend auto operator<=>(const AlarmTopic&, const AlarmTopic&) = default;
};

class Alarms {
 public:
  static constexpr size_t kTopicsMax = 4'096;

  using Tell = std::function<void(const std::string& text)>;

  // `tell` is called with the text of each report. It may be empty.
  explicit Alarms(Tell tell) : tell_(std::move(tell)) {}

  // Raises an alarm. Calls `make_text` only if the alarm is reported now.
  void Raise(const AlarmTopic& topic, uint64_t now_nanos,
             const std::function<std::string()>& make_text);

  void Clear(const AlarmTopic& topic) { raised_.erase(topic); }

  // Returns the texts of the alarms because of which this store isn't ready. Some kinds never make
  // it unready: kOtherRegion, kLeftOther, kDifferent, kUndecided, kDamaged and kUnreadable.
  std::vector<std::string> WhyNotReady(uint64_t now_nanos) const;

 private:
  struct Alarm {
    std::string text = {};
    uint64_t told_nanos = 0;
    uint64_t raised_nanos = 0;  // Last call of Raise().
  };

  const Tell tell_;
  std::map<AlarmTopic, Alarm> raised_;
};

}  // namespace nokv::store
