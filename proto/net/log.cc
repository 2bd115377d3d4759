#include "proto/net/log.h"

#include <grpc/support/log.h>

#include <grpcpp/grpcpp.h>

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

void (*line_sink)(std::string_view line) = nullptr;

#if defined(NOKV_GRPC_LOGS_THROUGH_ABSEIL)
class LineSink final : public absl::LogSink {
 public:
  void Send(const absl::LogEntry& entry) override {
    line_sink({entry.text_message().data(), entry.text_message().size()});
  }
};

void ConnectSink() {
  absl::InitializeLog();
  absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
  absl::AddLogSink(new LineSink);  // Never destroyed: gRPC may log after main() has ended.
}
#else
void ConnectSink() {
  gpr_set_log_function([](gpr_log_func_args* line) { line_sink(line->message); });
}
#endif

}  // namespace

void SendLogTo(void (*sink)(std::string_view line)) {
  const bool is_first = line_sink == nullptr;
  line_sink = sink;
  if (is_first) ConnectSink();
}

}  // namespace nokv::net
