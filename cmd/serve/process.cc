#include "cmd/serve/process.h"

#include "cmd/serve/addresses.h"
#include "cmd/serve/cluster_client.h"
#include "cmd/serve/command_watch.h"
#include "cmd/serve/database.h"
#include "cmd/serve/disk_faults.h"
#include "cmd/serve/disk_watch.h"
#include "cmd/serve/first_regions.h"
#include "cmd/serve/health_publisher.h"
#include "cmd/serve/metrics.h"
#include "cmd/serve/new_store.h"
#include "cmd/serve/old_locks.h"
#include "cmd/serve/overview.h"
#include "cmd/serve/patient_call.h"
#include "cmd/serve/recovery.h"
#include "cmd/serve/round_executor.h"
#include "cmd/serve/saved_addresses.h"
#include "cmd/serve/store_handler.h"
#include "cmd/serve/store_security.h"
#include "cmd/serve/store_threads.h"
#include "engine/base/mutex.h"
#include "engine/db.h"
#include "engine/vfs/directories.h"
#include "engine/vfs/file_system.h"
#include "ops/daemon/admin_server.h"
#include "ops/daemon/allocator.h"
#include "ops/daemon/disk_usage.h"
#include "ops/daemon/metrics.h"
#include "pd/client/grpc/grpc_pd_client.h"
#include "pd/scrub_report.h"
#include "percolator/service/transaction_service.h"
#include "raftstore/rpc/copy_client.h"
#include "raftstore/rpc/copy_service.h"
#include "raftstore/rpc/raft_network.h"
#include "raftstore/rpc/server.h"
#include "raftstore/store/lease_file.h"
#include "raftstore/store/storage/records.h"
#include "raftstore/store/store.h"
#include "raftstore/transport/transport.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::serve {
namespace {

constexpr absl::Duration kTick = absl::Milliseconds(10);
constexpr int kTransportTicks = 10;  // Interval of the transport's ticks.
constexpr int kSecondTicks = 100;
constexpr int kHandOverTicks = 5;  // Interval of attempts to transfer leaderships.
constexpr absl::Duration kHandOverTime = absl::Seconds(3);
// A report visits the replicas that are awake, on the store's loop. So a store with more of them
// than this makes one less often than once a second.
constexpr uint64_t kReportedReplicasPerSecond = 2'500;
constexpr absl::Duration kDrainTime = absl::Milliseconds(200);
// Maximum time for which the shutdown waits for the disk.
constexpr absl::Duration kDiskTime = absl::Seconds(5);

class StoreProcess final : public Process {
 public:
  StoreProcess(const Settings& settings, std::unique_ptr<daemon::Security> security)
      : settings_(settings), store_security_(std::move(security)), random_(EntropySeed()) {}

  ~StoreProcess() override { End(); }

  absl::Status Open(const ShouldStop& should_stop) {
    if (settings_.raft_log_bytes_max == 0) {
      ASSIGN_OR_RETURN(const uint64_t free, FreeBytesFor(settings_.workdir));
      settings_.raft_log_bytes_max = DefaultRaftLogBytes(free);
    }
    summary_.raft_log_bytes_max = settings_.raft_log_bytes_max;
    RecoveryReport report;
    absl::StatusOr<std::unique_ptr<DB>> db;
    StartNamed("nokv-engine", [&] { db = OpenDatabase(settings_, &report); });
    ASSIGN_OR_RETURN(db_, std::move(db));
    summary_.recovery_seconds = report.seconds;
    const auto wait = [this](absl::Duration time) {
      spdlog::info("waiting {} for the end of the leases that the last process has granted",
                   absl::FormatDuration(time));
      clock_.SleepFor(time);
    };
    RETURN_IF_ERROR(store::OutlastPromises(vfs::PosixFileSystem(), settings_.workdir,
                                           store::PromiseOf(settings_.store), wait));
    disk_ = std::make_unique<DiskWatch>([this] { return LookAtDisk(); }, *threads_.disk);
    disk_->Start();
    ASSIGN_OR_RETURN(const std::optional<store::Ident> ident, store::ReadIdent(*db_));
    if (ident) settings_.store.cluster_id = ident->cluster_id;
    ASSIGN_OR_RETURN(const std::optional<store::Home> home, store::ReadHome(*db_));
    ASSIGN_OR_RETURN(const std::vector<store::RegionMeta> regions, store::ListRegions(*db_));
    const bool is_alone = regions.empty() || regions.front().peers.size() == 1;
    saved_.emplace(
        vfs::PosixFileSystem(), settings_.workdir,
        SavedAddresses::Start{.store = ident ? ident->store_id : 0,
                              .home = home,
                              .now = {settings_.store.address, settings_.store.pd_addresses},
                              .needs_addresses = !is_alone && settings_.addresses.empty()});
    ConnectToPd();
    if (!settings_.is_bootstrap_only) store_security_.WatchUsers(*pd_, clock_);
    const PatientPd driver{.client = *pd_,
                           .address = settings_.pd_address,
                           .clock = clock_,
                           .should_stop = should_stop};
    if (!ident) RETURN_IF_ERROR(LearnIds(driver, *db_, random_, settings_.store));
    RETURN_IF_ERROR(AwaitRecovery(driver, *db_));
    absl::StatusOr<std::unique_ptr<store::Store>> store =
        store::Store::Open(settings_.store, StoreDependencies());
    if (!store.ok()) return NamedAfter(settings_.workdir, store.status());
    store_ = *std::move(store);
    RETURN_IF_ERROR(NamedAfter(settings_.workdir, Bootstrap(driver)));
    summary_.cluster_id = store_->ident().cluster_id;
    summary_.store_id = store_->ident().store_id;
    return absl::OkStatus();
  }

  Summary summary() const override { return summary_; }

  absl::Status Start() override {
    scrub_ = daemon::Scrub::Start(*db_->integrity(), settings_.workdir, settings_.scrub_interval);
    const store::Ident& ident = store_->ident();
    addresses_ = std::make_shared<Addresses>(
        ident.cluster_id, *pd_, clock_, FirstAddresses(), [this](const Addresses::Known& known) {
          threads_.disk->Submit(Priority::kLow, [this, known] { saved_->SaveStores(known); });
        });
    ASSIGN_OR_RETURN(transport_, transport::Transport::Create({.cluster = ident.cluster_id,
                                                               .store = ident.store_id,
                                                               .incarnation = ident.incarnation},
                                                              settings_.plan.transport,
                                                              TransportDependencies()));
    copy_client_.emplace(*addresses_, threads_.sender,
                         rpc::CopyClientOptions{.credentials = store_security_.credentials()});
    const std::vector<client::Client*> clients = StartClients();
    old_locks_.emplace([this](client::OldLocksRequest request, client::Done<size_t> done) {
      clients_.front().system_client().ResolveOldLocks(std::move(request), std::move(done));
    });
    const net::Authorizer authorizer(store_security_.guard());
    transactions_.emplace(txn::Dependencies{.clients = clients,
                                            .clock = clock_,
                                            .executor = *threads_.parsers,
                                            .authorizer = authorizer,
                                            .store_id = ident.store_id},
                          settings_.plan.transactions);
    copies_.emplace(
        ident.cluster_id,
        [this](raft::v1::CopyRequest request, rpc::CopyDone done) {
          store_->Copy(std::move(request), std::move(done));
        },
        clock_, settings_.plan.copies, authorizer);
    handler_.emplace(*store_, clients_.front().system_client());
    commands_.emplace(*handler_, clock_, ident, clients_.front().SenderTo(settings_.store.address));
    for (ClusterClient& client : clients_) client.local().SetHandler(&*commands_);
    ASSIGN_OR_RETURN(server_, rpc::Server::Start(settings_.plan.server,
                                                 {.handler = *commands_,
                                                  .clock = clock_,
                                                  .acceptor = transport_->acceptor(),
                                                  .services = {&*transactions_, &*copies_},
                                                  .guard = store_security_.guard()},
                                                 threads_.server));
    store_security_.security().NoteListening(settings_.listen_address);
    store_->Start();
    return StartAdmin();
  }

  absl::Status Run(const ShouldStop& should_stop) override {
    while (!should_stop()) {
      if (absl::Status failure = Tick(); !failure.ok()) {
        health_.ReportLoopFailure(*pd_);
        return failure;
      }
    }
    transactions_->EndWatches();
    RETURN_IF_ERROR(HandOver());
    server_->Drain(kDrainTime);
    return absl::OkStatus();
  }

 private:
  void ConnectToPd() {
    const auto save = [this](const std::vector<std::string>& members) {
      threads_.disk->Submit(Priority::kLow, [this, members] { saved_->SavePdMembers(members); });
    };
    pd_ = std::make_unique<pd::GrpcPdClient>(
        pd::GrpcPdOptions{.address = settings_.pd_address,
                          .cluster_id = settings_.store.cluster_id,
                          .timeout = settings_.pd_timeout,
                          .on_members = save,
                          .remembered_members = saved_->pd_members(),
                          .credentials = store_security_.credentials()},
        *threads_.edge, clock_, threads_.sender);
  }

  std::vector<client::Client*> StartClients() {
    std::vector<client::Client*> clients;
    for (const std::shared_ptr<net::Poller>& poller : threads_.ClientPollers()) {
      const ClusterClientOptions options{.store_address = settings_.store.address,
                                         .pd_address = settings_.pd_address,
                                         .remembered_pd_members = saved_->pd_members(),
                                         .cluster_id = store_->ident().cluster_id,
                                         .seed = EntropySeed(),
                                         .credentials = store_security_.credentials()};
      clients.push_back(&clients_.emplace_back(options, clock_, poller).client());
    }
    return clients;
  }

  absl::Status Tick() {
    clock_.SleepFor(kTick);
    store_->Tick();
    for (ClusterClient& client : clients_) client.Tick();
    if (tick_ % kTransportTicks == 0) transport_->Tick();
    if (tick_ % kTransportTicks == 0) retained_.Check();
    if (tick_ % kTransportTicks == 0) commands_->prober().Tick();
    if (tick_ % kSecondTicks == 0) RunPeriodicTasks();
    old_locks_->Tick();
    ++tick_;
    MutexLock lock(mutex_);
    return failure_;
  }

  void RunPeriodicTasks() {
    const std::shared_ptr<const Overview> overview = health_.LatestOverview();
    const uint64_t awake = overview->regions - overview->regions_asleep;
    const uint64_t report_seconds = 1 + awake / kReportedReplicasPerSecond;
    if (tick_ / kSecondTicks % report_seconds == 0) {
      old_locks_->Offer(overview->old_locks);
      addresses_->Learn(overview->stores);
      store_->Inspect([this](const store::Report& report) { health_.Take(report); },
                      kPeersShownMax);
    }
    store_security_.RefreshUsers();
    transactions_->Tick();
    WatchDisk();
    health_.WatchProblems();
    server_->SetServing(overview->health.reasons_to_avoid.empty());
    health_.ReportLoopFailure(*pd_);
  }

  // Transfers leaderships to other stores, so that clients don't have to wait for an election.
  // Commands that arrive meanwhile get an error that names the new leader.
  absl::Status HandOver() {
    for (absl::Duration waited; waited < kHandOverTime; waited += kTick) {
      if (tick_ % kHandOverTicks == 0) {
        store_->HandOver([this](size_t left) { is_handed_over_ = left == 0; });
      }
      RETURN_IF_ERROR(Tick());
      if (is_handed_over_) break;
    }
    return absl::OkStatus();
  }

  store::Dependencies StoreDependencies() {
    return {.db = *db_,
            .loop = *threads_.loop,
            .clock = clock_,
            .random = random_,
            .pd = *pd_,
            .background = threads_.search.get(),
            .readers = threads_.readers.get(),
            .workers = threads_.workers.get(),
            .sender = threads_.workers == nullptr ? nullptr : threads_.edge.get(),
            .files = &vfs::PosixFileSystem(),
            .temporary_directory = vfs::JoinPath(settings_.workdir, "backlogs"),
            .disk_faults = DiskFaultsOfThread,
            .send =
                [this](StoreId to, std::vector<transport::Envelope> envelopes) {
                  threads_.Send([this, to, envelopes = std::move(envelopes)]() mutable {
                    if (!is_ending_) transport_->Send(to, std::move(envelopes));
                  });
                },
            .ask_for_copy =
                [this](StoreId to, const raft::v1::CopyRequest& request, store::CopyReply done) {
                  copy_client_->Ask(to, request, std::move(done));
                },
            .settle_lock =
                [this](kv::v1::Command command, store::Done done) {
                  if (!is_ending_) handler_->Submit(std::move(command), std::move(done));
                },
            .disk = [this] { return disk_->latest(); },
            .process_faults = [this] { return health_.process_faults(); },
            .failure_reporter = &health_.failure_reporter(),
            .security = [this] { return store_security_.Describe(); },
            .scrub = [this] { return pd::ScrubReportOf(scrub_->status()); },
            .traffic = [this](pd::v1::StoreTraffic& out) { commands_->Traffic().Fill(out); },
            .probe = [this](pd::v1::ProbeReport& out) { commands_->prober().Fill(out); },
            .watches = [this](pd::v1::WatchReport& out) { transactions_->ReportWatches(out); },
            .on_new_home = [this] { return saved_->MoveHome(); },
            .on_accepted = [this] { transport_->ForgetEndedRivals(); },
            .on_alarm = [](const std::string& text) { spdlog::error("{}", text); },
            .on_failure =
                [this](const absl::Status& why) {
                  MutexLock lock(mutex_);
                  failure_ = why;
                }};
  }

  transport::Dependencies TransportDependencies() {
    return {.network = *network_,
            .resolver = *addresses_,
            .executor = *threads_.edge,
            .clock = clock_,
            .inbox = *store_,
            .random = transport_random_,
            .on_refusal = [](const absl::Status& why) {
              spdlog::warn("a connection between stores was refused: {}", StdView(why.message()));
            }};
  }

  // Creates the regions of the topology that this store doesn't have yet, and compares the others
  // with the topology. Creates nothing before PD has answered for all of them.
  absl::Status Bootstrap(const PatientPd& driver) {
    ASSIGN_OR_RETURN(const std::vector<store::RegionMeta> present, store::ListRegions(*db_));
    ASSIGN_OR_RETURN(const std::vector<RegionId> moved, store::ListMovedRegions(*db_));
    OwnRegions own{.is_admitted = store_->ident().is_admitted};
    own.present.assign(present.begin(), present.end());
    own.moved.insert(moved.begin(), moved.end());
    summary_.regions = present.size();
    std::vector<const Region*> wanted;
    for (const Region& region : settings_.regions) {
      const FirstStep step = StepFor(region, own);
      if (step == FirstStep::kSkip) continue;
      if (step == FirstStep::kAskPd) {
        ASSIGN_OR_RETURN(
            const pd::v1::ScanRegionsResponse neighbours,
            CallPatiently(driver, &pd::PdClient::ScanRegions,
                          NeighboursOf(region, store_->ident().cluster_id),
                          fmt::format("whether it knows another region {}", region.id)));
        if (HasChanged(region, neighbours)) continue;
        RETURN_IF_ERROR(CheckNew(region, neighbours));
        ++summary_.regions;
      }
      wanted.push_back(&region);
    }
    for (const Region* region : wanted) RETURN_IF_ERROR(ExplainChange(store_->Bootstrap(*region)));
    return absl::OkStatus();
  }

  // The settings win over the saved addresses.
  Addresses::Known FirstAddresses() {
    Addresses::Known known = settings_.addresses;
    known.merge(saved_->stores());
    return known;
  }

  absl::StatusOr<store::DiskSpace> LookAtDisk() {
    ASSIGN_OR_RETURN(const daemon::DiskUsage disk, daemon::ReadDiskUsage(settings_.workdir));
    return store::DiskSpace{.capacity_bytes = disk.available_bytes + db_->GetStats().disk_bytes,
                            .available_bytes = disk.available_bytes,
                            .disk_bytes = disk.size_bytes};
  }

  void WatchDisk() {
    disk_->Start();
    const absl::Status status = disk_->status();
    if (!status.ok() && is_disk_known_) {
      spdlog::warn("cannot read the free space of {}, so the last known value is used: {}",
                   settings_.workdir, StdView(status.message()));
    }
    is_disk_known_ = status.ok();
  }

  absl::Status StartAdmin() {
    metrics_.emplace(Sources{.overview = [this] { return *health_.LatestOverview(); },
                             .commands = *commands_,
                             .transactions = *transactions_,
                             .transport = *transport_,
                             .db = *db_,
                             .security = store_security_.security(),
                             .scrub = *scrub_});
    if (!settings_.metrics_address) return absl::OkStatus();
    const net::Address& address = *settings_.metrics_address;
    store_security_.security().NoteListening(ToText(address));
    ASSIGN_OR_RETURN(
        admin_, daemon::AdminServer::Start(
                    address.host, address.port,
                    {.metrics = [this] { return daemon::ToPrometheusText(*metrics_); },
                     .variables = [this] { return metrics_->ToJson(); },
                     .readiness = [this] { return health_.CheckReady(); },
                     .details = [this] { return health_.Details(); },
                     .variables_without_keys = [this] { return metrics_->ToJsonWithoutKeys(); }},
                    store_security_.guard()));
    return absl::OkStatus();
  }

  // Stops callers before the objects that they call. First come the sources of calls to the store,
  // then the store's own calls and messages to other stores, and then the transport's running work.
  // Only after that, the objects are destroyed.
  void End() {
    admin_.reset();
    server_.reset();
    store_security_.StopWatch();
    threads_.parsers.reset();
    for (ClusterClient& client : clients_) client.local().SetHandler(nullptr);
    is_ending_ = true;
    threads_.WaitForLoop();  // The loop calls the handler to settle locks.
    handler_.reset();
    clients_.clear();
    if (copy_client_) copy_client_->Close();  // Later calls by the store get an error.
    if (transport_ != nullptr) transport_->Close();
    threads_.WaitForLoop();
    WaitFor(*threads_.edge);
    network_.reset();  // Its last reports run on `edge`.
    WaitFor(*threads_.edge);
    EndDiskThread();
    store_.reset();
    WaitFor(*threads_.edge);   // It may still have calls of the last round.
    threads_.workers.reset();  // Before the readers, to which they pass reads.
    WaitFor(*threads_.search);
    threads_.readers.reset();  // The database must be closed after them.
    pd_.reset();
    transport_.reset();
    threads_.loop.reset();
    threads_.edge.reset();
    threads_.disk.reset();
    threads_.search.reset();
  }

  // If the disk has stalled, its thread never ends, and the database can't be closed. Then the
  // process exits as if it was killed. This loses no acknowledged write.
  void EndDiskThread() {
    if (disk_ != nullptr && !disk_->EndsWithin(kDiskTime, clock_)) {
      spdlog::error("the disk of {} has not answered for {}: the process ends without closing it",
                    settings_.workdir, absl::FormatDuration(kDiskTime));
      spdlog::shutdown();
      std::_Exit(EXIT_FAILURE);
    }
    WaitFor(*threads_.disk);
  }

  Settings settings_;
  StoreSecurity store_security_;
  Summary summary_;
  daemon::RetainedMemory retained_{settings_.plan.process_bytes};
  Clock& clock_ = SystemClock();
  Random random_;
  Random transport_random_{EntropySeed()};  // The transport may send on another thread.
  HealthPublisher health_{store_security_, settings_.pd_address, clock_};

  std::unique_ptr<DB> db_;
  std::unique_ptr<daemon::Scrub> scrub_;
  StoreThreads threads_{settings_.threads, clock_};
  std::optional<rpc::RaftNetwork> network_{std::in_place, threads_.sender,
                                           store_security_.credentials()};
  std::unique_ptr<DiskWatch> disk_;
  bool is_disk_known_ = true;  // Used only by the main thread.
  uint64_t tick_ = 0;          // Used only by the main thread.
  std::atomic<bool> is_handed_over_ = false;
  std::optional<SavedAddresses> saved_;
  std::unique_ptr<pd::GrpcPdClient> pd_;
  std::shared_ptr<Addresses> addresses_;
  std::optional<rpc::CopyClient> copy_client_;
  std::unique_ptr<store::Store> store_;
  std::unique_ptr<transport::Transport> transport_;
  std::deque<ClusterClient> clients_;  // The first also does the work of the store itself.
  std::optional<OldLocks> old_locks_;
  std::optional<txn::TransactionService> transactions_;
  std::optional<rpc::CopyService> copies_;
  std::optional<StoreHandler> handler_;
  std::optional<CommandWatch> commands_;
  std::unique_ptr<rpc::Server> server_;
  std::optional<Metrics> metrics_;
  std::unique_ptr<daemon::AdminServer> admin_;
  std::atomic<bool> is_ending_ = false;

  Mutex mutex_;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::StatusOr<std::unique_ptr<Process>> Process::Open(const Settings& settings,
                                                       std::unique_ptr<daemon::Security> security,
                                                       const ShouldStop& should_stop) {
  RETURN_IF_ERROR(vfs::CreateDirectories(vfs::PosixFileSystem(), settings.workdir));
  auto process = std::make_unique<StoreProcess>(settings, std::move(security));
  RETURN_IF_ERROR(process->Open(should_stop));
  return process;
}

}  // namespace nokv::serve
