// Tells whether a store has a given address, on any member of PD.
//
// A follower asks the leader, and remembers the answer. So the relay also works while PD has no
// leader, for the stores that it knows.
//
// Thread-safety: safe. Create it with std::make_shared, because answers keep it alive.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "pd/group/member.h"

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::placement {

class StoreAddresses : public std::enable_shared_from_this<StoreAddresses> {
 public:
  using Done = std::function<void(const absl::Status&)>;

  // Both must exist during each call of Check().
  StoreAddresses(pd::Member& member, Clock& clock) : member_(member), clock_(clock) {}

  // Answers OK, NotFound, or why the leader can't be asked. `done` may run inside the call.
  void Check(const std::string& address, Done done);

 private:
  void Learn(const absl::StatusOr<pd::v1::DiagnoseResponse>& answer);

  pd::Member& member_;
  Clock& clock_;

  Mutex mutex_;
  std::set<std::string> known_ ABSL_GUARDED_BY(mutex_);
  bool is_asking_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t asked_nanos_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<std::pair<std::string, Done>> waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::placement
