#include "tests/simulation/cluster/store_host.h"

#include "engine/base/cluster_version.h"
#include "percolator/mvcc/key_codec.h"
#include "raftstore/store/probe/prober.h"
#include "tests/simulation/cluster/old_locks.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace nokv::simulation {
namespace {

constexpr absl::Duration kStoreTick = absl::Milliseconds(10);
constexpr int kTransportTicks = 10;  // Store ticks per transport tick.
constexpr uint64_t kZones = 3;

uint64_t Mix(uint64_t hash, std::string_view bytes) {
  for (const char c : bytes) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return (hash ^ bytes.size()) * 0x100000001b3;
}

}  // namespace

// Resolves the addresses of stores for the transport.
class StoreHost::AddressBook final : public transport::Resolver {
 public:
  AddressBook(World& world, HostId host) : world_(world), host_(host) {}

  void Resolve(StoreId store,
               std::function<void(const absl::StatusOr<std::string>&)> done) override {
    world_.queue.After(
        host_, absl::Milliseconds(1),
        [address = world_.addresses.at(store), done = std::move(done)] { done(address); });
  }

 private:
  World& world_;
  const HostId host_;
};

// The store's connection to PD. The host watches the heartbeats, so that it knows what PD knows.
class StoreHost::PdLink final : public SimPdClient {
 public:
  explicit PdLink(StoreHost& host)
      : SimPdClient(host.machine_.world().calls, host.machine_.world().services,
                    host.machine_.host()),
        host_(host) {}

  void StoreHeartbeat(pd::v1::StoreHeartbeatRequest request,
                      pd::Done<pd::v1::StoreHeartbeatResponse> done) override {
    const uint64_t lineage = request.incarnation();
    host_.NoteReport(lineage);
    SimPdClient::StoreHeartbeat(
        std::move(request), [&host = host_, lineage, done = std::move(done)](
                                absl::StatusOr<pd::v1::StoreHeartbeatResponse> reply) {
          if (host.standing_ == Standing::kTwin && reply.ok() && !reply->has_refusal()) return;
          if (reply.ok()) host.NoteReply(lineage, *reply);
          done(std::move(reply));
        });
  }

 private:
  StoreHost& host_;
};

struct StoreHost::Process : Machine::Process {
  Process(StoreHost& host, Machine& machine)
      : Machine::Process(machine),
        addresses(machine.world(), machine.host()),
        view(machine.world().network.ViewOf(machine.host())),
        pd(host),
        copies(machine.world().calls, machine.world().services, machine.host()),
        kv(machine.world().calls, machine.world().services, machine.host()),
        readers(machine.world().queue, machine.host(),
                {.delay_max = machine.world().disk_delay_max,
                 .before_task =
                     [&host] {
                       if (host.options_.before_read) host.WithDatabase(host.options_.before_read);
                     }}),
        workers(machine.world().queue, machine.host(), {}) {}

  AddressBook addresses;
  std::unique_ptr<transport::Network> view;
  PdLink pd;
  SimCopyClient copies;
  SimKvNetwork kv;
  std::optional<store::Prober> prober = {};
  std::unique_ptr<DB> db = {};
  DiskExecutor readers;  // Its tasks must be destroyed before `db`.
  DiskExecutor workers;  // These too. Its delays stand for the scheduler of threads.
  std::unique_ptr<store::Store> store = {};
  std::unique_ptr<transport::Transport> transport = {};
  std::unique_ptr<OldLocks> old_locks = {};
  int ticks = 0;
  bool is_inspected = false;       // Reads are for the test and take no time.
  uint64_t reads_until_nanos = 0;  // When the reads of the main thread end.
};

StoreHost::StoreHost(World& world, uint64_t number, const StoreHostOptions& options)
    : machine_(world, StoreHostId(number)), number_(number), options_(options), id_(options.id) {
  world.addresses.try_emplace(id_, address());
}

StoreHost::~StoreHost() {
  if (is_up()) Stop(Death::kProcess);
}

void StoreHost::Violate(const std::string& what, const absl::Status& status) {
  machine_.world().oracle.Violate(fmt::format("store {} {}: {}", id_, what, status.ToString()));
}

// The process ends with a failure. An event of its own destroys it, because it is running now.
void StoreHost::EndAfter(const std::string& what, const absl::Status& why) {
  if (running_->files.dead()) return;
  if (absl::IsDataLoss(why) && damaged_id_ == id_) standing_ = Standing::kBroken;
  const bool is_refused = standing_ == Standing::kBroken || absl::IsFailedPrecondition(why);
  if (!is_refused || standing_ == Standing::kMember) return Violate(what, why);
  machine_.world().queue.After(kWorld, absl::ZeroDuration(), [this] {
    if (is_up()) Stop(Death::kProcess);
    options_.on_refusal(number_);
  });
}

void StoreHost::Start(uint64_t cluster_id, std::optional<Doom> doom) {
  running_ = std::make_unique<Process>(*this, machine_);
  ChargeReads();
  if (doom.has_value()) Meet(*std::move(doom));
  if (const absl::Status made = Make(cluster_id); !made.ok()) {
    return EndAfter("does not start", made);
  }
  World& world = machine_.world();
  world.network.Listen(machine_.host(), address(), running_->transport->acceptor());
  world.calls.Listen(machine_.host(), address());
  world.services.stores[address()] = [this](kv::v1::Command command, store::Done done) {
    Submit(std::move(command), std::move(done));
  };
  world.services.copies[address()] = [this](raft::v1::CopyRequest request, store::CopyReply done) {
    running_->store->Copy(std::move(request), std::move(done));
  };
  Tick();
}

void StoreHost::Submit(kv::v1::Command command, store::Done done) {
  if (command.has_prewrite() && !command.prewrite().is_one_phase()) {
    Oracle& oracle = machine_.world().oracle;
    done = [&oracle, region = command.prewrite().context().region_id(),
            start_ts = command.prewrite().start_ts(), delete_ts = oracle.delete_ts(),
            answer = std::move(done)](absl::StatusOr<kv::v1::CommandResult> result) {
      if (result.ok() && result->prewrite().has_done()) oracle.SawLock(region, start_ts, delete_ts);
      answer(std::move(result));
    };
  }
  const store::Prober::Request request = store::Prober::RequestOf(command);
  running_->store->Submit(
      std::move(command),
      [&prober = *running_->prober, request, done = std::move(done)](store::Prober::Result result) {
        prober.NoteAnswer(request, result);
        done(std::move(result));
      });
}

absl::Status StoreHost::Make(uint64_t cluster_id) {
  Process& process = *running_;
  nokv::Options engine = options_.engine;
  engine.directory = "/store";
  engine.groups = engine.repair_damage = true;
  engine.durability = Durability::kProcess;
  engine.environment = {
      .files = &process.files, .clock = &process.clock, .executor = &process.disk_executor};
  ASSIGN_OR_RETURN(process.db, DB::Open(engine));

  store::StoreOptions options = options_.store;
  options.cluster_id = cluster_id;
  options.store_id = id_;
  options.address = address();
  options.location = {.zone = fmt::format("zone-{}", number_ % kZones), .host = address()};
  const store::Dependencies dependencies{
      .db = *process.db,
      .loop = process.executor,
      .clock = process.clock,
      .random = process.random,
      .pd = process.pd,
      .background = &process.readers,
      .readers = options_.has_readers ? &process.readers : nullptr,
      .workers = &process.workers,
      .sender = options_.store.loop_reads_max == SIZE_MAX ? nullptr : &process.workers,
      .files = &process.files,
      .temporary_directory = "/store/backlogs",
      .send = [this](
                  StoreId to,
                  std::vector<transport::Envelope> envelopes) { Send(to, std::move(envelopes)); },
      .ask_for_copy =
          [this, &process](StoreId to, raft::v1::CopyRequest request, store::CopyReply done) {
            World& world = machine_.world();
            if (world.on_copy) world.on_copy(id_, to);
            process.copies.Ask(world.addresses.at(to), std::move(request), std::move(done));
          },
      .settle_lock =
          [&process](const kv::v1::Command& command, store::Done done) {
            process.old_locks->Settle(command.settle_lock(), std::move(done));
          },
      .disk = [this] { return space_; },
      .process_faults = [this] { return process_faults_; },
      .probe = [&process](pd::v1::ProbeReport& report) { process.prober->Fill(report); },
      .on_accepted = [&process] { process.transport->ForgetEndedRivals(); },
      .on_failure = [this](const absl::Status& why) { EndAfter("fails", why); }};
  ASSIGN_OR_RETURN(process.store, store::Store::Open(options, dependencies));
  for (const Region& region : options_.regions) {
    if (region.PeerOn(id_) != nullptr) RETURN_IF_ERROR(process.store->Bootstrap(region));
  }
  ASSIGN_OR_RETURN(
      process.transport,
      transport::Transport::Create(
          {.cluster = cluster_id, .store = id_, .incarnation = process.store->ident().incarnation},
          {},
          {.network = *process.view,
           .resolver = process.addresses,
           .executor = process.executor,
           .clock = process.clock,
           .inbox = *process.store,
           .random = process.random}));
  process.old_locks =
      std::make_unique<OldLocks>(machine_.world(), machine_.host(), process, *process.store);
  if (options_.resolves_old_locks) process.old_locks->StartSearch();
  process.prober.emplace(process.store->ident(), process.clock,
                         std::bind_front(&client::KvNetwork::Call, &process.kv, address()));
  process.store->Start();
  return absl::OkStatus();
}

void StoreHost::Stop(Death death) {
  machine_.world().services.stores.erase(address());
  machine_.world().services.copies.erase(address());
  machine_.BeginDeath(*running_, death);
  running_.reset();
  machine_.EndDeath(death);
}

void StoreHost::CopyDisk() { copy_ = DiskCopy{.disk = machine_.CopyDisk()}; }

std::unique_ptr<StoreHost> StoreHost::NewTwin(uint64_t number, Standing standing) {
  StoreHostOptions options = options_;
  options.id = id_;
  options.on_refusal = [](uint64_t) {};
  auto twin = std::make_unique<StoreHost>(machine_.world(), number, options);
  // A twin with a lineage that the original may still lose could rightly take its place.
  twin->machine_.ReplaceDisk(machine_.CopyDisk(
      standing == Standing::kTwin ? vfs::PowerCutMode::kKeepNothing : vfs::PowerCutMode::kRandom));
  twin->standing_ = standing;
  return twin;
}

bool StoreHost::has_outdated_copy() const {
  return copy_.has_value() && copy_->lineage_max != 0 && known_lineage_ > copy_->lineage_max;
}

void StoreHost::RestoreDisk() {
  standing_ = Standing::kOutdated;
  machine_.ReplaceDisk(std::move(copy_->disk));
  copy_.reset();
}

void StoreHost::LoseDisk() {
  machine_.ReplaceDisk(std::make_unique<vfs::MemFileSystem>());
  copy_.reset();
  standing_ = Standing::kOutdated;
}

void StoreHost::Renew(uint64_t id) {
  LoseDisk();
  id_ = id;
  standing_ = Standing::kMember;
  known_lineage_ = 0;
  machine_.world().addresses[id] = address();
}

// The lineage in the copy may be one above the reported one: it is written before it is reported.
void StoreHost::NoteReport(uint64_t lineage) {
  if (copy_.has_value() && copy_->lineage_max == 0) copy_->lineage_max = lineage + 1;
}

void StoreHost::NoteReply(uint64_t lineage, const pd::v1::StoreHeartbeatResponse& reply) {
  if (reply.has_refusal()) return;
  machine_.world().addresses[id_] = address();
  machine_.world().oracle.SawDeleteLimit(reply.gc_delete_ts());
  if (standing_ == Standing::kOutdated) {
    machine_.world().oracle.Violate(
        fmt::format("PD admits store {}, although its disk lacks promises", id_));
  }
  // Before this version, PD forgets the lineage when it restarts.
  if (reply.cluster_version() >= kStoreRecord2Version) {
    known_lineage_ = std::max(known_lineage_, lineage);
  }
  const bool changes_region =
      std::any_of(reply.orders().begin(), reply.orders().end(), [](const pd::v1::Order& order) {
        return order.has_change_peers() || order.has_split() || order.has_merge();
      });
  if (changes_region && machine_.world().on_order) machine_.world().on_order(id_);
}

void StoreHost::Meet(Doom doom) {
  vfs::FaultFileSystem& files = running_->files;
  files.CrashAt({.mutation = files.mutation_count() + doom.change,
                 .short_bytes = machine_.world().queue.random().Uniform(8192),
                 .then = [this, then = std::move(doom.then)] {
                   // The process itself is running now, so end it in an event of its own.
                   machine_.world().queue.After(kWorld, absl::ZeroDuration(), then);
                 }});
}

void StoreHost::Spare() {
  if (!is_up()) return;
  running_->files.ClearFaults();
  ChargeReads();
}

// Pauses the process after an event that has read tables on its main thread.
void StoreHost::ChargeReads() {
  running_->files.SetHook([this, &process = *running_](const vfs::Operation& operation) {
    const bool is_free = process.disk_executor.is_running() || process.readers.is_running() ||
                         process.is_inspected || !operation.path.ends_with(".sst");
    if (operation.kind != vfs::OperationKind::kRead || is_free) return vfs::FaultAction::Pass();
    World& world = machine_.world();
    const uint64_t now = world.queue.now_nanos();
    process.reads_until_nanos =
        std::max(process.reads_until_nanos, now) +
        static_cast<uint64_t>(absl::ToInt64Nanoseconds(world.table_read_time));
    world.queue.Pause(machine_.host(), absl::Nanoseconds(process.reads_until_nanos - now));
    return vfs::FaultAction::Pass();
  });
}

void StoreHost::JumpClock(int64_t millis) {
  machine_.JumpClock(millis);
  if (is_up()) running_->clock.JumpWall(millis);
}

void StoreHost::JumpMonotonicClock(uint64_t millis) {
  if (is_up() && !options_.store.lease_reads) running_->clock.JumpMonotonic(millis);
}

void StoreHost::PauseMachine(absl::Duration duration) {
  if (options_.store.lease_reads) return machine_.world().queue.Pause(machine_.host(), duration);
  if (is_up()) running_->clock.PauseMachine(machine_.host(), duration);
}

void StoreHost::SetClockRate(int64_t rate_ppm) {
  if (is_up()) running_->clock.set_rate_ppm(rate_ppm);
}

void StoreHost::SetDiskSlowness(absl::Duration slowness) {
  if (running_ != nullptr) running_->disk_executor.SetSlowness(slowness);
}

void StoreHost::StallDisk(absl::Duration duration) {
  if (!is_up()) return;
  running_->disk_executor.Stall(duration);
  running_->readers.Stall(duration);
}

void StoreHost::Send(StoreId to, std::vector<transport::Envelope> envelopes) {
  if (running_->transport == nullptr || running_->files.dead()) return;
  if (standing_ == Standing::kOutdated || standing_ == Standing::kTwin) {
    machine_.world().oracle.Violate(
        fmt::format("store {} takes part in Raft, although its disk lacks promises", id_));
  }
  for (const transport::Envelope& envelope : envelopes) {
    if (envelope.signal != transport::Signal::kNone) continue;
    ShowOracle(envelope.region, envelope.message);
    const bool is_transfer = envelope.message.type == raft::MessageType::kTimeoutNow;
    if (is_transfer && machine_.world().on_transfer) machine_.world().on_transfer(id_, to);
  }
  running_->transport->Send(to, std::move(envelopes));
}

void StoreHost::ShowOracle(RegionId region, const raft::Message& message) {
  Oracle& oracle = machine_.world().oracle;
  switch (message.type) {
    case raft::MessageType::kAppend:
    case raft::MessageType::kHeartbeat:
      oracle.SawLeader(region, message.term, message.from, id_);
      return oracle.SawCommit(region, message.term, message.commit);
    case raft::MessageType::kVote:
      return oracle.SawVote(region, message.term, message.from, message.from);
    case raft::MessageType::kVoteReply:
      if (!message.reject) oracle.SawVote(region, message.term, message.from, message.to);
      return;
    case raft::MessageType::kAppendReply:
      if (message.reject) return;
      return oracle.SawAcknowledgement(region, message.term, message.from, message.log_index);
    default:
      return;
  }
}

void StoreHost::Tick() {
  machine_.world().queue.After(machine_.host(), kStoreTick, [this] { Tick(); });
  running_->store->Tick();
  if (++running_->ticks % kTransportTicks == 0) running_->transport->Tick();
  if (running_->ticks % kTransportTicks == 0) running_->prober->Tick();
}

void StoreHost::HandOver() {
  if (is_up()) running_->store->HandOver([](size_t) {});
}

void StoreHost::Inspect(std::function<void(const store::Report&)> done) {
  if (running_->store == nullptr) return;  // Its start has failed, and it is about to end.
  running_->store->Inspect([this, done = std::move(done)](const store::Report& report) {
    if (running_->files.dead()) return;
    running_->is_inspected = true;
    stray_rows_ = ReadRows(/*region=*/{}).count;
    for (const store::PeerStatus& peer : report.peers) {
      if (running_->files.dead()) return;
      const Rows rows = ReadRows(peer.region);
      stray_rows_ -= rows.count;
      if (standing_ != Standing::kOutdated && standing_ != Standing::kDoubtful) {
        machine_.world().oracle.SawLog(peer.region.id, peer.peer, peer.last);
      }
      if (peer.is_asleep && rows.locks > 0) {
        machine_.world().oracle.Violate(
            fmt::format("region {} sleeps with locks on store {}", peer.region.id, id_));
      }
      if (peer.is_frozen || rows.is_damaged) continue;
      machine_.world().oracle.SawReplica(peer.region.id, peer.applied, rows.hash, id_);
    }
    running_->is_inspected = false;
    done(report);
  });
}

void StoreHost::WithDatabase(const std::function<void(DB&)>& use) {
  if (!is_up() || running_->store == nullptr || running_->files.dead()) return;
  running_->is_inspected = true;
  use(*running_->db);
  running_->is_inspected = false;
}

bool StoreHost::ChangeValue(const Region& region) {
  DB& db = *running_->db;
  const ColumnFamilyHandle family = *db.FindColumnFamily("write");
  const std::unique_ptr<Iterator> records = db.NewIterator(
      {.column_family = family,
       .lower_bound = region.start_key.empty() ? "" : mvcc::KeyPrefix(region.start_key),
       .upper_bound = region.end_key.empty() ? "" : mvcc::KeyPrefix(region.end_key)});
  running_->is_inspected = true;
  records->SeekToFirst();
  const bool has_value = records->Valid();
  if (has_value) {
    std::string value(records->value());
    value.back() = static_cast<char>(value.back() ^ 1);
    WriteBatch batch;
    batch.Set(records->key(), value, family);
    if (const absl::Status status = db.Write(batch); !status.ok()) Violate("is full", status);
  }
  running_->is_inspected = false;
  return has_value;
}

// A region without bounds has all keys.
StoreHost::Rows StoreHost::ReadRows(const Region& region) {
  Rows rows;
  for (const auto& [name, family] : running_->db->ListColumnFamilies()) {
    if (name != "default" && name != "lock" && name != "write") continue;
    const std::unique_ptr<Iterator> records = running_->db->NewIterator(
        {.column_family = family,
         .lower_bound = region.start_key.empty() ? "" : mvcc::KeyPrefix(region.start_key),
         .upper_bound = region.end_key.empty() ? "" : mvcc::KeyPrefix(region.end_key)});
    for (records->SeekToFirst(); records->Valid(); records->Next()) {
      ++rows.count;
      if (name == "lock") ++rows.locks;
      rows.hash = Mix(Mix(rows.hash, records->key()), records->value());
    }
    rows.is_damaged |= absl::IsDataLoss(records->status()) && damaged_id_ == id_;
    if (rows.is_damaged) break;
    if (!records->status().ok()) Violate("cannot read what it applied", records->status());
  }
  return rows;
}

}  // namespace nokv::simulation
