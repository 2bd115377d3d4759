#include "lib/net/grpc/name_cache.h"

#include "engine/base/reconnect_backoff.h"
#include "lib/net/socket/detached_thread.h"

namespace nokv::net {
namespace {

constexpr ReconnectBackoff kLookupBackoff{.first = absl::Milliseconds(100),
                                          .longest = absl::Seconds(1)};
constexpr absl::Duration kFreshAnswerWait = absl::Milliseconds(250);
constexpr absl::Duration kUnneededNameTime = absl::Seconds(10);
constexpr size_t kNamesMax = 4'096;
// Above this number of running lookups, a name gets only one at a time.
constexpr int kOverlappingLookupsMax = 64;

}  // namespace

NameCache& NameCache::OfProcess() {
  // Never destroyed: lookups may end after main().
  static const auto* const cache = new auto(std::make_shared<NameCache>(LookUpIps, SystemClock()));
  return **cache;
}

absl::StatusOr<IpAddresses> NameCache::Find(const std::string& host, absl::Duration wait) {
  if (IsIpAddress(host)) return IpAddresses{host};
  MutexLock lock(mutex_);
  if (names_.size() >= kNamesMax && !names_.contains(host)) {
    std::erase_if(names_, [](const auto& item) { return item.second.running == 0; });
  }
  RefreshLocked(host);
  for (bool has_waited = false;; has_waited = true) {
    const Name& name = names_[host];
    if (name.answered != 0 && Now() >= name.awaited_until) return name.answer;
    if (has_waited) return IpAddresses();
    answered_.WaitFor(mutex_, absl::ToChronoNanoseconds(wait));
  }
}

// Lookups overlap, because one that hangs would miss the return of the name.
void NameCache::RefreshLocked(const std::string& host) {
  Name& name = names_[host];
  const absl::Duration now = Now();
  if (now < name.next_lookup || (name.running > 0 && running_ >= kOverlappingLookupsMax)) return;
  if (now - name.next_lookup > kUnneededNameTime) name.repeats = 0;
  name.next_lookup = now + kLookupBackoff.PauseAfter(++name.repeats, random_);
  const auto run = [self = shared_from_this(), host, number = name.begun + 1] {
    self->Run(host, number);
  };
  if (!RunDetached(run).ok()) return;
  if (name.answered == name.begun) name.awaited_until = now + kFreshAnswerWait;
  ++name.begun;
  ++name.running;
  ++running_;
}

void NameCache::Run(const std::string& host, uint64_t number) {
  absl::StatusOr<IpAddresses> answer = look_up_(host);
  MutexLock lock(mutex_);
  Name& name = names_[host];
  --name.running;
  --running_;
  if (number < name.answered) return;
  name.answered = number;
  name.awaited_until = -absl::InfiniteDuration();
  const bool has_addresses = name.answer.ok() && !name.answer->empty();
  if (answer.ok() || absl::IsNotFound(answer.status()) || !has_addresses) {
    name.answer = std::move(answer);
  }
  answered_.SignalAll();
}

}  // namespace nokv::net
