// The calls of the service without the network. Each call converts its request into an operation of
// the client library, and the result into a response or a typed failure.
//
// Thread-safety: the functions are safe. `done` runs on the client's executor, or inside the call
// if the request is invalid or needs no answer of others. A PagedScan belongs to one call.
#pragma once

#include "percolator/client/client.h"
#include "proto/txn.pb.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace nokv::txn {

inline constexpr int kBatchKeysMax = 4096;
inline constexpr size_t kBatchBytesMax = 16 << 20;  // Limit for a BatchGet response.
// Keys and ranges together. The client library would join more of them into ranges, which could
// cover keys that the caller may not use.
inline constexpr int kTurnKeysMax = 16'384;

// The facts about a call that are not in its request.
struct Context {
  absl::Duration timeout = client::kDefaultTimeout;
  size_t answer_bytes_max = kBatchBytesMax;  // A read that finds more fails with TOO_LARGE.
  std::string_view user = {};                // Each user has its own kept snapshots.
  // Becomes true when the caller is gone. It must live as long as the operation's `done`.
  const std::atomic<bool>* is_over = nullptr;
};

template <typename Request, typename Response>
using Operation = void(client::Client& client, Request request, const Context& context,
                       client::Done<Response> done);

Operation<v1::BeginRequest, v1::BeginResponse> Begin;
Operation<v1::GetRequest, v1::GetResponse> Get;
Operation<v1::BatchGetRequest, v1::BatchGetResponse> BatchGet;
Operation<v1::CommitRequest, v1::CommitResponse> Commit;
Operation<v1::GetStatusRequest, v1::GetStatusResponse> GetStatus;
Operation<v1::BeginAndGetRequest, v1::BeginAndGetResponse> BeginAndGet;
Operation<v1::KeepAliveRequest, v1::KeepAliveResponse> KeepAlive;
Operation<v1::AbandonRequest, v1::AbandonResponse> Abandon;
Operation<v1::WriteRequest, v1::WriteResponse> Write;
Operation<v1::GetWriteIdsRequest, v1::GetWriteIdsResponse> GetWriteIds;
Operation<v1::CountRequest, v1::CountResponse> Count;
Operation<v1::GetClusterRequest, v1::GetClusterResponse> GetCluster;

// Deletes the first part of the range. The response counts only this part.
Operation<v1::DeleteRangeRequest, v1::DeleteRangeResponse> DeletePart;

// Ends the turn of a response that won't reach its caller.
void Discard(client::Client& client, const v1::BeginAndGetResponse& response);

// Returns the name at PD of a user's GC hold.
std::string HoldName(std::string_view user, std::string_view name);

struct Snapshot {
  mvcc::Timestamp at;
  absl::Duration time_left;
};

// Returns the snapshot of a request with the fields `read_ts` and `new_snapshot`.
void ChooseSnapshot(client::Client& client, uint64_t read_ts, bool is_new, absl::Duration timeout,
                    client::Done<Snapshot> done);

// A scan that is read in pages. Each page is one operation of the client library.
class PagedScan {
 public:
  PagedScan() = default;
  // The request needs its `read_ts`, also with `new_snapshot`.
  explicit PagedScan(v1::ScanRequest request);

  // Whether there is another page. It may be empty.
  bool has_more() const { return rows_left_ > 0; }

  client::ScanRequest NextPage(absl::Duration timeout) const;

  // Converts the result of NextPage() into a response.
  v1::ScanResponse Take(client::ScanPage page);

 private:
  client::ScanRequest rest_;
  uint64_t rows_left_ = 0;
  bool tells_snapshot_ = false;
};

}  // namespace nokv::txn
