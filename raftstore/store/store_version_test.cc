// Tests how a store learns the cluster version and remembers it.
#include "raftstore/store/storage/records.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::store_version_test {
namespace {

uint32_t VersionOf(TestCluster& cluster, StoreId id) {
  return cluster.ReportOf(id).cluster_version;
}

}  // namespace

TEST_CASE("a store takes the version from PD, and starts with it without PD",
          "[store][version][crash]") {
  TestCluster cluster;
  FakePd& pd = cluster.pd(1);
  REQUIRE(VersionOf(cluster, 1) == kClusterVersionMax);
  REQUIRE(pd.store_heartbeats.back().cluster_version_max() == kClusterVersionMax);

  pd.store_reply.set_cluster_version(0);  // PD runs an older program.
  cluster.Pass(absl::Seconds(3));
  REQUIRE(VersionOf(cluster, 1) == kClusterVersionMax);

  cluster.Kill(1, true);
  cluster.node(1).is_driver_away = true;
  cluster.Open(1);
  REQUIRE(VersionOf(cluster, 1) == kClusterVersionMax);
}

TEST_CASE("records get an author only when all stores can read it", "[store][version][author]") {
  const bool has_authors = GENERATE(false, true);
  const int kind = GENERATE(0, 1, 2);  // A lock, a commit in one phase, a blind write.
  TestCluster cluster({TestCluster::Region(1, "", "")}, {},
                      kAuthorsVersion - (has_authors ? 0 : 1));
  const StoreId leader = cluster.Leader();
  const auto run = [&](const kv::v1::Command& command) {
    const ReplyPtr reply = cluster.Submit(leader, command);
    cluster.Settle();
    return reply->result();
  };
  kv::v1::Command write = cluster.PutCommand(leader, "a", "v", cluster.GetTimestamp());
  kv::v1::PrewriteRequest& prewrite = *write.mutable_prewrite();
  prewrite.set_primary_key("a");
  prewrite.set_mutations_hash(7);
  prewrite.set_is_one_phase(kind > 0);
  prewrite.set_is_blind(kind == 2);
  for (const uint64_t author : {5U, 5U, 0U, 6U}) {
    prewrite.mutable_context()->set_author(author);
    REQUIRE(run(write).prewrite().has_done() == (author != 6 || !has_authors || kind == 2));
  }

  kv::v1::Command question;
  kv::v1::CheckTxnStatusRequest& status = *question.mutable_check_txn_status();
  *status.mutable_context() = cluster.ContextFor(leader);
  status.set_primary_key("a");
  status.set_start_ts(prewrite.start_ts());
  for (const uint64_t hash : {7U, 8U}) {
    status.set_mutations_hash(hash);
    status.set_required_author(6);
    REQUIRE(run(question).has_denied() == has_authors);
    status.set_required_author(5);
    REQUIRE(run(question).has_denied() == (has_authors && kind == 2));
  }
}

TEST_CASE("a store uses a new version only when it is durable", "[store][version]") {
  TestCluster cluster;
  // Restore the directory of store 1 from before the rise of the cluster version.
  cluster.Stop(1);
  cluster.node(1).disk = std::make_shared<vfs::MemFileSystem>();
  cluster.node(1).is_driver_away = true;
  cluster.Open(1);
  FakePd& pd = cluster.pd(1);
  pd.store_reply.set_cluster_version(kClusterVersionMin);
  pd.is_away = false;
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.ReportOf(1).is_admitted);
  REQUIRE(VersionOf(cluster, 1) == kClusterVersionMin);

  cluster.Freeze(1);
  pd.store_reply.set_cluster_version(kClusterVersionMax);
  cluster.Pass(absl::Seconds(3));
  REQUIRE(VersionOf(cluster, 1) == kClusterVersionMin);
  cluster.Thaw(1);
  cluster.Settle();
  REQUIRE(VersionOf(cluster, 1) == kClusterVersionMax);
}

TEST_CASE("a store whose program is too old for the cluster's version ends, and says what to do",
          "[store][version]") {
  TestCluster cluster;
  SECTION("PD tells it") {
    cluster.pd(1).store_reply.set_cluster_version(kClusterVersionMax + 1);
    cluster.Pass(absl::Seconds(2));
    REQUIRE_THAT(std::string(cluster.node(1).failure.message()), Catch::Contains("start store 1"));
  }
  SECTION("its directory tells it") {
    DB& db = *cluster.node(1).db;
    Ident ident = *ReadIdent(db).value();
    ident.cluster_version = kClusterVersionMax + 1;
    WriteBatch batch;
    batch.Set(IdentKey(), Encode(ident), *db.FindColumnFamily("meta"));
    REQUIRE(db.Write(batch).ok());
    const absl::Status refused = CheckOwner(db, 0, 0);
    REQUIRE(absl::IsFailedPrecondition(refused));
    REQUIRE_THAT(std::string(refused.message()), Catch::Contains("supports versions up to"));
    REQUIRE(cluster.TryOpen(1, {}).status() == refused);
  }
}

}  // namespace nokv::store::store_version_test
