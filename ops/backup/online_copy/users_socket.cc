#include "ops/backup/online_copy/users_socket.h"

#include "engine/base/codec.h"
#include "ops/backup/online_copy/checkpoint_socket.h"
#include "ops/text/text.h"

#include <absl/strings/numbers.h>

#include <utility>
#include <vector>

namespace nokv::online_copy {
namespace {

constexpr std::string_view kUsersGetRequest = "users-get";
constexpr std::string_view kUsersPutRequest = "users-put ";
constexpr std::string_view kUsersChangeRequest = "users-change ";

constexpr size_t kUsersPieceBytes = kLineBytesMax / 4;  // A reply has half a line, in hex.
constexpr size_t kUserRowsBytesMax = 3 * users::kAllUsersBytesMax;  // Keys repeat the names.

// The gateway answers nothing while it makes a checkpoint for another process.
constexpr int kUsersReplySecondsMax = 60;

std::string EncodeUserRows(const std::vector<users::UserRow>& rows) {
  std::string bytes;
  for (const users::UserRow& row : rows) {
    PutLengthPrefixed(bytes, row.key);
    PutLengthPrefixed(bytes, row.value.value_or(""));
  }
  return bytes;
}

absl::StatusOr<users::Change> DecodeUserRows(std::string_view bytes) {
  users::Change change;
  for (Decoder decoder(bytes); !decoder.done();) {
    std::string_view key;
    std::string_view value;
    if (!decoder.LengthPrefixed(&key) || !decoder.LengthPrefixed(&value) ||
        !key.starts_with(users::kRowsStart)) {
      return DataLossError("the users that came through the socket can't be decoded");
    }
    if (value.empty()) {
      change.removed_names.emplace_back(key.substr(users::kRowsStart.size()));
    } else {
      RETURN_IF_ERROR(users::AddRow(key, value, change));
    }
  }
  return change;
}

std::string PieceAt(std::string_view bytes, size_t offset) {
  return cli::ToHex(bytes.substr(offset, kUsersPieceBytes));
}

absl::Status AppendPiece(std::string_view piece, std::string& bytes) {
  const absl::StatusOr<std::string> decoded = cli::FromHex(piece);
  // The error of FromHex() would show hashes of passwords.
  if (!decoded.ok()) return DataLossError("a chunk of the user list is not valid hex");
  if (bytes.size() + decoded->size() > kUserRowsBytesMax) {
    return ResourceExhaustedError("the users have more than {} bytes", kUserRowsBytesMax);
  }
  bytes += *decoded;
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> ParseUsersVersion(std::string_view text) {
  uint64_t version = 0;
  if (absl::SimpleAtoi(AbslView(text), &version)) return version;
  return DataLossError("the version of the users is not a number");
}

void AuditChange(users::AuditLog& audit, const users::Change& change) {
  const auto log = [&audit](const std::string& action) {
    audit.Action("a local process", kSocketName, action);
  };
  for (const users::User& user : change.users) log("sets the user " + users::Quoted(user.name));
  for (const std::string& name : change.removed_names)
    log("removes the user " + users::Quoted(name));
  if (change.is_checking) log(*change.is_checking ? "turns checking on" : "turns checking off");
}

class GatewayUserStore final : public users::UserStore {
 public:
  explicit GatewayUserStore(vfs::FileDescriptor socket) : socket_(std::move(socket)) {}

  absl::StatusOr<std::shared_ptr<const users::UserSet>> Read() override {
    ASSIGN_OR_RETURN(const std::string version_text, Send(kUsersRequest));
    ASSIGN_OR_RETURN(const uint64_t version, ParseUsersVersion(version_text));
    std::string bytes;
    while (true) {
      ASSIGN_OR_RETURN(const std::string piece, Send(kUsersGetRequest));
      if (piece.empty()) break;
      RETURN_IF_ERROR(AppendPiece(piece, bytes));
    }
    ASSIGN_OR_RETURN(const users::Change all, DecodeUserRows(bytes));
    ASSIGN_OR_RETURN(users::UserSet set, users::UserSet().With(all, version));
    return std::make_shared<const users::UserSet>(std::move(set));
  }

  absl::Status Write(const users::Change& change, uint64_t version) override {
    const std::string bytes = EncodeUserRows(users::RowsOf(change));
    for (size_t offset = 0; offset < bytes.size(); offset += kUsersPieceBytes) {
      RETURN_IF_ERROR(Send(fmt::format("{}{}", kUsersPutRequest, PieceAt(bytes, offset))).status());
    }
    return Send(fmt::format("{}{}", kUsersChangeRequest, version)).status();
  }

 private:
  absl::StatusOr<std::string> Send(std::string_view request) const {
    int waits = 0;
    return Ask(socket_, request, [&waits] {
      if (++waits < kUsersReplySecondsMax * 1000 / kReplyWaitMs) return absl::OkStatus();
      return UnavailableError("the gateway has not answered for {} s", kUsersReplySecondsMax);
    });
  }

  const vfs::FileDescriptor socket_;
};

}  // namespace

absl::StatusOr<std::string> UserRequests::Answer(const GatewayUsers& gateway,
                                                 std::string_view request) {
  if (gateway.store == nullptr) return UnimplementedError("this gateway has no users");
  if (request == kUsersRequest) {
    ASSIGN_OR_RETURN(const std::shared_ptr<const users::UserSet> all, gateway.store->Read());
    copy_ = EncodeUserRows(users::RowsOf(*all));
    sent_bytes_ = 0;
    change_.clear();
    return std::to_string(all->version());
  }
  if (request == kUsersGetRequest) {
    std::string piece = PieceAt(copy_, sent_bytes_);
    sent_bytes_ += piece.size() / 2;
    return piece;
  }
  if (request.starts_with(kUsersPutRequest)) {
    RETURN_IF_ERROR(AppendPiece(request.substr(kUsersPutRequest.size()), change_));
  } else if (request.starts_with(kUsersChangeRequest)) {
    RETURN_IF_ERROR(Change(gateway, request.substr(kUsersChangeRequest.size())));
  } else {
    return UnimplementedError("this gateway doesn't know the request");
  }
  return std::string();
}

absl::Status UserRequests::Change(const GatewayUsers& gateway, std::string_view version_text) {
  const std::string bytes = std::exchange(change_, {});
  ASSIGN_OR_RETURN(const users::Change change, DecodeUserRows(bytes));
  ASSIGN_OR_RETURN(const uint64_t version, ParseUsersVersion(version_text));
  RETURN_IF_ERROR(gateway.store->Write(change, version));
  if (gateway.audit != nullptr) AuditChange(*gateway.audit, change);
  return absl::OkStatus();
}

std::unique_ptr<users::UserStore> NewGatewayUserStore(vfs::FileDescriptor socket) {
  return std::make_unique<GatewayUserStore>(std::move(socket));
}

}  // namespace nokv::online_copy
