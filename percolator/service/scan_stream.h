// Streams a scan to a client. It holds one page at a time, and reads the next page when gRPC has
// sent the current one. gRPC sends only as fast as the client reads. Pages are small unless there
// is plenty of memory, so scans that are left open hold little.
//
// Thread-safety: the steps of a stream run one at a time, on the completion loop's thread or on the
// client library's executor.
#pragma once

#include "percolator/service/core.h"
#include "percolator/service/operations.h"

#include <cstdint>
#include <memory>

namespace nokv::txn {

// The call owns its stream.
class ScanStream {
 public:
  explicit ScanStream(const CallPointer& call) : call_(*call), page_(call, call->core()->answers) {}

  // Accepts the next scan and all later ones.
  static void AcceptNext(const std::shared_ptr<Core>& core);

 private:
  void Start();
  absl::Status CheckCaller();
  void AwaitMemory();
  void ReadPage(uint64_t bytes_max);
  void Write(client::ScanPage page);
  void OnWritten(bool ok);

  Call& call_;
  v1::ScanRequest request_;
  PagedScan scan_;
  Held page_;
  uint64_t row_bytes_ = 0;  // The largest row of the latest page.
  bool has_written_ = false;

  net::Step<ScanStream> write_{&ScanStream::OnWritten};
};

}  // namespace nokv::txn
