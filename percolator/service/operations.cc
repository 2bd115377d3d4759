#include "percolator/service/operations.h"

#include "lib/auth/access/command_access.h"
#include "percolator/mvcc/key_codec.h"
#include "percolator/service/failure.h"
#include "percolator/service/requests.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace nokv::txn {
namespace {

constexpr uint32_t kRowsPerPage = 1024;
// Most clients refuse messages above 4 MiB. Only a page of one row may be larger than this.
constexpr size_t kPageBytesMax = 3 << 20;
constexpr uint64_t kOwnerMax = (uint64_t{1} << 53) - 1;  // Fits exactly into a double.
// A commit goes on for so long after its caller's deadline, so that it leaves no locks.
constexpr absl::Duration kCommitFinishTime = absl::Seconds(10);

void Fill(std::string key, client::Value value, v1::KeyValue& to) {
  to.set_key(std::move(key));
  to.set_value(std::move(value.bytes));
  to.set_commit_ts(value.commit.bits());
  to.set_expiry_ms(value.expiry_ms);
}

absl::Duration TimeSince(client::Client& client, uint64_t nanos) {
  return absl::Nanoseconds(static_cast<int64_t>(client.clock().MonotonicNanos() - nanos));
}

absl::Status CheckBatch(const client::Client& client, const v1::BatchGetRequest& request) {
  if (request.keys_size() > kBatchKeysMax) {
    return Failure(v1::ERROR_REASON_TOO_LARGE,
                   fmt::format("a batch can have at most {} keys; this one has {}", kBatchKeysMax,
                               request.keys_size()));
  }
  for (const std::string& key : request.keys()) RETURN_IF_ERROR(CheckKey(client, key));
  return absl::OkStatus();
}

// Reads a batch that has its `read_ts`.
void ReadBatch(client::Client& client, v1::BatchGetRequest request, size_t bytes_max,
               absl::Duration timeout, client::Done<v1::BatchGetResponse> done) {
  client::BatchGetRequest batch{.keys = {request.keys().begin(), request.keys().end()},
                                .at = mvcc::Timestamp(request.read_ts()),
                                .bytes_max = bytes_max,
                                .timeout = timeout};
  client.BatchGet(std::move(batch),
                  [request = std::move(request), done = std::move(done)](
                      absl::StatusOr<std::vector<std::optional<client::Value>>> values) {
                    if (!values.ok()) return done(Translate(values.status()));
                    v1::BatchGetResponse response;
                    if (request.new_snapshot()) response.set_read_ts(request.read_ts());
                    auto key = request.keys().begin();
                    for (std::optional<client::Value>& value : *values) {
                      if (value) Fill(*key, *std::move(value), *response.add_found());
                      ++key;
                    }
                    done(std::move(response));
                  });
}

// The part of BeginAndGet that follows the wait for the turn.
struct FirstReads {
  client::Client& client;
  client::Done<v1::BeginAndGetResponse> done;
  v1::BatchGetRequest batch = {};
  client::TurnKeys turn = {};
  v1::BeginAndGetResponse response = {};

  static void Run(const std::shared_ptr<FirstReads>& self, const Context& context) {
    BatchGet(self->client, std::move(self->batch), context,
             [self, began_nanos = self->client.clock().MonotonicNanos()](
                 absl::StatusOr<v1::BatchGetResponse> read) {
               self->End(std::move(read), TimeSince(self->client, began_nanos));
             });
  }

  void End(absl::StatusOr<v1::BatchGetResponse> read, absl::Duration time) {
    if (!read.ok()) {
      Discard(client, response);
      return done(read.status());
    }
    // The caller counts the time until its first KeepAlive from the response.
    if (!turn.empty() && time > client::kKeepTurnsInterval / 4) {
      client.KeepTurns(turn, response.turn().owner());
    }
    response.set_start_ts(read->read_ts());
    response.set_start_ms(mvcc::Timestamp(read->read_ts()).millis());
    response.mutable_found()->Swap(read->mutable_found());
    done(std::move(response));
  }
};

absl::StatusOr<v1::WriteResponse> ResponseOf(const std::string& key,
                                             const client::AddOutcome& outcome) {
  if (const auto* refusal = std::get_if<client::CannotAdd>(&outcome)) {
    return Failure(v1::ERROR_REASON_CANNOT_ADD,
                   fmt::format("key {}: {}, so nothing was written", mvcc::ShowKey(key),
                               *refusal == client::CannotAdd::kOutOfRange
                                   ? "the sum needs more than 64 bits"
                                   : "the value is not a decimal integer"),
                   key);
  }
  v1::WriteResponse response;
  response.set_commit_ts(std::get<client::Sum>(outcome).commit.bits());
  response.set_sum(std::get<client::Sum>(outcome).value);
  return response;
}

}  // namespace

void ChooseSnapshot(client::Client& client, uint64_t read_ts, bool is_new, absl::Duration timeout,
                    client::Done<Snapshot> done) {
  if (!is_new) return done(Snapshot{.at = mvcc::Timestamp(read_ts), .time_left = timeout});
  if (read_ts != 0) {
    return done(Failure(v1::ERROR_REASON_INVALID_REQUEST, "set read_ts or new_snapshot, not both"));
  }
  client.GetTimestamp(timeout, [&client, timeout, began_nanos = client.clock().MonotonicNanos(),
                                done = std::move(done)](const absl::StatusOr<mvcc::Timestamp>& at) {
    if (!at.ok()) return done(Translate(at.status()));
    done(Snapshot{.at = *at, .time_left = timeout - TimeSince(client, began_nanos)});
  });
}

void Begin(client::Client& client, v1::BeginRequest, const Context& context,
           client::Done<v1::BeginResponse> done) {
  client.GetTimestamp(context.timeout,
                      [done = std::move(done)](const absl::StatusOr<mvcc::Timestamp>& start) {
                        if (!start.ok()) return done(Translate(start.status()));
                        v1::BeginResponse response;
                        response.set_start_ts(start->bits());
                        response.set_start_ms(start->millis());
                        done(std::move(response));
                      });
}

void Get(client::Client& client, v1::GetRequest request, const Context& context,
         client::Done<v1::GetResponse> done) {
  if (absl::Status status = CheckKey(client, request.key()); !status.ok()) return done(status);
  const mvcc::Timestamp at =
      request.read_ts() == 0 ? mvcc::Timestamp::Max() : mvcc::Timestamp(request.read_ts());
  client.Get({.key = request.key(),
              .at = at,
              .timeout = context.timeout,
              .bytes_max = context.answer_bytes_max},
             [key = request.key(),
              done = std::move(done)](absl::StatusOr<std::optional<client::Value>> value) {
               if (!value.ok()) return done(Translate(value.status()));
               v1::GetResponse response;
               if (*value) Fill(key, **std::move(value), *response.mutable_found());
               done(std::move(response));
             });
}

void BatchGet(client::Client& client, v1::BatchGetRequest request, const Context& context,
              client::Done<v1::BatchGetResponse> done) {
  if (absl::Status status = CheckBatch(client, request); !status.ok()) return done(status);
  const uint64_t read_ts = request.read_ts();
  const bool is_new = request.new_snapshot();
  ChooseSnapshot(client, read_ts, is_new, context.timeout,
                 [&client, bytes_max = context.answer_bytes_max, request = std::move(request),
                  done = std::move(done)](const absl::StatusOr<Snapshot>& snapshot) mutable {
                   if (!snapshot.ok()) return done(snapshot.status());
                   request.set_read_ts(snapshot->at.bits());
                   ReadBatch(client, std::move(request), bytes_max, snapshot->time_left,
                             std::move(done));
                 });
}

void BeginAndGet(client::Client& client, v1::BeginAndGetRequest request, const Context& context,
                 client::Done<v1::BeginAndGetResponse> done) {
  const auto reads =
      std::make_shared<FirstReads>(FirstReads{.client = client, .done = std::move(done)});
  reads->batch.set_new_snapshot(true);
  reads->batch.mutable_keys()->Swap(request.mutable_keys());
  reads->batch.mutable_keys()->MergeFrom(request.for_update());
  if (absl::Status status = CheckBatch(client, reads->batch); !status.ok()) {
    return reads->done(status);
  }
  v1::Turn& turn = *request.mutable_turn();
  turn.mutable_write_keys()->MergeFrom(request.for_update());
  if (turn.owner() == 0) turn.set_owner(1 + client.RandomNumber() % kOwnerMax);
  absl::StatusOr<client::TurnKeys> keys = KeysOf(client, turn);
  if (!keys.ok()) return reads->done(keys.status());
  if (keys->empty()) return FirstReads::Run(reads, context);

  reads->turn = *std::move(keys);
  reads->response.mutable_turn()->Swap(&turn);
  client.TakeTurns(
      {.keys = reads->turn,
       .owner = reads->response.turn().owner(),
       .timeout = context.timeout,
       .is_cancelled = context.is_over},
      [reads, bytes_max = context.answer_bytes_max, timeout = context.timeout,
       began_nanos = client.clock().MonotonicNanos()](const absl::StatusOr<client::Turn>& taken) {
        if (!taken.ok()) return reads->done(Translate(taken.status()));
        FirstReads::Run(reads, {.timeout = timeout - TimeSince(reads->client, began_nanos),
                                .answer_bytes_max = bytes_max});
      });
}

void Discard(client::Client& client, const v1::BeginAndGetResponse& response) {
  const absl::StatusOr<client::TurnKeys> keys = KeysOf(client, response.turn());
  if (keys.ok() && !keys->empty()) client.ReleaseTurns(*keys, response.turn().owner());
}

void Count(client::Client& client, v1::CountRequest request, const Context& context,
           client::Done<v1::CountResponse> done) {
  client::KeyRange range{.start = std::move(*request.mutable_start_key()),
                         .end = std::move(*request.mutable_end_key())};
  auto count = [&client, is_over = context.is_over, range = std::move(range),
                done = std::move(done)](const absl::StatusOr<Snapshot>& snapshot) {
    if (!snapshot.ok()) return done(snapshot.status());
    client.Count({.range = range,
                  .at = snapshot->at,
                  .timeout = snapshot->time_left,
                  .is_cancelled = is_over},
                 [at = snapshot->at, done](const absl::StatusOr<uint64_t>& keys) {
                   if (!keys.ok()) return done(Translate(keys.status()));
                   v1::CountResponse response;
                   response.set_count(*keys);
                   response.set_read_ts(at.bits());
                   done(std::move(response));
                 });
  };
  ChooseSnapshot(client, request.read_ts(), request.new_snapshot(), context.timeout,
                 std::move(count));
}

void Write(client::Client& client, v1::WriteRequest request, const Context& context,
           client::Done<v1::WriteResponse> done) {
  if (absl::Status status = CheckWrite(client, request); !status.ok()) return done(status);
  const mvcc::Timestamp id(request.id());
  if (request.has_add()) {
    return client.Add({.key = request.key(),
                       .delta = request.add(),
                       .timeout = context.timeout,
                       .id = id,
                       .deadline_ms = request.deadline_ms()},
                      [key = request.key(),
                       done = std::move(done)](const absl::StatusOr<client::AddOutcome>& outcome) {
                        if (!outcome.ok()) return done(Translate(outcome.status()));
                        done(ResponseOf(key, *outcome));
                      });
  }
  using Kind = client::WriteRequest::Kind;
  const Kind kind = request.has_put() ? Kind::kPut : Kind::kDelete;
  client.Write({.kind = kind,
                .key = std::move(*request.mutable_key()),
                .value = std::move(*request.mutable_put()),
                .timeout = context.timeout,
                .ttl_ms = request.ttl_ms(),
                .id = id,
                .deadline_ms = request.deadline_ms()},
               [done = std::move(done)](const absl::StatusOr<client::WriteOutcome>& outcome) {
                 if (!outcome.ok()) return done(Translate(outcome.status()));
                 if (const auto* conflict = std::get_if<client::Conflict>(&*outcome)) {
                   return done(StatusOf(*conflict));
                 }
                 v1::WriteResponse response;
                 response.set_commit_ts(std::get<client::Committed>(*outcome).at.bits());
                 done(std::move(response));
               });
}

void GetWriteIds(client::Client& client, v1::GetWriteIdsRequest request, const Context& context,
                 client::Done<v1::GetWriteIdsResponse> done) {
  client.GetWriteIds(
      std::max(request.count(), 1U), context.timeout,
      [done = std::move(done)](const absl::StatusOr<client::WriteIds>& found) {
        if (!found.ok()) return done(Translate(found.status()));
        v1::GetWriteIdsResponse response;
        for (const mvcc::Timestamp id : found->ids) response.add_ids(id.bits());
        response.set_ttl_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(found->life)));
        done(std::move(response));
      });
}

void DeletePart(client::Client& client, v1::DeleteRangeRequest request, const Context& context,
                client::Done<v1::DeleteRangeResponse> done) {
  if (request.start_key().empty() && request.end_key().empty() && !request.all_keys()) {
    return done(
        Failure(v1::ERROR_REASON_INVALID_REQUEST,
                "the range has neither start_key nor end_key; to delete all keys, set all_keys"));
  }
  client::KeyRange range{.start = std::move(*request.mutable_start_key()),
                         .end = std::move(*request.mutable_end_key())};
  client.DeletePart({.range = std::move(range), .timeout = context.timeout},
                    [done = std::move(done)](const absl::StatusOr<client::DeletedPart>& part) {
                      if (!part.ok()) return done(Translate(part.status()));
                      v1::DeleteRangeResponse response;
                      response.set_deleted(part->keys);
                      // An empty key would mean the end. The smallest key is one zero byte.
                      if (part->resume)
                        response.set_resume_key(std::max(*part->resume, std::string(1, '\0')));
                      done(std::move(response));
                    });
}

void Commit(client::Client& client, v1::CommitRequest request, const Context& context,
            client::Done<v1::CommitResponse> done) {
  absl::StatusOr<client::TurnKeys> turn = KeysOf(client, request.turn());
  if (!turn.ok()) return done(turn.status());
  const uint64_t owner = turn->empty() ? 0 : request.turn().owner();
  client::CommitRequest commit{
      .turn_owner = owner, .timeout = context.timeout, .turn = *std::move(turn)};
  commit.finish_timeout = kCommitFinishTime;
  if (!context.user.empty()) commit.author = access::AuthorOf(context.user);
  commit.will_take_turn = request.will_take_turn();
  commit.deadline_ms = request.deadline_ms();
  // `done` owns the call's memory, and the commit may go on after its answer.
  commit.memory = std::make_shared<client::Done<v1::CommitResponse>>(done);
  if (const absl::Status status = MoveCommit(client, request, commit); !status.ok()) {
    if (owner != 0) client.ReleaseTurns(commit.turn, owner);
    return done(status);
  }
  // A commit that has no lock yet must be able to learn its outcome, even with a short GC lag.
  const mvcc::Timestamp start = commit.start;
  client.KeepSnapshot(start);
  client.Commit(std::move(commit), [&client, start, done = std::move(done)](
                                       const absl::StatusOr<client::CommitOutcome>& outcome) {
    client.DropSnapshot(start);
    const absl::Status status = outcome.ok() ? StatusOf(*outcome) : Translate(outcome.status());
    if (!status.ok()) return done(status);
    v1::CommitResponse response;
    response.set_commit_ts(std::get<client::Committed>(*outcome).at.bits());
    done(std::move(response));
  });
}

void GetStatus(client::Client& client, v1::GetStatusRequest request, const Context& context,
               client::Done<v1::GetStatusResponse> done) {
  const absl::Status status = CheckKey(client, request.primary_key());
  if (!status.ok()) return done(status);
  client.GetStatus(
      {.primary = request.primary_key(),
       .start = mvcc::Timestamp(request.start_ts()),
       .must_end = request.must_end(),
       .timeout = context.timeout},
      [done = std::move(done)](const absl::StatusOr<client::TransactionStatus>& found) {
        if (!found.ok()) return done(Translate(found.status()));
        v1::GetStatusResponse response;
        if (const auto* committed = std::get_if<client::Committed>(&*found)) {
          response.set_state(v1::TRANSACTION_STATE_COMMITTED);
          response.set_commit_ts(committed->at.bits());
        } else if (std::holds_alternative<client::Aborted>(*found)) {
          response.set_state(v1::TRANSACTION_STATE_ROLLED_BACK);
        } else {
          response.set_state(v1::TRANSACTION_STATE_IN_PROGRESS);
        }
        done(std::move(response));
      });
}

PagedScan::PagedScan(v1::ScanRequest request)
    : rest_{.start = std::move(*request.mutable_start_key()),
            .end = std::move(*request.mutable_end_key()),
            .is_reverse = request.reverse(),
            .is_keys_only = request.key_only(),
            .at = mvcc::Timestamp(request.read_ts())},
      rows_left_(request.limit() == 0 ? UINT64_MAX : request.limit()),
      tells_snapshot_(request.new_snapshot()) {}

client::ScanRequest PagedScan::NextPage(absl::Duration timeout) const {
  client::ScanRequest page = rest_;
  page.rows_max = static_cast<uint32_t>(std::min<uint64_t>(rows_left_, kRowsPerPage));
  page.timeout = timeout;
  page.page_time = timeout / 4;  // So empty regions can't use up the time of a page.
  return page;
}

v1::ScanResponse PagedScan::Take(client::ScanPage page) {
  v1::ScanResponse response;
  if (tells_snapshot_) response.set_read_ts(rest_.at.bits());
  size_t bytes = 0;
  for (client::Row& row : page.rows) {
    bytes += row.key.size() + row.value.bytes.size();
    if (bytes > kPageBytesMax && !response.found().empty()) {  // The next page reads it again.
      page.resume = rest_.is_reverse ? mvcc::NextUserKey(row.key) : row.key;
      break;
    }
    Fill(std::move(row.key), std::move(row.value), *response.add_found());
  }
  rows_left_ = page.resume ? rows_left_ - static_cast<uint64_t>(response.found_size()) : 0;
  if (page.resume) (rest_.is_reverse ? rest_.end : rest_.start) = *std::move(page.resume);
  return response;
}

}  // namespace nokv::txn
