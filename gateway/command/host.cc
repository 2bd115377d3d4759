#include "gateway/command/host.h"

#include "gateway/clients/event_classes.h"
#include "gateway/command/command.h"
#include "gateway/resp/integer.h"

#include <fmt/format.h>

namespace nokv::command {

Host::Host(Clock& host_clock, const backend::Backend& host_backend)
    : clock(host_clock),
      backend(host_backend),
      statistics(AllCommands().size()),
      started_ms(now_ms()),
      settings{
          {"appendfsync", "everysec"},
          {"appendonly", "yes"},
          {"bind", "127.0.0.1"},
          {"busy-reply-threshold", "5000"},
          {"client-query-buffer-limit", "1073741824"},
          {"databases", "16"},
          {"dir", "."},
          {"hash-max-listpack-entries", "512"},
          {"hash-max-listpack-value", "64"},
          {"hash-max-ziplist-entries", "512"},
          {"hash-max-ziplist-value", "64"},
          {"hll-sparse-max-bytes", "3000"},
          {"latency-monitor-threshold", "0"},
          {"list-compress-depth", "0"},
          {"list-max-listpack-size", "-2"},
          {"list-max-ziplist-size", "-2"},
          {"lua-time-limit", "5000"},
          {"maxclients", "10000"},
          {"maxmemory", "0"},
          {"maxmemory-policy", "noeviction"},
          {"notify-keyspace-events", ""},
          {"port", "6380"},
          {"proto-max-bulk-len", "536870912"},
          {"save", ""},
          {"set-max-intset-entries", "512"},
          {"slowlog-log-slower-than", "10000"},
          {"slowlog-max-len", "128"},
          {"stream-node-max-bytes", "4096"},
          {"stream-node-max-entries", "100"},
          {"tcp-keepalive", "300"},
          {"timeout", "0"},
          {"tracking-table-max-keys", "1000000"},
          {"zset-max-listpack-entries", "128"},
          {"zset-max-listpack-value", "64"},
          {"zset-max-ziplist-entries", "128"},
          {"zset-max-ziplist-value", "64"},
      } {}

int Host::keepalive_seconds() const {
  const std::optional<int64_t> seconds = resp::ParseInteger(settings.at("tcp-keepalive"));
  return static_cast<int>(seconds.value_or(0));
}

void Host::CombineEventClasses() {
  const uint32_t classes = own_event_classes | peer_event_classes;
  const bool has_channel = (classes & (kKeyspaceChannel | kKeyeventChannel)) != 0;
  event_classes = has_channel ? classes & ~kTrackedKeys : 0;
  peers_track_keys = (peer_event_classes & kTrackedKeys) != 0;
}

std::string Host::Describe(const Session& session, size_t running_bytes) const {
  std::string flags = monitors.contains(session.id) ? "O" : "";
  if (session.is_subscriber) flags += 'P';
  if (session.block != nullptr) flags += 'x';
  if (waiters.Has(session.id) || pause.Holds(session.id)) flags += 'b';
  const Tracking::Client* const tracked = tracking.Find(session.id);
  if (tracked != nullptr) {
    flags += 't';
    if (tracked->has_broken_redirect) flags += 'R';
    if (tracked->options.is_broadcast) flags += 'B';
  }
  if (session.is_protected) flags += 'e';
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} qbuf={} qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem={} "
      "tot-mem={} events=r cmd={} user=default redir={} resp={} lib-name={} lib-ver={}",
      session.id, session.peer_address, session.local_address, session.file_descriptor,
      session.name, (now_ms() - session.connected_ms) / 1000, (now_ms() - session.active_ms) / 1000,
      flags.empty() ? "N" : flags, session.database,
      subscriptions.CountOf(session.id, Topic::kChannel),
      subscriptions.CountOf(session.id, Topic::kPattern),
      subscriptions.CountOf(session.id, Topic::kShardChannel),
      session.block == nullptr ? -1 : static_cast<int64_t>(session.block->commands.size()),
      running_bytes, session.output.size(), sizeof(session) + session.output.capacity(),
      session.last_command == nullptr ? "NULL" : session.last_command->name,
      tracked == nullptr ? -1 : static_cast<int64_t>(tracked->options.redirect),
      static_cast<int>(session.protocol), session.library_name, session.library_version);
}

}  // namespace nokv::command
