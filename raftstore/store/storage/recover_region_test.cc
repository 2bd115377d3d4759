// Tests that the third of three stores continues alone after the other two were lost permanently.
#include "raftstore/store/storage/recover_region.h"

#include "lib/region/region_proto.h"
#include "raftstore/log_store/log_store.h"
#include "raftstore/store/recovery_call.h"
#include "raftstore/store/storage/records.h"
#include "raftstore/store/test_cluster.h"
#include "raftstore/store/test_merge_cluster.h"

namespace nokv::store::recover_region_test {
namespace {

constexpr int kKeys = 50;
constexpr StoreId kNew = 4;
constexpr uint64_t kNewPeer = 50;

// The open database of a stopped store.
class Offline {
 public:
  Offline(TestCluster& cluster, StoreId id) : node_(cluster.node(id)) {
    nokv::Options options;
    options.directory = "/store";
    options.durability = Durability::kProcess;
    options.create_if_missing = false;
    options.background_work = false;
    options.reserve_bytes = 0;
    options.memory_bytes = 4 << 20;
    options.environment = {node_.disk.get(), &cluster.clock(), &node_.executor};
    auto db = DB::Open(options);
    INFO(db.status().ToString());
    REQUIRE(db.ok());
    db_ = *std::move(db);
  }

  Offline(const Offline&) = delete;
  Offline& operator=(const Offline&) = delete;

  ~Offline() {
    db_.reset();
    node_.executor.Clear();
  }

  DB& operator*() const { return *db_; }

  DB* operator->() const { return db_.get(); }

  // The only region.
  Survivor Find() const {
    const std::vector<Survivor> found = ListSurvivors(*db_).value();
    REQUIRE(found.size() == 1);
    return found[0];
  }

 private:
  TestCluster::Node& node_;
  std::unique_ptr<DB> db_;
};

// Requests a recovery, and accepts it as PD does for replicas that are not outdated.
absl::Status RecoverAtOnce(DB& db, const std::set<RegionId>& regions) {
  RETURN_IF_ERROR(RequestRecovery(db, regions));
  ASSIGN_OR_RETURN(const auto request, PendingRecoveryCall(db));
  if (!request.has_value()) return absl::OkStatus();
  pd::v1::RecoverRegionsResponse answer;
  for (const pd::v1::SurvivingReplica& replica : request->replicas()) {
    const RegionMeta region{FromProto(replica.region())};
    *answer.add_recovered() =
        ToProto(WithOnlyVoter(region, region.PeerOn(request->store_id())->id, 0));
  }
  return TakeRecoveryAnswer(db, answer);
}

Region Heir(RegionId id, const std::string& start, const std::string& end, StoreId store) {
  return {id, start, end, {.version = 1'005, .conf_version = 2'000}, {{id * 10 + store, store}}};
}

// Three stopped stores with a region of 50 keys.
struct Lost : TestCluster {
  explicit Lost(uint32_t cluster_version = kClusterVersionMax)
      : TestCluster({Region(1, "", "")}, {}, cluster_version) {
    for (int i = 0; i < kKeys; ++i) MustPut(fmt::format("k{}", i), std::string(1000, 'v'));
    Pass(absl::Seconds(1));  // The followers apply everything.
    for (const StoreId id : {1, 2, 3}) Stop(id);
  }

  void Recover(StoreId id) {
    const Offline db(*this, id);
    REQUIRE(RecoverAtOnce(*db, {1}).ok());
  }

  nokv::Region RegionNow() { return StatusOf(Leader(), 1)->region; }

  // Repeats the order to the leader until the region changes, as PD does.
  void Carry(meta::v1::PeerRole role) {
    const nokv::Region before = RegionNow();
    for (int i = 0; i < 20 && RegionNow().epoch == before.epoch; ++i) {
      const StoreId leader = Leader();
      pd::v1::Order& order = *pd(leader).store_reply.add_orders();
      order.set_region_id(1);
      *order.mutable_epoch() = ToProto(before.epoch);
      meta::v1::Peer& added = *order.mutable_change_peers()->add_add();
      added.set_id(kNewPeer);
      added.set_store_id(kNew);
      added.set_role(role);
      Pass(absl::Milliseconds(1100));
      pd(leader).store_reply.clear_orders();
    }
    SetEpoch(RegionNow().epoch.conf_version, kNew, kNewPeer);
  }

  void RequireAllKeys() {
    for (int i = 0; i < kKeys; ++i) REQUIRE(MustGet(fmt::format("k{}", i)).has_value());
  }
};

}  // namespace

TEST_CASE("the last store of a region goes on alone, and then gets company", "[store][recover]") {
  Lost cluster;
  const StoreId survivor = GENERATE(1, 2, 3);
  cluster.Recover(survivor);
  cluster.Open(survivor);  // With the original topology.
  cluster.SetEpoch(2'000, survivor, 10 + survivor);
  cluster.RequireAllKeys();
  cluster.MustPut("new", "value");
  REQUIRE(cluster.RegionNow().peers.size() == 1);

  cluster.OpenEmpty(kNew);
  cluster.Carry(meta::v1::PEER_ROLE_LEARNER);
  REQUIRE(cluster.RegionNow().FindPeer(kNewPeer)->role == PeerRole::kLearner);
  cluster.Carry(meta::v1::PEER_ROLE_VOTER);
  REQUIRE(cluster.RegionNow().FindPeer(kNewPeer)->role == PeerRole::kVoter);
  cluster.MustPut("newer", "value");
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.DataOf(kNew) == cluster.DataOf(survivor));
  cluster.RequireAllKeys();
}

TEST_CASE("the other survivors don't disturb, and delete their replicas", "[store][recover]") {
  Lost cluster;
  cluster.Recover(1);
  cluster.Open(1);
  cluster.SetEpoch(2'000, 1, 11);
  REQUIRE(cluster.Leader() == 1);
  const uint64_t term = cluster.StatusOf(1, 1)->term;
  cluster.Open(2);
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.StatusOf(1, 1)->term == term);
  REQUIRE_FALSE(cluster.StatusOf(2, 1)->is_leader);

  *cluster.pd(2).known_regions.add_routes()->mutable_region() = ToProto(cluster.RegionNow());
  cluster.Pass(absl::Seconds(10));
  REQUIRE(cluster.DataOf(2).empty());
  REQUIRE(cluster.ReportOf(2).peers.empty());
  cluster.RequireAllKeys();
}

TEST_CASE("a region that was recovered on two stores by mistake is deleted on neither",
          "[store][recover]") {
  Lost cluster;
  cluster.Recover(1);
  cluster.Open(1);
  cluster.SetEpoch(2'000, 1, 11);
  cluster.OpenEmpty(kNew);
  cluster.Carry(meta::v1::PEER_ROLE_LEARNER);
  const nokv::Region known = cluster.RegionNow();

  cluster.Recover(2);
  cluster.Open(2);
  *cluster.pd(2).newer_regions.add_current_regions() = ToProto(known);
  *cluster.pd(2).known_regions.add_routes()->mutable_region() = ToProto(known);
  cluster.Pass(absl::Seconds(10));
  REQUIRE_FALSE(cluster.DataOf(2).empty());
  REQUIRE(cluster.ReportOf(2).peers.size() == 1);
  REQUIRE(cluster.node(2).alarms.size() == 1);
  REQUIRE_THAT(cluster.node(2).alarms[0], Catch::Contains("region 1 on store 2 serves nothing"));
}

TEST_CASE("the leader of a replaced group deletes its replica as soon as PD answers",
          "[store][recover]") {
  Lost cluster;
  cluster.Recover(1);
  cluster.Open(1);
  cluster.SetEpoch(2'000, 1, 11);
  REQUIRE(cluster.Leader() == 1);
  for (const StoreId id : {2, 3}) {  // Together they have a majority of the old group.
    cluster.Open(id);
    *cluster.pd(id).newer_regions.add_current_regions() = ToProto(cluster.RegionNow());
  }
  cluster.Pass(absl::Seconds(8));
  REQUIRE(cluster.ReportOf(2).peers.size() + cluster.ReportOf(3).peers.size() == 1);
  cluster.RequireAllKeys();
}

TEST_CASE("entries that were not applied are kept, but bring no lost peer back",
          "[store][recover]") {
  Lost cluster;
  {
    const Offline db(cluster, 1);
    const auto logs = log_store::LogStore::Open(db->groups(), nullptr).value();
    const log_store::RegionLog& log = *logs->Find(1);
    const raft::ConfigChange change{.steps = {{raft::ConfigChange::Op::kAddLearner, kNewPeer}},
                                    .context = EncodeNewPeers({{kNewPeer, 2}})};
    raft::Ready ready;
    ready.entries.push_back({log.last_index() + 1, log.hard_state().term,
                             raft::EntryKind::kConfigChange, raft::Payload(Encode(change))});
    const log_store::RegionReady round{.region = 1, .ready = &ready};
    REQUIRE(logs->Write(std::span(&round, 1)).ok());
    REQUIRE(db.Find().last > db.Find().applied);
    REQUIRE(db.Find().highest_peer == kNewPeer);
  }
  cluster.Recover(1);
  const raft::Index last = Offline(cluster, 1).Find().last;
  cluster.Open(1);
  cluster.SetEpoch(2'000, 1, 11);
  cluster.RequireAllKeys();
  REQUIRE(cluster.StatusOf(1, 1)->applied > last);
  REQUIRE(cluster.RegionNow().peers.size() == 1);
}

TEST_CASE("a store stays closed and unchanged until PD accepts its recovery", "[store][recover]") {
  Lost cluster;
  {
    const Offline db(cluster, 1);
    const RegionMeta region = db.Find().region;
    const uint64_t lineage = RecoveryCallFor(*db, {1})->incarnation();
    REQUIRE(RequestRecovery(*db, {1}).ok());
    REQUIRE_FALSE(CheckNoRecovery(*db).ok());
    pd::v1::RecoverRegionsResponse answer;
    answer.set_refusal("it is alive");
    REQUIRE(TakeRecoveryAnswer(*db, answer).ok());
    REQUIRE_FALSE(PendingRecoveryCall(*db).value().has_value());
    REQUIRE_THAT(std::string(CheckNoRecovery(*db).message()), Catch::Contains("it is alive"));
    REQUIRE(db.Find().region == region);
    REQUIRE(RecoveryCallFor(*db, {1})->incarnation() == lineage);
    REQUIRE(CancelRecovery(*db).value());
  }
  for (const StoreId id : {1, 2}) cluster.Open(id);
  cluster.RequireAllKeys();
}

TEST_CASE("a request that PD may have seen survives a power cut", "[store][recover]") {
  Lost cluster;
  {
    const Offline db(cluster, 1);
    WriteBatch batch;
    batch.Set(RecoveryKey(), Encode(RecoveryRecord{.regions = {1}}),
              db->FindColumnFamily("meta").value());
    REQUIRE(db->Write(batch).ok());  // As after a kill before the sync.
    REQUIRE(PendingRecoveryCall(*db).value().has_value());
    Random random(1);
    cluster.node(1).disk->PowerCut(random, vfs::PowerCutMode::kKeepNothing);
  }
  const Offline db(cluster, 1);
  CHECK(PendingRecoveryCall(*db).value().has_value());
}

TEST_CASE("new regions get the rows of an outdated replica, and the writes in its log",
          "[store][recover]") {
  MergeCluster cluster;
  const StoreId last = cluster.away;
  const raft::Index applied = cluster.StatusOf(last, 1)->applied;
  cluster.Lose([last, applied](StoreId, StoreId, const raft::Message& message) {
    return message.to == 10 + last && message.commit > applied;
  });
  const std::string large(20'000, 'n');
  cluster.MustPut("k", large);
  for (const StoreId id : {1, 2, 3}) cluster.Stop(id);
  {
    const Offline db(cluster, last);
    const Survivor survivor = ListSurvivors(*db).value().front();
    REQUIRE(survivor.last > survivor.applied);
    REQUIRE(
        FormNewGroups(*db, {.recovered = {Heir(7, "", "c", last), Heir(8, "c", "m", last)}}).ok());
  }
  cluster.OpenWithout(last);
  REQUIRE(cluster.GetIn(8, "k").found().value() == large);
  REQUIRE(cluster.ReportOf(last).peers.size() == 3);
}

TEST_CASE("regions that were ready to merge are recovered together", "[store][recover]") {
  MergeCluster cluster;
  cluster.MissAbsorb();
  const StoreId last = cluster.away;
  for (const StoreId id : {1, 2, 3}) cluster.Stop(id);
  {
    const Offline db(cluster, last);
    REQUIRE(absl::IsFailedPrecondition(RequestRecovery(*db, {1})));
    REQUIRE(absl::IsFailedPrecondition(RequestRecovery(*db, {2})));
    REQUIRE(RequestRecovery(*db, {1, 2}).ok());
    REQUIRE(PendingRecoveryCall(*db).value()->replicas(1).is_changing());
    REQUIRE(
        FormNewGroups(*db, {.recovered = {Heir(7, "", "m", last), Heir(8, "m", "", last)}}).ok());
  }
  cluster.Rejoin(last);
  cluster.Open(last);
  REQUIRE(cluster.GetIn(8, "x").found().value() == "old");
}

TEST_CASE("a sealed region that is recovered without its merge resumes", "[store][recover]") {
  MergeCluster cluster;
  // This store's replica of region 1 never learns of the merge.
  cluster.Lose([&cluster](StoreId, StoreId, const raft::Message& message) {
    return message.to == 10 + cluster.away && message.type == raft::MessageType::kAppend;
  });
  cluster.OrderMerge();
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.StatusOf(cluster.away, 2)->region.is_sealed());
  for (const StoreId id : {1, 2, 3}) cluster.Stop(id);
  {
    const Offline db(cluster, cluster.away);
    REQUIRE(RecoverAtOnce(*db, {2}).ok());
  }
  cluster.Open(cluster.away);
  cluster.Pass(absl::Seconds(4));
  REQUIRE(cluster.GetIn(2, "x").found().value() == "old");
}

TEST_CASE("a recovered region that has missed a cancelled merge reaches PD's version",
          "[store][recover]") {
  Lost cluster;
  std::vector<Region> known = {TestCluster::Region(1, "", "")};
  known[0].epoch.version = 3;
  {
    const Offline db(cluster, 1);
    REQUIRE(RecoverAtOnce(*db, {1}).ok());
  }
  cluster.Open(1);
  *cluster.pd(1).newer_regions.add_current_regions() = ToProto(known[0]);
  cluster.Pass(absl::Seconds(4));
  REQUIRE(cluster.RegionNow().epoch.version == 3);
}

TEST_CASE("a recovered region survives a power cut, and recovering it again changes nothing",
          "[store][recover]") {
  Lost cluster;
  std::shared_ptr<vfs::MemFileSystem> left;
  {
    const Offline db(cluster, 1);
    REQUIRE(RecoverAtOnce(*db, {1}).ok());
    left = cluster.node(1).disk->Clone();
  }
  cluster.node(1).disk = left;
  left->PowerCut(cluster.random(), vfs::PowerCutMode::kKeepNothing);
  const Offline db(cluster, 1);
  const Survivor survivor = db.Find();
  REQUIRE(survivor.is_alone());
  REQUIRE(survivor.region.removed_peers == std::vector<RemovedPeer>{{12, 2}, {13, 3}});
  REQUIRE(RecoverAtOnce(*db, {1}).ok());
  REQUIRE(db.Find().region == survivor.region);
}

TEST_CASE("a replica whose copy is not complete is not recovered", "[store][recover]") {
  Lost cluster;
  const Offline db(cluster, 1);
  const ColumnFamilyHandle meta = db->FindColumnFamily("meta").value();
  const RegionMeta region = db.Find().region;
  WriteBatch batch;
  batch.Set(CopyKey(1), Encode(RegionCopy{.region = region, .index = 90, .term = 5}), meta);
  REQUIRE(db->Write(batch).ok());
  REQUIRE(db.Find().refusal.find("incomplete") != std::string::npos);
  REQUIRE(absl::IsFailedPrecondition(RecoverAtOnce(*db, {1})));
  REQUIRE(absl::IsNotFound(RecoverAtOnce(*db, {2})));
  REQUIRE(db.Find().region == region);
}

TEST_CASE("a region is not recovered while older programs may have to read it",
          "[store][recover]") {
  Lost cluster(kPeerChangesVersion - 1);
  const Offline db(cluster, 1);
  const RegionMeta region = db.Find().region;
  const absl::Status refused = RecoverAtOnce(*db, {1});
  REQUIRE(absl::IsFailedPrecondition(refused));
  REQUIRE_THAT(std::string(refused.message()), Catch::Contains("version 2. Start PD and all"));
  REQUIRE(db.Find().region == region);
}

TEST_CASE("a refused directory can be used again if all its regions are recovered",
          "[store][recover]") {
  TestCluster cluster({TestCluster::Region(1, "", "m"), TestCluster::Region(2, "m", "")});
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Seconds(1));
  for (const StoreId id : {1, 2, 3}) cluster.Stop(id);
  // A later state of the directory, which is now lost.
  cluster.node(1).known_directory.incarnation += 100;
  cluster.Open(1);
  REQUIRE_FALSE(cluster.node(1).failure.ok());
  cluster.Stop(1);
  cluster.node(1).failure = absl::OkStatus();
  {
    const Offline db(cluster, 1);
    REQUIRE(ListSurvivors(*db).value().front().is_in_refused_directory);
    REQUIRE_THAT(std::string(RecoverAtOnce(*db, {1}).message()), Catch::Contains("also region 2"));
    REQUIRE(RecoverAtOnce(*db, {1, 2}).ok());
  }
  cluster.Open(1);
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.node(1).failure.ok());
  cluster.SetEpoch(2'000, 1, 11);
  REQUIRE(cluster.MustGet("k") == "v");
}

TEST_CASE("replicas that can't be used don't keep a refused directory from being recovered",
          "[store][recover]") {
  TestCluster cluster({TestCluster::Region(1, "", "m"), TestCluster::Region(2, "m", "")});
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Seconds(1));
  for (const StoreId id : {1, 2, 3}) cluster.Stop(id);
  const bool is_complete = GENERATE(false, true);
  uint64_t starts = 0;
  {
    const Offline db(cluster, 1);
    const ColumnFamilyHandle meta = db->FindColumnFamily("meta").value();
    const RegionCopy copy{.region = ListSurvivors(*db).value().back().region,
                          .index = 90,
                          .term = 5,
                          .is_complete = is_complete};
    WriteBatch batch;
    batch.Set(CopyKey(2), Encode(copy), meta);
    batch.Set(RefusalKey(), EncodeRefusal("an old copy"), meta);
    REQUIRE(db->Write(batch).ok());
    starts = ReadIdent(*db).value()->incarnation;
    const absl::Status formed = RecoverAtOnce(*db, {1});
    if (is_complete) {  // Only this directory may have these rows.
      REQUIRE_THAT(std::string(formed.message()), Catch::Contains("region 2 was just being"));
      return;
    }
    REQUIRE(formed.ok());
  }
  cluster.OpenWithout(1);
  cluster.SetEpoch(2'000, 1, 11);
  REQUIRE(cluster.MustGet("k") == "v");
  REQUIRE(cluster.ReportOf(1).peers.size() == 1);
  // The other stores have seen later starts of this store, and drop messages of earlier ones.
  cluster.Stop(1);
  REQUIRE(ReadIdent(*Offline(cluster, 1)).value()->incarnation > starts + 1'000);
}

TEST_CASE("two survivors that are recovered by mistake have the same epoch", "[store][recover]") {
  Lost cluster;
  RegionMeta region = Offline(cluster, 1).Find().region;
  // The conf version of a recovered region is 2,000.
  for (const uint64_t conf_version : {1, 1'000, 2'000}) {
    region.epoch.conf_version = conf_version;
    RegionMeta newer = region;
    newer.epoch.conf_version += 7;
    const RegionMeta first = WithOnlyVoter(region, 11, 0);
    const RegionMeta second = WithOnlyVoter(newer, 12, 0);
    REQUIRE(first.epoch == second.epoch);
    REQUIRE(first.epoch.conf_version > newer.epoch.conf_version + 1'000);
    REQUIRE(first.peers != second.peers);
  }
}

}  // namespace nokv::store::recover_region_test
