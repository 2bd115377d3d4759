#include "gateway/cluster/collection_builder.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/known_records.h"
#include "gateway/cluster/stored_object.h"

#include <utility>
#include <variant>

namespace nokv::cluster {

using backend::Collection;
using client::Mutation;

namespace {

constexpr size_t kCopiedRows = 4096;

// A piece fits into one request of the client library, so it commits in one phase.
constexpr size_t kPieceRecords = 1024;
constexpr size_t kPieceBytes = 1 << 20;

constexpr uint64_t kLeaseMs = 60'000;
constexpr uint64_t kLeaseLeftMsMin = 45'000;  // Then it is renewed.
constexpr uint64_t kPublishingMsMax = 30'000;

// No type has records that begin with this byte.
std::string LeaseKey(const Collection& collection) {
  return backend::RecordKey(collection, "\xfflease");
}

absl::Status LeaseEnded() {
  return UnavailableError("not executed: storing the large value was interrupted for too long");
}

}  // namespace

absl::Status CollectionBuilder::Build(const TransactionKeyspace& keyspace, mvcc::Timestamp snapshot,
                                      const Copies& copies, uint64_t turn_owner) {
  turn_owner_ = turn_owner;
  std::vector<Mutation> owners;
  for (const auto& [source, target] : copies) {
    built_.push_back(target);
    owners.push_back(
        {.key = backend::CollectionKey(backend::kOwnerSpace, target), .value = LeaseKey(target)});
  }
  RETURN_IF_ERROR(RenewLeases(std::move(owners)));
  for (const auto& [source, target] : copies) {
    RETURN_IF_ERROR(Copy(keyspace, snapshot, source, target));
  }
  return absl::OkStatus();
}

absl::Status CollectionBuilder::Copy(const TransactionKeyspace& keyspace, mvcc::Timestamp snapshot,
                                     const Collection& source, const Collection& target) {
  const backend::RecordRange all{.collection = source};
  backend::EncodedRange rest(all);
  while (rest.start < rest.end) {
    KnownRecords known;
    backend::EncodedRange part = rest;
    if (!keyspace.IsNew(source)) {
      const client::ScanRequest request{.start = rest.start,
                                        .end = rest.end,
                                        .at = snapshot,
                                        .rows_max = kCopiedRows,
                                        .timeout = deadline_.TimeLeft()};
      const auto scan = [&](auto done) { context_.client.Scan(request, std::move(done)); };
      absl::StatusOr<client::ScanPage> page = task_.Await<client::ScanPage>(scan);
      RETURN_IF_ERROR(page.status());
      deadline_.Extend();
      part.end = page->resume.value_or(rest.end);
      known.Add(request, *std::move(page));
    }
    KnownRecords::Cursor stored(known, part, /*is_reverse=*/false);
    absl::Status status;
    backend::VisitRange(
        all, part, keyspace.record_changes().sorted(), stored, [&](const backend::Record& record) {
          status = Add(
              {.key = backend::RecordKey(target, record.key), .value = std::string(record.value)});
          return status.ok();
        });
    RETURN_IF_ERROR(status);
    RETURN_IF_ERROR(Flush());
    rest.start = part.end;
  }
  return absl::OkStatus();
}

absl::Status CollectionBuilder::Add(Mutation mutation) {
  const size_t bytes = mutation.key.size() + mutation.value.size();
  const bool fits = piece_.size() < kPieceRecords && piece_bytes_ + bytes <= kPieceBytes;
  if (!fits && !piece_.empty()) RETURN_IF_ERROR(Flush());
  piece_bytes_ += bytes;
  piece_.push_back(std::move(mutation));
  return absl::OkStatus();
}

// Renews the leases also without a piece: all records of many pages in a row may be removed ones.
absl::Status CollectionBuilder::Flush() {
  piece_bytes_ = 0;
  ASSIGN_OR_RETURN(mvcc::Timestamp at, GetTimestamp());
  if (!piece_.empty()) {
    ASSIGN_OR_RETURN(at, Commit(at, std::exchange(piece_, {})));
  }
  return at.millis() + kLeaseLeftMsMin < leases_end_ms_ ? absl::OkStatus() : RenewLeases({});
}

absl::Status CollectionBuilder::RenewLeases(std::vector<Mutation> more) {
  ASSIGN_OR_RETURN(const mvcc::Timestamp start, GetTimestamp());
  const uint64_t end_ms = start.millis() + kLeaseMs;
  for (const Collection& collection : built_) {
    client::WriteRequest put = PutRequest(
        LeaseKey(collection),
        {.type = backend::ObjectType::kHash, .collection = collection, .payload = "lease"});
    more.push_back({.key = std::move(put.key), .value = std::move(put.value), .expiry_ms = end_ms});
  }
  ASSIGN_OR_RETURN(const mvcc::Timestamp at, Commit(start, std::move(more)));
  if (at.millis() >= std::exchange(leases_end_ms_, end_ms)) return LeaseEnded();
  return absl::OkStatus();
}

absl::Status CollectionBuilder::EndLeases(client::CommitRequest& request) const {
  if (request.start.millis() + kPublishingMsMax >= leases_end_ms_) return LeaseEnded();
  for (const Collection& collection : built_) {
    request.mutations.push_back({.kind = Mutation::Kind::kDelete, .key = LeaseKey(collection)});
  }
  return absl::OkStatus();
}

absl::StatusOr<mvcc::Timestamp> CollectionBuilder::GetTimestamp() {
  return task_.Await<mvcc::Timestamp>(
      [this](auto done) { context_.client.GetTimestamp(deadline_.TimeLeft(), std::move(done)); });
}

absl::StatusOr<mvcc::Timestamp> CollectionBuilder::Commit(mvcc::Timestamp start,
                                                          std::vector<Mutation> mutations) {
  const auto outcome = task_.Await<client::CommitOutcome>([&](auto done) {
    context_.client.Commit({.start = start,
                            .mutations = std::move(mutations),
                            .turn_owner = turn_owner_,
                            .timeout = deadline_.TimeLeft(),
                            .is_only_call = true,
                            .keeps_turn = true,
                            .will_take_turn = true},
                           std::move(done));
  });
  if (client::IsUndetermined(outcome.status())) {
    return UnavailableError("not executed: {}", StdView(outcome.status().message()));
  }
  RETURN_IF_ERROR(outcome.status());
  if (std::holds_alternative<client::Conflict>(*outcome))
    return absl::AbortedError("a piece of the large value has met another write");
  const auto* const committed = std::get_if<client::Committed>(&*outcome);
  if (committed == nullptr) return LeaseEnded();
  deadline_.Extend();
  return committed->at;
}

}  // namespace nokv::cluster
