#include "ops/import/follow/receiver.h"

#include "gateway/resp/integer.h"

#include <algorithm>
#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kReplicationIdBytes = 40;
constexpr size_t kEndMarkBytes = 40;
constexpr int kFullCopiesMax = 3;
constexpr int kAttemptsMax = 10;  // Without following, which never gives up.
constexpr uint64_t kAckPeriodNanos = 200'000'000;
constexpr uint64_t kAttemptPauseNanos = 500'000'000;
constexpr absl::Duration kReceiverPause = absl::Milliseconds(10);

constexpr std::string_view kBufferAdvice =
    "raise the source's `repl-backlog-size`, and its `client-output-buffer-limit` for replicas; "
    "its log tells why it has closed the connection";

}  // namespace

Receiver::Receiver(const FollowOptions& options, std::optional<Position> position,
                   const std::string& spool_directory, Progress& progress)
    : options_(options),
      name_(options.source.Name()),
      scan_directory_(vfs::JoinPath(spool_directory, "scan")),
      progress_(progress),
      spool_(options.files, spool_directory, options.spool_piece_bytes),
      position_(std::move(position)),
      repeater_(*options.executor) {
  repeater_.Start([this] { return Step(); });
}

absl::StatusOr<std::optional<Piece>> Receiver::Take() {
  const bool had_failed = has_failed_.load();
  ASSIGN_OR_RETURN(std::optional<Piece> piece, spool_.Take());
  if (!piece && had_failed) return failure_;
  return piece;
}

bool Receiver::Step() {
  if (wants_full_copy_.exchange(false)) {
    link_.reset();
    position_.reset();
  }
  absl::Status status = link_ == nullptr ? Connect() : Receive();
  if (absl::IsUnavailable(status)) status = Recover(status);
  if (status.ok() && expected_ != Expected::kNothing) return true;
  link_.reset();
  is_connected_.store(false);
  failure_ = status;
  has_failed_.store(!status.ok());
  return false;
}

absl::Status Receiver::Recover(const absl::Status& failure) {
  link_.reset();
  is_connected_.store(false);
  const std::string cause(StdView(failure.message()));
  const bool has_answered = was_accepted_ || options_.source.has_answered;
  if (!has_answered || (!options_.follows && ++failed_attempts_ == kAttemptsMax)) {
    return CannotCopy(options_.source, failure, has_answered);
  }
  if (std::exchange(last_cause_, cause) != cause) {
    progress_.Say(fmt::format("no connection to {}: {}; trying again", name_, cause));
  }
  return absl::OkStatus();
}

absl::Status Receiver::Connect() {
  scan_.reset();
  if (options_.clock.MonotonicNanos() < next_attempt_nanos_) {
    options_.clock.SleepFor(kReceiverPause);
    return absl::OkStatus();
  }
  next_attempt_nanos_ = options_.clock.MonotonicNanos() + kAttemptPauseNanos;
  ASSIGN_OR_RETURN(link_,
                   SourceLink::Open(options_.source, options_.clock, repeater_.is_stopped()));
  const absl::StatusOr<SourceInfo> info = link_->AskInfo("default");
  if (info.ok()) {
    RETURN_IF_ERROR(CheckSource(*info));
    source_offset_ = info->offset;
  } else if (absl::IsFailedPrecondition(info.status()) && !options_.follows) {
    position_.reset();  // Without the source's offset, only a full copy has a known end.
  } else {
    return info.status();
  }
  if (options_.scans) {
    BeginScan();
    return absl::OkStatus();
  }
  // A server may refuse these options. Sentinel can't reach port 0, and so never promotes us.
  // Valkey sends its newer RDB format only to replicas that name a version which reads it.
  RETURN_IF_ERROR(link_->Ask({"REPLCONF", "listening-port", "0"}).status());
  RETURN_IF_ERROR(link_->Ask({"REPLCONF", "capa", "eof", "capa", "psync2"}).status());
  RETURN_IF_ERROR(link_->Ask({"REPLCONF", "version", "9.0.0"}).status());
  expected_ = Expected::kReply;
  if (position_) {
    return link_->Send({"PSYNC", position_->id, std::to_string(position_->offset + 1)});
  }
  if (!options_.follows) RETURN_IF_ERROR(link_->Ask({"REPLCONF", "rdb-only", "1"}).status());
  return link_->Send({"PSYNC", "?", "-1"});
}

absl::Status Receiver::CheckSource(const SourceInfo& info) {
  if (info.is_cluster && options_.source.shard_name.empty()) {
    return FailedPreconditionError("{} has become a node of a Redis Cluster\nadd --start-over",
                                   name_);
  }
  if (info.is_loading) return UnavailableError("the server is loading its data");
  if (position_ && !info.has_keys && info.id != position_->id &&
      info.previous_id != position_->id) {
    return FailedPreconditionError(
        "{} is empty and doesn't know our copy, so it may have restarted without its data\nadd "
        "--finish to keep the copy as it is, or --start-over to replace it",
        name_);
  }
  if (info.is_replica && !was_accepted_) {
    progress_.Say(fmt::format("{} is a replica; the copy can only be as new as it is", name_));
  }
  return absl::OkStatus();
}

absl::Status Receiver::Receive() {
  // The acknowledgement keeps the connection alive, and starts the commands after a file with an
  // end mark. Its offset is 0 so that WAIT and FAILOVER never count on us.
  if (expected_ == Expected::kCommands && options_.clock.MonotonicNanos() >= next_ack_nanos_) {
    next_ack_nanos_ = options_.clock.MonotonicNanos() + kAckPeriodNanos;
    RETURN_IF_ERROR(link_->Send({"REPLCONF", "ACK", "0"}));
  }
  if (WaitsForRoom()) return absl::OkStatus();
  if (scan_) return ContinueScan();
  RETURN_IF_ERROR(link_->Fill());
  while (true) {
    ASSIGN_OR_RETURN(const bool may_have_more, TakeSome());
    if (!may_have_more) return absl::OkStatus();
  }
}

bool Receiver::WaitsForRoom() {
  if (spool_.has_room()) return false;
  if (!std::exchange(has_said_full_, true)) {
    progress_.Say("the disk has little space, so the source must keep its changes for us");
  }
  options_.clock.SleepFor(kReceiverPause);
  return true;
}

void Receiver::BeginScan() {
  progress_.Say(fmt::format("copying {} with SCAN and DUMP; such a copy is no snapshot", name_));
  const auto sink = [this](std::string_view bytes) {
    while (WaitsForRoom()) {
      if (repeater_.is_stopped().load()) return absl::CancelledError("the import has ended");
    }
    spool_.AddBytes(bytes);
    received_file_bytes_ += bytes.size();
    return absl::OkStatus();
  };
  scan_.emplace(ScanCopy::Parts{.link = *link_,
                                .source = options_.source,
                                .clock = options_.clock,
                                .progress = progress_,
                                .files = options_.files,
                                .directory = scan_directory_,
                                .sink = sink});
  BeginFile({.id = std::string(kScanId)});
  was_accepted_ = true;
  is_connected_.store(true);
}

absl::Status Receiver::ContinueScan() {
  ASSIGN_OR_RETURN(const bool has_more, scan_->Step());
  if (has_more) return absl::OkStatus();
  scan_.reset();
  EndFile();
  return absl::OkStatus();
}

void Receiver::BeginFile(Position position) {
  position_.reset();
  file_bytes_.store(0);
  received_file_bytes_ = 0;
  spool_.Clear();
  spool_.AddEvent({.kind = Piece::Kind::kFileBegins, .id = position.id, .offset = position.offset});
  file_position_ = std::move(position);
  expected_ = Expected::kFileHead;
}

absl::StatusOr<bool> Receiver::TakeSome() {
  if (expected_ == Expected::kNothing || scan_) return false;
  if (expected_ == Expected::kFile) return TakeFileBytes();
  if (expected_ == Expected::kCommands) {
    const std::string_view bytes = link_->buffered();
    spool_.AddBytes(bytes);
    position_->offset += bytes.size();
    link_->Consume(bytes.size());
    return false;
  }
  ASSIGN_OR_RETURN(const std::optional<std::string> line, link_->TakeLine());
  if (!line) return false;
  RETURN_IF_ERROR(expected_ == Expected::kReply ? TakeReply(*line) : TakeFileHead(*line));
  return true;
}

// reply = "+CONTINUE" [" " id] | "+FULLRESYNC " id " " offset
absl::Status Receiver::TakeReply(std::string_view line) {
  const std::string_view rest = line.substr(std::min(line.find(' '), line.size() - 1) + 1);
  const std::string id(rest.substr(0, kReplicationIdBytes));
  if (position_ && line.starts_with("+CONTINUE")) {
    if (!id.empty()) position_->id = id;
    progress_.Say(fmt::format("continuing at offset {} of {}", position_->offset, name_));
    spool_.AddEvent(
        {.kind = Piece::Kind::kContinues, .id = position_->id, .offset = source_offset_});
    expected_ = Expected::kCommands;
  } else if (!options_.follows && absl::IsFailedPrecondition(link_->Refusal("PSYNC", line))) {
    progress_.Say(fmt::format("{} has refused PSYNC: {}", name_, Printable(line.substr(1))));
    BeginScan();
  } else {
    const std::string_view digits = rest.substr(std::min(rest.size(), kReplicationIdBytes + 1));
    const int64_t offset = resp::ParseInteger(digits).value_or(-1);
    if (!line.starts_with("+FULLRESYNC ") || offset < 0) return link_->Refusal("PSYNC", line);
    if (full_copies_.fetch_add(1) >= kFullCopiesMax) {
      return FailedPreconditionError("gave up after {} full copies of {} that didn't catch up\n{}",
                                     kFullCopiesMax, name_, kBufferAdvice);
    }
    if (position_) {
      progress_.Say(fmt::format(
          "{} no longer has the changes that we lack, so a new full copy begins; to avoid this, {}",
          name_, kBufferAdvice));
    }
    BeginFile({.id = id, .offset = static_cast<uint64_t>(offset)});
  }
  was_accepted_ = true;
  last_cause_.clear();
  next_ack_nanos_ = 0;
  is_connected_.store(true);
  return absl::OkStatus();
}

// head = "$" size | "$EOF:" mark
absl::Status Receiver::TakeFileHead(std::string_view line) {
  constexpr std::string_view kMarked = "$EOF:";
  end_mark_.clear();
  if (line.starts_with(kMarked) && line.size() == kMarked.size() + kEndMarkBytes) {
    end_mark_ = line.substr(kMarked.size());
  } else {
    const int64_t size = line.starts_with('$') ? resp::ParseInteger(line.substr(1)).value_or(0) : 0;
    if (size <= 0) return link_->Refusal("PSYNC", line);
    file_bytes_.store(static_cast<uint64_t>(size));
  }
  expected_ = Expected::kFile;
  return absl::OkStatus();
}

// Returns true at the end of the file.
bool Receiver::TakeFileBytes() {
  const std::string_view bytes = link_->buffered();
  size_t size = 0;
  bool is_last = false;
  if (end_mark_.empty()) {
    const uint64_t left = file_bytes_.load() - received_file_bytes_;
    is_last = left <= bytes.size();
    size = std::min<uint64_t>(left, bytes.size());
  } else {
    size = bytes.find(end_mark_);
    is_last = size != std::string_view::npos;
    // The last bytes may be the start of the mark.
    if (!is_last) size = bytes.size() - std::min(bytes.size(), kEndMarkBytes - 1);
  }
  spool_.AddBytes(bytes.substr(0, size));
  received_file_bytes_ += size;
  link_->Consume(is_last ? size + end_mark_.size() : size);
  if (is_last) EndFile();
  return is_last;
}

void Receiver::EndFile() {
  file_bytes_.store(received_file_bytes_);
  spool_.AddEvent({.kind = Piece::Kind::kFileEnds});
  position_ = file_position_;
  expected_ = options_.follows ? Expected::kCommands : Expected::kNothing;
}

}  // namespace nokv::backup
