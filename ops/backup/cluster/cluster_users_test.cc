#include "ops/backup/cluster/cluster_users.h"

#include "ops/backup/cluster/cluster_snapshot.h"
#include "ops/backup/cluster/test_cluster.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::backup::users_test {
namespace {

users::UserSet SavedUsers(bool is_checking) {
  const users::Change all{.users = {{.name = "alice", .grants = {{"a", true, true}}},
                                    {.name = "root", .is_administrator = true}},
                          .is_checking = is_checking};
  return users::UserSet().With(all, 1).value();
}

TestRows WithUserRows(TestRows rows, const users::UserSet& all) {
  for (const users::UserRow& row : users::RowsOf(all)) rows[row.key] = {*row.value, 0};
  return rows;
}

absl::StatusOr<RestoredUsers> Restore(TestCluster& cluster, RowSource& source) {
  const RestoreOptions options{.id = cluster.world.NextTimestamp(), .source = "source"};
  ASSIGN_OR_RETURN(const auto restore,
                   ClusterRestore::Begin(cluster.Access(options.id), options, NoProgress()));
  RETURN_IF_ERROR(restore->Copy(source, NoProgress()));
  RETURN_IF_ERROR(restore->Finish(NoProgress()));
  return restore->restored_users();
}

TEST_CASE("a snapshot has PD's users among its rows, in order", "[backup][users]") {
  TestCluster cluster;
  TestRows rows = {{"key", {"value", 0}}};
  if (GENERATE(false, true)) rows["\xffz"] = {"after the users", 0};
  cluster.Put(rows);
  cluster.Put({{"\xffustray", {"no user of PD", 0}}});
  cluster.pd.all_users = SavedUsers(true);
  const auto snapshot = ClusterSnapshot::Take(cluster.Access()).value();
  std::vector<std::string> expected;
  for (const auto& [key, value] : WithUserRows(rows, cluster.pd.all_users)) expected.push_back(key);
  cluster.pd.all_users = {};

  const std::string boundary = GENERATE("key", "\xffu", "\xffub", "\xffuroot", "\xffv");
  const size_t rows_max = GENERATE(2U, 100U);
  std::vector<std::string> keys;
  const auto visit = [&](const Row& row) -> absl::StatusOr<bool> {
    keys.emplace_back(row.key);
    return keys.size() < rows_max;
  };
  REQUIRE_OK(snapshot->Scan({.end = boundary}, visit));
  if (keys.size() < rows_max) REQUIRE_OK(snapshot->Scan({.start = boundary}, visit));
  if (expected.size() > rows_max) expected.resize(rows_max);
  CHECK(keys == expected);
}

TEST_CASE("a backup and a restore refuse other callers than administrators", "[backup][users]") {
  TestCluster cluster;
  cluster.pd.all_users = SavedUsers(true);
  cluster.pd.caller = "alice";
  CHECK(Says(ClusterSnapshot::Take(cluster.Access()).status(), "a backup needs an administrator"));
  CHECK(cluster.pd.hold_calls == 0);
  CHECK(Says(ClusterRestore::Check(cluster.Access(), {}), "needs an administrator"));
}

TEST_CASE("a backup tells a revoked permission from that of a file", "[backup][users]") {
  TestCluster cluster;
  cluster.Put({{"key", {"value", 0}}});
  cluster.pd.all_users = SavedUsers(true);
  const auto snapshot = ClusterSnapshot::Take(cluster.Access()).value();
  const auto deny = [](const Row&) -> absl::StatusOr<bool> { return PermissionDeniedError("no"); };
  CHECK(snapshot->Scan({}, deny) == PermissionDeniedError("no"));
  cluster.pd.caller = "alice";
  CHECK(Says(snapshot->Scan({}, deny), "a backup needs an administrator"));
}

TEST_CASE("a restore gives users to PD, and keeps those that it has", "[backup][users]") {
  const bool source_checks = GENERATE(false, true);
  const bool target_checks = GENERATE(false, true);
  TestCluster cluster;
  const users::User root{.name = "root", .is_administrator = true, .redis_rules = "+@all"};
  cluster.pd.all_users =
      users::UserSet().With({.users = {root}, .is_checking = target_checks}, 1).value();
  cluster.pd.lost_changes = GENERATE(0, 2);
  const TestRows data = NumberedRows(10, 10);
  TestSource source(WithUserRows(data, SavedUsers(source_checks)), 3);

  const RestoredUsers restored = Restore(cluster, source).value();
  CHECK(cluster.Has(data));
  CHECK(restored.restored == 1);
  CHECK(restored.kept_names == std::vector<std::string>{"root"});
  CHECK(restored.is_checking == (source_checks || target_checks));
  CHECK(cluster.pd.all_users.is_checking() == restored.is_checking);
  CHECK(cluster.pd.all_users.Find("root")->user == root);
  CHECK(cluster.pd.all_users.Find("alice")->user == SavedUsers(false).Find("alice")->user);
}

TEST_CASE("a restore tells why checking stays off", "[backup][users]") {
  TestCluster cluster;
  cluster.pd.requires_tls = false;
  TestSource source(WithUserRows({}, SavedUsers(true)), 3);
  const RestoredUsers restored = Restore(cluster, source).value();
  CHECK(restored.restored == 2);
  CHECK_FALSE(restored.is_checking);
  CHECK(restored.why_not_checking == "no TLS");
}

TEST_CASE("a restore that locks its caller out stays closed, and continues", "[backup][users]") {
  TestCluster cluster;
  cluster.pd.caller = "";
  const TestRows data = NumberedRows(10, 10);
  TestSource source(WithUserRows(data, SavedUsers(true)), 3);
  CHECK(Says(Restore(cluster, source).status(), "such as \"root\""));
  CHECK(cluster.pd.restore.has_value());
  CHECK(cluster.rows_sent == 0);
  cluster.pd.caller = "root";
  CHECK(Restore(cluster, source).value().restored == 2);
  CHECK(cluster.Has(data));
}

}  // namespace
}  // namespace nokv::backup::users_test
