#include "cmd/nokv/doctor/observe.h"
#include "cmd/nokv/doctor/port_probe.h"
#include "engine/base/clock.h"
#include "lib/net/grpc/connect.h"
#include "lib/net/tls/probe.h"
#include "pd/timestamp.h"
#include "proto/health.grpc.pb.h"
#include "proto/kv.grpc.pb.h"
#include "proto/pd.grpc.pb.h"
#include "proto/pd_group.grpc.pb.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <map>
#include <thread>
#include <tuple>
#include <utility>

namespace nokv::doctor {
namespace {

constexpr size_t kPeersMax = 4096;

struct Visit {
  PeerFacts facts = {};
  bool is_done = false;
  std::shared_ptr<grpc::Channel> channel = {};
  pd::v1::MembersResponse members = {};
};

bool IsDenial(const absl::Status& status) {
  return absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status);
}

// Runs `work` on so many threads, and ticks until all have ended.
void RunOnThreads(size_t count, const std::function<void()>& work, const Tick& tick) {
  std::vector<std::packaged_task<void()>> tasks;
  std::vector<std::future<void>> ends;
  for (size_t i = 0; i < count; ++i) ends.push_back(tasks.emplace_back(work).get_future());
  std::vector<std::thread> threads;
  threads.reserve(count);
  for (std::packaged_task<void()>& task : tasks) threads.emplace_back(std::move(task));
  for (const std::future<void>& end : ends) {
    while (end.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready) tick();
  }
  for (std::thread& thread : threads) thread.join();
}

// Each call goes to one address. PD's own client would hide which member has failed.
class Visitor {
 public:
  Visitor(const Plan& plan, const Caller& caller, const Tick& tick)
      : plan_(plan), caller_(caller), tick_(tick) {}

  ClusterFacts Run() {
    for (const std::string& address : plan_.pd_addresses) Add(/*store_id=*/0, address);
    for (const auto& [id, address] : plan_.stores) Add(id, address);
    VisitAll();
    RunOnThreads(
        1, [this] { AskPd(); }, tick_);
    VisitAll();
    for (const auto& [key, visit] : visits_) facts_.peers.push_back(visit.facts);
    return facts_;
  }

 private:
  // Returns null for the program itself.
  PeerFacts* Add(uint64_t store_id, const std::string& address) {
    const bool is_own =
        address == plan_.own_address || (store_id != 0 && store_id == plan_.own_store_id);
    if (is_own || visits_.size() >= kPeersMax) return nullptr;
    PeerFacts& facts = visits_[{store_id, address}].facts;
    facts.store_id = store_id;
    facts.address = address;
    return &facts;
  }

  void VisitAll() {
    std::vector<Visit*> waiting;
    for (auto& [key, visit] : visits_) {
      if (!std::exchange(visit.is_done, true)) waiting.push_back(&visit);
    }
    std::atomic<size_t> next = 0;
    const auto work = [&] {
      for (size_t i = next++; i < waiting.size(); i = next++) {
        Visit& visit = *waiting[i];
        const ProbeResult result = Examine(visit);
        visit.facts.reach = result.reach;
        visit.facts.detail = result.detail;
        if (visit.facts.store_id != 0) visit.channel.reset();
      }
    };
    RunOnThreads(std::min(waiting.size(), caller_.threads_max), work, tick_);
  }

  ProbeResult Examine(Visit& visit) const {
    const std::string& address = visit.facts.address;
    const net::Credentials credentials{.certificates = caller_.certificates};
    const bool uses_tls = net::UsesTls(credentials);
    const ProbeResult probed = ProbePort(address, plan_.timeout);
    const bool may_need_tls = probed.reach == Reach::kNeedsTls;
    if (probed.reach != Reach::kAnswers && !(may_need_tls && uses_tls)) return probed;
    if (uses_tls) {
      const absl::Status shaken =
          tls::Probe(*caller_.certificates->Current(), address, plan_.timeout);
      if (absl::IsUnauthenticated(shaken)) {
        return {Reach::kHandshakeFails, std::string(shaken.message())};
      }
      if (!shaken.ok()) return {Reach::kSilent, std::string(shaken.message())};
    }
    const net::Connected channel =
        net::Connect(address, {.credentials = credentials}, plan_.timeout);
    if (!channel.ok()) return {Reach::kSilent, std::string(channel.status().message())};
    visit.channel = *channel;
    const bool is_store = visit.facts.store_id != 0;
    grpc::health::v1::HealthCheckRequest question;
    question.set_service(is_store ? "nokv.kv.v1.Kv" : "nokv.pd.v1.Pd");
    grpc::health::v1::HealthCheckResponse health;
    absl::Status status = net::FromGrpc(
        grpc::health::v1::Health::Stub(visit.channel).Check(NewContext().get(), question, &health));
    if (!status.ok() && !IsDenial(status) && !absl::IsDeadlineExceeded(status)) {
      return {Reach::kOtherProgram, is_store ? "it is not a store" : "it is not PD"};
    }
    if (status.ok()) status = is_store ? CallStore(visit) : CallMember(visit);
    if (absl::IsDeadlineExceeded(status)) return {Reach::kSilent, "it does not answer a call"};
    if (!IsDenial(status)) return {};
    return {uses_tls ? Reach::kDenied : Reach::kNeedsTls, std::string(status.message())};
  }

  // Anybody may ask for the health. This read names no region, but needs the right to read.
  absl::Status CallStore(const Visit& visit) const {
    kv::v1::GetResponse response;
    return net::FromGrpc(kv::v1::Kv::Stub(visit.channel).KvGet(NewContext().get(), {}, &response));
  }

  // Only nodes may make this call, so it also shows whether PD takes the certificate for a node's.
  absl::Status CallMember(Visit& visit) const {
    pd::v1::MemberRequest request;
    request.mutable_members();
    pd::v1::MemberResponse response;
    absl::Status status = net::FromGrpc(
        pd::v1::PdGroup::Stub(visit.channel).CallMember(NewContext().get(), request, &response));
    visit.members = response.members();
    visit.facts.cluster_id = visit.members.cluster_id();
    return status;
  }

  // Adds the peers that PD knows, and compares the clocks.
  void AskPd() {
    const auto rank = [](const Visit& visit) {
      const pd::v1::MembersResponse& view = visit.members;
      return std::tuple(view.cluster_id() != 0, view.term(), view.leader_id() != 0,
                        view.leader_id() == view.member_id());
    };
    const Visit* best = nullptr;
    for (const auto& [key, visit] : visits_) {
      if (visit.facts.store_id != 0 || visit.facts.reach != Reach::kAnswers) continue;
      if (best == nullptr || rank(visit) > rank(*best)) best = &visit;
    }
    if (best == nullptr) return;
    for (const pd::v1::MemberStatus& member : best->members.members()) {
      PeerFacts* const facts = Add(/*store_id=*/0, member.member().address());
      if (facts != nullptr) facts->is_silent_for_pd = member.is_silent();
    }
    pd::v1::Pd::Stub stub(best->channel);
    pd::v1::StatusResponse status;
    const absl::Status asked = net::FromGrpc(stub.GetStatus(NewContext().get(), {}, &status));
    if (!absl::IsUnimplemented(asked)) facts_.pd_status = asked;
    if (!facts_.pd_status.ok()) return;
    for (const pd::v1::StoreStatus& known : status.stores()) AddStoreOfPd(known);
    CompareClocks(stub, status);
  }

  // PD's address of a store is newer than that in a topology file.
  void AddStoreOfPd(const pd::v1::StoreStatus& known) {
    const uint64_t id = known.store().id();
    const std::string& address = known.store().address();
    if (id == 0 || address.empty()) return;
    const auto planned = plan_.stores.find(id);
    if (planned != plan_.stores.end() && planned->second != address) {
      visits_.erase({id, planned->second});
    }
    if (PeerFacts* const facts = Add(id, address)) facts->is_silent_for_pd = known.is_silent();
  }

  // PD tells its time only in timestamps, and its status says how far they are from its clock.
  void CompareClocks(pd::v1::Pd::Stub& stub, const pd::v1::StatusResponse& status) {
    pd::v1::TsoRequest request;
    request.set_cluster_id(status.cluster_id());
    pd::v1::TsoResponse response;
    const auto before_ms = static_cast<int64_t>(SystemClock().WallMillis());
    if (!stub.Tso(NewContext().get(), request, &response).ok()) return;
    const auto after_ms = std::max(before_ms, static_cast<int64_t>(SystemClock().WallMillis()));
    const auto pd_ms = static_cast<int64_t>(pd::PhysicalMs(response.first_timestamp()) -
                                            status.timestamp_lead_ms() + status.clock_ahead_ms());
    facts_.ahead_of_pd_ms = std::clamp(pd_ms, before_ms, after_ms) - pd_ms;
  }

  std::unique_ptr<grpc::ClientContext> NewContext() const {
    auto context = std::make_unique<grpc::ClientContext>();
    context->set_deadline(
        gpr_time_from_micros(absl::ToInt64Microseconds(plan_.timeout), GPR_TIMESPAN));
    return context;
  }

  const Plan& plan_;
  const Caller& caller_;
  const Tick& tick_;
  std::map<std::pair<uint64_t, std::string>, Visit> visits_;  // By store ID and address.
  ClusterFacts facts_;
};

}  // namespace

std::optional<ClusterFacts> ObserveCluster(const Plan& plan, const Caller& caller,
                                           const Tick& tick) {
  return Visitor(plan, caller, tick).Run();
}

}  // namespace nokv::doctor
