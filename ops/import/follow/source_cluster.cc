#include "ops/import/follow/source_cluster.h"

#include "gateway/rdb/crc64.h"
#include "gateway/text/words.h"
#include "ops/import/follow/command_runner.h"

#include <algorithm>
#include <utility>

namespace nokv::backup {
namespace {

constexpr std::string_view kMoveOfSlots = "slots of the Redis Cluster are moving, or have moved";

absl::Status MoveOfSlots(std::string_view sign) {
  return FailedPreconditionError(
      "{}: {}\nimport again when the resharding has ended, and `redis-cli --cluster check` finds "
      "no fault",
      kMoveOfSlots, sign);
}

std::string NameOfNode(const ClusterNode& node) {
  return Printable(node.addresses.empty() ? node.id : node.addresses[0].Name());
}

absl::StatusOr<std::vector<ClusterNode>> AskNodes(SourceLink& link, const SourceAddress& seed) {
  const absl::StatusOr<std::string> text = link.AskText("CLUSTER", "NODES");
  if (text.ok()) return ParseClusterNodes(*text, seed);
  if (!absl::IsFailedPrecondition(text.status())) return text.status();
  const std::string_view cause = StdView(text.status().message());
  return FailedPreconditionError(
      "{}\nfor a Redis Cluster, use a user with the permission +cluster|nodes on all nodes",
      cause.substr(0, cause.find('\n')));
}

// No ACL rule can deny HELLO. The rest of its reply stays unread.
absl::StatusOr<bool> HelloNamesCluster(SourceLink& link) {
  ASSIGN_OR_RETURN(const std::string line, link.Ask({"HELLO", "2"}));
  if (!line.starts_with('*')) return false;
  constexpr size_t kHelloBytesMax = 4096;
  while (link.buffered().find("\nrole\r") == std::string_view::npos &&
         link.buffered().size() < kHelloBytesMax) {
    RETURN_IF_ERROR(link.Fill());
  }
  return link.buffered().find("\ncluster\r") != std::string_view::npos;
}

}  // namespace

bool IsMoveOfSlots(const absl::Status& status) {
  return StdView(status.message()).starts_with(kMoveOfSlots);
}

// A master that hangs or is cut off doesn't close its connections when it is replaced.
class SourceCluster::ShardConnection final : public Connection {
 public:
  ShardConnection(std::unique_ptr<Connection> connection, std::function<bool()> is_current)
      : connection_(std::move(connection)), is_current_(std::move(is_current)) {}

  absl::Status Send(std::string_view bytes) override { return connection_->Send(bytes); }

  absl::StatusOr<size_t> Receive(std::span<char> buffer, absl::Duration wait) override {
    if (!is_current_()) return UnavailableError("another node has taken over");
    return connection_->Receive(buffer, wait);
  }

 private:
  const std::unique_ptr<Connection> connection_;
  const std::function<bool()> is_current_;
};

SourceCluster::SourceCluster(Source seed, Clock& clock, Progress& progress)
    : seed_(std::move(seed)), clock_(clock), progress_(progress) {}

absl::StatusOr<std::unique_ptr<SourceCluster>> SourceCluster::Discover(
    const Source& seed, Clock& clock, Progress& progress, const std::atomic<bool>& is_stopped) {
  ASSIGN_OR_RETURN(const auto link, SourceLink::Open(seed, clock, is_stopped));
  const absl::StatusOr<SourceInfo> info = link->AskInfo("default");
  if (!absl::IsFailedPrecondition(info.status())) RETURN_IF_ERROR(info.status());
  if (info.ok() && !info->is_cluster) return nullptr;
  const absl::StatusOr<std::vector<ClusterNode>> nodes = AskNodes(*link, seed.address);
  if (!info.ok() && absl::IsFailedPrecondition(nodes.status())) {
    ASSIGN_OR_RETURN(const bool is_cluster, HelloNamesCluster(*link));
    if (!is_cluster) return nullptr;
  }
  RETURN_IF_ERROR(nodes.status());
  std::unique_ptr<SourceCluster> cluster(new SourceCluster(seed, clock, progress));
  RETURN_IF_ERROR(cluster->Divide(*nodes));
  for (size_t shard = 0; shard < cluster->size(); ++shard) {
    progress.Say(fmt::format("the Redis Cluster has {} at {}", NameOfSlots(cluster->slots_[shard]),
                             NameOfNode(cluster->MasterOf(shard))));
    cluster->Learn(shard, *nodes);
  }
  return cluster;
}

absl::Status SourceCluster::Divide(const std::vector<ClusterNode>& nodes) {
  MutexLock lock(mutex_);
  SlotSet covered;
  for (size_t slot = 0; slot < covered.size(); ++slot) {
    if (covered[slot]) continue;
    const auto owner = std::find_if(nodes.begin(), nodes.end(),
                                    [slot](const ClusterNode& node) { return node.slots[slot]; });
    if (owner == nodes.end()) continue;
    covered |= owner->slots;
    slots_.push_back(owner->slots);
    members_.push_back({.master = *owner});
  }
  if (covered.all()) return absl::OkStatus();
  return FailedPreconditionError(
      "{} is a node of a Redis Cluster, but knows no master of {}\nrun `redis-cli --cluster "
      "check`, or import the masters' RDB files with --rdb",
      seed_.address.Name(), NameOfSlots(~covered));
}

uint64_t SourceCluster::ChecksumOfSlots(size_t shard) const {
  return command::Crc64(slots_[shard].to_string(), 0);
}

ClusterNode SourceCluster::MasterOf(size_t shard) const {
  MutexLock lock(mutex_);
  return members_[shard].master;
}

bool SourceCluster::IsMaster(size_t shard, std::string_view id) const {
  MutexLock lock(mutex_);
  return members_[shard].master.id == id;
}

absl::Status SourceCluster::status() const {
  MutexLock lock(mutex_);
  return status_;
}

Source SourceCluster::SourceOf(size_t shard) {
  const ClusterNode first = MasterOf(shard);
  return {.address = first.addresses.empty() ? seed_.address : first.addresses[0],
          .connect =
              [this, shard](const SourceAddress&) {
                const ClusterNode master = MasterOf(shard);
                return Connect(master, shard, master.id);
              },
          .shard_name = "the master of " + NameOfSlots(slots_[shard])};
}

absl::StatusOr<std::unique_ptr<Connection>> SourceCluster::Connect(
    const ClusterNode& node, size_t shard, const std::string& master_id) const {
  absl::Status failure = UnavailableError("its address is unknown");
  for (const SourceAddress& address : node.addresses) {
    absl::StatusOr<std::unique_ptr<Connection>> connection = seed_.connect(address);
    if (connection.ok()) {
      return std::make_unique<ShardConnection>(
          *std::move(connection), [this, shard, master_id] { return IsMaster(shard, master_id); });
    }
    if (absl::IsUnavailable(failure)) failure = connection.status();
  }
  if (!absl::IsUnavailable(failure)) return failure;
  return UnavailableError("{}: {}", NameOfNode(node), StdView(failure.message()));
}

// A node may have old news of others. So only a master's own word counts, or a higher epoch.
void SourceCluster::Learn(size_t shard, const std::vector<ClusterNode>& nodes) {
  std::string successor;
  {
    MutexLock lock(mutex_);
    Members& members = members_[shard];
    for (const ClusterNode& node : nodes) {
      if ((node.slots & slots_[shard]).none()) continue;
      const bool is_known = node.id == members.master.id;
      if (is_known && !node.is_failing) members.master.addresses = node.addresses;
      if (node.epoch <= members.master.epoch && !(is_known && node.is_asked)) continue;
      if (node.slots != slots_[shard]) {
        status_.Update(MoveOfSlots(fmt::format("{} has other slots now", NameOfNode(node))));
        return;
      }
      if (node.moves_slots) {
        status_.Update(MoveOfSlots(fmt::format("{} is migrating a slot", NameOfNode(node))));
      }
      if (!is_known) successor = NameOfNode(node);
      members.master = node;
    }
    std::vector<ClusterNode> replicas;
    for (const ClusterNode& node : nodes) {
      if (node.master_id == members.master.id && !node.is_failing) replicas.push_back(node);
    }
    if (!replicas.empty()) members.replicas = std::move(replicas);
  }
  if (successor.empty()) return;
  progress_.Say(fmt::format("{} is the new master of {}", successor, NameOfSlots(slots_[shard])));
}

absl::Status SourceCluster::Check(size_t shard, SourceLink& link) {
  const absl::StatusOr<std::vector<ClusterNode>> nodes = AskNodes(link, seed_.address);
  if (absl::IsFailedPrecondition(nodes.status())) {
    MutexLock lock(mutex_);
    status_.Update(nodes.status());
  }
  RETURN_IF_ERROR(nodes.status());
  for (size_t each = 0; each < size(); ++each) Learn(each, *nodes);
  RETURN_IF_ERROR(status());
  for (const ClusterNode& node : *nodes) {
    if (node.is_asked && node.slots == slots_[shard] && IsMaster(shard, node.id)) {
      return absl::OkStatus();
    }
  }
  return UnavailableError("the master of {} has changed", NameOfSlots(slots_[shard]));
}

absl::Status SourceCluster::AskReplica(size_t shard, const std::atomic<bool>& is_stopped) {
  ClusterNode replica;
  {
    MutexLock lock(mutex_);
    Members& members = members_[shard];
    if (members.replicas.empty()) return absl::OkStatus();
    replica = members.replicas[members.next_replica++ % members.replicas.size()];
  }
  const Source source{.address = seed_.address, .connect = [&](const SourceAddress&) {
                        return Connect(replica, shard, replica.master_id);
                      }};
  ASSIGN_OR_RETURN(const auto link, SourceLink::Open(source, clock_, is_stopped));
  ASSIGN_OR_RETURN(const std::vector<ClusterNode> nodes, AskNodes(*link, seed_.address));
  Learn(shard, nodes);
  return absl::OkStatus();
}

absl::Status SourceCluster::CheckKey(size_t shard, std::string_view key) const {
  const uint16_t slot = backend::SlotOf(key);
  if (slots_[shard][slot]) return absl::OkStatus();
  return MoveOfSlots(fmt::format("the master of {} has the key \"{}\" of slot {}",
                                 NameOfSlots(slots_[shard]), Printable(key), slot));
}

absl::Status SourceCluster::CheckCommand(size_t shard, Words words) const {
  const auto is = [words](size_t place, std::string_view name) {
    return place < words.size() && command::IsWord(words[place], name);
  };
  // Atomic migrations send CLUSTER SYNCSLOTS, and Valkey also sends CLUSTER SETSLOT.
  if (is(0, "cluster") && !is(1, "flushslot")) {
    return MoveOfSlots(
        fmt::format("the master of {} has begun a migration", NameOfSlots(slots_[shard])));
  }
  const bool clears_slots = is(0, "cluster") || is(0, "sflush") || is(0, "trimslots");
  const bool clears_node = is(0, "flushall") || is(0, "flushdb") || is(0, "swapdb") ||
                           (is(0, "function") && !is(1, "load"));
  if (clears_slots || (clears_node && size() > 1)) {
    return absl::AbortedError(AbslView(fmt::format(
        "{} at the master of {}", command::Uppered(words[0]), NameOfSlots(slots_[shard]))));
  }
  const command::Command* const known = words.empty() ? nullptr : CommandOf(words);
  if (known == nullptr || (known->flags & command::kWrite) == 0 ||
      !command::HasArity(*known, words.size())) {
    return absl::OkStatus();
  }
  const command::KeyPlaces places = command::PlacesOfKeys(*known, words);
  return places.first < places.end ? CheckKey(shard, words[places.first]) : absl::OkStatus();
}

}  // namespace nokv::backup
