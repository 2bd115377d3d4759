// Streams a scan to a client. It holds one page at a time, and reads the next page when gRPC has
// sent the current one. gRPC sends only as fast as the client reads.
//
// Thread-safety: the steps of a stream run one at a time, on the completion loop's thread or on the
// client library's executor.
#pragma once

#include "percolator/service/core.h"
#include "percolator/service/operations.h"

#include <atomic>
#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>
#include <grpcpp/support/byte_buffer.h>
#include <memory>

namespace nokv::txn {

class ScanStream final : public std::enable_shared_from_this<ScanStream> {
 public:
  explicit ScanStream(std::shared_ptr<Core> core) : core_(std::move(core)), writer_(&context_) {}

  ~ScanStream();

  // Waits for a scan call. When one arrives, a new stream waits for the next call.
  static void AcceptNext(const std::shared_ptr<Core>& core);

 private:
  void OnAccepted(bool ok);
  void OnAdmitted(absl::StatusOr<net::Pass> pass);
  void OnWritten(bool ok);

  void OnFinished(bool) {}

  void OnEnded(bool) { is_over_ = true; }

  absl::Status TakeRequest();
  absl::Status CheckCaller();
  void ReadPage();
  void Write(client::ScanPage page);
  void Finish(const absl::Status& status);

  const std::shared_ptr<Core> core_;
  grpc::ServerContext context_;
  grpc::ServerAsyncWriter<grpc::ByteBuffer> writer_;
  grpc::ByteBuffer received_;
  bool is_counted_ = false;
  std::atomic<bool> is_over_ = false;  // The scan was cancelled, or its client is gone.
  net::Pass pass_;
  v1::ScanRequest request_;
  PagedScan scan_;
  std::unique_ptr<Held> page_;  // The page that gRPC is sending.

  net::Step<ScanStream> accept_{&ScanStream::OnAccepted};
  net::Step<ScanStream> write_{&ScanStream::OnWritten};
  net::Step<ScanStream> finish_{&ScanStream::OnFinished};
  net::Step<ScanStream> end_{&ScanStream::OnEnded};
};

}  // namespace nokv::txn
