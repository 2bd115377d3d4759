#include "gateway/command/host.h"

#include "gateway/clients/event_classes.h"
#include "gateway/command/command.h"

namespace nokv::command {

Host::Host(Clock& host_clock, const backend::Backend& host_backend)
    : clock(host_clock), backend(host_backend), statistics(AllCommands().size()) {
  process.started_ms = now_ms();
}

void Host::CombineEventClasses() {
  const uint32_t classes = config.event_classes | peers.event_classes;
  const bool has_channel = (classes & (kKeyspaceChannel | kKeyeventChannel)) != 0;
  event_classes = has_channel ? classes & ~kTrackedKeys : 0;
  peers.track_keys = (peers.event_classes & kTrackedKeys) != 0;
}

}  // namespace nokv::command
