// Get and BatchGet.
#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/parted_call.h"
#include "percolator/client/calls/region_call.h"
#include "percolator/client/cause.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace nokv::client {
namespace {

constexpr size_t kKeysPerRead = 256;
constexpr size_t kBatchPartsMax = 64;

Value ToValue(kv::v1::KeyValue&& found) {
  return {.bytes = std::move(*found.mutable_value()),
          .commit = mvcc::Timestamp(found.commit_ts()),
          .expiry_ms = found.expiry_ms()};
}

absl::Status ValuesTooLarge(std::string_view what, size_t bytes_max) {
  return WithCause(
      Cause::kTooLarge,
      ResourceExhaustedError("{}: the values have more than {} bytes; read fewer keys at once",
                             what, bytes_max));
}

// The lock of a contended key ends soon. Passing it would cost more, and delay its owner.
void WaitIfContended(const Core& core, std::string_view key, kv::v1::Context& context) {
  if (core.contended.ConflictsOf(key) > 0) context.set_waits_for_locks_after(kWaitsForAllLocks);
}

class GetCall final : public RegionCall {
 public:
  static void Start(Core& core, GetRequest request, uint64_t deadline_nanos,
                    Done<std::optional<Value>> done) {
    Goal goal{.key = std::move(request.key), .deadline_nanos = deadline_nanos};
    const std::shared_ptr<GetCall> call(
        new GetCall(core, std::move(goal), request, std::move(done)));
    call->Locate();
  }

 private:
  GetCall(Core& core, Goal goal, const GetRequest& request, Done<std::optional<Value>> done)
      : RegionCall(core, std::move(goal)),
        bytes_max_(request.bytes_max),
        point_{.at = request.at, .guard = ReadPoint::GuardOf(request)},
        done_(std::move(done)) {}

  void Build(const meta::v1::Region&, kv::v1::Command* command) override {
    command->mutable_get()->set_key(goal().key);
    WaitIfContended(core_, goal().key, *command->mutable_get()->mutable_context());
    if (bytes_max_ != SIZE_MAX) command->mutable_get()->set_bytes_max(bytes_max_);
    point_.Fill(*command->mutable_get());
  }

  std::optional<Wait> Accept(const Answer& answer) override {
    kv::v1::GetResponse& response = *answer.result.mutable_get();
    if (response.has_key_error() && response.key_error().has_locked()) {
      core_.locks.Pass(response.key_error(), point_, goal().deadline_nanos,
                       [this, self = shared_from_this()](const absl::StatusOr<Wait>& wait) {
                         wait.ok() ? TryAgain(*wait) : Fail(wait.status());
                       });
    } else if (response.has_key_error()) {
      Fail(StatusOf(response.key_error()));
    } else if (response.has_too_large() ||
               response.found().key().size() + response.found().value().size() > bytes_max_) {
      Fail(ValuesTooLarge(Describe(), bytes_max_));
    } else if (response.has_found()) {
      Finish(ToValue(std::move(*response.mutable_found())));
    } else {
      Finish(std::optional<Value>());
    }
    return std::nullopt;
  }

  void Fail(const absl::Status& status) override { Finish(status); }

  std::string Describe() const override {
    return fmt::format("get of key {}", mvcc::ShowKey(goal().key));
  }

  void Finish(absl::StatusOr<std::optional<Value>> answer) {
    End<std::optional<Value>>(core_, std::move(done_), std::move(answer));
  }

  const size_t bytes_max_;
  ReadPoint point_;
  Done<std::optional<Value>> done_;
};

class BatchGetCall final : public PartedCall {
 public:
  using Answers = std::vector<std::optional<Value>>;

  // The requested keys, sorted and without duplicates.
  struct Keys {
    explicit Keys(std::vector<std::string> asked);

    std::vector<std::string> sorted;
    std::vector<size_t> places;  // For each requested key: its index in `sorted`.
  };

  static void Start(Core& core, BatchGetRequest request, uint64_t deadline_nanos,
                    Done<Answers> done) {
    const std::shared_ptr<BatchGetCall> call(
        new BatchGetCall(core, std::move(request), deadline_nanos, std::move(done)));
    call->PartedCall::Start();
  }

 private:
  BatchGetCall(Core& core, BatchGetRequest request, uint64_t deadline_nanos, Done<Answers> done)
      : BatchGetCall(core, Keys(std::move(request.keys)), request, deadline_nanos,
                     std::move(done)) {}

  BatchGetCall(Core& core, Keys keys, const BatchGetRequest& request, uint64_t deadline_nanos,
               Done<Answers> done)
      : PartedCall(core, {.keys = keys.sorted.size(),
                          .deadline_nanos = deadline_nanos,
                          .parts_max = kBatchPartsMax}),
        keys_(std::move(keys)),
        bytes_max_(request.bytes_max),
        point_{.at = request.at, .is_of_many_keys = true, .guard = ReadPoint::GuardOf(request)},
        values_(keys_.sorted.size()),
        done_(std::move(done)) {}

  std::string_view KeyAt(size_t i) const override { return keys_.sorted[i]; }

  size_t CommandEnd(size_t begin, size_t end) const override {
    return EndOfKeys(begin, end, kKeysPerRead);
  }

  void Build(size_t begin, size_t end, kv::v1::Command* command) override {
    kv::v1::BatchGetRequest& request = *command->mutable_batch_get();
    for (size_t i = begin; i < end; ++i) {
      request.add_keys(keys_.sorted[i]);
      WaitIfContended(core_, keys_.sorted[i], *request.mutable_context());
    }
    if (bytes_max_ != SIZE_MAX) request.set_bytes_max(bytes_max_);
    point_.Fill(request);
  }

  void Accept(const std::shared_ptr<Part>& part, const Answer& answer) override {
    kv::v1::BatchGetResponse& response = *answer.result.mutable_batch_get();
    if (response.has_key_error() && response.key_error().has_locked()) {
      core_.locks.Pass(response.key_error(), point_, deadline_nanos(),
                       [part](const absl::StatusOr<Wait>& wait) {
                         wait.ok() ? part->TryAgain(*wait) : part->GiveUp(wait.status());
                       });
      return;
    }
    if (response.has_key_error()) return part->GiveUp(StatusOf(response.key_error()));
    if (response.has_too_large()) return part->GiveUp(ValuesTooLarge(Describe(), bytes_max_));
    size_t i = part->begin();
    for (kv::v1::KeyValue& pair : *response.mutable_found()->mutable_pairs()) {
      while (i < part->end() && keys_.sorted[i] != pair.key()) ++i;
      if (i == part->end()) {
        return part->GiveUp(InternalError("{}: the store sent key {}, which was not requested",
                                          Describe(), mvcc::ShowKey(pair.key())));
      }
      bytes_ += pair.key().size() + pair.value().size();
      values_[i++] = ToValue(std::move(pair));
    }
    if (bytes_ > bytes_max_) return part->GiveUp(ValuesTooLarge(Describe(), bytes_max_));
    part->Done();
  }

  // InvalidArgument can mean that the response was too large, so the part is split into halves. Any
  // other failure fails the batch.
  void Fail(const Part& part, const absl::Status& status) override {
    if (absl::IsInvalidArgument(status) && !point_.guard && part.end() - part.begin() > 1) {
      const size_t middle = part.begin() + (part.end() - part.begin()) / 2;
      Add(part.begin(), middle);
      Add(middle, part.end());
      return;
    }
    Stop();
    has_failed_ = true;
    End<Answers>(core_, std::move(done_), status);
  }

  void Ended() override {
    if (has_failed_) return;
    Answers answers;
    answers.reserve(keys_.places.size());
    const bool has_duplicates = keys_.places.size() > values_.size();
    for (const size_t place : keys_.places) {
      answers.push_back(has_duplicates ? values_[place] : std::move(values_[place]));
    }
    End<Answers>(core_, std::move(done_), std::move(answers));
  }

  std::string Describe() const override {
    return fmt::format("get of {} keys, the first is {}", keys_.sorted.size(),
                       mvcc::ShowKey(keys_.sorted.front()));
  }

  const Keys keys_;
  const size_t bytes_max_;
  ReadPoint point_;
  std::vector<std::optional<Value>> values_;  // In the order of `keys_.sorted`.
  size_t bytes_ = 0;                          // Total size of the keys and values found.
  bool has_failed_ = false;
  Done<Answers> done_;
};

BatchGetCall::Keys::Keys(std::vector<std::string> asked) : places(asked.size()) {
  std::vector<size_t> order(asked.size());
  for (size_t i = 0; i < order.size(); ++i) order[i] = i;
  std::sort(order.begin(), order.end(), [&](size_t a, size_t b) { return asked[a] < asked[b]; });
  for (const size_t i : order) {
    if (sorted.empty() || sorted.back() != asked[i]) sorted.push_back(std::move(asked[i]));
    places[i] = sorted.size() - 1;
  }
}

absl::Status CheckBatch(const Core& core, const BatchGetRequest& request) {
  if (!request.at.is_issued() && !request.is_unconfirmed) {
    return InvalidArgumentError(
        "{} is not a timestamp to read at; use the start timestamp of a transaction",
        request.at.bits());
  }
  if (request.keys.size() > kBatchKeysMax) {
    return InvalidArgumentError("a batch can have at most {} keys; this one has {}", kBatchKeysMax,
                                request.keys.size());
  }
  for (const std::string& key : request.keys) {
    RETURN_IF_ERROR(mvcc::CheckKey(key, core.environment.options.key_owner));
  }
  return absl::OkStatus();
}

absl::Status CheckGet(const Core& core, const GetRequest& request) {
  if (request.at == mvcc::Timestamp() && !request.is_unconfirmed) {
    return InvalidArgumentError(
        "0 is not a timestamp to read at; use a timestamp from PD, or Timestamp::Max() for the "
        "newest version");
  }
  return mvcc::CheckKey(request.key, core.environment.options.key_owner);
}

}  // namespace

void StartGet(Core& core, GetRequest request, Done<std::optional<Value>> done) {
  if (!Begin(core, CheckGet(core, request), done)) return;
  const uint64_t deadline_nanos = core.environment.DeadlineAfter(request.timeout);
  if (request.at == mvcc::Timestamp::Max()) {
    return GetCall::Start(core, std::move(request), deadline_nanos, std::move(done));
  }
  const mvcc::Timestamp at = request.is_unconfirmed ? mvcc::Timestamp() : request.at;
  StartAt(core, at, deadline_nanos, std::move(done),
          [&core, request = std::move(request), deadline_nanos](auto then) mutable {
            GetCall::Start(core, std::move(request), deadline_nanos, std::move(then));
          });
}

void StartBatchGet(Core& core, BatchGetRequest request,
                   Done<std::vector<std::optional<Value>>> done) {
  if (!Begin(core, CheckBatch(core, request), done)) return;
  if (request.keys.empty()) {
    return End<std::vector<std::optional<Value>>>(core, std::move(done),
                                                  std::vector<std::optional<Value>>());
  }
  const uint64_t deadline_nanos = core.environment.DeadlineAfter(request.timeout);
  const mvcc::Timestamp at = request.is_unconfirmed ? mvcc::Timestamp() : request.at;
  StartAt(core, at, deadline_nanos, std::move(done),
          [&core, request = std::move(request), deadline_nanos](auto then) mutable {
            BatchGetCall::Start(core, std::move(request), deadline_nanos, std::move(then));
          });
}

}  // namespace nokv::client
