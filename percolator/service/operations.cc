#include "percolator/service/operations.h"

#include "percolator/mvcc/key_codec.h"
#include "percolator/service/failure.h"

#include <algorithm>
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

// Returns an error with ERROR_REASON_INVALID_KEY if clients can't use the key.
absl::Status CheckKey(const client::Client& client, const std::string& key) {
  const absl::Status status = client.CheckKey(key);
  if (status.ok()) return status;
  return Failure(v1::ERROR_REASON_INVALID_KEY, StdView(status.message()), key);
}

void Fill(std::string key, client::Value value, v1::KeyValue& to) {
  to.set_key(std::move(key));
  to.set_value(std::move(value.bytes));
  to.set_commit_ts(value.commit.bits());
  to.set_expiry_ms(value.expiry_ms);
}

absl::StatusOr<client::Mutation::Kind> KindOf(const v1::Mutation& mutation) {
  switch (mutation.kind()) {
    case v1::MUTATION_KIND_PUT:
      return client::Mutation::Kind::kPut;
    case v1::MUTATION_KIND_DELETE:
      return client::Mutation::Kind::kDelete;
    case v1::MUTATION_KIND_LOCK:
      return client::Mutation::Kind::kLock;
    case v1::MUTATION_KIND_CHECK_ABSENT:
      return client::Mutation::Kind::kCheckAbsent;
    case v1::MUTATION_KIND_INSERT:
      return client::Mutation::Kind::kInsert;
    default:
      return Failure(
          v1::ERROR_REASON_INVALID_REQUEST,
          fmt::format("key {} has a mutation of kind {}, which this store does not support",
                      mvcc::ShowKey(mutation.key()), static_cast<int>(mutation.kind())),
          mutation.key());
  }
}

absl::StatusOr<client::CommitRequest> ToClient(const client::Client& client,
                                               v1::CommitRequest& from, absl::Duration timeout) {
  client::CommitRequest to{.start = mvcc::Timestamp(from.start_ts()), .timeout = timeout};
  to.mutations.reserve(static_cast<size_t>(from.mutations_size()));
  for (v1::Mutation& mutation : *from.mutable_mutations()) {
    RETURN_IF_ERROR(CheckKey(client, mutation.key()));
    ASSIGN_OR_RETURN(const client::Mutation::Kind kind, KindOf(mutation));
    to.mutations.push_back({.kind = kind,
                            .key = std::move(*mutation.mutable_key()),
                            .value = std::move(*mutation.mutable_value()),
                            .expiry_ms = mutation.expiry_ms()});
  }
  to.is_serializable = from.has_reads();
  for (std::string& key : *from.mutable_reads()->mutable_keys()) {
    RETURN_IF_ERROR(CheckKey(client, key));
    to.read_keys.push_back(std::move(key));
  }
  for (v1::KeyRange& range : *from.mutable_reads()->mutable_ranges()) {
    to.read_ranges.push_back({.start = std::move(*range.mutable_start_key()),
                              .end = std::move(*range.mutable_end_key())});
  }
  return to;
}

}  // namespace

void Begin(client::Client& client, v1::BeginRequest, absl::Duration timeout,
           client::Done<v1::BeginResponse> done) {
  client.GetTimestamp(timeout,
                      [done = std::move(done)](const absl::StatusOr<mvcc::Timestamp>& start) {
                        if (!start.ok()) return done(Translate(start.status()));
                        v1::BeginResponse response;
                        response.set_start_ts(start->bits());
                        response.set_start_ms(start->millis());
                        done(std::move(response));
                      });
}

void Get(client::Client& client, v1::GetRequest request, absl::Duration timeout,
         client::Done<v1::GetResponse> done) {
  ReadUpTo(client, std::move(request), SIZE_MAX, timeout, std::move(done));
}

void ReadUpTo(client::Client& client, v1::GetRequest request, size_t bytes_max,
              absl::Duration timeout, client::Done<v1::GetResponse> done) {
  if (absl::Status status = CheckKey(client, request.key()); !status.ok()) return done(status);
  const mvcc::Timestamp at =
      request.read_ts() == 0 ? mvcc::Timestamp::Max() : mvcc::Timestamp(request.read_ts());
  client.Get({.key = request.key(), .at = at, .timeout = timeout, .bytes_max = bytes_max},
             [key = request.key(),
              done = std::move(done)](absl::StatusOr<std::optional<client::Value>> value) {
               if (!value.ok()) return done(Translate(value.status()));
               v1::GetResponse response;
               if (*value) Fill(key, **std::move(value), *response.mutable_found());
               done(std::move(response));
             });
}

void BatchGet(client::Client& client, v1::BatchGetRequest request, absl::Duration timeout,
              client::Done<v1::BatchGetResponse> done) {
  ReadUpTo(client, std::move(request), kBatchBytesMax, timeout, std::move(done));
}

void ReadUpTo(client::Client& client, v1::BatchGetRequest request, size_t bytes_max,
              absl::Duration timeout, client::Done<v1::BatchGetResponse> done) {
  absl::Status status;
  if (request.keys_size() > kBatchKeysMax) {
    status = Failure(v1::ERROR_REASON_TOO_LARGE,
                     fmt::format("a batch can have at most {} keys; this one has {}", kBatchKeysMax,
                                 request.keys_size()));
  }
  for (const std::string& key : request.keys()) status.Update(CheckKey(client, key));
  if (!status.ok()) return done(status);

  client::BatchGetRequest batch{.keys = {request.keys().begin(), request.keys().end()},
                                .at = mvcc::Timestamp(request.read_ts()),
                                .bytes_max = bytes_max,
                                .timeout = timeout};
  client.BatchGet(std::move(batch),
                  [keys = std::move(*request.mutable_keys()), done = std::move(done)](
                      absl::StatusOr<std::vector<std::optional<client::Value>>> values) {
                    if (!values.ok()) return done(Translate(values.status()));
                    v1::BatchGetResponse response;
                    auto key = keys.begin();
                    for (std::optional<client::Value>& value : *values) {
                      if (value) Fill(*key, *std::move(value), *response.add_found());
                      ++key;
                    }
                    done(std::move(response));
                  });
}

void Commit(client::Client& client, v1::CommitRequest request, absl::Duration timeout,
            client::Done<v1::CommitResponse> done) {
  absl::StatusOr<client::CommitRequest> commit = ToClient(client, request, timeout);
  if (!commit.ok()) return done(commit.status());
  // A commit that has no lock yet must be able to learn its outcome, even with a short GC lag.
  const mvcc::Timestamp start = commit->start;
  client.KeepSnapshot(start);
  client.Commit(*std::move(commit), [&client, start, done = std::move(done)](
                                        const absl::StatusOr<client::CommitOutcome>& outcome) {
    client.DropSnapshot(start);
    const absl::Status status = outcome.ok() ? StatusOf(*outcome) : Translate(outcome.status());
    if (!status.ok()) return done(status);
    v1::CommitResponse response;
    response.set_commit_ts(std::get<client::Committed>(*outcome).at.bits());
    done(std::move(response));
  });
}

void GetStatus(client::Client& client, v1::GetStatusRequest request, absl::Duration timeout,
               client::Done<v1::GetStatusResponse> done) {
  const absl::Status status = CheckKey(client, request.primary_key());
  if (!status.ok()) return done(status);
  client.GetStatus(
      {.primary = request.primary_key(),
       .start = mvcc::Timestamp(request.start_ts()),
       .must_end = request.must_end(),
       .timeout = timeout},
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
      rows_left_(request.limit() == 0 ? UINT64_MAX : request.limit()) {}

client::ScanRequest PagedScan::NextPage(absl::Duration timeout) const {
  client::ScanRequest page = rest_;
  page.rows_max = static_cast<uint32_t>(std::min<uint64_t>(rows_left_, kRowsPerPage));
  page.timeout = timeout;
  page.page_time = timeout / 4;  // So empty regions can't use up the time of a page.
  return page;
}

v1::ScanResponse PagedScan::Take(client::ScanPage page) {
  v1::ScanResponse response;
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
