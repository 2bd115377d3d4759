// A connection to the public service of one store, as a client in any language has it.
//
// Thread-safety: use it on the loop's thread.
#pragma once

#include "engine/base/status.h"
#include "lib/net/grpc/completion_loop.h"
#include "proto/txn.grpc.pb.h"

#include <deque>
#include <functional>
#include <memory>
#include <unordered_map>

namespace nokv::bench {

class ServiceLink final : public std::enable_shared_from_this<ServiceLink> {
 public:
  using Done = std::function<void(const absl::Status&, txn::v1::Reply&)>;
  using OnLeader = std::function<void(const txn::v1::Leader&)>;

  ServiceLink(std::shared_ptr<net::CompletionLoop> loop,
              std::unique_ptr<txn::v1::Transactions::Stub> stub)
      : loop_(std::move(loop)), stub_(std::move(stub)) {}

  // Later calls share a stream. It is not opened again after a failure.
  void OpenStream(OnLeader on_leader);

  void Send(txn::v1::Call call, Done done);

  // Any thread may call this.
  void Cancel() { context_.TryCancel(); }

 private:
  void SendAlone(const txn::v1::Call& call, const Done& done);
  void OnStarted(bool ok);
  void OnRead(bool ok);
  void WriteNext(bool ok);

  const std::shared_ptr<net::CompletionLoop> loop_;
  const std::unique_ptr<txn::v1::Transactions::Stub> stub_;
  OnLeader on_leader_;
  grpc::ClientContext context_;
  std::unique_ptr<
      grpc::ClientAsyncReaderWriter<txn::v1::MultiplexRequest, txn::v1::MultiplexResponse>>
      stream_;
  std::deque<txn::v1::Call> unsent_;
  std::unordered_map<uint64_t, Done> waiting_;
  txn::v1::MultiplexResponse received_;
  uint64_t last_id_ = 0;
  bool is_writing_ = true;  // Also until the stream has started.
  bool is_broken_ = false;

  net::Step<ServiceLink> start_{&ServiceLink::OnStarted};
  net::Step<ServiceLink> read_{&ServiceLink::OnRead};
  net::Step<ServiceLink> write_{&ServiceLink::WriteNext};
};

}  // namespace nokv::bench
