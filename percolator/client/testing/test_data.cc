#include "percolator/client/testing/test_data.h"

#include "lib/auth/users/author.h"
#include "percolator/client/testing/test_messages.h"
#include "percolator/mvcc/check_reads.h"
#include "percolator/mvcc/commit.h"
#include "percolator/mvcc/heartbeat.h"
#include "percolator/mvcc/history.h"
#include "percolator/mvcc/lock_tag.h"
#include "percolator/mvcc/one_phase.h"
#include "percolator/mvcc/prewrite.h"
#include "percolator/mvcc/reader.h"
#include "percolator/mvcc/resolve.h"
#include "percolator/mvcc/rollback.h"
#include "percolator/mvcc/txn_status.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>

namespace nokv::client {
namespace {

using errors::v1::KeyError;
using mvcc::Timestamp;
using mvcc::Unwrap;
using test_messages::ConditionsOf;
using test_messages::ErrorOf;
using test_messages::MutationsOf;
using test_messages::Refusal;

template <typename Request>
mvcc::TransactionName NameOf(const Request& request) {
  const uint64_t author = request.context().author();  // Still kCallerAsAuthor without a user.
  return {.start = Timestamp(request.start_ts()),
          .mutations_hash = request.mutations_hash(),
          .author = author == users::kCallerAsAuthor ? 0 : author};
}

template <typename Request>
std::vector<std::string_view> KeysOf(const Request& request) {
  return {request.keys().begin(), request.keys().end()};
}

template <typename Numbers>
std::span<const uint64_t> SpanOf(const Numbers& numbers) {
  return {numbers.data(), static_cast<size_t>(numbers.size())};
}

template <typename Request>
mvcc::ReadView ViewOf(const Request& request, const TestData::Scene& scene) {
  const Timestamp at(request.has_unconfirmed_guard() ? UINT64_MAX : request.read_ts());
  mvcc::ReadView view = mvcc::ReadView::At(at);
  if (at == Timestamp::Max()) view.now_ms = scene.now_ms;
  view.ignored = SpanOf(request.ignored_start_ts());
  view.ignored_tags = SpanOf(request.ignored_tags());
  return view;
}

template <typename Request>
bool PassesGuard(const TestData& data, const Request& request, const TestData::Scene& scene) {
  if (!request.has_unconfirmed_guard()) return true;
  const std::string& key = request.unconfirmed_guard().key();
  if (data.is_old || key.empty()) return !data.is_old;
  if (key < scene.region_start || (!scene.region_end.empty() && key >= scene.region_end))
    return false;
  const Timestamp version(request.unconfirmed_guard().version());
  return std::holds_alternative<mvcc::Fulfilled>(Unwrap(
      mvcc::CheckVersion(data.store, {.key = key, .version = version}, ViewOf(request, scene))));
}

template <typename Response>
Response GuardRefusal() {
  Response response;
  response.mutable_region_error()->set_message("the unconfirmed read is not served");
  return response;
}

void Fill(std::string key, mvcc::Found found, kv::v1::KeyValue* pair) {
  pair->set_key(std::move(key));
  pair->set_value(std::move(found.value));
  pair->set_commit_ts(found.commit.bits());
  pair->set_expiry_ms(found.expiry_ms);
}

void ShowVersions(const mvcc::Snapshot& store, const kv::v1::InspectKeyRequest& request,
                  kv::v1::KeyHistory& history) {
  const mvcc::History found =
      Unwrap(mvcc::ReadHistory(store, {.key = request.key(), .versions_max = request.limit()}));
  history.set_has_more(found.has_more);
  for (const mvcc::PastVersion& past : found.versions) {
    kv::v1::KeyVersion& version = *history.add_versions();
    version.set_commit_ts(past.commit.bits());
    if (past.kind == mvcc::WriteKind::kPut) version.set_kind(kv::v1::VERSION_KIND_PUT);
    if (past.kind == mvcc::WriteKind::kDelete) version.set_kind(kv::v1::VERSION_KIND_DELETE);
  }
}

}  // namespace

std::vector<TestData::Version> TestData::Versions(std::string_view key) const {
  std::vector<Version> versions;
  const std::string prefix = mvcc::KeyPrefix(key);
  for (const auto& [encoded, record] : store.family(mvcc::Family::kWrite)) {
    if (!encoded.starts_with(prefix)) continue;
    const mvcc::WriteRecord write = Unwrap(mvcc::DecodeWrite(record));
    if (write.kind == mvcc::WriteKind::kRollback) continue;
    const uint64_t commit = Unwrap(mvcc::SplitVersionKey(encoded)).timestamp.bits();
    Version version{.commit = commit, .start = write.start.bits(), .expiry_ms = write.expiry_ms};
    if (write.value) version.value = *write.value;
    if (write.kind == mvcc::WriteKind::kPut && !write.value) {
      const auto value =
          store.family(mvcc::Family::kDefault).find(mvcc::VersionKey(key, write.start));
      version.value = Unwrap(mvcc::DecodeValue(value->second));
    }
    versions.push_back(std::move(version));
  }
  std::reverse(versions.begin(), versions.end());
  return versions;
}

void TestData::Add(std::string_view key, const Version& version) {
  if (version.value) {
    store.Put(key, version.start, version.commit, *version.value, version.expiry_ms);
  } else {
    store.Delete(key, version.start, version.commit);
  }
}

std::vector<std::string> TestData::Locked() const {
  std::vector<std::string> keys;
  for (const auto& [encoded, lock] : store.family(mvcc::Family::kLock)) {
    keys.push_back(Unwrap(mvcc::DecodeUserKey(encoded)));
  }
  return keys;
}

kv::v1::CommandResult TestData::Serve(const kv::v1::Command& command, const Scene& scene) {
  kv::v1::CommandResult result;
  using Command = kv::v1::Command;
  switch (command.request_case()) {
    case Command::kGet:
      *result.mutable_get() = Get(command.get(), scene);
      break;
    case Command::kBatchGet:
      *result.mutable_batch_get() = BatchGet(command.batch_get(), scene);
      break;
    case Command::kScan:
      *result.mutable_scan() = Scan(command.scan(), scene);
      break;
    case Command::kPrewrite:
      *result.mutable_prewrite() = command.prewrite().is_one_phase() ||
                                           (!is_old && ConditionsOf(command.prewrite()).size() > 0)
                                       ? OnePhase(command.prewrite(), scene)
                                       : Prewrite(command.prewrite());
      break;
    case Command::kCommit:
      *result.mutable_commit() = Commit(command.commit());
      break;
    case Command::kBatchRollback:
      *result.mutable_batch_rollback() = Rollback(command.batch_rollback());
      break;
    case Command::kResolveLock:
      *result.mutable_resolve_lock() = Resolve(command.resolve_lock(), scene);
      break;
    case Command::kCheckTxnStatus:
      *result.mutable_check_txn_status() = Status(command.check_txn_status());
      break;
    case Command::kTxnHeartBeat:
      *result.mutable_txn_heart_beat() = Heartbeat(command.txn_heart_beat());
      break;
    case Command::kCheckReads:
      *result.mutable_check_reads() = CheckReads(command.check_reads(), scene);
      break;
    case Command::kTakeTurn:  // Every turn is free.
      result.mutable_take_turn()->mutable_done();
      break;
    case Command::kEndTurns:
      result.mutable_end_turns()->mutable_done();
      break;
    case Command::kInspectKey: {  // Values are not shown.
      const std::string& key = command.inspect_key().key();
      kv::v1::KeyHistory& history = *result.mutable_inspect_key()->mutable_history();
      ShowVersions(store, command.inspect_key(), history);
      if (const auto lock = Unwrap(mvcc::GetLock(store, key))) {
        *history.mutable_lock() = ErrorOf(mvcc::Blocked{.key = key, .lock = *lock}).locked();
      }
      break;
    }
    default:
      FAIL("the test world does not serve command " << command.request_case());
  }
  return result;
}

kv::v1::PrewriteResponse TestData::Prewrite(const kv::v1::PrewriteRequest& request) {
  const mvcc::Prewrite prewrite{.transaction = NameOf(request),
                                .primary = request.primary_key(),
                                .ttl_ms = static_cast<uint32_t>(request.lock_ttl_ms()),
                                .min_commit = Timestamp(request.min_commit_ts()),
                                .txn_size = static_cast<uint32_t>(request.txn_size()),
                                .mutations = MutationsOf(request)};
  kv::v1::PrewriteResponse response;
  if (request.mutations_hash() == 0) {
    REQUIRE(request.checks_size() > 0);
    response.mutable_region_error()->set_message("mutations_hash is 0");
    return response;
  }
  const mvcc::PrewriteAnswer answer = Unwrap(mvcc::EvaluatePrewrite(store, prewrite));
  if (const auto* done = std::get_if<mvcc::Prewritten>(&answer)) {
    store.Apply(done->changes);
    response.mutable_done()->set_min_commit_ts(done->min_commit.bits());
    const auto expires = [&](const kv::v1::Mutation& each) {
      return each.was_read() &&
             Unwrap(mvcc::WillExpire(store, each.key(), prewrite.transaction.start));
    };
    response.mutable_done()->set_covers_reads(
        !is_old && std::none_of(request.mutations().begin(), request.mutations().end(), expires));
  } else if (const auto* committed = std::get_if<mvcc::Committed>(&answer)) {
    response.mutable_done()->set_one_phase_commit_ts(committed->commit.bits());
  } else {
    return Refusal(answer);
  }
  return response;
}

kv::v1::PrewriteResponse TestData::OnePhase(const kv::v1::PrewriteRequest& request,
                                            const Scene& scene) {
  const uint64_t hash = request.mutations_hash();
  const mvcc::OnePhase write{
      .start = Timestamp(request.start_ts()),
      .is_blind = request.is_blind(),
      .mutations = MutationsOf(request),
      .mutations_hash = hash,
      .primary = hash == 0 ? std::string_view() : std::string_view(request.primary_key()),
      .author = request.context().author()};
  const mvcc::OnePhaseAnswer answer = Unwrap(mvcc::CheckOnePhase(store, write));
  kv::v1::PrewriteResponse response;
  kv::v1::PrewriteDone done;
  if (const auto* committed = std::get_if<mvcc::Committed>(&answer)) {
    done.set_one_phase_commit_ts(committed->commit.bits());
    for (const int64_t sum : committed->sums) done.add_sums(sum);
    *response.mutable_done() = done;
    return response;
  }
  const auto* clear = std::get_if<mvcc::NoConflict>(&answer);
  if (clear == nullptr) return Refusal(answer);
  const Timestamp commit(scene.timestamp());
  if (commit <= write.start) {
    response.mutable_key_errors()->add_errors()->mutable_commit_ts_too_small()->set_commit_ts(
        commit.bits());
    return response;
  }
  const mvcc::ConditionsAnswer checked =
      Unwrap(mvcc::CheckConditions(store, ConditionsOf(request), write.start, commit));
  if (std::holds_alternative<mvcc::Undecided>(checked)) return Prewrite(request);
  if (std::holds_alternative<mvcc::Conflict>(checked)) return Refusal(checked);
  const mvcc::WriteAnswer written = Unwrap(mvcc::WriteOnePhase(write, *clear, commit));
  if (const auto* cannot = std::get_if<mvcc::CannotAdd>(&written)) {
    KeyError& error = *response.mutable_key_errors()->add_errors();
    error.set_key(cannot->key);
    // The proto's enumerators have the same order, but begin with "unspecified".
    error.mutable_cannot_add()->set_reason(
        static_cast<errors::v1::CannotAddReason>(static_cast<int>(cannot->reason) + 1));
    return response;
  }
  const auto& changes = std::get<mvcc::Written>(written);
  store.Apply(changes.changes);
  done.set_one_phase_commit_ts(commit.bits());
  for (const int64_t sum : changes.sums) done.add_sums(sum);
  *response.mutable_done() = done;
  return response;
}

kv::v1::CommitResponse TestData::Commit(const kv::v1::CommitRequest& request) {
  const mvcc::CommitAnswer answer =
      Unwrap(mvcc::EvaluateCommit(store, {.transaction = NameOf(request),
                                          .commit = Timestamp(request.commit_ts()),
                                          .is_exact = request.is_exact(),
                                          .keys = KeysOf(request)}));
  kv::v1::CommitResponse response;
  if (const auto* done = std::get_if<mvcc::CommitChanges>(&answer)) {
    store.Apply(done->changes);
    response.mutable_done()->set_commit_ts(done->commit.bits());
  } else if (const auto* missing = std::get_if<mvcc::NoLock>(&answer)) {
    *response.mutable_key_error() = ErrorOf(*missing);
  } else if (const auto* early = std::get_if<mvcc::CommitTooEarly>(&answer)) {
    response.mutable_key_error()->set_key(early->key);
    response.mutable_key_error()->mutable_commit_ts_too_small()->set_min_commit_ts(
        early->min_commit.bits());
  } else {
    *response.mutable_key_error() = ErrorOf(std::get<mvcc::OtherMutations>(answer));
  }
  return response;
}

kv::v1::BatchRollbackResponse TestData::Rollback(const kv::v1::BatchRollbackRequest& request) {
  const mvcc::RollbackAnswer answer = Unwrap(mvcc::EvaluateRollback(
      store,
      {.transaction = NameOf(request), .primary = request.primary_key(), .keys = KeysOf(request)}));
  kv::v1::BatchRollbackResponse response;
  if (const auto* done = std::get_if<mvcc::RollbackChanges>(&answer)) {
    store.Apply(done->changes);
    response.mutable_done();
  } else if (const auto* committed = std::get_if<mvcc::Committed>(&answer)) {
    response.mutable_done()->set_commit_ts(committed->commit.bits());
  } else {
    *response.mutable_key_error() = ErrorOf(std::get<mvcc::OtherMutations>(answer));
  }
  return response;
}

kv::v1::ResolveLockResponse TestData::Resolve(const kv::v1::ResolveLockRequest& request,
                                              const Scene& scene) {
  constexpr size_t kLocksMax = 5;  // Small, so that results often have a second page.
  std::vector<std::string> found;
  if (request.keys().empty()) {
    const mvcc::LockPage page = Unwrap(mvcc::ScanLocks(store, {.start = scene.region_start,
                                                               .end = scene.region_end,
                                                               .transaction = NameOf(request),
                                                               .primary = request.primary_key(),
                                                               .locks_max = kLocksMax}));
    for (const mvcc::FoundLock& lock : page.locks) found.push_back(lock.key);
  }
  std::vector<std::string_view> keys = KeysOf(request);
  keys.insert(keys.end(), found.begin(), found.end());
  const mvcc::Resolved resolved =
      Unwrap(mvcc::EvaluateResolve(store, {.transaction = NameOf(request),
                                           .commit = Timestamp(request.commit_ts()),
                                           .keys = std::move(keys)}));
  store.Apply(resolved.changes);
  kv::v1::ResolveLockResponse response;
  response.mutable_done()->set_resolved_locks(resolved.locks);
  response.mutable_done()->set_has_more(found.size() == kLocksMax);
  return response;
}

kv::v1::CheckTxnStatusResponse TestData::Status(const kv::v1::CheckTxnStatusRequest& request) {
  auto evaluated = mvcc::EvaluateStatus(store, {.primary = request.primary_key(),
                                                .transaction = NameOf(request),
                                                .reader = Timestamp(request.caller_start_ts()),
                                                .current = Timestamp(request.current_ts()),
                                                .rolls_back_missing = request.rollback_if_missing(),
                                                .must_end = request.must_end()});
  kv::v1::CheckTxnStatusResponse response;
  if (absl::IsInvalidArgument(evaluated.status())) {
    response.mutable_region_error()->set_message(std::string(evaluated.status().message()));
    return response;
  }
  const mvcc::StatusAnswer answer = Unwrap(std::move(evaluated));
  if (const auto* alive = std::get_if<mvcc::Alive>(&answer)) {
    store.Apply(alive->changes);
    response.mutable_alive()->set_ttl_ms(alive->ttl_ms);
    response.mutable_alive()->set_min_commit_ts(alive->min_commit.bits());
  } else if (const auto* committed = std::get_if<mvcc::Committed>(&answer)) {
    response.mutable_committed()->set_commit_ts(committed->commit.bits());
  } else if (const auto* ended = std::get_if<mvcc::Ended>(&answer)) {
    store.Apply(ended->changes);
    response.mutable_rolled_back()->set_by_this_request(!ended->changes.empty());
  } else {
    response.mutable_missing();
  }
  return response;
}

kv::v1::TxnHeartBeatResponse TestData::Heartbeat(const kv::v1::TxnHeartBeatRequest& request) {
  const mvcc::HeartbeatAnswer answer =
      Unwrap(mvcc::EvaluateHeartbeat(store, {.primary = request.primary_key(),
                                             .transaction = NameOf(request),
                                             .ttl_ms = static_cast<uint32_t>(request.ttl_ms())}));
  kv::v1::TxnHeartBeatResponse response;
  if (const auto* extended = std::get_if<mvcc::Extended>(&answer)) {
    store.Apply(extended->changes);
    response.mutable_done()->set_ttl_ms(extended->ttl_ms);
  } else {
    *response.mutable_key_error() = ErrorOf(std::get<mvcc::NoLock>(answer));
  }
  return response;
}

kv::v1::CheckReadsResponse TestData::CheckReads(const kv::v1::CheckReadsRequest& request,
                                                const Scene& scene) {
  mvcc::ReadCheck check{
      .start = Timestamp(request.start_ts()),
      .commit = Timestamp(request.commit_ts()),
      .ignored = SpanOf(request.ignored_start_ts()),
      .ignored_tags = SpanOf(request.ignored_tags()),
      .keys = KeysOf(request),
      .records_max = checked_records_max,
      .skipped = {.offset = request.skip_offset(), .byte_min = request.skip_byte_min()},
      .ignores_expiry = request.ignores_expiry()};
  for (const kv::v1::KeyRange& range : request.ranges()) {
    check.ranges.push_back({.start = range.start_key(),
                            .end = range.end_key().empty() ? scene.region_end : range.end_key()});
  }
  const mvcc::ReadCheckAnswer answer = Unwrap(mvcc::CheckReads(store, check));
  kv::v1::CheckReadsResponse response;
  if (const auto* unchanged = std::get_if<mvcc::Unchanged>(&answer)) {
    response.mutable_done()->set_keys_checked(static_cast<uint32_t>(unchanged->keys));
    response.mutable_done()->set_ranges_checked(static_cast<uint32_t>(unchanged->ranges));
    response.mutable_done()->set_next_key(unchanged->next_key);
  } else if (const auto* blocked = std::get_if<mvcc::Blocked>(&answer)) {
    *response.mutable_key_error() = ErrorOf(*blocked);
  } else {
    *response.mutable_key_error() = ErrorOf(std::get<mvcc::Conflict>(answer));
  }
  return response;
}

kv::v1::GetResponse TestData::Get(const kv::v1::GetRequest& request, const Scene& scene) {
  if (!PassesGuard(*this, request, scene)) return GuardRefusal<kv::v1::GetResponse>();
  mvcc::GetAnswer answer =
      Unwrap(mvcc::MvccReader(store).Get(request.key(), ViewOf(request, scene)));
  kv::v1::GetResponse response;
  if (auto* found = std::get_if<mvcc::Found>(&answer)) {
    Fill(request.key(), std::move(*found), response.mutable_found());
    const size_t bytes = request.key().size() + response.found().value().size();
    if (request.bytes_max() != 0 && bytes > request.bytes_max()) response.mutable_too_large();
  } else if (const auto* blocked = std::get_if<mvcc::Blocked>(&answer)) {
    *response.mutable_key_error() = ErrorOf(*blocked);
  } else {
    response.mutable_not_found();
  }
  return response;
}

kv::v1::BatchGetResponse TestData::BatchGet(const kv::v1::BatchGetRequest& request,
                                            const Scene& scene) {
  if (!PassesGuard(*this, request, scene)) return GuardRefusal<kv::v1::BatchGetResponse>();
  mvcc::MvccReader reader(store);
  kv::v1::BatchGetResponse response;
  response.mutable_found();
  size_t bytes = 0;
  for (const std::string& key : request.keys()) {
    mvcc::GetAnswer answer = Unwrap(reader.Get(key, ViewOf(request, scene)));
    if (auto* found = std::get_if<mvcc::Found>(&answer)) {
      bytes += key.size() + found->value.size();
      if (request.bytes_max() != 0 && bytes > request.bytes_max()) {
        response.mutable_too_large();
        return response;
      }
      Fill(key, std::move(*found), response.mutable_found()->add_pairs());
    } else if (const auto* blocked = std::get_if<mvcc::Blocked>(&answer)) {
      *response.mutable_key_error() = ErrorOf(*blocked);
      return response;
    }
  }
  return response;
}

kv::v1::ScanResponse TestData::Scan(const kv::v1::ScanRequest& request, const Scene& scene) {
  if (!PassesGuard(*this, request, scene)) return GuardRefusal<kv::v1::ScanResponse>();
  const mvcc::ScanRequest scan{
      .start = request.start_key(),
      .end = request.end_key().empty() ? scene.region_end : request.end_key(),
      .direction = request.reverse() ? mvcc::Direction::kBackward : mvcc::Direction::kForward,
      .is_keys_only = request.key_only(),
      .skipped = {.offset = request.skip_offset(), .byte_min = request.skip_byte_min()},
      .rows_max = std::min(scene.rows_max, request.limit()),
      .bytes_max = request.bytes_max()};
  mvcc::Page page = Unwrap(mvcc::MvccReader(store).Scan(scan, ViewOf(request, scene)));
  kv::v1::ScanResponse response;
  if (page.rows.empty() && page.blocked) {
    *response.mutable_key_error() = ErrorOf(*page.blocked);
    return response;
  }
  kv::v1::ScanPage& answer = *response.mutable_page();
  for (mvcc::Row& row : page.rows) {
    Fill(std::move(row.key),
         {.value = std::move(row.value), .expiry_ms = row.expiry_ms, .commit = row.commit},
         answer.add_pairs());
  }
  if (page.resume) answer.set_next_key(*page.resume);
  return response;
}

}  // namespace nokv::client
