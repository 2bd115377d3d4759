// INFO: sections of lines, with the field names that clients and exporters expect.
#include "gateway/command/arguments.h"
#include "gateway/command/endpoints.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/host/saves.h"
#include "gateway/command/host/sentinel_view.h"
#include "gateway/command/referrals.h"
#include "gateway/script/loaded_functions.h"
#include "gateway/script/scripts.h"

#include <algorithm>
#include <array>
#include <string>
#include <sys/utsname.h>

namespace nokv::command {
namespace {

using Section = absl::Status (*)(Call& call, std::string& out);

template <typename T>
void AddLine(std::string& out, std::string_view name, const T& value) {
  fmt::format_to(std::back_inserter(out), "{}:{}\r\n", name, value);
}

// Formats a size as Redis does: "11.86M".
std::string Human(uint64_t bytes) {
  constexpr std::string_view kUnits = "BKMGTP";
  size_t unit = 0;
  auto amount = static_cast<double>(bytes);
  while (amount >= 1024 && unit + 1 < kUnits.size()) {
    amount /= 1024;
    ++unit;
  }
  return unit == 0 ? fmt::format("{}B", bytes) : fmt::format("{:.2f}{}", amount, kUnits[unit]);
}

void AddBytes(std::string& out, std::string_view name, uint64_t bytes) {
  AddLine(out, name, bytes);
  AddLine(out, fmt::format("{}_human", name), Human(bytes));
}

// Adds fields that have no meaning in NoKV, with the value 0.
void AddZeros(std::string& out, std::string_view names) {
  for (const std::string_view name : SplitWords(names)) AddLine(out, name, 0);
}

std::string SystemName() {
  utsname name{};
  uname(&name);
  return fmt::format("{} {} {}", name.sysname, name.release, name.machine);
}

absl::Status AddServer(Call& call, std::string& out) {
  const Host& host = call.host;
  const uint64_t uptime_seconds = (host.now_ms() - host.process.started_ms) / 1000;
  const std::string& address = call.session.local_address;
  out += "# Server\r\n";
  AddLine(out, "redis_version", kRedisVersion);
  AddLine(out, "redis_git_sha1", "00000000");
  AddLine(out, "redis_git_dirty", 0);
  AddLine(out, "redis_build_id", fmt::format("nokv-{}", host.process.version));
  AddLine(out, "nokv_version", host.process.version);
  AddLine(out, "redis_mode", ModeOf(call));
  AddLine(out, "os", SystemName());
  AddLine(out, "arch_bits", 64);
  AddLine(out, "monotonic_clock", "POSIX clock_gettime");
  AddLine(out, "multiplexing_api", "epoll");
  AddLine(out, "atomicvar_api", "c11-builtin");
  AddLine(out, "gcc_version", __VERSION__);
  AddLine(out, "process_id", host.process.id);
  AddLine(out, "process_supervised", "no");
  AddLine(out, "run_id", host.process.run_id);
  AddLine(out, "tcp_port",
          call.session.endpoint == Endpoint::kData ? std::to_string(host.process.port)
                                                   : address.substr(address.rfind(':') + 1));
  AddLine(out, "server_time_usec", host.clock.WallMillis() * 1000);
  AddLine(out, "uptime_in_seconds", uptime_seconds);
  AddLine(out, "uptime_in_days", uptime_seconds / 86400);
  AddLine(out, "hz", 10);
  AddLine(out, "configured_hz", 10);
  AddLine(out, "lru_clock", host.clock.WallMillis() / 1000 % (1 << 24));
  AddLine(out, "executable", "");
  AddLine(out, "config_file", "");
  AddLine(out, "io_threads_active", 0);
  return absl::OkStatus();
}

absl::Status AddClients(Call& call, std::string& out) {
  out += "# Clients\r\n";
  AddLine(out, "connected_clients", call.host.statistics.connections.value());
  AddLine(out, "cluster_connections", 0);
  AddLine(out, "maxclients", call.host.config.settings["maxclients"]);
  AddLine(out, "client_recent_max_input_buffer", 0);
  AddLine(out, "client_recent_max_output_buffer", 0);
  AddLine(out, "blocked_clients",
          call.host.clients.waiters.size() + call.host.clients.pause.held());
  AddLine(out, "tracking_clients", call.host.messages.tracking.clients());
  AddLine(out, "clients_in_timeout_table", 0);
  return absl::OkStatus();
}

// Reports the memory that the process has from the system as used. How much of it has data is
// unknown. With `maxmemory`, reports the size of the data instead, because tools compare the two.
absl::Status AddMemory(Call& call, std::string& out) {
  const ProcessFigures figures = call.host.process.figures();
  const script::Scripts* const scripts = call.host.scripting.scripts.get();
  const script::LoadedFunctions* const functions = call.host.scripting.functions.get();
  const uint64_t eval_bytes = scripts == nullptr ? 0 : scripts->memory_bytes();
  const uint64_t function_bytes = functions == nullptr ? 0 : functions->memory_bytes();
  const uint64_t script_bytes = eval_bytes + function_bytes;
  uint64_t client_bytes = 0;
  for (const auto& [id, session] : call.host.clients.sessions)
    client_bytes += session->output.capacity();
  const uint64_t overhead = std::min(figures.memory_bytes, script_bytes + client_bytes);
  const backend::LimitFigures limit = call.host.limit_figures();
  const uint64_t used = limit.bytes_max != 0 ? limit.used_bytes : figures.memory_bytes;
  const uint64_t data = limit.bytes_max != 0 ? used : used - overhead;
  out += "# Memory\r\n";
  AddBytes(out, "used_memory", used);
  AddBytes(out, "used_memory_rss", figures.memory_bytes);
  AddBytes(out, "used_memory_peak", figures.memory_peak_bytes);
  AddLine(out, "used_memory_peak_perc",
          fmt::format("{:.2f}%",
                      100.0 * static_cast<double>(figures.memory_bytes) /
                          static_cast<double>(std::max<uint64_t>(figures.memory_peak_bytes, 1))));
  AddLine(out, "used_memory_overhead", overhead);
  AddLine(out, "used_memory_startup", 0);
  AddLine(out, "used_memory_dataset", data);
  AddLine(out, "used_memory_dataset_perc",
          fmt::format("{:.2f}%", 100.0 * static_cast<double>(data) /
                                     static_cast<double>(std::max<uint64_t>(used, 1))));
  AddLine(out, "allocator_allocated", figures.memory_bytes);
  AddLine(out, "allocator_active", figures.memory_bytes);
  AddLine(out, "allocator_resident", figures.memory_bytes);
  AddBytes(out, "used_memory_lua", eval_bytes);
  AddLine(out, "used_memory_vm_eval", eval_bytes);
  AddLine(out, "used_memory_vm_functions", function_bytes);
  AddBytes(out, "used_memory_vm_total", script_bytes);
  AddBytes(out, "used_memory_scripts", script_bytes);
  AddZeros(out, "used_memory_scripts_eval used_memory_functions");
  AddLine(out, "number_of_functions",
          functions == nullptr ? 0 : functions->libraries().functions());
  AddLine(out, "number_of_libraries",
          functions == nullptr ? 0 : functions->libraries().all().size());
  AddLine(out, "number_of_cached_scripts", scripts == nullptr ? 0 : scripts->size());
  AddBytes(out, "total_system_memory", figures.system_memory_bytes);
  AddBytes(out, "maxmemory", limit.bytes_max);
  AddLine(out, "maxmemory_policy", call.host.config.settings.at("maxmemory-policy"));
  if (limit.bytes_max != 0) AddLine(out, "maxmemory_counting", limit.is_counting ? 1 : 0);
  for (const std::string_view name :
       {"allocator_frag", "allocator_rss", "rss_overhead", "mem_fragmentation"}) {
    AddLine(out, fmt::format("{}_ratio", name), "1.00");
    AddLine(out, fmt::format("{}_bytes", name), 0);
  }
  AddLine(out, "mem_clients_normal", client_bytes);
  AddZeros(out,
           "mem_clients_slaves mem_cluster_links mem_aof_buffer mem_not_counted_for_evict "
           "mem_replication_backlog mem_total_replication_buffers");
  AddLine(out, "mem_allocator", "jemalloc");
  AddZeros(out, "active_defrag_running lazyfree_pending_objects lazyfreed_objects");
  return absl::OkStatus();
}

void AddSaves(Host& host, std::string& out) {
  Saves* const saves = host.saves;
  AddLine(out, "rdb_saves", host.statistics.saves.value());
  AddLine(out, "rdb_bgsave_in_progress", saves != nullptr && saves->is_saving() ? 1 : 0);
  AddLine(out, "rdb_last_save_time",
          saves == nullptr ? host.clock.WallMillis() / 1000 : saves->ShowInfoSeconds());
  AddLine(out, "rdb_last_bgsave_status", saves != nullptr && saves->has_failed() ? "err" : "ok");
  AddLine(out, "rdb_last_bgsave_time_sec", saves == nullptr ? -1 : saves->last_seconds());
  AddLine(out, "rdb_current_bgsave_time_sec", saves == nullptr ? -1 : saves->RunningSeconds());
}

absl::Status AddPersistence(Call& call, std::string& out) {
  out += "# Persistence\r\n";
  AddLine(out, "loading", 0);
  AddZeros(out,
           "async_loading current_cow_peak current_cow_size current_cow_size_age current_fork_perc "
           "current_save_keys_processed current_save_keys_total rdb_changes_since_last_save "
           "rdb_last_load_keys_expired rdb_last_load_keys_loaded aof_rewrites "
           "aof_rewrites_consecutive_failures module_fork_in_progress module_fork_last_cow_size");
  AddSaves(call.host, out);
  AddLine(out, "rdb_last_cow_size", 0);
  AddLine(out, "aof_enabled", 1);
  AddLine(out, "aof_rewrite_in_progress", 0);
  AddLine(out, "aof_rewrite_scheduled", 0);
  AddLine(out, "aof_last_rewrite_time_sec", -1);
  AddLine(out, "aof_current_rewrite_time_sec", -1);
  AddLine(out, "aof_last_bgrewrite_status", "ok");
  AddLine(out, "aof_last_write_status", "ok");
  AddLine(out, "aof_last_cow_size", 0);
  AddLine(out, "nokv_durability", call.host.config.durability);
  return absl::OkStatus();
}

std::string KilobytesPerSecond(const Rate& bytes) {
  return fmt::format("{:.2f}", static_cast<double>(bytes.per_second()) / 1024);
}

absl::Status AddStats(Call& call, std::string& out) {
  const Statistics& statistics = call.host.statistics;
  out += "# Stats\r\n";
  AddLine(out, "total_connections_received", statistics.connections_accepted.since_reset());
  AddLine(out, "total_commands_processed", statistics.commands.since_reset());
  AddLine(out, "instantaneous_ops_per_sec", statistics.commands_rate.per_second());
  AddLine(out, "total_net_input_bytes", statistics.bytes_received.since_reset());
  AddLine(out, "total_net_output_bytes", statistics.bytes_sent.since_reset());
  AddLine(out, "instantaneous_input_kbps", KilobytesPerSecond(statistics.received_rate));
  AddLine(out, "instantaneous_output_kbps", KilobytesPerSecond(statistics.sent_rate));
  AddLine(out, "rejected_connections", statistics.connections_rejected.since_reset());
  AddZeros(out,
           "total_net_repl_input_bytes total_net_repl_output_bytes instantaneous_input_repl_kbps "
           "instantaneous_output_repl_kbps sync_full sync_partial_ok sync_partial_err");
  AddLine(out, "expired_subkeys", statistics.expired_fields.since_reset());
  AddLine(out, "expired_keys",
          call.host.backend.expired_keys() - call.host.process.expired_keys_at_reset);
  AddZeros(out,
           "expired_stale_perc expired_time_cap_reached_count expire_cycle_cpu_milliseconds "
           "evicted_clients");
  const backend::LimitFigures limit = call.host.limit_figures();
  AddLine(out, "evicted_keys", limit.evicted_keys - call.host.process.evicted_keys_at_reset);
  AddLine(out, "total_eviction_exceeded_time",
          limit.total_exceeded_ms - call.host.process.exceeded_ms_at_reset);
  AddLine(out, "current_eviction_exceeded_time", limit.exceeded_ms);
  AddLine(out, "keyspace_hits", statistics.keyspace_hits.since_reset());
  AddLine(out, "keyspace_misses", statistics.keyspace_misses.since_reset());
  AddLine(out, "pubsub_channels", call.host.messages.subscriptions.names(Topic::kChannel));
  AddLine(out, "pubsub_patterns", call.host.messages.subscriptions.names(Topic::kPattern));
  AddLine(out, "pubsubshard_channels",
          call.host.messages.subscriptions.names(Topic::kShardChannel));
  AddZeros(out,
           "latest_fork_usec total_forks migrate_cached_sockets "
           "slave_expires_tracked_keys active_defrag_hits active_defrag_misses "
           "active_defrag_key_hits active_defrag_key_misses total_active_defrag_time "
           "current_active_defrag_time");
  AddLine(out, "tracking_total_keys", call.host.messages.tracking.keys());
  AddLine(out, "tracking_total_items", call.host.messages.tracking.items());
  AddLine(out, "tracking_total_prefixes", call.host.messages.tracking.prefixes());
  AddLine(out, "unexpected_error_replies", 0);
  AddLine(out, "total_error_replies", statistics.error_replies.since_reset());
  AddLine(out, "total_reads_processed", statistics.reads.since_reset());
  AddLine(out, "total_writes_processed", statistics.writes.since_reset());
  AddZeros(out,
           "dump_payload_sanitizations io_threaded_reads_processed io_threaded_writes_processed "
           "reply_buffer_shrinks "
           "reply_buffer_expands");
  return absl::OkStatus();
}

absl::Status AddReplication(Call& call, std::string& out) {
  out += "# Replication\r\n";
  const bool is_replica = call.session.endpoint == Endpoint::kReplica;
  AddLine(out, "role", is_replica ? "slave" : "master");
  if (is_replica) {
    AddLine(out, "master_host", HostFor(call, call.host.membership.master()));
    AddLine(out, "master_port", call.host.membership.master().port);
    out += "master_link_status:up\r\nslave_priority:100\r\nreplica_announced:1\r\n";
    AddZeros(out,
             "master_last_io_seconds_ago master_sync_in_progress slave_read_repl_offset "
             "slave_repl_offset slave_read_only");
  }
  AddLine(out, "connected_slaves", 0);
  AddLine(out, "master_failover_state", "no-failover");
  AddLine(out, "master_replid", call.host.process.run_id);
  AddLine(out, "master_replid2", std::string(40, '0'));
  AddLine(out, "master_repl_offset", 0);
  AddLine(out, "second_repl_offset", -1);
  AddLine(out, "repl_backlog_active", 0);
  AddLine(out, "repl_backlog_size", 0);
  AddLine(out, "repl_backlog_first_byte_offset", 0);
  AddLine(out, "repl_backlog_histlen", 0);
  return absl::OkStatus();
}

absl::Status AddCpu(Call& call, std::string& out) {
  const ProcessFigures figures = call.host.process.figures();
  out += "# CPU\r\n";
  AddLine(out, "used_cpu_sys", fmt::format("{:.6f}", figures.cpu_system_seconds));
  AddLine(out, "used_cpu_user", fmt::format("{:.6f}", figures.cpu_user_seconds));
  AddLine(out, "used_cpu_sys_children", "0.000000");
  AddLine(out, "used_cpu_user_children", "0.000000");
  AddLine(out, "used_cpu_sys_main_thread", fmt::format("{:.6f}", figures.thread_system_seconds));
  AddLine(out, "used_cpu_user_main_thread", fmt::format("{:.6f}", figures.thread_user_seconds));
  return absl::OkStatus();
}

absl::Status AddModules(Call&, std::string& out) {
  out += "# Modules\r\n";
  return absl::OkStatus();
}

absl::Status AddCluster(Call& call, std::string& out) {
  out += "# Cluster\r\n";
  AddLine(out, "cluster_enabled", call.host.is_in_cluster_mode() ? 1 : 0);
  return absl::OkStatus();
}

absl::Status AddCommandStats(Call& call, std::string& out) {
  out += "# Commandstats\r\n";
  for (const Command* const command : AllCommands()) {
    const Statistics::PerCommand& figures = call.host.statistics.per_command[PlaceOf(*command)];
    const uint64_t calls = figures.calls.since_reset();
    const uint64_t rejected = figures.rejected.since_reset();
    const uint64_t micros = figures.nanos.since_reset() / 1000;
    if (calls == 0 && rejected == 0) continue;
    AddLine(
        out, fmt::format("cmdstat_{}", command->name),
        fmt::format("calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}",
                    calls, micros,
                    static_cast<double>(micros) / static_cast<double>(std::max<uint64_t>(calls, 1)),
                    rejected, figures.failed.since_reset()));
  }
  return absl::OkStatus();
}

// Returns the duration that this share of the calls did not exceed.
uint64_t PercentileMicros(const Statistics::PerCommand& figures, double share) {
  uint64_t calls = 0;
  for (const Counter& counter : figures.durations) calls += counter.since_reset();
  uint64_t counted = 0;
  for (size_t i = 0; i < figures.durations.size(); ++i) {
    counted += figures.durations[i].since_reset();
    if (counted > 0 && static_cast<double>(counted) >= share * static_cast<double>(calls)) {
      return DurationBoundMicros(i);
    }
  }
  return 0;
}

absl::Status AddLatencyStats(Call& call, std::string& out) {
  out += "# Latencystats\r\n";
  for (const Command* const command : AllCommands()) {
    const Statistics::PerCommand& figures = call.host.statistics.per_command[PlaceOf(*command)];
    const uint64_t most = PercentileMicros(figures, 1);
    if (most == 0) continue;
    AddLine(out, fmt::format("latency_percentiles_usec_{}", command->name),
            fmt::format("p50={}.000,p99={}.000,p99.9={}.000", PercentileMicros(figures, 0.5),
                        PercentileMicros(figures, 0.99), PercentileMicros(figures, 0.999)));
  }
  return absl::OkStatus();
}

absl::Status AddErrorStats(Call& call, std::string& out) {
  out += "# Errorstats\r\n";
  for (const auto& [code, count] : call.host.statistics.errors_by_code) {
    AddLine(out, fmt::format("errorstat_{}", code), fmt::format("count={}", count));
  }
  return absl::OkStatus();
}

absl::Status AddKeyspace(Call& call, std::string& out) {
  out += "# Keyspace\r\n";
  for (int i = 0; i < backend::kDatabases; ++i) {
    ASSIGN_OR_RETURN(const backend::KeyCounts counts, call.keyspace.Estimate(i));
    if (counts.keys == 0) continue;
    AddLine(out, fmt::format("db{}", i),
            fmt::format("keys={},expires={},avg_ttl=0", counts.keys, counts.expiring));
  }
  return absl::OkStatus();
}

absl::Status AddSentinel(Call& call, std::string& out) {
  const GatewayCard& master = call.host.membership.master();
  const SentinelView view = ViewOfSentinel(call.host.membership);
  out +=
      "# Sentinel\r\nsentinel_masters:1\r\nsentinel_tilt:0\r\nsentinel_tilt_since_seconds:-1\r\n";
  AddZeros(
      out,
      "sentinel_running_scripts sentinel_scripts_queue_length sentinel_simulate_failure_flags");
  AddLine(out, "master0",
          fmt::format("name={},status=ok,address={}:{},slaves={},sentinels={}", master.service,
                      HostFor(call, master), master.port, view.replicas.size(),
                      view.sentinels.size() + 1));
  return absl::OkStatus();
}

struct NamedSection {
  std::string_view name;
  Section add;
  bool is_default;
};

constexpr std::array<NamedSection, 14> kSections = {{
    {"server", AddServer, true},
    {"clients", AddClients, true},
    {"memory", AddMemory, true},
    {"persistence", AddPersistence, true},
    {"stats", AddStats, true},
    {"replication", AddReplication, true},
    {"cpu", AddCpu, true},
    {"modules", AddModules, true},
    {"commandstats", AddCommandStats, false},
    {"errorstats", AddErrorStats, true},
    {"latencystats", AddLatencyStats, false},
    {"cluster", AddCluster, true},
    {"keyspace", AddKeyspace, true},
    {"sentinel", AddSentinel, true},
}};

bool IsWanted(const Call& call, const NamedSection& section) {
  const bool exists = call.session.is_at_sentinel()
                          ? HasWord("server clients stats cpu sentinel", section.name)
                          : section.add != AddSentinel;
  if (!exists) return false;
  if (call.arguments.size() == 1) return section.is_default;
  for (const std::string_view word : call.arguments.subspan(1)) {
    if (IsWord(word, section.name) || IsWord(word, "all") || IsWord(word, "everything"))
      return true;
    if (IsWord(word, "default") && section.is_default) return true;
  }
  return false;
}

}  // namespace

absl::Status Info(Call& call) {
  std::string text;
  for (const NamedSection& section : kSections) {
    if (!IsWanted(call, section)) continue;
    if (!text.empty()) text += "\r\n";
    RETURN_IF_ERROR(section.add(call, text));
  }
  call.session.is_at_sentinel() ? call.reply.Bulk(text) : call.reply.Verbatim(text);
  return absl::OkStatus();
}

}  // namespace nokv::command
