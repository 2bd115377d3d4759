#include "benchmark/ageing/target.h"

#include "engine/db.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/grpc/connection.h"

#include <utility>
#include <variant>

namespace nokv::ageing {
namespace {

class Embedded final : public Target {
 public:
  Embedded(std::unique_ptr<DB> db, size_t value_bytes)
      : db_(std::move(db)), value_(value_bytes, 'v') {}

  absl::Status Commit(const Changes& changes) override {
    return db_->RunTransaction([&](Transaction& transaction) {
      for (const std::string& key : changes.puts) transaction.SetWithTTL(key, value_, changes.ttl);
      for (const std::string& key : changes.deletes) transaction.Delete(key);
      return changes.locked.empty() ? absl::OkStatus() : transaction.Get(changes.locked).status();
    });
  }

  absl::StatusOr<std::string> Head(const std::string& prefix, bool is_last) override {
    const std::unique_ptr<Iterator> rows = db_->NewIterator({.prefix = prefix});
    is_last ? rows->SeekToLast() : rows->SeekToFirst();
    RETURN_IF_ERROR(rows->status());
    return rows->Valid() ? std::string(rows->key()) : std::string();
  }

  std::optional<Wear> Measure() override {
    const Stats stats = db_->GetStats();
    return Wear{.rows_visited = stats.skipped_rows, .disk_bytes = stats.disk_bytes};
  }

 private:
  const std::unique_ptr<DB> db_;
  const std::string value_;
};

class Cluster final : public Target {
 public:
  Cluster(std::unique_ptr<client::Connection> connection, size_t value_bytes)
      : connection_(std::move(connection)),
        client_(connection_->client(), connection_->executor()),
        value_(value_bytes, 'v') {}

  absl::Status Commit(const Changes& changes) override {
    using Kind = client::Mutation::Kind;
    ASSIGN_OR_RETURN(const mvcc::Timestamp start, client_.GetTimestamp());
    const uint64_t expiry_ms =
        changes.ttl == absl::InfiniteDuration()
            ? 0
            : start.millis() + static_cast<uint64_t>(absl::ToInt64Milliseconds(changes.ttl));
    client::CommitRequest request{.start = start};
    for (const std::string& key : changes.puts) {
      request.mutations.push_back({.key = key, .value = value_, .expiry_ms = expiry_ms});
    }
    for (const std::string& key : changes.deletes) {
      request.mutations.push_back({.kind = Kind::kDelete, .key = key});
    }
    if (!changes.locked.empty()) {
      RETURN_IF_ERROR(client_.Get({.key = changes.locked, .at = start}).status());
      request.mutations.push_back({.kind = Kind::kLock, .key = changes.locked});
    }
    ASSIGN_OR_RETURN(const client::CommitOutcome outcome, client_.Commit(std::move(request)));
    if (std::holds_alternative<client::Committed>(outcome)) return absl::OkStatus();
    return InternalError("a commit has failed, although there is no other client");
  }

  absl::StatusOr<std::string> Head(const std::string& prefix, bool is_last) override {
    client::ScanRequest request{
        .start = prefix, .end = prefix, .is_reverse = is_last, .rows_max = 1};
    ++request.end.back();
    ASSIGN_OR_RETURN(request.at, client_.GetTimestamp());
    while (true) {
      ASSIGN_OR_RETURN(client::ScanPage page, client_.Scan(request));
      if (!page.rows.empty()) return std::move(page.rows.front().key);
      if (!page.resume.has_value()) return std::string();
      (is_last ? request.end : request.start) = *std::move(page.resume);
    }
  }

 private:
  const std::unique_ptr<client::Connection> connection_;
  client::BlockingClient client_;
  const std::string value_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Target>> OpenEmbedded(const std::string& directory,
                                                     size_t value_bytes) {
  ASSIGN_OR_RETURN(std::unique_ptr<DB> db,
                   DB::Open({.directory = directory, .durability = Durability::kProcess}));
  return std::make_unique<Embedded>(std::move(db), value_bytes);
}

absl::StatusOr<std::unique_ptr<Target>> OpenCluster(const std::string& pd_address,
                                                    size_t value_bytes) {
  ASSIGN_OR_RETURN(
      std::unique_ptr<client::Connection> connection,
      client::Connection::Open({.pd_address = pd_address, .has_short_callbacks = true}));
  return std::make_unique<Cluster>(std::move(connection), value_bytes);
}

}  // namespace nokv::ageing
