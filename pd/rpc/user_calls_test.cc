// Tests what users get from PD. tests/integration/security/pd_users_test.py does so with TLS and
// processes.
#include "pd/rpc/user_calls.h"

#include "lib/net/grpc/channel.h"
#include "pd/rpc/actions.h"
#include "pd/rpc/test_pd.h"
#include "pd/rpc/user_quota.h"
#include "pd/timestamp.h"
#include "proto/pd.grpc.pb.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <future>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <list>
#include <thread>

namespace nokv::pd::user_calls_test {
namespace {

using Catch::Contains;

users::Caller UserWith(const std::vector<std::string>& prefixes, const std::string& name = "al") {
  users::User user{.name = name};
  for (const std::string& prefix : prefixes) {
    user.grants.push_back({.prefix = prefix, .may_read = true});
  }
  return users::Caller::Of(std::make_shared<const users::Account>(user));
}

template <typename Response, typename Start>
absl::StatusOr<Response> ReplyOf(Start start) {
  const auto promise = std::make_shared<std::promise<absl::StatusOr<Response>>>();
  start([promise](absl::StatusOr<Response> answer) { promise->set_value(std::move(answer)); });
  return promise->get_future().get();
}

template <typename Response, typename Request>
absl::StatusOr<Response> AskAs(TestPd& pd, const users::Caller& caller, Request request) {
  request.set_cluster_id(pd.cluster_id());
  return ReplyOf<Response>([&](auto reply) { CallAsUser(*pd.member, caller, request, reply); });
}

// Gives the cluster regions with these boundaries, a store, and the newest version.
void Found(TestPd& pd, const std::vector<std::string>& boundaries = {}) {
  std::vector<Region> regions;
  for (uint64_t i = 0; i <= boundaries.size(); ++i) {
    regions.push_back({.id = RegionId{10 + 2 * i},
                       .start_key = i == 0 ? "" : boundaries[i - 1],
                       .end_key = i == boundaries.size() ? "" : boundaries[i],
                       .peers = {{PeerId{11 + 2 * i}, StoreId{1}}}});
  }
  REQUIRE(pd.driver()->Bootstrap(regions).ok());
  StoreHeartbeat heartbeat{.report = {.id = StoreId{1},
                                      .identity = 1,
                                      .address = "s:1",
                                      .cluster_version_max = kClusterVersionMax}};
  heartbeat.report.stats.security = StoreSecurity{.tls = StoreSecurity::Tls::kRequire};
  REQUIRE(pd.driver()->HandleStoreHeartbeat(heartbeat)->cluster_version == kClusterVersionMax);
}

std::string Show(const v1::Route& route) {
  return fmt::format("[{},{})", route.region().start_key(), route.region().end_key());
}

std::string ScanAs(TestPd& pd, const users::Caller& caller, const std::string& start,
                   const std::string& end, uint32_t limit = 0) {
  v1::ScanRegionsRequest request;
  request.set_start_key(start);
  request.set_end_key(end);
  request.set_limit(limit);
  const absl::StatusOr<v1::ScanRegionsResponse> page =
      AskAs<v1::ScanRegionsResponse>(pd, caller, request);
  std::string text;
  for (const v1::Route& route : page->routes()) text += Show(route);
  return text;
}

TEST_CASE("a user's routes pass over thousands of regions of others", "[pd][users]") {
  std::vector<std::string> boundaries;
  for (const std::string prefix : {"a", "b/", "c", "d/", "e"}) {
    const int count = prefix.size() == 1 ? 3'000 : 2;
    for (int i = 0; i < count; ++i) boundaries.push_back(fmt::format("{}{:04}", prefix, i));
  }
  TestPd pd;
  Found(pd, boundaries);
  const users::Caller user = UserWith({"b/", "d/"});
  const std::string all = "[,b/0000)[b/0000,b/0001)[b/0001,b0)[b0,d/0000)[d/0000,d/0001)[d/0001,)";
  REQUIRE(ScanAs(pd, user, "", "") == all);
  REQUIRE(ScanAs(pd, user, "b/5", "", 2) == "[b/0001,b0)[b0,d/0000)");
  REQUIRE(ScanAs(pd, user, "c0005", "c0006") == "[b0,d/0000)");
  REQUIRE(ScanAs(pd, user, "e1", "") == "[d/0001,)");
  REQUIRE(ScanAs(pd, UserWith({}), "c", "") == "[,)");

  v1::RoutesRequest keys;
  for (const char* key : {"z", "a1", "c1", "c2"}) keys.add_keys(key);
  const v1::RoutesResponse found = *AskAs<v1::RoutesResponse>(pd, user, keys);
  REQUIRE(found.routes_size() == 3);
  REQUIRE(Show(found.routes(0)) + Show(found.routes(1)) + Show(found.routes(2)) ==
          "[,b/0000)[b0,d/0000)[d/0001,)");
  v1::GetRegionByKeyRequest key;
  key.set_key("c1");
  const v1::Route route = AskAs<v1::GetRegionByKeyResponse>(pd, user, key)->route();
  REQUIRE((Show(route) == "[b0,d/0000)" && !route.is_start_kept()));

  v1::ScanRegionsRequest request;
  int routes = 0;
  do {
    const auto page = AskAs<v1::ScanRegionsResponse>(pd, UserWith({"a", "e"}), request);
    REQUIRE(page->routes(0).region().start_key() == request.start_key());
    routes += page->routes_size();
    request.set_start_key(page->routes().rbegin()->region().end_key());
  } while (!request.start_key().empty());
  REQUIRE(routes == 6'002);
}

TEST_CASE("a user has holds of its own, within limits, and few timestamps at once", "[pd][users]") {
  TestPd pd;
  Found(pd);
  const uint64_t now_ts = pd.driver()->GetTimestamps(1)->first;
  const auto hold = [&](const std::string& user, const std::string& name, uint64_t start_ts,
                        uint64_t ttl_ms = kUserHoldTtlMsMax) {
    v1::HoldGcRequest request;
    request.set_name(name);
    request.set_start_ts(start_ts);
    request.set_ttl_ms(ttl_ms);
    return AskAs<v1::HoldGcResponse>(pd, UserWith({}, user), request).status();
  };
  REQUIRE(pd.driver()->HoldGc({.name = "backup", .start_ts = now_ts, .ttl_ms = 600'000}).ok());
  REQUIRE(hold("a/b", "backup", now_ts).ok());
  REQUIRE(hold("a_b", "backup", 0).ok());
  REQUIRE(pd.driver()->GetStats().gc.holds == 2);
  REQUIRE(hold("a/b", "backup", 0).ok());
  REQUIRE(pd.driver()->Diagnose().gc_holds.at(0).name == "backup");

  REQUIRE(absl::IsPermissionDenied(hold("al", "x", now_ts, kUserHoldTtlMsMax + 1)));
  REQUIRE(absl::IsPermissionDenied(hold("al", "x", MakeTimestamp(1, 0))));
  REQUIRE(absl::IsInvalidArgument(hold("al", "", now_ts)));
  for (size_t i = 0; i < kHoldsOfOneUserMax; ++i) {
    REQUIRE(hold("al", fmt::format("{:0128}", i), now_ts).ok());
  }
  REQUIRE(absl::IsResourceExhausted(hold("al", "x", now_ts)));
  REQUIRE(hold("bo", "x", now_ts).ok());

  v1::TsoRequest timestamps;
  timestamps.set_count(kSmallCallMax);
  REQUIRE(AskAs<v1::TsoResponse>(pd, UserWith({}), timestamps).ok());
  timestamps.set_count(kSmallCallMax + 1);
  REQUIRE(absl::IsPermissionDenied(AskAs<v1::TsoResponse>(pd, UserWith({}), timestamps).status()));
}

TEST_CASE("calls that wait for the check of a password leave room for others", "[pd][users]") {
  users::Directory directory;
  const std::unique_ptr<Executor> hasher = NewThreadPool(1);
  std::promise<void> may_hash;
  hasher->Submit(Priority::kHigh, [wait = may_hash.get_future().share()] { wait.wait(); });
  users::PasswordVerifier verifier(*hasher);
  users::AuditLog audit(SystemClock(), [](const std::string&) {});
  const users::Guard guard{
      .certificates = {}, .directory = directory, .verifier = verifier, .audit = audit};
  TestPd pd;
  Found(pd);
  const users::Change change{.users = {{.name = "al", .is_administrator = true}},
                             .is_checking = true};
  REQUIRE(pd.driver()->user_registry().ChangeUsers(change, 0, {}).ok());
  pd.Stop();
  pd.limits = {.calls_max = 4};
  pd.guard = &guard;
  pd.Start();

  const auto stub = v1::Pd::NewStub(net::NewChannel(pd.address(), {}));
  const auto ask = [&stub](const std::string& password) {
    grpc::ClientContext context;
    if (!password.empty()) {
      context.AddMetadata("authorization", users::ToAuthorization({"al", password}));
    }
    v1::StatusResponse response;
    return net::FromGrpc(stub->GetStatus(&context, {}, &response));
  };
  std::atomic<int> without_room = 0;
  std::vector<std::thread> callers(8);
  for (std::thread& caller : callers) {
    caller = std::thread([&] { without_room += absl::IsUnavailable(ask("wrong")) ? 1 : 0; });
  }
  AwaitThat([&] { return without_room == 7; });
  CHECK(absl::IsUnauthenticated(ask("")));  // It has reached the authorizer.
  may_hash.set_value();
  for (std::thread& caller : callers) caller.join();
  CHECK(without_room == 7);
  pd.Stop();
  // The task that has answered the last caller must end before `verifier` does.
  std::promise<void> is_idle;
  hasher->Submit(Priority::kLow, [&is_idle] { is_idle.set_value(); });
  is_idle.get_future().wait();
}

TEST_CASE("users can't outrun the clock with timestamps, or fill the queue of the disk",
          "[pd][users]") {
  ManualClock clock;
  UserQuota share(clock);
  v1::TsoRequest large;
  large.set_count(kSmallCallMax);
  uint64_t taken = 0;
  while (share.Take(large).ok()) taken += kSmallCallMax;
  REQUIRE(kMembersMax * taken < kTimestampsPerMs * UserQuota::kPeriodMs / 2);
  REQUIRE(share.Take(v1::TsoRequest()).ok());
  clock.Advance(absl::Milliseconds(UserQuota::kPeriodMs));
  REQUIRE(share.Take(large).ok());

  std::vector<UserQuota::Place> places;
  const auto fill = [&](const auto& request) {
    for (auto place = share.Take(request); place.ok(); place = share.Take(request)) {
      places.push_back(*place);
    }
    return places.size();
  };
  REQUIRE(kMembersMax * fill(v1::HoldGcRequest()) < ServiceOptions().waiting_calls_max);
  REQUIRE(kMembersMax * fill(v1::RoutesRequest()) < ServerLimits().calls_max);
  places.clear();
  REQUIRE(share.Take(v1::HoldGcRequest()).ok());
}

TEST_CASE("calls and streams of users leave room for others", "[pd][users]") {
  users::Directory directory;
  ManualExecutor hasher;
  users::PasswordVerifier verifier(hasher);
  users::AuditLog audit(SystemClock(), [](const std::string&) {});
  const users::Guard guard{
      .certificates = {}, .directory = directory, .verifier = verifier, .audit = audit};
  users::Change change{.users = {{.name = "al"}, {.name = "root", .is_administrator = true}},
                       .is_checking = true};
  for (users::User& user : change.users) {
    user.passwords.cost = {.log2_blocks = 4, .passes = 1};
    REQUIRE(users::AddPassword(user.passwords, "p").ok());
    verifier.Check(&user, user.name, users::DigestOf("p"), "", [](users::Verdict) {});
  }
  hasher.RunUntilIdle();
  TestPd pd;
  Found(pd);
  REQUIRE(pd.driver()->user_registry().ChangeUsers(change, 0, {}).ok());
  pd.Stop();
  pd.limits = {.calls_max = 4, .streams_max = 4};
  pd.guard = &guard;
  pd.Start();

  const auto stub = v1::Pd::NewStub(net::NewChannel(pd.address(), {}));
  std::list<grpc::ClientContext> contexts;
  const auto as = [&contexts](const std::string& name) {
    contexts.emplace_back().AddMetadata("authorization", users::ToAuthorization({name, "p"}));
    return &contexts.back();
  };
  v1::RoutesRequest routes;
  routes.set_cluster_id(pd.cluster_id());
  std::vector<decltype(stub->RouteStream(nullptr))> streams;
  const auto opens = [&](const std::string& name) {
    const auto& stream = streams.emplace_back(stub->RouteStream(as(name)));
    v1::RoutesResponse response;
    return stream->Write(routes) && stream->Read(&response);
  };
  CHECK((opens("al") && opens("al") && opens("al")));
  CHECK_FALSE(opens("al"));
  CHECK(opens("root"));

  // Holds wait for the executor, which is busy.
  std::promise<void> may_work;
  const std::shared_future<void> wait = may_work.get_future().share();
  for (int i = 0; i < 2; ++i) pd.executor->Submit(Priority::kHigh, [wait] { wait.wait(); });
  std::atomic<int> without_room = 0;
  std::vector<std::thread> callers(4);
  for (std::thread& caller : callers) {
    caller = std::thread([&, context = as("al")] {
      v1::HoldGcRequest request;
      request.set_cluster_id(routes.cluster_id());
      request.set_name("x");
      v1::HoldGcResponse response;
      const absl::Status status = net::FromGrpc(stub->HoldGc(context, request, &response));
      without_room += absl::IsUnavailable(status) ? 1 : 0;
    });
  }
  AwaitThat([&] { return without_room == 2; });
  v1::StatusResponse status;
  CHECK(stub->GetStatus(as("root"), {}, &status).ok());
  may_work.set_value();
  for (std::thread& caller : callers) caller.join();
  for (grpc::ClientContext& context : contexts) context.TryCancel();
  for (const auto& stream : streams) static_cast<void>(stream->Finish());
}

TEST_CASE("a group takes all users that there can be in one change", "[pd][users]") {
  TestPd a;
  Found(a);
  TestPd b({a.address()});
  TestPd c({a.address()});
  b.AwaitVoters(3);
  v1::ChangeUsersRequest request;
  for (size_t i = 0; i < users::kUsersMax; ++i) {
    users::User user{.name = fmt::format("user{}", i)};
    user.redis_rules.resize(users::kAllUsersBytesMax / users::kUsersMax -
                            users::EncodeUser(user).size());
    request.add_users(users::EncodeUser(user));
  }
  AwaitThat([&] {
    const absl::Status status = ReplyOf<v1::ChangeUsersResponse>([&](auto reply) {
                                  b.member->Call(&Service::ChangeUsers, request, reply);
                                }).status();
    if (!absl::IsUnavailable(status)) REQUIRE(status == absl::OkStatus());
    return status.ok();
  });
  for (const TestPd* const pd : {&a, &b, &c}) {
    AwaitThat([pd] {
      return pd->member->user_directory().Current() != nullptr &&
             pd->member->user_directory().Current()->accounts().size() == users::kUsersMax;
    });
  }
}

TEST_CASE("the log tells what a change does to users, but no hash", "[pd][users]") {
  const users::UserSet before = *users::UserSet().With({.users = {{.name = "al"}}}, 1);
  v1::ChangeUsersRequest request;
  request.set_is_checking(true);
  request.add_removed_names("x\n");
  request.add_users(users::EncodeUser(
      {.name = "al", .passwords = {.salt = "salt", .hashes = {users::PasswordHash()}}}));
  request.add_users(users::EncodeUser(
      {.name = "bo", .is_administrator = true, .grants = {{.prefix = "b/", .may_write = true}}}));
  REQUIRE(ActionOf(request, before) ==
          "turn checking on, remove user " + users::Quoted("x\n") +
              R"(, change user "al" (password), add user "bo" (permissions: admin, write "b/"))");
  for (int i = 0; i < 100; ++i) request.add_users("damaged");
  REQUIRE_THAT(ActionOf(request, before), Contains("set an invalid user, set 82 more users"));
}

}  // namespace
}  // namespace nokv::pd::user_calls_test
