#include "benchmark/cluster/service_link.h"
#include "benchmark/cluster/target.h"
#include "engine/base/random.h"
#include "lib/net/grpc/channel.h"

#include <algorithm>
#include <grpcpp/channel.h>
#include <map>
#include <utility>

namespace nokv::bench {
namespace {

class ServiceTarget final : public Target {
 public:
  ServiceTarget(const std::vector<std::string>& stores, ServiceUse use,
                const net::Credentials& credentials)
      : stores_(stores), use_(use) {
    for (const std::string& store : stores) {
      const auto channel = net::NewChannel(store, {.credentials = credentials});
      links_.push_back(
          std::make_shared<ServiceLink>(loop_, txn::v1::Transactions::NewStub(channel)));
      if (use != ServiceUse::kStream) continue;
      poller_->Post([this, link = links_.back()] {
        link->OpenStream([this](const txn::v1::Leader& leader) { Learn(leader); });
      });
    }
  }

  ~ServiceTarget() override {
    for (const auto& link : links_) link->Cancel();
    loop_->Stop();
  }

  void Put(size_t client, std::string key, std::string value, PutDone done) override {
    if (use_ == ServiceUse::kBasic) {
      return Transact(client, WriteOnly({{key, value}}), [=, this](const absl::Status& status) {
        absl::IsAborted(status) ? Put(client, key, value, done) : done(status);
      });
    }
    txn::v1::Call call;
    call.mutable_write()->set_key(key);
    call.mutable_write()->set_put(std::move(value));
    Send(key, std::move(call),
         [done = std::move(done)](const absl::Status& status, txn::v1::Reply&) { done(status); });
  }

  void Get(size_t /*client*/, std::string key, GetDone done) override {
    txn::v1::Call call;
    call.mutable_get()->set_key(key);
    Send(key, std::move(call),
         [done = std::move(done)](const absl::Status& status, txn::v1::Reply& reply) {
           if (!status.ok()) return done(status);
           if (!reply.get().has_found()) return done(absl::NotFoundError("no such key"));
           done(std::move(*reply.mutable_get()->mutable_found()->mutable_value()));
         });
  }

  void Transact(size_t /*client*/, const Transaction& work, PutDone done) override {
    txn::v1::Call call;
    if (use_ == ServiceUse::kBasic || work.reads.empty()) {
      call.mutable_begin();
      return Send("", call, [=, this](const absl::Status& status, txn::v1::Reply& reply) {
        status.ok() ? ReadAt(reply.begin().start_ts(), work, done) : done(status);
      });
    }
    txn::v1::BeginAndGetRequest& request = *call.mutable_begin_and_get();
    for (size_t i = 0; i < work.reads.size(); ++i) {
      i < work.for_update ? request.add_for_update(work.reads[i]) : request.add_keys(work.reads[i]);
    }
    Send(work.reads[0], call, [=, this](const absl::Status& status, txn::v1::Reply& reply) {
      status.ok() ? Commit(reply.begin_and_get(), work, done) : done(status);
    });
  }

 private:
  struct Route {
    std::string end;
    size_t link = 0;
  };

  void ReadAt(uint64_t start_ts, const Transaction& work, const PutDone& done) {
    const auto commit = [=, this](const absl::Status& status, const txn::v1::Reply& reply) {
      txn::v1::BeginAndGetResponse read;
      read.set_start_ts(start_ts);
      *read.mutable_found() = reply.batch_get().found();
      status.ok() ? Commit(read, work, done) : done(status);
    };
    if (work.reads.empty()) return commit(absl::OkStatus(), txn::v1::Reply());
    txn::v1::Call call;
    call.mutable_batch_get()->set_read_ts(start_ts);
    for (const std::string& key : work.reads) call.mutable_batch_get()->add_keys(key);
    Send(work.reads[0], std::move(call), commit);
  }

  void Commit(const txn::v1::BeginAndGetResponse& read, const Transaction& work,
              const PutDone& done) {
    txn::v1::Call call;
    txn::v1::CommitRequest& request = *call.mutable_commit();
    request.set_start_ts(read.start_ts());
    request.set_will_take_turn(read.has_turn());
    if (read.has_turn()) *request.mutable_turn() = read.turn();
    std::vector<std::string> values;
    for (const std::string& key : work.reads) {
      if (work.is_serializable) request.mutable_reads()->add_keys(key);
      const auto found = std::find_if(read.found().begin(), read.found().end(),
                                      [&](const auto& row) { return row.key() == key; });
      values.push_back(found == read.found().end() ? "" : found->value());
    }
    Puts puts = work.change(values);
    std::sort(puts.begin(), puts.end());
    for (auto& [key, value] : puts) {
      txn::v1::Mutation& put = *request.add_mutations();
      put.set_kind(txn::v1::MUTATION_KIND_PUT);
      put.set_key(key);
      put.set_value(std::move(value));
    }
    Send(puts[0].first, std::move(call),
         [done](const absl::Status& status, txn::v1::Reply&) { done(status); });
  }

  // Sends the call to the leader of `key` if a hint has named it, otherwise to a random store.
  void Send(const std::string& key, txn::v1::Call call, ServiceLink::Done done) {
    if (!poller_->IsThisThread()) return poller_->Post([=, this] { Send(key, call, done); });
    size_t link = random_.Uniform(links_.size());
    if (const auto after = routes_.upper_bound(key); after != routes_.begin()) {
      const Route& route = std::prev(after)->second;
      if (route.end.empty() || key < route.end) link = route.link;
    }
    links_[link]->Send(std::move(call), std::move(done));
  }

  void Learn(const txn::v1::Leader& leader) {
    const auto store = std::find(stores_.begin(), stores_.end(), leader.address());
    if (store == stores_.end()) return;
    routes_[leader.start_key()] = {.end = leader.end_key(),
                                   .link = static_cast<size_t>(store - stores_.begin())};
  }

  const std::vector<std::string> stores_;
  const ServiceUse use_;
  const std::shared_ptr<net::Poller> poller_ = net::Poller::OfCalls();
  const std::shared_ptr<net::CompletionLoop> loop_ = std::make_shared<net::CompletionLoop>(poller_);
  std::vector<std::shared_ptr<ServiceLink>> links_;
  std::map<std::string, Route> routes_;  // By start key.
  Random random_{1};
};

}  // namespace

std::unique_ptr<Target> NewServiceTarget(const std::vector<std::string>& stores, ServiceUse use,
                                         const net::Credentials& credentials) {
  return std::make_unique<ServiceTarget>(stores, use, credentials);
}

}  // namespace nokv::bench
