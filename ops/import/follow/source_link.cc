#include "ops/import/follow/source_link.h"

#include "gateway/resp/integer.h"
#include "gateway/resp/writer.h"

#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kReceivedBytesMax = 256 << 10;
constexpr size_t kReplyLineBytesMax = 4096;
constexpr int64_t kReplyTextBytesMax = 512 << 20;  // The longest key of Redis.
constexpr uint64_t kSilentSecondsMax = 60;         // The default of repl-timeout.

std::string_view FieldOfInfo(std::string_view info, std::string_view name) {
  const size_t found = info.find(fmt::format("\n{}:", name));
  if (found == std::string_view::npos) return {};
  info.remove_prefix(found + name.size() + 2);
  return info.substr(0, info.find('\r'));
}

SourceInfo ParseInfo(std::string_view info) {
  const int64_t offset = resp::ParseInteger(FieldOfInfo(info, "master_repl_offset")).value_or(0);
  return {.id = std::string(FieldOfInfo(info, "master_replid")),
          .previous_id = std::string(FieldOfInfo(info, "master_replid2")),
          .offset = static_cast<uint64_t>(offset),
          .is_replica = FieldOfInfo(info, "role") == "slave",
          .is_cluster = FieldOfInfo(info, "cluster_enabled") == "1",
          .is_loading = FieldOfInfo(info, "loading") == "1" ||
                        FieldOfInfo(info, "master_link_status") == "down",
          .has_keys = info.find(":keys=") != std::string_view::npos};
}

bool IsPassingRefusal(std::string_view line) {
  for (const std::string_view start :
       {"-LOADING", "-BUSY", "-NOMASTERLINK", "-MASTERDOWN", "-CLUSTERDOWN", "-TRYAGAIN",
        "-ERR max number of clients", "-ERR BGSAVE failed"}) {
    if (line.starts_with(start)) return true;
  }
  return false;
}

}  // namespace

absl::Status CannotCopy(const Source& source, const absl::Status& cause, bool has_answered) {
  // A server with TLS closes a connection without it, and gives no reason.
  const bool may_need_tls = !has_answered && !source.address.uses_tls && source.shard_name.empty();
  return UnavailableError("cannot copy {}: {}\ncheck the address, and that the server is ready{}",
                          source.Name(), StdView(cause.message()),
                          may_need_tls ? "; for TLS, write rediss://" : "");
}

std::string Printable(std::string_view text) {
  constexpr size_t kBytesMax = 200;
  std::string printed;
  for (const char byte : text.substr(0, kBytesMax)) {
    if (byte == '\\') printed += byte;
    if (byte >= ' ' && byte <= '~') {
      printed += byte;
    } else {
      printed += fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
    }
  }
  return text.size() > kBytesMax ? printed + "..." : printed;
}

SourceLink::SourceLink(std::unique_ptr<Connection> connection, const Source& source, Clock& clock,
                       const std::atomic<bool>& is_stopped)
    : connection_(std::move(connection)),
      address_(source.address),
      clock_(clock),
      is_stopped_(is_stopped),
      received_(kReceivedBytesMax) {}

absl::StatusOr<std::unique_ptr<SourceLink>> SourceLink::Open(const Source& source, Clock& clock,
                                                             const std::atomic<bool>& is_stopped) {
  ASSIGN_OR_RETURN(std::unique_ptr<Connection> connection, source.connect(source.address));
  std::unique_ptr<SourceLink> link(
      new SourceLink(std::move(connection), source, clock, is_stopped));
  RETURN_IF_ERROR(link->LogIn());
  return link;
}

absl::Status SourceLink::LogIn() {
  if (!address_.password && address_.user.empty()) return absl::OkStatus();
  const std::string password = address_.password.value_or("");
  ASSIGN_OR_RETURN(const std::string line, address_.user.empty()
                                               ? Ask({"AUTH", password})
                                               : Ask({"AUTH", address_.user, password}));
  const bool needs_none = line.find("without any password configured") != std::string::npos;
  if (line == "+OK" || needs_none) return absl::OkStatus();
  if (IsPassingRefusal(line) || line.starts_with("-DENIED")) return Refusal("AUTH", line);
  if (!line.starts_with('-')) return NoRedis();
  // Other replies can quote the password.
  return PermissionDeniedError(
      "{} has refused the user or the password\ncorrect them in the address or in REDISCLI_AUTH",
      address_.Name());
}

absl::Status SourceLink::Send(std::initializer_list<std::string_view> words) {
  std::string bytes;
  resp::Writer writer(&bytes, resp::Protocol::kResp2);
  writer.Array(words.size());
  for (const std::string_view word : words) writer.Bulk(word);
  return connection_->Send(bytes);
}

absl::StatusOr<std::string> SourceLink::Ask(std::initializer_list<std::string_view> words) {
  RETURN_IF_ERROR(Send(words));
  return AwaitLine();
}

absl::StatusOr<std::string> SourceLink::AwaitLine() {
  while (true) {
    ASSIGN_OR_RETURN(std::optional<std::string> line, TakeLine());
    if (line) return *std::move(line);
    RETURN_IF_ERROR(Fill());
  }
}

absl::StatusOr<std::string> SourceLink::AskText(std::string_view command,
                                                std::string_view argument) {
  ASSIGN_OR_RETURN(const std::string line, Ask({command, argument}));
  if (!line.starts_with('$')) return Refusal(command, line);
  return TakeText(resp::ParseInteger(std::string_view(line).substr(1)).value_or(-1));
}

absl::StatusOr<std::string_view> SourceLink::Await(size_t bytes) {
  while (buffer_.size() < bytes) RETURN_IF_ERROR(Fill());
  return buffered().substr(0, bytes);
}

absl::StatusOr<std::string> SourceLink::TakeText(int64_t length) {
  if (length < 0 || length > kReplyTextBytesMax) return NoRedis();
  ASSIGN_OR_RETURN(const std::string_view bytes, Await(static_cast<size_t>(length) + 2));
  std::string text(bytes.substr(0, bytes.size() - 2));
  Consume(bytes.size());
  return text;
}

absl::StatusOr<SourceInfo> SourceLink::AskInfo(std::string_view section) {
  ASSIGN_OR_RETURN(const std::string text, AskText("INFO", section));
  if (FieldOfInfo(text, "sentinel_masters").empty()) return ParseInfo(text);
  return InvalidArgumentError(
      "{} is a sentinel, which has no data\ngive --from the master's address; SENTINEL MASTERS "
      "shows it",
      address_.Name());
}

absl::Status SourceLink::Refusal(std::string_view command, std::string_view line) const {
  if (!line.starts_with('-')) return NoRedis();
  const std::string text = Printable(line.substr(1));
  if (IsPassingRefusal(line)) return UnavailableError("{}", text);
  if (line.starts_with("-NOAUTH")) {
    return PermissionDeniedError(
        "{} needs a password\nset REDISCLI_AUTH, or write redis://[USER]:PASSWORD@HOST:PORT",
        address_.Name());
  }
  if (line.starts_with("-DENIED")) {
    return PermissionDeniedError("{} has refused the connection: {}", address_.Name(), text);
  }
  return FailedPreconditionError(
      "{} has refused {}: {}\n--follow needs a server that accepts replicas, and a user with the "
      "permissions +info +replconf +psync; otherwise stop the application's writes, and import "
      "without --follow, which can use SCAN and DUMP",
      address_.Name(), command, text);
}

absl::Status SourceLink::NoRedis() const {
  return DataLossError("{} doesn't answer as Redis does\ncheck the port; for TLS, write rediss://",
                       address_.Name());
}

absl::Status SourceLink::Fill() {
  if (is_stopped_.load()) return absl::CancelledError("the import has ended");
  constexpr absl::Duration kWait = absl::Milliseconds(50);
  const uint64_t before_nanos = clock_.MonotonicNanos();
  ASSIGN_OR_RETURN(const size_t bytes, connection_->Receive(received_, kWait));
  buffer_.append(received_.data(), bytes);
  silent_nanos_ = bytes > 0 ? 0 : silent_nanos_ + clock_.MonotonicNanos() - before_nanos;
  if (silent_nanos_ < kSilentSecondsMax * 1'000'000'000) return absl::OkStatus();
  return UnavailableError("the server has sent nothing for {} s", kSilentSecondsMax);
}

absl::StatusOr<std::optional<std::string>> SourceLink::TakeLine() {
  buffer_.erase(0, buffer_.find_first_not_of('\n'));
  const size_t end = buffer_.find("\r\n");
  if (end == std::string::npos) {
    if (buffer_.size() > kReplyLineBytesMax) return NoRedis();
    return std::nullopt;
  }
  std::string line = buffer_.substr(0, end);
  Consume(end + 2);
  return line;
}

}  // namespace nokv::backup
