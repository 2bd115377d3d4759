// Write and Add: one key, committed in one phase. All attempts of a call use the same start
// timestamp, so the write is executed at most once. The ID of a write is its start timestamp.
#include "percolator/client/calls/operation.h"
#include "percolator/client/cause.h"
#include "percolator/client/operations/prewrite_call.h"

#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

namespace nokv::client {
namespace {

constexpr uint64_t kWriteTtlMsMax = uint64_t{1000} * 365 * 24 * 3600 * 1000;

constexpr uint32_t kWriteIdsMax = 1024;

// Stores accept an ID for minutes, which leaves time for repeats. But the first write with an old
// ID reads all versions of its key since then.
constexpr absl::Duration kWriteIdLife = absl::Seconds(30);

// Tells apart writes of a key with the same ID. It is part of the protocol (../README.md).
uint64_t HashOfWrite(std::string_view head, std::string_view value) {
  return std::max<uint64_t>(XXH64(value.data(), value.size(), XXH64(head.data(), head.size(), 0)),
                            1);
}

class WriteCall final : public PrewriteCall<WriteOutcome> {
 public:
  WriteCall(Core& core, Goal goal, WriteRequest request, Done<WriteOutcome> done)
      : PrewriteCall(core, std::move(goal), std::move(done), request.deadline_ms),
        request_(std::move(request)) {}

 private:
  void FillMutation(kv::v1::Mutation* mutation) const override {
    if (request_.kind == WriteRequest::Kind::kDelete) {
      mutation->set_kind(kv::v1::MUTATION_KIND_DELETE);
      return;
    }
    mutation->set_kind(kv::v1::MUTATION_KIND_PUT);
    mutation->set_value(request_.value);
    mutation->set_expiry_ms(request_.expiry_ms);
    if (!NeedsTime()) return;
    Environment& environment = core_.environment;
    mutation->set_expiry_ms(*environment.pd_clock.Millis(environment.now_nanos()) +
                            request_.ttl_ms);
  }

  bool NeedsTime() const override { return request_.ttl_ms != 0; }

  bool WillTakeTurn() const override { return request_.will_take_turn; }

  bool IsBlind() const override { return !request_.snapshot.has_value(); }

  WriteOutcome OutcomeOf(const kv::v1::PrewriteDone& done) const override {
    return Committed{.at = mvcc::Timestamp(done.one_phase_commit_ts())};
  }

  bool TakeRefusal(const errors::v1::KeyError& error) override {
    if (error.write_conflict().is_behind_turn()) {
      Finish(WriteOutcome(Conflict{.other_commit = {}, .key = error.key()}));
      return true;
    }
    if (IsBlind() || !error.has_write_conflict()) return false;
    // The newer version stops every attempt of this write.
    Finish(WriteOutcome(
        Conflict{.other_commit = mvcc::Timestamp(error.write_conflict().conflict_commit_ts())}));
    return true;
  }

  const WriteRequest request_;
};

class AddCall final : public PrewriteCall<AddOutcome> {
 public:
  AddCall(Core& core, Goal goal, AddRequest request, Done<AddOutcome> done)
      : PrewriteCall(core, std::move(goal), std::move(done), request.deadline_ms),
        request_(std::move(request)) {}

 private:
  void FillMutation(kv::v1::Mutation* mutation) const override {
    mutation->set_kind(kv::v1::MUTATION_KIND_ADD);
    mutation->set_delta(request_.delta);
    mutation->set_add_header(request_.header);
  }

  bool WillTakeTurn() const override { return request_.will_take_turn; }

  bool IsBlind() const override { return true; }

  AddOutcome OutcomeOf(const kv::v1::PrewriteDone& done) const override {
    return Sum{.value = done.sums_size() > 0 ? done.sums(0) : 0,
               .commit = mvcc::Timestamp(done.one_phase_commit_ts())};
  }

  bool TakeRefusal(const errors::v1::KeyError& error) override {
    if (error.write_conflict().is_behind_turn()) {
      Finish(absl::AbortedError("a transaction has its turn on the key; take a turn too"));
      return true;
    }
    if (!error.has_cannot_add()) return false;
    if (has_open_attempt() && !has_id()) {
      // The open attempt may still arrive. By then the key may have a value that can be added to.
      GiveUp(FailedPreconditionError("the value of the key is not an integer that can be changed"));
      return true;
    }
    switch (error.cannot_add().reason()) {
      case errors::v1::CANNOT_ADD_REASON_OTHER_HEADER:
        Refuse(AddOutcome(CannotAdd::kOtherHeader));
        return true;
      case errors::v1::CANNOT_ADD_REASON_NOT_AN_INTEGER:
        Refuse(AddOutcome(CannotAdd::kNotAnInteger));
        return true;
      case errors::v1::CANNOT_ADD_REASON_OUT_OF_RANGE:
        Refuse(AddOutcome(CannotAdd::kOutOfRange));
        return true;
      default:
        return false;
    }
  }

  const AddRequest request_;
};

absl::Status CheckWriteId(mvcc::Timestamp id) {
  if (id != mvcc::Timestamp::Max()) return absl::OkStatus();
  return WithCause(Cause::kFromFuture,
                   InvalidArgumentError("{} is not an ID from GetWriteIds", id.bits()));
}

absl::Status CheckWrite(const Core& core, const WriteRequest& request) {
  RETURN_IF_ERROR(CheckWriteId(request.id));
  if (request.snapshot && request.id != mvcc::Timestamp()) {
    return InvalidArgumentError("a write can have a snapshot or an ID, but not both");
  }
  if (request.ttl_ms != 0 && (request.kind != WriteRequest::Kind::kPut || request.expiry_ms != 0)) {
    return InvalidArgumentError("only a put without an expiry time can have a time to live");
  }
  if (request.ttl_ms > kWriteTtlMsMax) {
    return InvalidArgumentError("a time to live of {} ms is above 1,000 years; use 0 for no expiry",
                                request.ttl_ms);
  }
  if (request.value.size() > kValueBytesMax) {
    return InvalidArgumentError("a value can have at most {} bytes; this one has {}",
                                kValueBytesMax, request.value.size());
  }
  if (request.snapshot && !request.snapshot->is_issued()) {
    return InvalidArgumentError("the snapshot of a write must be a timestamp from PD, not {}",
                                request.snapshot->bits());
  }
  return mvcc::CheckKey(request.key, core.environment.options.key_owner);
}

absl::Status CheckAdd(const Core& core, const AddRequest& request) {
  RETURN_IF_ERROR(CheckWriteId(request.id));
  if (request.header.size() > kHeaderBytesMax) {
    return InvalidArgumentError(
        "the header of an integer can have at most {} bytes; this one has {}", kHeaderBytesMax,
        request.header.size());
  }
  return mvcc::CheckKey(request.key, core.environment.options.key_owner);
}

uint64_t HashOfWrite(const WriteRequest& request) {
  if (request.id == mvcc::Timestamp()) return 0;
  if (request.kind == WriteRequest::Kind::kDelete) return HashOfWrite("delete", "");
  return HashOfWrite(fmt::format("put {} {}", request.expiry_ms, request.ttl_ms), request.value);
}

// A write uses its snapshot as its start timestamp, so each write needs a different snapshot.
absl::Status TakeSnapshot(Core& core, const WriteRequest& request) {
  if (!request.snapshot) return absl::OkStatus();
  const std::hash<std::string> hash;
  const uint64_t what = hash(request.key) ^ hash(request.value) * 3 ^ request.expiry_ms * 5 ^
                        static_cast<uint64_t>(request.kind) * 7 ^ request.ttl_ms * 11;
  if (core.used_starts.Take(*request.snapshot, what)) return absl::OkStatus();
  return InvalidArgumentError(
      "snapshot {} was already used for another write: get a new timestamp for each write",
      request.snapshot->bits());
}

}  // namespace

void StartWrite(Core& core, WriteRequest request, Done<WriteOutcome> done) {
  const bool is_repeat = request.snapshot && core.used_starts.Has(*request.snapshot);
  absl::Status status = CheckWrite(core, request);
  if (status.ok()) status = TakeSnapshot(core, request);
  if (!Begin(core, status, done)) return;
  auto start = [&core, is_repeat, done = std::move(done)](WriteRequest admitted,
                                                          LargeWrites::Ticket ticket) mutable {
    const mvcc::Timestamp id = admitted.snapshot.value_or(admitted.id);
    const uint64_t hash = HashOfWrite(admitted);
    const auto call = std::make_shared<WriteCall>(
        core,
        WriteCall::Goal{.key = admitted.key,
                        .deadline_nanos = core.environment.DeadlineAfter(admitted.timeout)},
        std::move(admitted), std::move(done));
    call->set_ticket(ticket);
    if (is_repeat) call->NoteOpenAttempt();
    call->set_hash(hash);
    call->Start(id);
  };
  StartInTurn(core, request.key, request.value.size(), request, std::move(start));
}

void StartAdd(Core& core, AddRequest request, Done<AddOutcome> done) {
  if (!Begin(core, CheckAdd(core, request), done)) return;
  const mvcc::Timestamp id = request.id;
  const uint64_t hash = id == mvcc::Timestamp()
                            ? 0
                            : HashOfWrite(fmt::format("add {}", request.delta), request.header);
  const auto call = std::make_shared<AddCall>(
      core,
      AddCall::Goal{.key = request.key,
                    .deadline_nanos = core.environment.DeadlineAfter(request.timeout)},
      std::move(request), std::move(done));
  call->set_hash(hash);
  call->Start(id);
}

void StartGetWriteIds(Core& core, uint32_t count, absl::Duration timeout, Done<WriteIds> done) {
  if (!Begin(core, absl::OkStatus(), done)) return;

  struct Batch {
    WriteIds answer;
    uint32_t missing;
    Done<WriteIds> done;
  };

  count = std::clamp(count, 1U, kWriteIdsMax);
  const auto batch = std::make_shared<Batch>(Batch{
      .answer = {.ids = {}, .life = kWriteIdLife}, .missing = count, .done = std::move(done)});
  const uint64_t deadline_nanos = core.environment.DeadlineAfter(timeout);
  for (uint32_t i = 0; i < count; ++i) {
    core.timestamps.Get(deadline_nanos, [&core, batch](const absl::StatusOr<mvcc::Timestamp>& id) {
      if (id.ok()) batch->answer.ids.push_back(*id);
      if (--batch->missing > 0) return;
      batch->answer.ids.empty() ? End<WriteIds>(core, batch->done, id.status())
                                : End<WriteIds>(core, batch->done, std::move(batch->answer));
    });
  }
}

}  // namespace nokv::client
