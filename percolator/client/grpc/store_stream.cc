#include "percolator/client/grpc/store_stream.h"

#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>
#include <utility>

namespace nokv::client {
namespace {

// A batch of results has at most 8 MiB, unless a single result is larger.
constexpr int kMessageBytesMax = 16 << 20;

// Bytes that a batch adds to each command: its ID, tag and length.
constexpr size_t kCommandWrapBytes = 24;

uint64_t NanosOf(absl::Duration duration) {
  return static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration));
}

}  // namespace

StoreStream::StoreStream(const std::string& address, const GrpcKvOptions& options,
                         const Dependencies& dependencies)
    : address_(address),
      options_(options),
      dependencies_(dependencies),
      dialer_(address,
              {.message_bytes_max = kMessageBytesMax,
               .tls = options.tls,
               .credentials = options.credentials},
              dependencies.loop) {}

void StoreStream::Start(absl::Duration wait) {
  {
    MutexLock lock(mutex_);
    wait_until_nanos_ = dependencies_.clock.MonotonicNanos() + NanosOf(wait);
  }
  dialer_.Dial(
      options_.connect_time_max,
      [self = shared_from_this()](const net::Connected& channel) { self->OnDialed(channel); });
}

void StoreStream::OnDialed(const net::Connected& channel) {
  dialer_.Close();  // The next stream has a dialer of its own.
  if (!channel.ok()) {
    status_ = net::ToGrpc(channel.status());
    return OnFinished(false);
  }
  void* const tag = start_.Begin(dependencies_.loop, shared_from_this());
  if (tag == nullptr) return;
  stream_ = kv::v1::Kv::Stub(*channel).PrepareAsyncKvBatch(&context_, dependencies_.loop->queue());
  stream_->StartCall(tag);
}

bool StoreStream::Add(kv::v1::Command& command, absl::Duration timeout, KvNetwork::Done& done) {
  const size_t size = command.ByteSizeLong() + kCommandWrapBytes;
  absl::Status refusal;
  {
    MutexLock lock(mutex_);
    if (ended_.is_ended) return false;
    if (size > kBatchBytesMax) {
      refusal = InvalidArgumentError("a command of {} bytes is too large; at most {} are allowed",
                                     size, kBatchBytesMax);
    } else if (calls_.size() >= options_.calls_max ||
               waiting_bytes_ + size > options_.waiting_bytes_max) {
      refusal = UnavailableError("{}: too many calls are waiting: {}, with {} bytes", address_,
                                 calls_.size(), waiting_bytes_);
    } else {
      command.set_id(++last_id_);
      calls_[last_id_] = {.done = std::move(done),
                          .until_nanos = dependencies_.clock.MonotonicNanos() + NanosOf(timeout)};
      waiting_bytes_ += size;
      waiting_.push_back({.command = std::move(command), .size_bytes = size});
      if (std::exchange(is_awake_, true)) return true;
    }
  }
  if (!refusal.ok()) {
    Answers answers;
    // NOLINTNEXTLINE(bugprone-use-after-move): `done` was moved only if nothing was refused.
    answers.emplace_back(std::move(done), NotSent(refusal));
    Deliver(std::move(answers));
    return true;
  }
  // Calls that arrive before the loop's thread wakes up join the same message.
  void* const tag = wake_.Begin(dependencies_.loop, shared_from_this());
  if (tag != nullptr)
    alarm_.Set(dependencies_.loop->queue(), gpr_inf_past(GPR_CLOCK_MONOTONIC), tag);
  return true;
}

void StoreStream::OnStarted(bool ok) {
  if (!ok) return Finish();
  {
    MutexLock lock(mutex_);
    is_started_ = true;
  }
  is_writing_ = false;
  may_read_ = true;
  Read();
  Write();
}

void StoreStream::OnWoken(bool) { Write(); }

void StoreStream::OnWritten(bool ok) {
  is_writing_ = false;
  Read();
  if (ok) Write();  // After a failed write the read fails too, and ends the stream.
}

// Sends the next message, unless another one is being sent. `is_awake_` stays true after a send,
// because OnWritten() checks `waiting_` again.
void StoreStream::Write() {
  if (is_writing_) return;
  kv::v1::KvBatchRequest batch;
  {
    MutexLock lock(mutex_);
    if (ended_.is_ended) return;
    batch = TakeBatchLocked();
    is_awake_ = batch.commands_size() > 0;
    if (!is_awake_) return;
  }
  void* const tag = write_.Begin(dependencies_.loop, shared_from_this());
  if (tag == nullptr) return;
  is_writing_ = true;
  stream_->Write(batch, tag);
}

kv::v1::KvBatchRequest StoreStream::TakeBatchLocked() {
  kv::v1::KvBatchRequest batch;
  size_t bytes = 0;
  while (!waiting_.empty() && static_cast<size_t>(batch.commands_size()) < kBatchCommandsMax) {
    Waiting& next = waiting_.front();
    if (bytes > 0 && bytes + next.size_bytes > kBatchBytesMax) break;
    if (calls_.contains(next.command.id())) {  // Otherwise the call has timed out.
      bytes += next.size_bytes;
      *batch.add_commands() = std::move(next.command);
    }
    waiting_bytes_ -= next.size_bytes;
    waiting_.pop_front();
  }
  return batch;
}

void StoreStream::OnRead(bool ok) {
  if (!ok) return Finish();
  may_read_ = true;
  Answers answers;
  {
    MutexLock lock(mutex_);
    if (!std::exchange(ended_.has_served, true)) dependencies_.refusals.NoteServing();
    for (kv::v1::CommandResult& result : *received_.mutable_results()) {
      const auto found = calls_.find(result.id());
      if (found == calls_.end()) continue;  // The call has timed out.
      if (result.has_unknown()) {
        answers.emplace_back(std::move(found->second.done),
                             UnavailableError("{}: {}", address_, result.unknown().message()));
      } else {
        answers.emplace_back(std::move(found->second.done), std::move(result));
      }
      calls_.erase(found);
    }
  }
  const bool is_tick_coming = !answers.empty();  // Ticks come only while calls wait.
  Deliver(std::move(answers));
  if (!is_tick_coming || is_writing_ || is_busy()) Read();
}

// A read that finds no message makes gRPC send a packet for flow control, unless a write has just
// done so (lib/net/grpc/README.md). So a stream without calls reads again only after its next
// write, or at the next tick.
void StoreStream::Read() {
  if (!std::exchange(may_read_, false)) return;
  void* const tag = read_.Begin(dependencies_.loop, shared_from_this());
  if (tag != nullptr) stream_->Read(&received_, tag);
}

void StoreStream::Finish() {
  void* const tag = finish_.Begin(dependencies_.loop, shared_from_this());
  if (tag != nullptr) stream_->Finish(&status_, tag);
}

void StoreStream::OnFinished(bool) {
  const absl::Status why = dependencies_.refusals.NoteEnd(
      address_,
      status_.ok() ? UnavailableError("the store closed the stream") : net::FromGrpc(status_),
      ended().has_served);
  Answers answers;
  {
    MutexLock lock(mutex_);
    ended_.is_ended = true;
    ended_.at_nanos = dependencies_.clock.MonotonicNanos();
    ended_.why = why;
    answers = FailAllLocked(why);
  }
  Deliver(std::move(answers));
}

StoreStream::Answers StoreStream::FailAllLocked(const absl::Status& why) {
  Answers answers;
  for (auto& [id, call] : calls_) {
    answers.emplace_back(std::move(call.done), IsWaitingLocked(id) ? NotSent(why) : why);
  }
  calls_.clear();
  waiting_.clear();
  waiting_bytes_ = 0;
  return answers;
}

void StoreStream::Tick() {
  Read();
  const uint64_t now = dependencies_.clock.MonotonicNanos();
  Answers answers;
  {
    MutexLock lock(mutex_);
    if (!is_started_ && now >= wait_until_nanos_) {
      answers = FailAllLocked(UnavailableError("{}: no connection yet", address_));
    }
    for (auto item = calls_.begin(); item != calls_.end();) {
      auto& [id, call] = *item;
      if (now < call.until_nanos) {
        ++item;
        continue;
      }
      const absl::Status why =
          absl::DeadlineExceededError(AbslView(fmt::format("{} did not answer in time", address_)));
      answers.emplace_back(std::move(call.done), IsWaitingLocked(id) ? NotSent(why) : why);
      item = calls_.erase(item);
    }
  }
  Deliver(std::move(answers));
}

// Returns true if the command was not sent yet. Commands leave `waiting_` in the order of their
// IDs, so compare with the ID at the front.
bool StoreStream::IsWaitingLocked(uint64_t id) const {
  return !waiting_.empty() && waiting_.front().command.id() <= id;
}

void StoreStream::Forget() {
  {
    MutexLock lock(mutex_);
    ended_.is_ended = true;
    calls_.clear();
    waiting_.clear();
  }
  dialer_.Close();
  context_.TryCancel();
}

bool StoreStream::is_busy() {
  MutexLock lock(mutex_);
  return !calls_.empty();
}

StoreStream::Ended StoreStream::ended() {
  MutexLock lock(mutex_);
  return ended_;
}

void StoreStream::Deliver(Answers answers) {
  if (answers.empty()) return;
  dependencies_.executor.Submit(Priority::kHigh, [answers = std::move(answers)]() mutable {
    for (auto& [done, answer] : answers) done(std::move(answer));
  });
}

}  // namespace nokv::client
