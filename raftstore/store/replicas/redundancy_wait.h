// Remembers that this store came without data, and that regions still lack replicas which it could
// hold. PD decides both (pd/model/replacement.h). The store is not ready meanwhile.
//
// The wait has a record. Otherwise a restart in the middle of the repair would end it: the store
// then has some replicas, like any other one.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/base/status.h"
#include "raftstore/store/peer/store_parts.h"

#include <string>

namespace nokv::store {

class RedundancyWait {
 public:
  explicit RedundancyWait(const StoreParts& parts) : parts_(parts) {}

  absl::Status Load();

  // Takes PD's answer to a heartbeat. An empty one ends the wait.
  void Take(const std::string& missing);

  // Why the store waits. Empty if it doesn't.
  const std::string& missing() const { return missing_; }

 private:
  const StoreParts parts_;
  std::string missing_;
  bool has_record_ = false;
};

}  // namespace nokv::store
