// Copies parts of regions from other stores, through their gRPC service RegionCopies.
//
// Each store has one channel, which all calls to it share. The resolver provides the address for
// each call, so a store that has moved gets a new channel.
//
// Invariant: each call ends exactly once, at the latest in Close().
//
// Thread-safety: safe. Callbacks run on the poller's thread, so they must not block. Don't call
// Close() or the destructor within a callback.
#pragma once

#include "engine/base/mutex.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/dialer.h"
#include "lib/net/grpc/refusals.h"
#include "raftstore/rpc/copy_request.h"
#include "raftstore/transport/dependencies.h"

#include <absl/time/time.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace grpc {
class Channel;
}

namespace nokv::rpc {

struct CopyClientOptions {
  absl::Duration timeout = absl::Seconds(30);  // Includes the search for the address.
  net::Credentials credentials = {};
};

class CopyClient {
 public:
  // `resolver` must outlive the last call of Ask(). The whole process shares `poller`.
  CopyClient(transport::Resolver& resolver, std::shared_ptr<net::Poller> poller,
             const CopyClientOptions& options = {});
  ~CopyClient();

  CopyClient(const CopyClient&) = delete;
  CopyClient& operator=(const CopyClient&) = delete;

  // Never blocks. Calls `done` once with the response, or with
  //   Unavailable        the store can't be reached, or this client is closed,
  //   DataLoss           the request or the response was damaged in the network,
  //   DeadlineExceeded   there was no response in time,
  //   Unimplemented      the store runs an older program without this service,
  //   ResourceExhausted  the store is busy with other copies,
  // or another error of the store. The caller limits the number of calls in progress.
  void Ask(StoreId to, const raft::v1::CopyRequest& request, CopyDone done);

  // Ends all calls in progress, and returns when their callbacks have run. After that, Ask() fails
  // immediately: it calls `done` before it returns.
  void Close();

 private:
  class Call;

  // Returns false if the client is closed. Then `done` is not called.
  bool Dial(StoreId store, const std::string& address, absl::Duration timeout,
            net::Dialer::Done done);

  transport::Resolver& resolver_;
  const CopyClientOptions options_;
  net::Refusals refusals_;
  const std::shared_ptr<net::CompletionLoop> loop_;

  Mutex mutex_;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<StoreId, std::optional<net::Dialer>> dialers_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::weak_ptr<Call>> calls_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::rpc
