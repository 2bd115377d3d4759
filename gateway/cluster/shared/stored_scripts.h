// Stores the sources of scripts in the cluster, for the commands of one transaction.
//
//   script = FF 'd' FF epoch:u64 life sha -> source
//   life   = 'k' (kept by SCRIPT LOAD) | 'l' (long) | 'b' (brief)     the last two expire
//   size   = FF 'd' FF epoch:u64 's' -> the bytes of the kept scripts, in decimal
//
// The epoch is big-endian (gateway_list.h has the current one). These keys lie behind all due
// records. So older gateways never read them, and all versions of backup and restore skip them.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/script_store.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/fetcher.h"
#include "gateway/cluster/fibers/tasks.h"
#include "percolator/client/blocking_client.h"

#include <set>
#include <string>

namespace nokv::cluster {

class StoredScripts final : public backend::ScriptStore {
 public:
  // The arguments must outlive this object, which must live while it has offers.
  StoredScripts(Context& context, Task& task, const Deadline& deadline, Fetcher& fetcher)
      : context_(context), task_(task), deadline_(deadline), fetcher_(fetcher) {}

  absl::StatusOr<std::optional<std::string>> Read(const backend::ScriptName& name) override;
  absl::StatusOr<bool> Keep(const backend::ScriptName& name, std::string_view source) override;
  void Offer(const backend::ScriptName& name, std::string_view source, uint64_t life_ms,
             std::function<void(bool is_stored)> done) override;
  absl::Status AwaitOffers() override;
  absl::StatusOr<uint64_t> Flush() override;
  absl::Status Await(absl::FunctionRef<bool()> condition, uint64_t wait_ms) override;

  bool has_offers() const { return !offers_.empty(); }

 private:
  Future<std::optional<client::Value>> Get(std::string key, absl::Duration timeout);
  Future<client::WriteOutcome> Put(client::WriteRequest request);

  Context& context_;
  Task& task_;
  const Deadline& deadline_;
  Fetcher& fetcher_;
  std::set<std::string> offers_;  // The keys that are being written.
};

// Removes some scripts of the epochs before this one. Returns false if none are left.
absl::StatusOr<bool> RemoveScriptsBefore(client::BlockingClient& client, uint64_t epoch);

}  // namespace nokv::cluster
