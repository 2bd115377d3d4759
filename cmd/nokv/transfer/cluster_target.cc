#include "cmd/nokv/transfer/cluster_target.h"

#include "cmd/nokv/cluster_flags.h"
#include "engine/base/clock.h"
#include "engine/base/random.h"
#include "ops/text/text.h"
#include "percolator/client/grpc/connection.h"

#include <span>
#include <utility>

namespace nokv::cli {
namespace {

absl::StatusOr<std::unique_ptr<client::Connection>> ConnectToTarget(
    const std::string& pd_address, const net::Credentials& credentials, uint64_t restore_id) {
  RETURN_IF_ERROR(CheckPdAddresses(pd_address));
  client::ConnectionOptions options = ConnectionOptionsOf(pd_address, credentials);
  options.key_owner = mvcc::KeyOwner::kSystem;
  options.restore_id = restore_id;
  return client::Connection::Open(options);
}

backup::ClusterAccess TargetAccess(client::Connection& connection) {
  return {.client = connection.client(),
          .pd = connection.pd(),
          .executor = connection.executor(),
          .clock = SystemClock()};
}

// A restore with its connection.
class ConnectedRestore final : public backup::ClusterRestore {
 public:
  ConnectedRestore(std::unique_ptr<client::Connection> connection,
                   std::unique_ptr<backup::ClusterRestore> restore)
      : connection_(std::move(connection)), restore_(std::move(restore)) {}

  bool is_continued() const override { return restore_->is_continued(); }

  absl::Status Copy(backup::RowSource& source, backup::Progress& progress) override {
    return restore_->Copy(source, progress);
  }

  backup::RestoredUsers restored_users() const override { return restore_->restored_users(); }

  absl::Status Write(std::span<const backup::RowChange> changes) override {
    return restore_->Write(changes);
  }

  absl::Status DeleteRange(const backup::KeyRange& range) override {
    return restore_->DeleteRange(range);
  }

  absl::Status Finish(backup::Progress& progress) override { return restore_->Finish(progress); }

 private:
  const std::unique_ptr<client::Connection> connection_;
  const std::unique_ptr<backup::ClusterRestore> restore_;
};

}  // namespace

absl::Status CheckClusterTarget(const std::string& pd_address, const net::Credentials& credentials,
                                backup::RestoreOptions options) {
  ASSIGN_OR_RETURN(const std::unique_ptr<client::Connection> connection,
                   ConnectToTarget(pd_address, credentials, /*restore_id=*/0));
  options.id = 0;
  return backup::ClusterRestore::Check(TargetAccess(*connection), options);
}

absl::StatusOr<std::unique_ptr<backup::ClusterRestore>> BeginClusterTarget(
    const std::string& pd_address, const net::Credentials& credentials,
    backup::RestoreOptions options, backup::Progress& progress) {
  options.id = EntropySeed() | 1;
  // The description has a path, and PD takes only UTF-8.
  if (!IsUtf8(options.description)) options.description = Escape(options.description);
  ASSIGN_OR_RETURN(const std::unique_ptr<client::Connection> ordinary,
                   ConnectToTarget(pd_address, credentials, /*restore_id=*/0));
  ASSIGN_OR_RETURN(std::unique_ptr<client::Connection> connection,
                   ConnectToTarget(pd_address, credentials, options.id));
  backup::ClusterAccess access = TargetAccess(*connection);
  access.ordinary_client = &ordinary->client();
  ASSIGN_OR_RETURN(std::unique_ptr<backup::ClusterRestore> restore,
                   backup::ClusterRestore::Begin(access, options, progress));
  return std::make_unique<ConnectedRestore>(std::move(connection), std::move(restore));
}

}  // namespace nokv::cli
