#include "percolator/client/grpc/grpc_kv_network.h"

#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "engine/base/reconnect_backoff.h"
#include "percolator/client/grpc/store_stream.h"

#include <algorithm>
#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>
#include <map>
#include <utility>
#include <vector>

namespace nokv::client {
namespace {

// A tick counts as late if it comes this long after its time.
constexpr absl::Duration kLateTick = absl::Milliseconds(100);
// The address of a lost store may drop packets. Its calls should soon try another replica.
constexpr absl::Duration kWaitForLostStore = absl::Milliseconds(250);

}  // namespace

absl::Status Validate(const GrpcKvOptions& options) {
  if (options.backoff_min <= absl::ZeroDuration() || options.backoff_max < options.backoff_min) {
    return InvalidArgumentError(
        "backoff_min {} must be above 0, and backoff_max {} must not be smaller",
        absl::FormatDuration(options.backoff_min), absl::FormatDuration(options.backoff_max));
  }
  if (options.connect_time_max <= absl::ZeroDuration() ||
      options.timeout_grain < absl::Milliseconds(1)) {
    return InvalidArgumentError("connect_time_max {} and timeout_grain {} must be at least 1 ms",
                                absl::FormatDuration(options.connect_time_max),
                                absl::FormatDuration(options.timeout_grain));
  }
  if (options.calls_max == 0 || options.stores_max == 0 ||
      options.waiting_bytes_max < kBatchBytesMax) {
    return InvalidArgumentError(
        "calls_max {}, stores_max {} and waiting_bytes_max {} must be at least 1, 1 and {}",
        options.calls_max, options.stores_max, options.waiting_bytes_max, kBatchBytesMax);
  }
  return absl::OkStatus();
}

class GrpcKvNetwork::Core final : public std::enable_shared_from_this<Core> {
 public:
  Core(const GrpcKvOptions& options, Executor& executor, Clock& clock,
       std::shared_ptr<net::Poller> poller)
      : options_(options),
        refusals_(options.credentials, clock),
        dependencies_{.loop = std::make_shared<net::CompletionLoop>(std::move(poller)),
                      .executor = executor,
                      .clock = clock,
                      .refusals = refusals_},
        random_(options.seed) {}

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) {
    absl::Status refusal;
    {
      MutexLock lock(mutex_);
      if (is_closed_) return;
      const absl::StatusOr<std::shared_ptr<StoreStream>> stream = StreamToLocked(address);
      refusal = stream.status();
      // If the stream has just ended, Add() refuses the command. Further calls fail until a pause
      // is over. Then the next one opens a new stream.
      if (refusal.ok() && !(*stream)->Add(command, timeout, done)) refusal = (*stream)->ended().why;
      if (refusal.ok()) ArmLocked();
    }
    if (refusal.ok()) return;
    refusal = NotSent(std::move(refusal));
    dependencies_.executor.Submit(Priority::kHigh,
                                  [done = std::move(done), refusal] { done(refusal); });
  }

  void Close() {
    dependencies_.loop->Close();
    std::map<std::string, Store> stores;
    {
      MutexLock lock(mutex_);
      is_closed_ = true;
      stores.swap(stores_);
    }
    alarm_.Cancel();
    for (auto& [address, store] : stores) store.stream->Forget();
    dependencies_.loop->Stop();
  }

 private:
  struct Store {
    std::shared_ptr<StoreStream> stream;
    uint32_t failures = 0;      // Consecutive failed streams, including `stream` if it has ended.
    absl::Duration pause = {};  // Pause before the next stream; 0: not chosen yet.
  };

  // Returns the stream to the store. If the stream has ended, returns a new one after a pause, and
  // the failure until then.
  absl::StatusOr<std::shared_ptr<StoreStream>> StreamToLocked(const std::string& address)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto found = stores_.find(address);
    if (found == stores_.end() && stores_.size() >= options_.stores_max) DropIdleLocked();
    if (found == stores_.end() && stores_.size() >= options_.stores_max) {
      return UnavailableError("{}: not called, because calls to {} other stores are in progress",
                              address, stores_.size());
    }
    Store& store = stores_[address];
    if (store.stream != nullptr) {
      const StoreStream::Ended ended = store.stream->ended();
      if (!ended.is_ended) return store.stream;
      if (store.pause == absl::ZeroDuration()) {
        store.failures = ended.has_served ? 1 : store.failures + 1;
        const ReconnectBackoff backoff{.first = options_.backoff_min,
                                       .longest = options_.backoff_max};
        store.pause = backoff.PauseAfter(store.failures, random_);
      }
      const uint64_t passed = dependencies_.clock.MonotonicNanos() - ended.at_nanos;
      if (absl::Nanoseconds(passed) < store.pause) return ended.why;
    }
    store.pause = absl::ZeroDuration();
    store.stream = std::make_shared<StoreStream>(address, options_, dependencies_);
    store.stream->Start(store.failures == 0 ? options_.connect_time_max : kWaitForLostStore);
    return store.stream;
  }

  // Forgets stores without calls. Otherwise the addresses of former stores would pile up.
  void DropIdleLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    std::erase_if(stores_, [](auto& item) {
      if (item.second.stream->is_busy()) return false;
      item.second.stream->Forget();
      return true;
    });
  }

  // Sets the alarm for the next tick. Ticks are only needed while calls wait for a reply.
  void ArmLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (is_armed_ || is_closed_) return;
    void* const tag = tick_.Begin(dependencies_.loop, shared_from_this());
    if (tag == nullptr) return;
    is_armed_ = true;
    armed_nanos_ = dependencies_.clock.MonotonicNanos();
    alarm_.Set(
        dependencies_.loop->queue(),
        gpr_time_from_micros(absl::ToInt64Microseconds(options_.timeout_grain), GPR_TIMESPAN), tag);
  }

  void OnTick(bool) {
    std::vector<std::shared_ptr<StoreStream>> streams;
    {
      MutexLock lock(mutex_);
      // After a long callback there may be answers that the poller has not read yet. So calls get
      // one more tick before they time out.
      const auto waited = absl::Nanoseconds(dependencies_.clock.MonotonicNanos() - armed_nanos_);
      is_forbearing_ = !is_forbearing_ && waited > options_.timeout_grain + kLateTick;
      if (is_forbearing_) {
        is_armed_ = false;
        return ArmLocked();
      }
      for (const auto& [address, store] : stores_) streams.push_back(store.stream);
    }
    for (const auto& stream : streams) stream->Tick();
    MutexLock lock(mutex_);
    is_armed_ = false;
    const bool is_busy = std::any_of(stores_.begin(), stores_.end(), [](const auto& item) {
      return item.second.stream->is_busy();
    });
    if (is_busy) ArmLocked();
  }

  const GrpcKvOptions options_;
  StoreRefusals refusals_;
  const StoreStream::Dependencies dependencies_;
  grpc::Alarm alarm_;

  Mutex mutex_;
  Random random_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Store> stores_ ABSL_GUARDED_BY(mutex_);
  bool is_armed_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t armed_nanos_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_forbearing_ ABSL_GUARDED_BY(mutex_) = false;  // The last tick was late, and was skipped.
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;

  net::Step<Core> tick_{&Core::OnTick};
};

GrpcKvNetwork::GrpcKvNetwork(const GrpcKvOptions& options, Executor& executor, Clock& clock,
                             std::shared_ptr<net::Poller> poller)
    : core_(std::make_shared<Core>(options, executor, clock, std::move(poller))) {}

GrpcKvNetwork::~GrpcKvNetwork() { core_->Close(); }

void GrpcKvNetwork::Call(const std::string& address, kv::v1::Command command,
                         absl::Duration timeout, Done done) {
  core_->Call(address, std::move(command), timeout, std::move(done));
}

}  // namespace nokv::client
