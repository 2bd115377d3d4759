// Serves the watches of one loop, without the network. README.md has the design.
//
// A *feed* is a watch of the client library with its latest pages. Consumers with equal requests
// share one, and the fastest sets its pace. A consumer may change its feed before any response,
// because it knows the exact position up to which it has sent.
//
// Thread-safety: AddStats() is safe. Everything else runs on the thread of `post`.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "percolator/service/watch_pages.h"
#include "percolator/service/watch_stats.h"

#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <unordered_map>
#include <vector>

namespace nokv::txn {

// The stream of one consumer. Its functions must not call the hub.
class WatchSink {
 public:
  // A failure ends the watch. This is called before each response.
  virtual absl::Status CheckCaller() = 0;
  // Sends one response. Call WatchHub::NoteSent() when the client has taken it.
  virtual void Send(const std::vector<SharedPage>& pages) = 0;
  // The hub removes the sink. No response is on its way.
  virtual void End(const absl::Status& status) = 0;
  // The same, but the response on its way must be dropped.
  virtual void Cancel() = 0;

 protected:
  ~WatchSink() = default;
};

// All hubs of a store share this.
struct WatchMemory {
  const uint64_t bytes_max;
  std::atomic<uint64_t> bytes = 0;
  std::atomic<uint64_t> feeds = 0;

  bool is_scarce() const { return bytes > bytes_max / 2; }

  bool is_full() const { return bytes > bytes_max; }
};

class WatchHub {
 public:
  struct Dependencies {
    std::function<std::unique_ptr<client::WatchStream>(client::WatchRequest)> open;
    // Runs a task later. Any thread may call it. It must drop tasks once the hub is gone.
    std::function<void(std::function<void()>)> post;
    std::function<void(absl::Duration, std::function<void()>)> after;  // May use any thread.
    Clock& clock;
    WatchMemory& memory;
  };

  explicit WatchHub(Dependencies dependencies);
  ~WatchHub();

  void Add(WatchSink& sink, client::WatchRequest request);

  // These two ignore a sink that was removed.
  void NoteSent(WatchSink& sink);
  void Remove(WatchSink& sink);

  // Call this once a second.
  void Tick();

  // Adds the state at the last tick.
  void AddStats(WatchStats& stats) const;

 private:
  struct Consumer;
  struct Feed;
  using Feeds = std::list<std::shared_ptr<Feed>>;  // The oldest first.

  void Wake(Consumer& consumer);
  void ServeSoon();
  void Serve();
  void Advance(Consumer& consumer);
  void CheckCaller(Consumer& consumer);
  void SendPages(Consumer& consumer);
  void ChooseFeed(Consumer& consumer);
  void OpenFeed(Consumer& consumer);
  void LeaveFeed(Consumer& consumer);
  void PullWhenDue(const std::shared_ptr<Feed>& feed);
  void Pull(const std::shared_ptr<Feed>& feed);
  void TakeBatch(Feed& feed, absl::StatusOr<client::WatchBatch> batch);

  const Dependencies dependencies_;
  std::unordered_map<WatchSink*, std::unique_ptr<Consumer>> consumers_;
  std::unordered_map<uint64_t, Feeds> feeds_;  // By the hash of their ranges.
  std::deque<WatchSink*> ready_;
  std::deque<std::weak_ptr<Feed>> paused_;  // These wait for memory.
  bool is_serve_due_ = false;

  mutable Mutex mutex_;
  WatchStats stats_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::txn
