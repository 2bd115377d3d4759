#include "pd/monitor/gateway_list.h"

#include "pd/model/store.h"

#include <algorithm>

namespace nokv::pd {
namespace {

constexpr size_t kGatewayNameBytesMax = 128;
constexpr size_t kGatewayProblemBytesMax = 256;

absl::Status CheckGateway(const GatewayReport& report) {
  if (report.process == 0) return InvalidArgumentError("a gateway reports no process number");
  if (report.address.empty() || report.address.size() > kAddressBytesMax) {
    return InvalidArgumentError("a gateway's address has {} bytes; 1 to {} are allowed",
                                report.address.size(), kAddressBytesMax);
  }
  if (std::max(report.host.size(), report.version.size()) > kGatewayNameBytesMax) {
    return InvalidArgumentError(
        "a gateway's host and version have {} and {} bytes; at most {} are allowed",
        report.host.size(), report.version.size(), kGatewayNameBytesMax);
  }
  return absl::OkStatus();
}

// Half a character would make the whole status undecodable, because protobuf checks UTF-8.
std::string WholeCharacters(const std::string& text, size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  size_t end = bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xc0) == 0x80) --end;
  return text.substr(0, end);
}

}  // namespace

absl::Status GatewayList::Note(GatewayReport report) {
  RETURN_IF_ERROR(CheckGateway(report));
  report.problem = WholeCharacters(report.problem, kGatewayProblemBytesMax);
  std::pair key(report.address, report.host);
  MutexLock lock(mutex_);
  const uint64_t now_ms = NowMs();
  if (gateways_.size() >= kGatewaysMax && !gateways_.contains(key)) {
    const auto oldest = std::min_element(
        gateways_.begin(), gateways_.end(),
        [](const auto& a, const auto& b) { return a.second.heard_ms < b.second.heard_ms; });
    if (now_ms - oldest->second.heard_ms <= kGatewaySilentMs) {
      return ResourceExhaustedError("PD lists {} gateways, and no more; this one works unlisted",
                                    kGatewaysMax);
    }
    gateways_.erase(oldest);
  }
  gateways_[std::move(key)] = {.report = std::move(report), .heard_ms = now_ms};
  return absl::OkStatus();
}

void GatewayList::Forget(const GatewayReport& report) {
  MutexLock lock(mutex_);
  const auto found = gateways_.find({report.address, report.host});
  if (found != gateways_.end() && found->second.report.process == report.process) {
    gateways_.erase(found);
  }
}

std::vector<GatewayStatus> GatewayList::List() {
  MutexLock lock(mutex_);
  const uint64_t now_ms = NowMs();
  std::erase_if(gateways_, [now_ms](const auto& gateway) {
    return now_ms - gateway.second.heard_ms >= kGatewayForgottenMs;
  });
  std::vector<GatewayStatus> list;
  list.reserve(gateways_.size());
  for (const auto& [key, entry] : gateways_) {
    const uint64_t silent_ms = now_ms - entry.heard_ms;
    list.push_back({.report = entry.report,
                    .is_silent = silent_ms > kGatewaySilentMs,
                    .silent_ms = silent_ms});
  }
  return list;
}

}  // namespace nokv::pd
