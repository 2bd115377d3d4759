#include "pd/rpc/user_calls.h"

#include "lib/auth/authn/passwords.h"
#include "pd/gc/gc_state.h"
#include "pd/timestamp.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

namespace nokv::pd {
namespace {

constexpr uint32_t kRoutesPerStep = 256;
constexpr int kStepsPerPageMax = 32;
constexpr size_t kOwnerBytesShown = 20;
constexpr size_t kDigestBytesInName = 12;

void HideRoute(const users::KeyRanges& usable, v1::Route& route) {
  meta::v1::Region& region = *route.mutable_region();
  region.set_start_key(usable.HideStart(region.start_key()));
  region.set_end_key(usable.HideEnd(region.end_key()));
  route.clear_size_bytes();
  route.clear_is_start_kept();
  route.clear_reads_per_second();
  route.clear_writes_per_second();
}

// Collects one page of routes in steps. Each step jumps over the hidden regions to the user's next
// keys. The leader never gets the user's end key: comparing that with real boundaries would reveal
// them.
class HiddenScan : public std::enable_shared_from_this<HiddenScan> {
 public:
  HiddenScan(Member& member, users::Caller caller, v1::ScanRegionsRequest request,
             Reply<v1::ScanRegionsResponse> reply)
      : member_(member),
        caller_(std::move(caller)),
        request_(std::move(request)),
        reply_(std::move(reply)),
        routes_left_(request_.limit() == 0
                         ? uint32_t{kRoutesPerCallMax}
                         : std::min<uint32_t>(request_.limit(), kRoutesPerCallMax)) {}

  void Begin() { Ask(usable().LookupKey(request_.start_key())); }

 private:
  const users::KeyRanges& usable() const { return caller_.account()->usable; }

  void Ask(std::string key) {
    v1::ScanRegionsRequest step;
    step.set_cluster_id(request_.cluster_id());
    step.set_start_key(std::move(key));
    step.set_limit(std::min(routes_left_, kRoutesPerStep));
    member_.Call(&Service::ScanRegions, std::move(step),
                 [self = shared_from_this()](absl::StatusOr<v1::ScanRegionsResponse> found) {
                   if (!found.ok()) return self->reply_(found.status());
                   self->Continue(*found);
                 });
  }

  void Continue(v1::ScanRegionsResponse& found) {
    bool goes_on = !found.routes().empty() && ++steps_ < kStepsPerPageMax;
    for (v1::Route& route : *found.mutable_routes()) {
      if (Take(route)) continue;
      goes_on = false;
      break;
    }
    std::string next = usable().LookupKey(passed_);
    if (goes_on && next >= passed_) return Ask(std::move(next));
    reply_(std::move(page_));
  }

  // Returns false if the page is complete.
  bool Take(v1::Route& route) {
    const meta::v1::Region& region = route.region();
    if (region.start_key() < passed_) return false;  // Regions have merged between two steps.
    passed_ = region.end_key();
    if (usable().IsHidden(region.start_key(), region.end_key())) return !passed_.empty();
    HideRoute(usable(), route);
    const std::string& end = request_.end_key();
    if (!end.empty() && region.start_key() >= end) return false;
    const bool is_last = region.end_key().empty() || (!end.empty() && region.end_key() >= end);
    bytes_ += route.ByteSizeLong();
    *page_.add_routes() = std::move(route);
    return --routes_left_ > 0 && !is_last && bytes_ < kRegionsBytesMax;
  }

  Member& member_;
  const users::Caller caller_;
  const v1::ScanRegionsRequest request_;
  const Reply<v1::ScanRegionsResponse> reply_;
  uint32_t routes_left_;
  int steps_ = 0;
  size_t bytes_ = 0;
  std::string passed_;  // The real end of the last region.
  v1::ScanRegionsResponse page_;
};

// The hash must be one for which nobody can find a second text.
std::string HashInName(std::string_view text) {
  const users::PasswordDigest digest = users::DigestOf(text);
  std::string hash;
  for (size_t i = 0; i < kDigestBytesInName; ++i) hash += fmt::format("{:02x}", digest.bytes[i]);
  return hash;
}

// A user's name may be long and have any bytes. Its start is there for administrators to read.
std::string NameOfUsersHold(const std::string& user, const std::string& name) {
  std::string owner = user.substr(0, kOwnerBytesShown);
  const auto is_odd = [](char c) { return !absl::ascii_isalnum(static_cast<unsigned char>(c)); };
  std::replace_if(owner.begin(), owner.end(), is_odd, '_');
  const std::string prefix = fmt::format("{}{}-{}/", kUserHoldPrefix, owner, HashInName(user));
  return prefix + (prefix.size() + name.size() <= kGcHoldNameBytesMax ? name : HashInName(name));
}

}  // namespace

void CallAsUser(Member& member, const users::Caller& caller, v1::GetRegionByKeyRequest request,
                Reply<v1::GetRegionByKeyResponse> reply) {
  request.set_key(caller.account()->usable.LookupKey(request.key()));
  member.Call(&Service::GetRegionByKey, std::move(request),
              [caller, reply = std::move(reply)](absl::StatusOr<v1::GetRegionByKeyResponse> found) {
                if (found.ok() && found->has_route()) {
                  HideRoute(caller.account()->usable, *found->mutable_route());
                }
                reply(std::move(found));
              });
}

void CallAsUser(Member& member, const users::Caller& caller, v1::ScanRegionsRequest request,
                Reply<v1::ScanRegionsResponse> reply) {
  std::make_shared<HiddenScan>(member, caller, std::move(request), std::move(reply))->Begin();
}

void CallAsUser(Member& member, const users::Caller& caller, v1::RoutesRequest request,
                Reply<v1::RoutesResponse> reply) {
  // The leader refuses a request with more keys.
  if (static_cast<size_t>(request.keys_size()) <= kKeysPerCallMax) {
    for (std::string& key : *request.mutable_keys()) key = caller.account()->usable.LookupKey(key);
  }
  member.Call(&Service::Routes, std::move(request),
              [caller, reply = std::move(reply)](absl::StatusOr<v1::RoutesResponse> found) {
                if (!found.ok()) return reply(found.status());
                for (v1::Route& route : *found->mutable_routes()) {
                  HideRoute(caller.account()->usable, route);
                }
                reply(std::move(found));
              });
}

// Larger calls move timestamps ahead of the clock. The client library makes none.
void CallAsUser(Member& member, const users::Caller& caller, v1::TsoRequest request,
                Reply<v1::TsoResponse> reply) {
  if (request.count() > kSmallCallMax) {
    return reply(PermissionDeniedError("{} may not get more than {} timestamps at once",
                                       caller.Describe(), kSmallCallMax));
  }
  member.Call(&Service::Tso, std::move(request), std::move(reply));
}

void CallAsUser(Member& member, const users::Caller& caller, v1::HoldGcRequest request,
                Reply<v1::HoldGcResponse> reply) {
  const absl::Status valid = CheckGcHold(
      {.name = request.name(), .start_ts = request.start_ts(), .ttl_ms = request.ttl_ms()});
  if (!valid.ok()) return reply(valid);
  if (request.start_ts() != 0 && request.ttl_ms() > kUserHoldTtlMsMax) {
    return reply(PermissionDeniedError(
        "{} may not hold old versions for more than {} ms at a time; renew a shorter hold",
        caller.Describe(), kUserHoldTtlMsMax));
  }
  request.set_name(NameOfUsersHold(caller.account()->user.name, request.name()));
  member.Call(&Service::HoldGc, std::move(request), std::move(reply));
}

}  // namespace nokv::pd
