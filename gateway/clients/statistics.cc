#include "gateway/clients/statistics.h"

#include <algorithm>

namespace nokv::command {
namespace {

constexpr size_t kErrorCodesMax = 128;  // Limits the size of the map; there are fewer codes.

}  // namespace

void Statistics::NoteError(std::string_view reply) {
  error_replies.Add();
  const std::string_view code = reply.substr(1, reply.find_first_of(" \r") - 1);
  const auto found = errors_by_code.find(code);
  if (found != errors_by_code.end()) {
    ++found->second;
  } else if (errors_by_code.size() < kErrorCodesMax) {
    errors_by_code.emplace(code, 1);
  }
}

void Statistics::Reset() {
  for (Counter* const counter :
       {&connections_accepted, &connections_rejected, &connections_dropped, &commands,
        &unknown_commands, &error_replies, &reads, &writes, &bytes_received, &bytes_sent,
        &keyspace_hits, &keyspace_misses, &expired_fields}) {
    counter->Reset();
  }
  for (PerCommand& command : per_command) {
    for (Counter* const counter :
         {&command.calls, &command.failed, &command.rejected, &command.nanos}) {
      counter->Reset();
    }
    for (Counter& calls : command.durations) calls.Reset();
  }
  errors_by_code.clear();
}

}  // namespace nokv::command
