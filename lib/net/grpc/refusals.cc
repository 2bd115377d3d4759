#include "lib/net/grpc/refusals.h"

#include "engine/base/clock.h"
#include "lib/auth/authn/busy.h"
#include "lib/auth/users/refusal.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/connect.h"
#include "lib/net/grpc/log.h"
#include "lib/net/tls/certificates.h"
#include "lib/net/tls/probe.h"

#include <utility>

namespace nokv::net {
namespace {

constexpr uint64_t kProbeEveryNanos = 1'000'000'000;
constexpr uint64_t kFindingLifeNanos = 3'000'000'000;
constexpr size_t kFindingsMax = 1'024;
constexpr absl::Duration kProbeTimeout = absl::Seconds(2);

}  // namespace

bool IsAuthBusy(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         StdView(status.message()).starts_with(users::kAuthBusy);
}

Refusals::Refusals(const Credentials& credentials)
    : certificates_(UsesTls(credentials) ? credentials.certificates : nullptr) {}

Refusals::~Refusals() {
  {
    MutexLock lock(mutex_);
    is_stopping_ = true;
  }
  changed_.SignalAll();
  if (thread_.joinable()) thread_.join();
}

absl::Status Refusals::Explain(const std::string& address, const absl::Status& failure) {
  if (users::IsRefusal(failure)) {
    Warn(address, fmt::format("{} refuses this process: {}", address, StdView(failure.message())));
  }
  if (certificates_ == nullptr || !absl::IsUnavailable(failure)) return failure;
  const uint64_t now_nanos = SystemClock().MonotonicNanos();
  {
    MutexLock lock(mutex_);
    if (findings_.size() >= kFindingsMax) {
      std::erase_if(findings_, [](const auto& item) { return !item.second.is_wanted; });
      if (findings_.size() >= kFindingsMax) return failure;
    }
    Finding& finding = findings_[address];
    if (IsUnreachable(failure)) {
      finding.refusal = absl::OkStatus();
    } else if (!finding.is_wanted && now_nanos >= finding.at_nanos + kProbeEveryNanos) {
      finding.is_wanted = true;
      wanted_.push_back(address);
      if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
      changed_.SignalAll();
    }
  }
  const absl::Status refusal = Known(address);
  return refusal.ok() ? failure : refusal;
}

absl::Status Refusals::Known(const std::string& address) {
  if (certificates_ == nullptr) return absl::OkStatus();
  const std::shared_ptr<const tls::Material> material = certificates_->Current();
  MutexLock lock(mutex_);
  const auto found = findings_.find(address);
  const bool is_valid = found != findings_.end() && found->second.material == material &&
                        SystemClock().MonotonicNanos() < found->second.at_nanos + kFindingLifeNanos;
  return is_valid ? found->second.refusal : absl::OkStatus();
}

void Refusals::Run() {
  while (true) {
    std::string address;
    {
      MutexLock lock(mutex_);
      while (!is_stopping_ && wanted_.empty()) changed_.Wait(mutex_);
      if (is_stopping_) return;
      address = std::move(wanted_.front());
      wanted_.pop_front();
    }
    std::shared_ptr<const tls::Material> material = certificates_->Current();
    absl::Status refusal = tls::Probe(*material, address, kProbeTimeout);
    if (!absl::IsUnauthenticated(refusal)) refusal = absl::OkStatus();
    if (!refusal.ok()) Warn(address, StdView(refusal.message()));
    MutexLock lock(mutex_);
    findings_[address] = {.at_nanos = SystemClock().MonotonicNanos(),
                          .material = std::move(material),
                          .refusal = refusal};
  }
}

}  // namespace nokv::net
