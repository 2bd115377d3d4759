#include "benchmark/cluster/etcd.grpc.pb.h"
#include "benchmark/cluster/target.h"
#include "benchmark/cluster/unary_call.h"
#include "lib/net/grpc/channel.h"

#include <grpcpp/channel.h>
#include <utility>

namespace nokv::bench {
namespace {

class EtcdTarget final : public Target {
 public:
  EtcdTarget(const std::vector<std::string>& members, size_t connections)
      : loop_(std::make_shared<net::CompletionLoop>(net::Poller::OfCalls())) {
    for (size_t i = 0; i < connections; ++i) {
      stubs_.push_back(etcdserverpb::KV::NewStub(net::NewChannel(members[i % members.size()], {})));
    }
  }

  ~EtcdTarget() override { loop_->Stop(); }

  void Put(size_t client, std::string key, std::string value, PutDone done) override {
    etcdserverpb::PutRequest request;
    request.set_key(std::move(key));
    request.set_value(std::move(value));
    const auto call = std::make_shared<Call<etcdserverpb::PutResponse>>(
        [done = std::move(done)](const grpc::Status& status, etcdserverpb::PutResponse&) {
          done(net::FromGrpc(status));
        });
    call->Start(loop_, [&](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
      return StubOf(client).PrepareAsyncPut(context, request, queue);
    });
  }

  void Get(size_t client, std::string key, GetDone done) override {
    etcdserverpb::RangeRequest request;
    request.set_key(std::move(key));
    const auto call = std::make_shared<Call<etcdserverpb::RangeResponse>>(
        [done = std::move(done)](const grpc::Status& status,
                                 etcdserverpb::RangeResponse& response) {
          if (!status.ok()) return done(net::FromGrpc(status));
          if (response.kvs_size() == 0) return done(absl::NotFoundError("no such key"));
          done(std::move(*response.mutable_kvs(0)->mutable_value()));
        });
    call->Start(loop_, [&](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
      return StubOf(client).PrepareAsyncRange(context, request, queue);
    });
  }

  void Transact(size_t client, const Transaction& work, PutDone done) override {
    etcdserverpb::TxnRequest request;
    for (const std::string& key : work.reads) {
      request.add_success()->mutable_request_range()->set_key(key);
    }
    Send(client, request,
         [this, client, work, done = std::move(done)](const grpc::Status& status,
                                                      const etcdserverpb::TxnResponse& read) {
           if (!status.ok()) return done(net::FromGrpc(status));
           Commit(client, work, read, done);
         });
  }

 private:
  using TxnDone = Call<etcdserverpb::TxnResponse>::Done;

  void Send(size_t client, const etcdserverpb::TxnRequest& request, TxnDone done) {
    std::make_shared<Call<etcdserverpb::TxnResponse>>(std::move(done))
        ->Start(loop_, [&](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
          return StubOf(client).PrepareAsyncTxn(context, request, queue);
        });
  }

  // Writes all keys if the keys that were read still have the same revisions.
  void Commit(size_t client, const Transaction& work, const etcdserverpb::TxnResponse& read,
              const PutDone& done) {
    etcdserverpb::TxnRequest request;
    std::vector<std::string> values;
    for (int i = 0; i < read.responses_size(); ++i) {
      const etcdserverpb::RangeResponse& found = read.responses(i).response_range();
      etcdserverpb::Compare& compare = *request.add_compare();
      compare.set_target(etcdserverpb::Compare::MOD);
      compare.set_key(work.reads[static_cast<size_t>(i)]);
      compare.set_mod_revision(found.kvs_size() == 0 ? 0 : found.kvs(0).mod_revision());
      values.push_back(found.kvs_size() == 0 ? "" : found.kvs(0).value());
    }
    for (auto& [key, value] : work.change(values)) {
      etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
      put.set_key(std::move(key));
      put.set_value(std::move(value));
    }
    Send(client, request,
         [done](const grpc::Status& status, const etcdserverpb::TxnResponse& response) {
           if (!status.ok()) return done(net::FromGrpc(status));
           done(response.succeeded() ? absl::OkStatus() : absl::AbortedError("a conflict"));
         });
  }

  etcdserverpb::KV::Stub& StubOf(size_t client) { return *stubs_[client % stubs_.size()]; }

  const std::shared_ptr<net::CompletionLoop> loop_;
  std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> stubs_;
};

}  // namespace

std::unique_ptr<Target> NewEtcdTarget(const std::vector<std::string>& members, size_t connections) {
  return std::make_unique<EtcdTarget>(members, connections);
}

}  // namespace nokv::bench
