// Answers probes (prober.h): gets a timestamp, writes it to a record of the store, reads it back,
// and syncs the log. No region takes part, so none wakes, and no user sees the record.
//
// One probe runs at a time. Another one is refused with the step that the first one waits for.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/runtime/pending.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

namespace nokv::store {

class ProbeServer {
 public:
  explicit ProbeServer(const StoreParts& parts) : parts_(parts) {}

  void Serve(std::unique_ptr<Pending> probe);

  // Set while a probe waits for the disk.
  std::optional<uint64_t> sync_began_nanos() const { return sync_began_nanos_; }

 private:
  void Write(uint64_t timestamp);
  absl::Status WriteAndRead(uint64_t timestamp);
  void EndSync(uint64_t timestamp, const absl::Status& synced);
  void GiveUp(std::string_view why);

  const StoreParts& parts_;
  std::unique_ptr<Pending> running_;
  std::optional<uint64_t> sync_began_nanos_;
};

}  // namespace nokv::store
