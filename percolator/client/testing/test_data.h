// The data of a TestWorld. Commands follow the rules of percolator/mvcc and are applied
// immediately, without replication.
//
// Thread-safety: none.
#pragma once

#include "percolator/mvcc/test_store.h"
#include "proto/kv.pb.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::client {

class TestData {
 public:
  // A committed version of a key.
  struct Version {
    uint64_t commit = 0;
    uint64_t start = 0;
    std::optional<std::string> value = {};  // Unset: deleted, or only locked.
    uint64_t expiry_ms = 0;
  };

  // Returns the versions of a key, oldest first.
  std::vector<Version> Versions(std::string_view key) const;

  void Add(std::string_view key, const Version& version);

  // Keys with a lock.
  std::vector<std::string> Locked() const;

  // The region whose leader serves a command. It holds all keys of the command.
  struct Scene {
    std::string region_start = {};
    std::string region_end = {};
    uint64_t now_ms = 0;                       // PD's time.
    uint32_t rows_max = 1000;                  // Limit of rows per page.
    std::function<uint64_t()> timestamp = {};  // Gets a new timestamp from PD.
  };

  kv::v1::CommandResult Serve(const kv::v1::Command& command, const Scene& scene);

  mvcc::TestStore store;
  bool is_old = false;  // Like an older store, it knows no conditions and no unconfirmed reads.
  uint64_t checked_records_max = 7;  // Small, so that a check of reads often needs a second page.

 private:
  kv::v1::PrewriteResponse Prewrite(const kv::v1::PrewriteRequest& request);
  kv::v1::PrewriteResponse OnePhase(const kv::v1::PrewriteRequest& request, const Scene& scene);
  kv::v1::CommitResponse Commit(const kv::v1::CommitRequest& request);
  kv::v1::BatchRollbackResponse Rollback(const kv::v1::BatchRollbackRequest& request);
  kv::v1::ResolveLockResponse Resolve(const kv::v1::ResolveLockRequest& request,
                                      const Scene& scene);
  kv::v1::CheckTxnStatusResponse Status(const kv::v1::CheckTxnStatusRequest& request);
  kv::v1::TxnHeartBeatResponse Heartbeat(const kv::v1::TxnHeartBeatRequest& request);
  kv::v1::CheckReadsResponse CheckReads(const kv::v1::CheckReadsRequest& request,
                                        const Scene& scene);
  kv::v1::GetResponse Get(const kv::v1::GetRequest& request, const Scene& scene);
  kv::v1::BatchGetResponse BatchGet(const kv::v1::BatchGetRequest& request, const Scene& scene);
  kv::v1::ScanResponse Scan(const kv::v1::ScanRequest& request, const Scene& scene);
};

}  // namespace nokv::client
