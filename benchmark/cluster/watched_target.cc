#include "benchmark/cluster/watched_target.h"

#include "benchmark/cluster/etcd.grpc.pb.h"
#include "engine/base/clock.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/completion_loop.h"
#include "proto/txn.grpc.pb.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

namespace nokv::bench {
namespace {

constexpr char kWatchedStart[] = "user";
constexpr char kWatchedEnd[] = "uses";

class EventTally {
 public:
  void Note(const txn::v1::WatchResponse& response, bool is_first) {
    const uint64_t now_nanos = SystemClock().MonotonicNanos();
    MutexLock lock(mutex_);
    begun_ += is_first ? 1 : 0;
    for (const txn::v1::CommittedChanges& commit : response.transactions()) {
      for (const txn::v1::Change& change : commit.changes()) AddLocked(change.value(), now_nanos);
    }
  }

  void Note(const etcdserverpb::WatchResponse& response, bool /*is_first*/) {
    const uint64_t now_nanos = SystemClock().MonotonicNanos();
    MutexLock lock(mutex_);
    begun_ += response.created() ? 1 : 0;
    for (const auto& event : response.events()) AddLocked(event.kv().value(), now_nanos);
  }

  void NoteEnd(const grpc::Status& status) {
    MutexLock lock(mutex_);
    events_.status.Update(UnavailableError("a watch has ended: {}", status.error_message()));
  }

  bool Awaits(size_t watchers) {
    MutexLock lock(mutex_);
    return begun_ < watchers && events_.status.ok();
  }

  WatchedEvents Take() {
    MutexLock lock(mutex_);
    return std::exchange(events_, WatchedEvents{.status = events_.status});
  }

 private:
  void AddLocked(const std::string& value, uint64_t now_nanos)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    ++events_.count;
    uint64_t start_nanos = 0;
    if (value.size() < sizeof(start_nanos)) return;
    std::memcpy(&start_nanos, &value[value.size() - sizeof(start_nanos)], sizeof(start_nanos));
    if (start_nanos <= now_nanos) events_.nanos.Add(now_nanos - start_nanos);
  }

  Mutex mutex_;
  size_t begun_ ABSL_GUARDED_BY(mutex_) = 0;
  WatchedEvents events_ ABSL_GUARDED_BY(mutex_);
};

template <typename Stream, typename Response>
class WatchCall : public std::enable_shared_from_this<WatchCall<Stream, Response>> {
 public:
  WatchCall(std::unique_ptr<Stream> stream, std::shared_ptr<net::CompletionLoop> loop,
            EventTally& tally)
      : stream_(std::move(stream)), loop_(std::move(loop)), tally_(tally) {}

  // Like etcd's own client, a stream to etcd carries many watches. Each needs a request.
  void Start(size_t requests) {
    requests_left_ = requests;
    stream_->StartCall(sent_.Begin(loop_, this->shared_from_this()));
  }

 private:
  void OnSent([[maybe_unused]] bool ok) {
    if (!std::exchange(is_reading_, true)) Read();
    if constexpr (std::is_same_v<Response, etcdserverpb::WatchResponse>) {
      if (!ok || requests_left_-- == 0) return;
      etcdserverpb::WatchRequest request;
      request.mutable_create_request()->set_key(kWatchedStart);
      request.mutable_create_request()->set_range_end(kWatchedEnd);
      if (void* tag = sent_.Begin(loop_, this->shared_from_this())) stream_->Write(request, tag);
    }
  }

  void Read() {
    if (void* tag = read_.Begin(loop_, this->shared_from_this())) stream_->Read(&response_, tag);
  }

  void OnRead(bool ok) {
    if (ok) {
      tally_.Note(response_, std::exchange(is_first_, false));
      return Read();
    }
    if (void* tag = end_.Begin(loop_, this->shared_from_this())) stream_->Finish(&status_, tag);
  }

  void OnEnded(bool) { tally_.NoteEnd(status_); }

  const std::unique_ptr<Stream> stream_;
  const std::shared_ptr<net::CompletionLoop> loop_;
  EventTally& tally_;
  size_t requests_left_ = 0;
  bool is_reading_ = false;
  bool is_first_ = true;
  Response response_;
  grpc::Status status_;
  net::Step<WatchCall> sent_{&WatchCall::OnSent};
  net::Step<WatchCall> read_{&WatchCall::OnRead};
  net::Step<WatchCall> end_{&WatchCall::OnEnded};
};

class StampingTarget final : public WatchedTarget {
 public:
  StampingTarget(Target& target, const WatcherOptions& options) : target_(target) {
    txn::v1::WatchRequest request;
    request.add_ranges()->set_start_key(kWatchedStart);
    request.mutable_ranges(0)->set_end_key(kWatchedEnd);
    const size_t connections = std::min(options.connections, options.watchers);
    for (size_t i = 0; i < connections; ++i) {
      const size_t watchers = (options.watchers + i) / connections;
      const auto channel =
          net::NewChannel(options.members[i % options.members.size()],
                          {.message_bytes_max = 1 << 30, .credentials = options.credentials});
      if (options.is_etcd) {
        etcdserverpb::Watch::Stub stub(channel);
        Open<etcdserverpb::WatchResponse>(
            stub.PrepareAsyncWatch(&contexts_.emplace_back(), loop_->queue()), watchers);
        continue;
      }
      txn::v1::Transactions::Stub stub(channel);
      for (size_t n = 0; n < watchers; ++n) {
        Open<txn::v1::WatchResponse>(
            stub.PrepareAsyncWatch(&contexts_.emplace_back(), request, loop_->queue()), 0);
      }
    }
    while (tally_.Awaits(options.watchers)) SystemClock().SleepFor(absl::Milliseconds(10));
  }

  ~StampingTarget() override {
    for (grpc::ClientContext& context : contexts_) context.TryCancel();
    loop_->Stop();
  }

  void Put(size_t client, std::string key, std::string value, PutDone done) override {
    const uint64_t now_nanos = SystemClock().MonotonicNanos();
    value.resize(std::max(value.size(), sizeof(now_nanos)));
    std::memcpy(&value[value.size() - sizeof(now_nanos)], &now_nanos, sizeof(now_nanos));
    target_.Put(client, std::move(key), std::move(value), std::move(done));
  }

  void Get(size_t client, std::string key, GetDone done) override {
    target_.Get(client, std::move(key), std::move(done));
  }

  void Transact(size_t client, const Transaction& work, PutDone done) override {
    target_.Transact(client, work, std::move(done));
  }

  WatchedEvents TakeEvents() override { return tally_.Take(); }

 private:
  template <typename Response, typename Stream>
  void Open(std::unique_ptr<Stream> stream, size_t requests) {
    std::make_shared<WatchCall<Stream, Response>>(std::move(stream), loop_, tally_)
        ->Start(requests);
  }

  Target& target_;
  EventTally tally_;
  const std::shared_ptr<net::CompletionLoop> loop_ =
      std::make_shared<net::CompletionLoop>(net::Poller::OfCalls());
  std::deque<grpc::ClientContext> contexts_;
};

}  // namespace

std::unique_ptr<WatchedTarget> WatchRecords(Target& target, const WatcherOptions& options) {
  return std::make_unique<StampingTarget>(target, options);
}

}  // namespace nokv::bench
