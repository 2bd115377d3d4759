#include "percolator/client/grpc/store_refusals.h"

#include "lib/auth/users/refusal.h"
#include "lib/net/grpc/channel.h"

namespace nokv::client {
namespace {

constexpr uint64_t kOtherStoresChanceNanos = 500'000'000;

}  // namespace

StoreRefusals::StoreRefusals(const net::Credentials& credentials, Clock& clock)
    : uses_tls_(net::UsesTls(credentials)), clock_(clock), refusals_(credentials) {}

void StoreRefusals::NoteServing() {
  MutexLock lock(mutex_);
  ++serving_;
  refused_since_nanos_.reset();
}

absl::Status StoreRefusals::NoteEnd(const std::string& address, const absl::Status& status,
                                    bool has_served) {
  const auto error = [&address](absl::StatusCode code, const absl::Status& cause) {
    return absl::Status(code, fmt::format("{}: {}", address, StdView(cause.message())));
  };
  if (has_served) {
    // The store may have executed calls that it has not answered. Their next attempt finds out
    // whether it still refuses.
    MutexLock lock(mutex_);
    --serving_;
    return error(absl::StatusCode::kUnavailable, status);
  }
  const absl::Status cause = refusals_.Explain(address, status);
  if (!users::IsRefusal(cause)) return error(absl::StatusCode::kUnavailable, cause);
  const bool is_from_store = users::IsRefusal(status);
  if (is_from_store && uses_tls_) return error(cause.code(), cause);

  const uint64_t now_nanos = clock_.MonotonicNanos();
  MutexLock lock(mutex_);
  if (serving_ == 0 && !refused_since_nanos_) refused_since_nanos_ = now_nanos;
  const bool is_final =
      refused_since_nanos_ && now_nanos - *refused_since_nanos_ >= kOtherStoresChanceNanos;
  const absl::StatusCode code = is_final ? cause.code() : absl::StatusCode::kUnavailable;
  // The text of a refused handshake names the address already.
  return is_from_store ? error(code, cause) : absl::Status(code, cause.message());
}

}  // namespace nokv::client
