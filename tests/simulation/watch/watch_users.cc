#include "tests/simulation/watch/watch_users.h"

#include "percolator/client/cause.h"
#include "percolator/client/watch/mirror.h"

#include <optional>
#include <set>
#include <utility>

namespace nokv::simulation {

using client::Mutation;
using mvcc::Timestamp;

namespace {

class WorkloadUser : public User {
 public:
  WorkloadUser(const UserContext& context, WatchWorkload& workload)
      : world_(context.world),
        host_(context.host),
        client_(context.client),
        number_(context.number),
        workload_(workload) {}

  bool is_busy() const override { return false; }

  void ReadAll() override {}

 protected:
  Random& random() { return world_.queue.random(); }

  std::string AnyKey() { return fmt::format("k{:03}", random().Uniform(workload_.keys)); }

  std::set<std::string> AnyKeys(uint64_t count_max) {
    std::set<std::string> keys;
    for (uint64_t left = 1 + random().Uniform(count_max); left > 0; --left) keys.insert(AnyKey());
    return keys;
  }

  std::vector<client::KeyRange> AnyRanges() {
    if (random().OneIn(3)) return {client::KeyRange{}};
    if (random().OneIn(5)) return {client::PrefixRange(AnyKey())};
    std::vector<client::KeyRange> ranges;
    for (const std::string& key : AnyKeys(6)) {
      const bool is_open = !ranges.empty() && ranges.back().end.empty();
      (is_open ? ranges.back().end : ranges.emplace_back().start) = key;
    }
    std::swap(ranges.front(), ranges.back());
    return ranges;
  }

  World& world_;
  const HostId host_;
  client::Client& client_;
  const uint64_t number_;
  WatchWorkload& workload_;
};

class WritingUser final : public WorkloadUser {
 public:
  using WorkloadUser::WorkloadUser;

  void Start() override {
    is_busy_ = false;
    world_.queue.After(host_, world_.ThinkTime(workload_.think_max), [this] {
      if (!rests_) Begin();
    });
  }

  void Rest() override { rests_ = true; }

  bool is_busy() const override { return is_busy_; }

  void ReadAll() override { Begin(); }

 private:
  void Begin() {
    is_busy_ = true;
    client_.GetTimestamp(client::kDefaultTimeout, [this](const absl::StatusOr<Timestamp>& start) {
      if (!start.ok()) return Start();
      if (rests_ || random().OneIn(8)) return Scan(*start);
      random().OneIn(3) ? WriteBlindly(*start) : Commit(*start);
    });
  }

  // Scans push the commits that they meet, and show that the recorded history is right.
  void Scan(Timestamp at) {
    client_.Scan({.at = at}, [this, at](const absl::StatusOr<client::ScanPage>& page) {
      if (!page.ok()) return Start();
      SeenRows seen{.range = {.end = page->resume.value_or("")}, .at = at};
      for (const client::Row& row : page->rows)
        seen.versions.emplace_back(row.key, row.value.commit);
      workload_.history.Add(std::move(seen));
      Start();
    });
  }

  // Values lie in the lock, in the write record, or in a record of their own.
  Mutation AnyChange(const std::string& key, Timestamp start) {
    if (random().OneIn(5)) return {.kind = Mutation::Kind::kDelete, .key = key};
    const size_t padding = !random().OneIn(6) ? 0 : random().OneIn(8) ? 5000 : 300;
    return {.key = key,
            .value = fmt::format("{}@{}{}", key, start.bits(), std::string(padding, '.')),
            .expiry_ms = random().OneIn(5) ? start.millis() + random().Uniform(500) : 0};
  }

  void WriteBlindly(Timestamp id) {
    using Kind = client::WriteRequest::Kind;
    const Mutation change = AnyChange(AnyKey(), id);
    workload_.history.Begin(id, {change});
    client_.Write({.kind = change.kind == Mutation::Kind::kPut ? Kind::kPut : Kind::kDelete,
                   .key = change.key,
                   .value = change.value,
                   .expiry_ms = change.expiry_ms,
                   .id = id},
                  [this, id](const absl::StatusOr<client::WriteOutcome>& outcome) {
                    if (outcome.ok()) workload_.history.End(id, std::get<0>(*outcome).at);
                    Start();
                  });
  }

  void Commit(Timestamp start) {
    client::CommitRequest request{.start = start, .is_serializable = random().OneIn(4)};
    std::vector<Mutation>& mutations = request.mutations;
    for (const std::string& key : AnyKeys(5)) mutations.push_back(AnyChange(key, start));
    if (mutations.size() > 1 && random().OneIn(5)) {
      Mutation& locked = mutations[random().Uniform(mutations.size())];
      locked = {.kind = Mutation::Kind::kLock, .key = locked.key};
    }
    if (request.is_serializable) request.read_ranges = {client::PrefixRange(AnyKey())};
    workload_.history.Commit(client_, std::move(request), [this](Timestamp) { Start(); });
  }

  bool rests_ = false;
  bool is_busy_ = false;
};

// Reads one watch at a time. It pauses, resumes, and begins other watches, also in the past. After
// Rest() it only reads on.
class WatchingUser final : public WorkloadUser {
 public:
  using WorkloadUser::WorkloadUser;

  void Start() override {
    const Stream*& last = workload_.last_streams[number_];
    const bool can_resume =
        last != nullptr && !last->is_complete() && !last->batches.empty() && last->failure.ok();
    const client::WatchRequest request =
        can_resume && !random().OneIn(3) ? ResumeOf(*last) : AnyRequest();
    last = stream_ = &workload_.history.NewStream(request);
    workload_.progress[number_] = {};
    opened_ = Timestamp(world_.oracle.last_timestamp());
    watch_ = client_.Watch(request);
    Read();
  }

  void Rest() override {
    rests_ = true;
    if (watch_ == nullptr) Start();
  }

 private:
  client::WatchRequest ResumeOf(const Stream& last) {
    ++workload_.resumes;
    client::WatchRequest request = last.request;
    request.after = last.resolved();
    request.history_id = last.batches.back().history_id;
    return request;
  }

  client::WatchRequest AnyRequest() {
    client::WatchRequest request{.ranges = AnyRanges(),
                                 .is_keys_only = random().OneIn(4),
                                 .with_previous = random().OneIn(2)};
    if (random().OneIn(2)) request.batch_bytes_max = 1 + random().Uniform(300);
    if (random().OneIn(2)) request.buffer_bytes_max = 1 + random().Uniform(4000);
    const uint64_t now_ms = Timestamp(world_.oracle.last_timestamp()).millis();
    if (rests_ || now_ms == 0 || random().OneIn(3)) return request;
    request.after = Timestamp::FromParts(now_ms - random().Uniform(8000), 0);
    if (random().OneIn(4)) {
      request.until = Timestamp::FromParts(request.after.millis() + random().Uniform(8000), 1);
    }
    return request;
  }

  void Read() {
    watch_->Next([this](absl::StatusOr<client::WatchBatch> batch) {
      batch.ok() ? Take(*std::move(batch)) : Fail(batch.status());
    });
  }

  void Take(client::WatchBatch batch) {
    if (!stream_->request.after.is_issued() && batch.resolved < opened_) {
      world_.oracle.Violate("a watch from now begins in the past");
    }
    world_.queue.Trace(batch.resolved.bits());
    workload_.progress[number_] = batch.resolved;
    stream_->batches.push_back(std::move(batch));
    if (stream_->is_complete() || (!rests_ && random().OneIn(30))) return Start();
    if (rests_ || !random().OneIn(150)) return Read();
    world_.queue.After(host_, world_.ThinkTime(absl::Seconds(6)), [this] { Read(); });
  }

  void Fail(const absl::Status& why) {
    stream_->failure = why;
    const bool is_right = client::CauseOf(why) == client::Cause::kSnapshotTooOld
                              ? stream_->resolved() < workload_.gc_limit()
                              : absl::IsUnavailable(why) && stream_->batches.empty();
    if (!is_right) world_.oracle.Violate("a watch ends with " + why.ToString());
    world_.queue.After(host_, absl::Milliseconds(50), [this] { Start(); });
  }

  Stream* stream_ = nullptr;
  std::unique_ptr<client::WatchStream> watch_;
  Timestamp opened_;
  bool rests_ = false;
};

class MirroringUser final : public WorkloadUser {
 public:
  using WorkloadUser::WorkloadUser;

  void Start() override {
    range_ = AnyRanges().front();
    workload_.progress[number_] = {};
    mirror_.emplace(client_, executor_,
                    client::MirrorOptions{
                        .range = range_, .on_update = std::bind_front(&MirroringUser::Take, this)});
  }

  void Rest() override {
    if (!mirror_) Start();
  }

 private:
  void Take(const client::MirrorUpdate& update, const client::MirrorRows& rows) {
    using Kind = client::MirrorUpdate::Kind;
    if (update.kind != Kind::kProgress && update.kind != Kind::kSnapshot) return;
    if (update.at < std::exchange(workload_.progress[number_], update.at)) {
      world_.oracle.Violate("a mirror goes back in time");
    }
    SeenRows seen{.range = range_, .at = update.at};
    for (const auto& [key, value] : rows) seen.versions.emplace_back(key, value.commit);
    workload_.history.Add(std::move(seen));
  }

  client::KeyRange range_;
  SimExecutor executor_{world_.queue, host_, {}};
  std::optional<client::Mirror> mirror_;
};

}  // namespace

std::unique_ptr<User> NewWatchUser(const UserContext& context, WatchWorkload& workload) {
  if (context.number % 100 + 1 < kWatchUsersPerClient) {
    return std::make_unique<WritingUser>(context, workload);
  }
  if (context.host == ClientHostId(2)) return std::make_unique<MirroringUser>(context, workload);
  return std::make_unique<WatchingUser>(context, workload);
}

}  // namespace nokv::simulation
