// Serves the operations of nokv.txn.v1 on the client machines of a cluster.
//
// Each of these machines stands for the service of one store: it has its own client library, and
// faults hit it. Applications call it over the simulated network, and outlive it.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "lib/net/grpc/channel.h"
#include "percolator/service/operations.h"
#include "tests/simulation/cluster/cluster.h"

#include <absl/strings/cord.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace nokv::simulation {

namespace api = txn::v1;

inline api::ErrorReason ReasonOf(const absl::Status& failure) {
  api::ErrorStatus status;
  const auto bytes = failure.GetPayload(net::kStatusDetails);
  if (!bytes || !status.ParseFromString(std::string(*bytes))) return api::ERROR_REASON_UNSPECIFIED;
  return status.details(0).value().reason();
}

struct Deadlines {
  absl::Duration service = absl::Seconds(2);
  absl::Duration caller = service + absl::Milliseconds(100);
};

class ServiceHosts {
 public:
  // This object must outlive the cluster that gets the result.
  ClusterOptions Install(ClusterOptions options) {
    options.workload.workers = 1;
    options.new_user = [this](const UserContext& context) {
      world_ = &context.world;
      clients_[context.host] = &context.client;
      world_->calls.Listen(context.host, AddressOf(context.host));
      return std::make_unique<Process>(*this);
    };
    return options;
  }

  // The application starts and rests together with the cluster's clients.
  void Add(std::unique_ptr<User> application) { applications_.push_back(std::move(application)); }

  // Calls the operation at a random machine.
  template <typename Request, typename Response>
  void Call(txn::Operation<Request, Response>* operation, std::type_identity_t<Request> request,
            const Deadlines& deadlines, std::type_identity_t<client::Done<Response>> done) {
    const HostId host = ClientHostId(1 + world_->queue.random().Uniform(clients_.size()));
    world_->calls.Call<Response>(
        kApplicationHost, AddressOf(host), deadlines.caller,
        [this, operation, request = std::move(request), deadlines,
         host](client::Done<Response> answer) {
          operation(*clients_.at(host), request, {.timeout = deadlines.service}, std::move(answer));
        },
        std::move(done));
  }

  void After(absl::Duration delay, EventQueue::Action action) {
    world_->queue.After(kApplicationHost, delay, std::move(action));
  }

  World& world() { return *world_; }

 private:
  static constexpr HostId kApplicationHost = 97;

  // Passes the phases of a run on to the applications.
  class Process final : public User {
   public:
    explicit Process(ServiceHosts& hosts) : hosts_(hosts) {}

    void Start() override {
      if (std::exchange(hosts_.is_started_, true)) return;
      for (const auto& application : hosts_.applications_) application->Start();
    }

    void Rest() override {
      for (const auto& application : hosts_.applications_) application->Rest();
    }

    bool is_busy() const override {
      return std::any_of(hosts_.applications_.begin(), hosts_.applications_.end(),
                         [](const auto& application) { return application->is_busy(); });
    }

    void ReadAll() override { hosts_.applications_.front()->ReadAll(); }

   private:
    ServiceHosts& hosts_;
  };

  static std::string AddressOf(HostId host) { return "service-" + std::to_string(host); }

  World* world_ = nullptr;
  std::map<HostId, client::Client*> clients_;  // No call arrives while a process is dead.
  std::vector<std::unique_ptr<User>> applications_;
  bool is_started_ = false;
};

}  // namespace nokv::simulation
