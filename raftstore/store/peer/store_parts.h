// What the parts of a store that work on many peers need from the loop.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/status.h"
#include "raftstore/store/peer/peer_table.h"
#include "raftstore/store/peer/shared.h"
#include "raftstore/store/runtime/dependencies.h"
#include "raftstore/store/runtime/mailbox.h"
#include "raftstore/store/storage/engine_snapshot.h"

#include <functional>
#include <memory>

namespace nokv::store {

struct StoreParts {
  const Dependencies& dependencies;
  Families families;
  std::shared_ptr<Mailbox> mailbox;
  Shared& shared;
  PeerTable& peers;
  std::function<void(const absl::Status& why)> fail;  // Stops the store.

  Executor& readers() const {
    return dependencies.readers == nullptr ? dependencies.loop : *dependencies.readers;
  }

  Executor& background() const {
    return dependencies.background == nullptr ? dependencies.loop : *dependencies.background;
  }
};

}  // namespace nokv::store
