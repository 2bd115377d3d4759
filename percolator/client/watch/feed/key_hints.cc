// Client::HintChanges(): gets a timestamp, lets the caller read, and waits at the key's leader for
// a later commit. The caller's reads keep the route up to date.
#include "percolator/client/watch/feed/changes_call.h"

#include <utility>

namespace nokv::client {
namespace {

constexpr uint32_t kHintWaitMs = 2000;  // A leader that hangs is noticed only after this.
constexpr absl::Duration kHintRetryDelay = absl::Milliseconds(300);
constexpr absl::Duration kHintRefusedDelay = absl::Seconds(3);

class KeyHints : public std::enable_shared_from_this<KeyHints> {
 public:
  KeyHints(Core& core, std::string key, std::weak_ptr<void> owner, std::function<void(bool)> hint)
      : core_(core),
        key_(std::move(key)),
        owner_(std::move(owner)),
        hint_(std::move(hint)),
        id_(core.environment.random.Next() | 1) {}

  void Renew() {
    core_.timestamps.GetShared(core_.environment.DeadlineAfter(kHintRetryDelay),
                               WhileAlive(owner_, [self = shared_from_this()](const auto& now) {
                                 if (!now.ok()) return self->Fail(now.status());
                                 self->Tell(/*is_watched=*/true);
                                 self->WaitAfter(*now);
                               }));
  }

 private:
  void WaitAfter(mvcc::Timestamp after) {
    const std::optional<Target> target = core_.cache.Find(key_);
    if (!target) return Fail(UnavailableError("the region is not known"));
    kv::v1::ChangesRequest request;
    kv::v1::KeyRange& range = *request.add_ranges();
    range.set_start_key(key_);
    range.set_end_key(key_ + '\0');
    request.mutable_after()->set_commit_ts(after.bits());
    request.set_wait_ms(kHintWaitMs);
    request.set_watcher_id(id_);
    request.set_hint_only(true);
    CallChanges(core_, target->peer.store_id(), std::move(request),
                WhileAlive(owner_, [self = shared_from_this(), after](const auto& response) {
                  if (!response.ok()) return self->Fail(response.status());
                  response->hint().read_again() ? self->Renew() : self->WaitAfter(after);
                }));
  }

  void Fail(const absl::Status& status) {
    Tell(/*is_watched=*/false);
    core_.environment.After(MayTryAgain(status) ? kHintRetryDelay : kHintRefusedDelay,
                            WhileAlive(owner_, [self = shared_from_this()] { self->Renew(); }));
  }

  void Tell(bool is_watched) {
    core_.environment.gate->Leave([hint = hint_, is_watched] { hint(is_watched); });
  }

  Core& core_;
  const std::string key_;
  const std::weak_ptr<void> owner_;
  const std::function<void(bool)> hint_;
  const uint64_t id_;
};

}  // namespace

void Client::HintChanges(std::string key, std::weak_ptr<void> owner,
                         std::function<void(bool is_watched)> hint) {
  gate_->EnterFromUser([&] {
    std::make_shared<KeyHints>(*core_, std::move(key), std::move(owner), std::move(hint))->Renew();
  });
}

}  // namespace nokv::client
