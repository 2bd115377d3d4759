// A TestWorld whose PD can also close the cluster and keep boundaries, and sources of rows for it.
//
// Thread-safety: none.
#pragma once

#include "lib/auth/users/user_set.h"
#include "ops/backup/cluster/cluster_access.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/testing/test_world.h"

#include <catch2/catch.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backup {

// Values with their expiries, by key.
using TestRows = std::map<std::string, std::pair<std::string, uint64_t>>;

inline TestRows NumberedRows(size_t count, size_t value_bytes) {
  TestRows rows;
  for (size_t i = 0; i < count; ++i) {
    rows[fmt::format("key{:06}", i)] = {fmt::format("{:{}}", i, value_bytes),
                                        i % 7 == 0 ? 4'000'000'000'000 + i : 0};
  }
  return rows;
}

inline bool Says(const absl::Status& status, std::string_view words) {
  return StdView(status.message()).find(words) != std::string_view::npos;
}

class TestPd final : public pd::PdClient {
 public:
  explicit TestPd(client::TestWorld& world) : world_(world) {}

  void Tso(pd::v1::TsoRequest request, pd::Done<pd::v1::TsoResponse> done) override {
    world_.Tso(std::move(request), std::move(done));
  }

  void StoreHeartbeat(pd::v1::StoreHeartbeatRequest,
                      pd::Done<pd::v1::StoreHeartbeatResponse>) override {}

  void RegionHeartbeat(pd::v1::RegionHeartbeatRequest,
                       pd::Done<pd::v1::RegionHeartbeatResponse>) override {}

  void AllocId(pd::v1::AllocIdRequest, pd::Done<pd::v1::AllocIdResponse>) override {}

  void GetRegionByKey(pd::v1::GetRegionByKeyRequest request,
                      pd::Done<pd::v1::GetRegionByKeyResponse> done) override {
    world_.GetRegionByKey(std::move(request), std::move(done));
  }

  void ScanRegions(pd::v1::ScanRegionsRequest request,
                   pd::Done<pd::v1::ScanRegionsResponse> done) override {
    request.set_cluster_id(world_.cluster_id);
    world_.ScanRegions(std::move(request),
                       [this, done](absl::StatusOr<pd::v1::ScanRegionsResponse> page) {
                         for (int i = 0; page.ok() && i < page->routes_size(); ++i) {
                           pd::v1::Route& route = *page->mutable_routes(i);
                           route.set_is_start_kept(kept.contains(route.region().start_key()));
                         }
                         done(std::move(page));
                       });
  }

  void HoldGc(pd::v1::HoldGcRequest request, pd::Done<pd::v1::HoldGcResponse> done) override {
    ++hold_calls;
    world_.HoldGc(std::move(request), [this, done](absl::StatusOr<pd::v1::HoldGcResponse> held) {
      if (held.ok()) held->set_gc_limit_ts(gc_limit_ts);
      done(std::move(held));
    });
  }

  void GetStatus(pd::v1::StatusRequest, pd::Done<pd::v1::StatusResponse> done) override {
    pd::v1::StatusResponse status;
    if (restore.has_value()) *status.mutable_restore() = *restore;
    status.mutable_balance()->mutable_scheduling()->set_region_bytes(region_bytes);
    for (size_t i = 0; i < stores; ++i) {
      pd::v1::StoreStatus& store = *status.add_stores();
      store.mutable_store()->set_state(meta::v1::STORE_STATE_UP);
      store.mutable_store()->set_id(i + 1);
      store.mutable_stats()->set_is_disk_full(full_store == i + 1);
      store.set_peers(i < 3 ? world_.regions.size() : 0);
    }
    Answer<pd::v1::StatusResponse>(done, status);
  }

  void SetBorder(pd::v1::SetBorderRequest request,
                 pd::Done<pd::v1::SetBorderResponse> done) override {
    const bool changes =
        request.is_released() ? kept.erase(request.key()) > 0 : kept.insert(request.key()).second;
    if (!changes) return Answer<pd::v1::SetBorderResponse>(done, FailedPreconditionError("no"));
    if (!request.is_released() && splits) world_.Split(request.key());
    Answer<pd::v1::SetBorderResponse>(done, pd::v1::SetBorderResponse());
  }

  void SetRestore(pd::v1::SetRestoreRequest request,
                  pd::Done<pd::v1::SetRestoreResponse> done) override {
    Answer(done, Change(request));
  }

  void GetUsers(pd::v1::GetUsersRequest, pd::Done<pd::v1::GetUsersResponse> done) override {
    pd::v1::GetUsersResponse response;
    response.set_version(all_users.version());
    response.set_is_checking(all_users.is_checking());
    for (const auto& [name, account] : all_users.accounts()) {
      response.add_users(users::EncodeUser(account->user));
    }
    Answer<pd::v1::GetUsersResponse>(done, response);
  }

  void ChangeUsers(pd::v1::ChangeUsersRequest request,
                   pd::Done<pd::v1::ChangeUsersResponse> done) override {
    Answer(done, Change(request));
  }

  users::UserSet all_users;
  std::string caller = "root";
  bool requires_tls = true;
  int lost_changes = 0;  // So many changes of users are made, but get no answer.
  std::optional<pd::v1::Restore> restore;
  std::set<std::string> kept;
  std::function<void()> before_closing = [] {};
  std::vector<uint64_t> unconfirmed;
  bool splits = true;
  size_t stores = 3;  // Those above 3 never get a replica.
  uint64_t region_bytes = 256 << 10;
  uint64_t full_store = 0;
  uint64_t gc_limit_ts = 0;
  int hold_calls = 0;

 private:
  template <typename Response>
  void Answer(const pd::Done<Response>& done, const absl::StatusOr<Response>& response) {
    world_.time.After(absl::Milliseconds(1), [done, response] { done(response); });
  }

  absl::StatusOr<pd::v1::SetRestoreResponse> Change(const pd::v1::SetRestoreRequest& request) {
    const std::shared_ptr<const users::Account> account = all_users.Find(caller);
    if (all_users.is_checking() && (account == nullptr || !account->user.is_administrator)) {
      return PermissionDeniedError("no administrator");
    }
    if (request.has_begin() && (!restore.has_value() || request.starts_over())) {
      before_closing();
      restore = request.begin();
    } else if (request.has_begin()) {
      if (restore->source() != request.begin().source()) return FailedPreconditionError("source");
      restore->set_id(request.begin().id());
    } else if (request.has_update()) {
      if (!restore || restore->id() != request.update().id()) return FailedPreconditionError("ID");
      restore->set_progress(request.update().progress());
    } else if (request.end_id() != 0) {
      if (restore && restore->id() != request.end_id()) return FailedPreconditionError("ID");
      restore.reset();
    }
    pd::v1::SetRestoreResponse response;
    if (restore.has_value()) *response.mutable_restore() = *restore;
    for (const uint64_t store : unconfirmed) response.add_unconfirmed_store_ids(store);
    return response;
  }

  absl::StatusOr<pd::v1::ChangeUsersResponse> Change(const pd::v1::ChangeUsersRequest& request) {
    if (request.version() != all_users.version()) return absl::AbortedError("version");
    if (request.is_checking() && !requires_tls) return FailedPreconditionError("no TLS");
    users::Change change;
    for (const std::string& user : request.users()) {
      change.users.push_back(users::DecodeUser(user).value());
    }
    if (request.has_is_checking()) change.is_checking = request.is_checking();
    NOKV_ASSIGN_OR_RETURN(all_users, all_users.With(change, request.version() + 1));
    if (lost_changes-- > 0) return UnavailableError("the answer is lost");
    return pd::v1::ChangeUsersResponse();
  }

  client::TestWorld& world_;
};

class TestCluster {
 public:
  explicit TestCluster(const std::vector<std::string>& boundaries = {})
      : world(boundaries), pd(world) {
    world.refuse = [this](uint64_t, const kv::v1::Command& command) { return Refusal(command); };
    ordinary_ = &NewClient(0);
  }

  // Returns the access of one more client.
  ClusterAccess Access(uint64_t restore_id = 0) {
    return {.client = NewClient(restore_id),
            .pd = pd,
            .executor = world.time,
            .clock = world.time,
            .ordinary_client = ordinary_};
  }

  client::BlockingClient user() { return {*ordinary_, world.time}; }

  void Put(const TestRows& rows) {
    const uint64_t start = world.NextTimestamp();
    const uint64_t commit = world.NextTimestamp();
    for (const auto& [key, value] : rows) {
      world.data.Add(
          key, {.commit = commit, .start = start, .value = value.first, .expiry_ms = value.second});
    }
  }

  // Reads as an ordinary client does.
  absl::StatusOr<TestRows> Read() {
    NOKV_ASSIGN_OR_RETURN(const mvcc::Timestamp now, user().GetTimestamp());
    TestRows rows;
    for (std::optional<std::string> next = ""; next.has_value();) {
      NOKV_ASSIGN_OR_RETURN(const client::ScanPage page, user().Scan({.start = *next, .at = now}));
      for (const client::Row& row : page.rows) {
        rows[row.key] = {row.value.bytes, row.value.expiry_ms};
      }
      next = page.resume;
    }
    return rows;
  }

  bool Has(const TestRows& rows) {
    const absl::StatusOr<TestRows> found = Read();
    return found.ok() && *found == rows;
  }

  client::TestWorld world;
  TestPd pd;
  bool is_disk_full = false;
  size_t rows_sent = 0;  // In prewrites.
  size_t two_phase_prewrites = 0;

 private:
  client::Client& NewClient(uint64_t restore_id) {
    return *clients_.emplace_back(
        std::make_unique<client::Client>(client::Dependencies{.network = world,
                                                              .pd = pd,
                                                              .timer = world.time,
                                                              .clock = world.time,
                                                              .executor = world.time},
                                         client::ClientOptions{.seed = clients_.size() + 1,
                                                               .key_owner = mvcc::KeyOwner::kSystem,
                                                               .restore_id = restore_id}));
  }

  std::optional<errors::v1::RegionError> Refusal(const kv::v1::Command& command) {
    if (!command.has_prewrite() && !command.has_scan()) return std::nullopt;
    const uint64_t id =
        (command.has_scan() ? command.scan().context() : command.prewrite().context()).restore_id();
    errors::v1::RegionError error;
    if (id != (pd.restore.has_value() ? pd.restore->id() : 0)) {
      error.mutable_being_restored()->set_is_other_restore(id != 0);
      return error;
    }
    if (!command.has_prewrite()) return std::nullopt;
    rows_sent += static_cast<size_t>(command.prewrite().mutations_size());
    two_phase_prewrites += command.prewrite().is_one_phase() ? 0 : 1;
    if (!is_disk_full) return std::nullopt;
    error.mutable_disk_full();
    return error;
  }

  std::vector<std::unique_ptr<client::Client>> clients_;
  client::Client* ordinary_ = nullptr;
};

// Calls a function for each report of work.
class TestProgress final : public Progress {
 public:
  void BeginStep(std::string_view, uint64_t, uint64_t done) override { earlier_bytes += done; }

  absl::Status Advance(uint64_t more) override {
    bytes += more;
    return on_advance();
  }

  void Say(std::string_view text) override { said += text; }

  std::function<absl::Status()> on_advance = [] { return absl::OkStatus(); };
  uint64_t bytes = 0;
  uint64_t earlier_bytes = 0;
  std::string said;
};

class TestSource final : public RowSource {
 public:
  TestSource(TestRows all, size_t span_rows) : rows(std::move(all)), span_rows_(span_rows) {}

  absl::StatusOr<std::vector<Span>> Spans() override {
    std::vector<Span> spans;
    size_t count = 0;
    for (const auto& [key, value] : rows) {
      if (count++ % span_rows_ == 0) spans.push_back({.start = spans.empty() ? "" : key});
      spans.back().size_bytes += key.size() + value.first.size();
    }
    return spans.empty() ? std::vector<Span>(1) : spans;
  }

  absl::Status Scan(const KeyRange& range, RowVisitor visit) override {
    for (auto row = rows.lower_bound(range.start);
         row != rows.end() && (range.end.empty() || row->first < range.end); ++row) {
      NOKV_ASSIGN_OR_RETURN(bool goes_on,
                            visit({row->first, row->second.first, row->second.second}));
      if (const auto owner = owners.find(row->first); goes_on && owner != owners.end()) {
        NOKV_ASSIGN_OR_RETURN(goes_on, visit({owner->second, row->first}));
      }
      if (!goes_on) break;
    }
    return absl::OkStatus();
  }

  // With the owner rows.
  TestRows AllRows() const {
    TestRows all = rows;
    for (const auto& [object, owner] : owners) all[owner] = {object, 0};
    return all;
  }

  TestRows rows;
  std::map<std::string, std::string> owners;  // The keys of derived owner rows, by their objects.

 private:
  const size_t span_rows_;
};

}  // namespace nokv::backup
