#include "percolator/service/watch_hub.h"

#include "percolator/mvcc/watch_fault.h"

#include <algorithm>
#include <optional>
#include <unordered_set>
#include <utility>

namespace nokv::txn {
namespace {

constexpr uint64_t kWatchResponseBytes = 1 << 20;
constexpr uint64_t kSmallWatchPageBytes = 16 << 10;
constexpr uint64_t kFeedBytesMax = 4 << 20;    // A consumer that lags more needs another feed.
constexpr uint64_t kJoinBytesMax = 256 << 10;  // Sent pages stay, so that others can join a feed.
constexpr uint64_t kJoinAheadMs = 2'000;       // The progress of an idle feed can be this old.
constexpr size_t kFeedsSearchedMax = 16;
constexpr size_t kConsumersPerTurn = 16;  // The loop's thread also serves writers.
// A small response costs about 20 us for each consumer. So a crowded feed rests after one, and the
// next changes share a response. Otherwise the thread would do little else.
constexpr size_t kCrowdedFeedConsumers = 32;
constexpr int kFeedRestFactor = 3;  // Times the duration of the sending.
constexpr absl::Duration kFeedRestMax = absl::Milliseconds(500);
constexpr uint64_t kStalledNanos = 5'000'000'000;
constexpr uint64_t kStalledIfScarceNanos = 2'000'000'000;

uint64_t HashOfWatch(const client::WatchRequest& request) {
  uint64_t hash = 0;
  for (const client::KeyRange& range : request.ranges) {
    hash = hash * 31 + std::hash<std::string>()(range.start + range.end);
  }
  return hash;
}

// A hold belongs to the library's watch, and would move with a new one.
bool MayChangeFeed(const client::WatchRequest& request) { return request.hold.empty(); }

bool MayShareFeed(const client::WatchRequest& a, const client::WatchRequest& b) {
  return MayChangeFeed(a) && MayChangeFeed(b) && a.until == b.until &&
         a.history_id == b.history_id && a.is_keys_only == b.is_keys_only &&
         a.with_previous == b.with_previous && a.ranges == b.ranges;
}

}  // namespace

struct WatchHub::Consumer {
  WatchSink& sink;
  const uint64_t hash;
  client::WatchRequest request;  // `after` and `history_id` follow the responses.
  WatchPosition sent = {};
  std::shared_ptr<Feed> feed = {};
  uint64_t next_page = 0;
  std::vector<SharedPage> sending = {};
  uint64_t sending_since_nanos = 0;
  bool has_begun = false;  // The library has accepted the request.
  bool is_ready = false;
  std::optional<absl::Status> end = {};
};

struct WatchHub::Feed {
  Feeds& siblings;
  Feeds::iterator place = {};
  std::unique_ptr<client::WatchStream> stream = {};
  std::unordered_set<Consumer*> consumers = {};  // Never empty.
  std::deque<SharedPage> pages = {};
  uint64_t first_page = 0;
  uint64_t bytes = 0;
  WatchPosition through = {};
  std::string history_id = {};
  std::string obstacle = {};
  uint64_t batch_nanos = 0;
  uint64_t advanced_nanos = 0;
  bool is_pulling = false;
  bool has_changes = false;  // These two describe the newest page.
  bool has_large_pages = false;
  absl::Status failure = {};

  uint64_t end_page() const { return first_page + pages.size(); }

  bool CanServe(const Consumer& consumer) const {
    const Consumer& member = **consumers.begin();
    return failure.ok() && member.has_begun && through.commit_ts != member.request.until.bits() &&
           (pages.empty() ? through : pages.front()->after) <= consumer.sent &&
           consumer.request.after.millis() <=
               mvcc::Timestamp(through.commit_ts).millis() + kJoinAheadMs &&
           MayShareFeed(member.request, consumer.request);
  }

  void DropPages(bool is_scarce) {
    uint64_t needed = end_page();
    for (const Consumer* consumer : consumers) {
      if (consumer->next_page >= first_page) needed = std::min(needed, consumer->next_page);
    }
    const uint64_t spare_bytes = siblings.size() > 1 && !is_scarce ? kJoinBytesMax : 0;
    while (first_page < needed ? bytes > spare_bytes : bytes > kFeedBytesMax && pages.size() > 1) {
      bytes -= pages.front()->memory_bytes();
      pages.pop_front();
      ++first_page;
    }
  }
};

WatchHub::WatchHub(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

WatchHub::~WatchHub() = default;

void WatchHub::Add(WatchSink& sink, client::WatchRequest request) {
  std::unique_ptr<Consumer>& consumer = consumers_[&sink];
  const uint64_t hash = HashOfWatch(request);
  consumer = std::make_unique<Consumer>(
      Consumer{.sink = sink, .hash = hash, .request = std::move(request)});
  consumer->sent.commit_ts = consumer->request.after.bits();
  Wake(*consumer);
  ServeSoon();
}

void WatchHub::NoteSent(WatchSink& sink) {
  const auto found = consumers_.find(&sink);
  if (found == consumers_.end()) return;
  found->second->sending.clear();
  Wake(*found->second);
  ServeSoon();
}

void WatchHub::Remove(WatchSink& sink) {
  if (const auto node = consumers_.extract(&sink)) LeaveFeed(*node.mapped());
}

void WatchHub::Wake(Consumer& consumer) {
  if (!std::exchange(consumer.is_ready, true)) ready_.push_back(&consumer.sink);
}

void WatchHub::ServeSoon() {
  if (ready_.empty() || std::exchange(is_serve_due_, true)) return;
  dependencies_.post([this] {
    is_serve_due_ = false;
    Serve();
  });
}

void WatchHub::Serve() {
  while (!paused_.empty() && !dependencies_.memory.is_full()) {
    if (const std::shared_ptr<Feed> feed = paused_.front().lock()) Pull(feed);
    paused_.pop_front();
  }
  for (size_t count = 0; count < kConsumersPerTurn && !ready_.empty(); ++count) {
    const auto found = consumers_.find(ready_.front());
    ready_.pop_front();
    if (found != consumers_.end()) Advance(*found->second);
  }
  ServeSoon();
}

void WatchHub::Advance(Consumer& consumer) {
  consumer.is_ready = false;
  if (!consumer.sending.empty()) return;
  CheckCaller(consumer);
  if (!consumer.end) {
    ChooseFeed(consumer);
    Feed& feed = *consumer.feed;
    if (consumer.next_page < feed.end_page()) return SendPages(consumer);
    if (feed.failure.ok()) return PullWhenDue(consumer.feed);
    consumer.end = feed.failure;
  }
  consumer.sink.End(*consumer.end);
  Remove(consumer.sink);
}

void WatchHub::CheckCaller(Consumer& consumer) {
  if (consumer.end || (consumer.has_begun && Injected(mvcc::WatchFault::kPermissionCheckedOnce)))
    return;
  if (absl::Status refusal = consumer.sink.CheckCaller(); !refusal.ok()) {
    consumer.end = std::move(refusal);
    LeaveFeed(consumer);
  }
}

void WatchHub::SendPages(Consumer& consumer) {
  const Feed& feed = *consumer.feed;
  if (!std::exchange(consumer.has_begun, true)) consumer.request.history_id = feed.history_id;
  uint64_t bytes = 0;
  do {
    SharedPage page = feed.pages[consumer.next_page - feed.first_page];
    bytes += page->memory_bytes();
    if (bytes > kWatchResponseBytes && !consumer.sending.empty()) break;
    if (page->after != consumer.sent || page->resolved < consumer.request.after) {
      page = SharePage(RestOfPage(*page, consumer.sent, consumer.request.after),
                       dependencies_.memory.bytes);
    }
    consumer.sent = page->through;
    consumer.request.after = page->resolved;
    if (page->is_last) consumer.end = absl::OkStatus();
    consumer.sending.push_back(std::move(page));
    // Only the last transaction of a response may be unfinished.
  } while (++consumer.next_page < feed.end_page() && consumer.sent.is_at_end);
  consumer.sending_since_nanos = dependencies_.clock.MonotonicNanos();
  consumer.sink.Send(consumer.sending);
}

// Consumers move only to older feeds, so those that keep up end in the same one.
void WatchHub::ChooseFeed(Consumer& consumer) {
  if (const Feed* const feed = consumer.feed.get()) {
    const bool has_failed_earlier =
        !feed->failure.ok() && feed->through.commit_ts < consumer.request.after.bits();
    if (consumer.next_page < feed->first_page || has_failed_earlier) LeaveFeed(consumer);
  }
  size_t searched = 0;
  for (const std::shared_ptr<Feed>& feed : feeds_[consumer.hash]) {
    if (!consumer.has_begun || feed == consumer.feed || ++searched > kFeedsSearchedMax) break;
    if (!feed->CanServe(consumer)) continue;
    LeaveFeed(consumer);
    consumer.feed = feed;
    feed->consumers.insert(&consumer);
    const auto next = std::partition_point(
        feed->pages.begin(), feed->pages.end(),
        [&](const SharedPage& page) { return page->through <= consumer.sent; });
    consumer.next_page = feed->first_page + static_cast<uint64_t>(next - feed->pages.begin());
    return;
  }
  if (consumer.feed == nullptr) OpenFeed(consumer);
}

void WatchHub::OpenFeed(Consumer& consumer) {
  client::WatchRequest request = consumer.request;
  // The library holds a few batches for each feed. So batches shrink as feeds become many.
  WatchMemory& memory = dependencies_.memory;
  request.batch_bytes_max =
      std::clamp(memory.bytes_max / 8 / ++memory.feeds, kSmallWatchPageBytes, kWatchResponseBytes);
  request.buffer_bytes_max = 2 * request.batch_bytes_max;
  Feeds& siblings = feeds_[consumer.hash];
  consumer.next_page = 0;
  consumer.feed =
      std::make_shared<Feed>(Feed{.siblings = siblings,
                                  .stream = dependencies_.open(std::move(request)),
                                  .consumers = {&consumer},
                                  .through = {.commit_ts = consumer.request.after.bits()},
                                  .advanced_nanos = dependencies_.clock.MonotonicNanos()});
  consumer.feed->place = siblings.insert(siblings.end(), consumer.feed);
}

void WatchHub::LeaveFeed(Consumer& consumer) {
  const std::shared_ptr<Feed> feed = std::exchange(consumer.feed, nullptr);
  if (feed == nullptr) return;
  feed->consumers.erase(&consumer);
  if (!feed->consumers.empty()) return;
  --dependencies_.memory.feeds;
  feed->siblings.erase(feed->place);
  if (feed->siblings.empty()) feeds_.erase(consumer.hash);
}

void WatchHub::PullWhenDue(const std::shared_ptr<Feed>& feed) {
  if (std::exchange(feed->is_pulling, true)) return;
  feed->DropPages(dependencies_.memory.is_scarce());
  if (feed->has_large_pages) {
    return dependencies_.memory.is_full() ? paused_.push_back(feed) : Pull(feed);
  }
  if (!feed->has_changes || feed->consumers.size() < kCrowdedFeedConsumers) return Pull(feed);
  // Consumers are served in order, so the first is back when all have got the page.
  const absl::Duration sending =
      absl::Nanoseconds(dependencies_.clock.MonotonicNanos() - feed->batch_nanos);
  dependencies_.after(std::min(kFeedRestFactor * sending, kFeedRestMax),
                      std::bind_front(dependencies_.post, [this, weak = std::weak_ptr(feed)] {
                        if (const std::shared_ptr<Feed> rested = weak.lock()) Pull(rested);
                      }));
}

void WatchHub::Pull(const std::shared_ptr<Feed>& feed) {
  feed->stream->Next([this, post = dependencies_.post,
                      weak = std::weak_ptr(feed)](absl::StatusOr<client::WatchBatch> batch) {
    post([this, weak, batch = std::move(batch)]() mutable {
      if (const std::shared_ptr<Feed> pulled = weak.lock()) TakeBatch(*pulled, std::move(batch));
      Serve();
    });
  });
}

void WatchHub::TakeBatch(Feed& feed, absl::StatusOr<client::WatchBatch> batch) {
  feed.is_pulling = false;
  for (Consumer* const consumer : feed.consumers) Wake(*consumer);
  feed.failure = batch.status();
  if (!batch.ok()) return;
  feed.history_id = batch->history_id;
  feed.obstacle = batch->obstacle;
  feed.has_changes = !batch->transactions.empty();
  const WatchPage& page = *feed.pages.emplace_back(
      SharePage(EncodePage(*std::move(batch), feed.through), dependencies_.memory.bytes));
  // A large value reaches all feeds of its key at once, before they can pause.
  if (page.bytes.size() > 4 * kSmallWatchPageBytes &&
      dependencies_.memory.bytes > 2 * dependencies_.memory.bytes_max) {
    feed.failure = ResourceExhaustedError(
        "this store lacks memory for watches; resume later, or at another store");
    return feed.pages.pop_back();
  }
  feed.batch_nanos = dependencies_.clock.MonotonicNanos();
  if (page.through != feed.through) feed.advanced_nanos = feed.batch_nanos;
  feed.through = page.through;
  feed.bytes += page.memory_bytes();
  feed.has_large_pages = page.bytes.size() > kSmallWatchPageBytes / 2;
}

void WatchHub::Tick() {
  const uint64_t now_nanos = dependencies_.clock.MonotonicNanos();
  const uint64_t now_ms = dependencies_.clock.WallMillis();
  WatchStats stats;
  for (auto at = consumers_.begin(); at != consumers_.end();) {
    Consumer& consumer = *(at++)->second;
    const bool is_scarce = dependencies_.memory.is_scarce();
    const uint64_t sending_nanos =
        consumer.sending.empty() ? 0 : now_nanos - consumer.sending_since_nanos;
    if (is_scarce && sending_nanos >= kStalledIfScarceNanos) {
      consumer.sink.Cancel();
      Remove(consumer.sink);
      continue;
    }
    // Another feed would read an unfinished transaction again from its start.
    const uint64_t limit_nanos = kStalledNanos * (consumer.sent.is_at_end ? 1 : 6);
    if (sending_nanos >= limit_nanos && MayChangeFeed(consumer.request)) LeaveFeed(consumer);
    CheckCaller(consumer);
    if (consumer.end) Wake(consumer);
    if (!consumer.has_begun) continue;
    ++stats.watches;
    stats.lag_ms =
        std::max(stats.lag_ms, now_ms - std::min(now_ms, consumer.request.after.millis()));
  }
  for (const auto& [hash, siblings] : feeds_) {
    for (const std::shared_ptr<Feed>& feed : siblings) {
      feed->DropPages(dependencies_.memory.is_scarce());
      const uint64_t stuck_ms = (now_nanos - feed->advanced_nanos) / 1'000'000;
      if (now_nanos - feed->batch_nanos >= kStalledNanos) continue;  // Its consumers don't read.
      if (feed->obstacle.empty() || stuck_ms <= stats.stuck_ms) continue;
      stats.stuck_ms = stuck_ms;
      stats.obstacle = feed->obstacle;
    }
  }
  Serve();
  MutexLock lock(mutex_);
  stats_ = std::move(stats);
}

void WatchHub::AddStats(WatchStats& stats) const {
  MutexLock lock(mutex_);
  stats.watches += stats_.watches;
  stats.lag_ms = std::max(stats.lag_ms, stats_.lag_ms);
  if (stats_.stuck_ms <= stats.stuck_ms) return;
  stats.stuck_ms = stats_.stuck_ms;
  stats.obstacle = stats_.obstacle;
}

}  // namespace nokv::txn
