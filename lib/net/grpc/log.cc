#include "lib/net/grpc/log.h"

#include "engine/base/clock.h"
#include "engine/base/mutex.h"

#include <fmt/format.h>
#include <grpc/support/log.h>

#include <grpcpp/grpcpp.h>
#include <set>
#include <string>

// From version 1.65 on, gRPC writes its log through Abseil.
#if GRPC_CPP_VERSION_MAJOR * 1000 + GRPC_CPP_VERSION_MINOR >= 1065
#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink.h>
#include <absl/log/log_sink_registry.h>
#define NOKV_GRPC_LOGS_THROUGH_ABSEIL
#endif

namespace nokv::net {
namespace {

constexpr uint64_t kWarningPeriodNanos = 10'000'000'000;
constexpr size_t kWarningTopicsMax = 32;

void (*line_sink)(std::string_view line) = nullptr;
void (*warning_sink)(std::string_view line) = nullptr;

class WarnedTopics {
 public:
  // Returns false if the topic has had its line in this period.
  bool Take(std::string_view topic) {
    const uint64_t now_nanos = SystemClock().MonotonicNanos();
    MutexLock lock(mutex_);
    if (now_nanos >= end_nanos_) {
      topics_.clear();
      end_nanos_ = now_nanos + kWarningPeriodNanos;
    }
    return topics_.size() < kWarningTopicsMax && topics_.emplace(topic).second;
  }

 private:
  Mutex mutex_;
  uint64_t end_nanos_ ABSL_GUARDED_BY(mutex_) = 0;
  std::set<std::string> topics_ ABSL_GUARDED_BY(mutex_);
};

// gRPC's line ends with OpenSSL's reason, and doesn't say which peer it was.
void TakeGrpcLine(std::string_view line) {
  if (line.find("Handshake failed") == std::string_view::npos) return line_sink(line);
  std::string_view reason = line.substr(line.rfind(':') + 1);
  if (reason.ends_with('.')) reason.remove_suffix(1);
  const bool is_certificate = reason.find("certificate verify") != std::string_view::npos;
  Warn(reason,
       fmt::format("a TLS handshake has failed: {}{}", reason,
                   is_certificate
                       ? ". The peer's certificate has expired, or no trusted CA has signed it"
                       : ""));
}

#if defined(NOKV_GRPC_LOGS_THROUGH_ABSEIL)
class LineSink final : public absl::LogSink {
 public:
  void Send(const absl::LogEntry& entry) override {
    TakeGrpcLine({entry.text_message().data(), entry.text_message().size()});
  }
};

void ConnectSink() {
  absl::InitializeLog();
  absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
  absl::AddLogSink(new LineSink);  // Never destroyed: gRPC may log after main() has ended.
}
#else
void ConnectSink() {
  gpr_set_log_function([](gpr_log_func_args* line) { TakeGrpcLine(line->message); });
}
#endif

}  // namespace

void SendLogTo(void (*sink)(std::string_view line)) {
  const bool is_first = line_sink == nullptr;
  line_sink = sink;
  if (is_first) ConnectSink();
}

void SendWarningsTo(void (*sink)(std::string_view line)) { warning_sink = sink; }

void Warn(std::string_view topic, std::string_view line) {
  static auto* const topics = new WarnedTopics;  // Never destroyed: gRPC may log after main().
  const auto sink = warning_sink != nullptr ? warning_sink : line_sink;
  if (sink != nullptr && topics->Take(topic)) sink(line);
}

}  // namespace nokv::net
