#include "pd/group/bootstrap_guard.h"

#include "engine/vfs/file_system.h"

#include <algorithm>

namespace nokv::pd {
namespace {

constexpr size_t kEstablishedStores = 3;
constexpr uint64_t kNewClusterNanos = 600'000'000'000;
constexpr uint64_t kWitnessNanos = 30'000'000'000;  // Witnesses call at least once a second.
constexpr size_t kWitnessesMax = 256;
constexpr uint64_t kBootstrapFileBytesMax = 4096;
constexpr size_t kClusterIdDigits = 16;

std::string WatchingText(uint64_t cluster_id, const std::string& address) {
  return fmt::format("nokv-pd-bootstrap 1 {:016x}\nat {}\n", cluster_id, address);
}

std::string StoppedPrefix(uint64_t cluster_id) {
  return fmt::format("nokv-pd-bootstrap 1 {:016x}\nstopped by ", cluster_id);
}

struct Headcount {
  size_t stores = 0;
  size_t members = 0;

  bool Exceeds(const Headcount& other) const {
    return stores > other.stores || stores + members > other.stores + other.members;
  }
};

}  // namespace

BootstrapGuard::BootstrapGuard(const MemberOptions& options, const MemberEnvironment& env,
                               PdStorage& storage)
    : options_(options),
      env_(env),
      storage_(storage),
      path_(vfs::JoinPath(options.placement.directory, "BOOTSTRAP")) {}

bool BootstrapGuard::is_confirmed() const { return options_.required_cluster_id() != 0; }

absl::Status BootstrapGuard::Load() {
  if (!env_.files.Exists(path_)) return absl::OkStatus();
  if (is_confirmed()) {
    RETURN_IF_ERROR(env_.files.Remove(path_));
    return env_.files.SyncDirectory(options_.placement.directory);
  }
  ASSIGN_OR_RETURN(const std::string text,
                   vfs::ReadFile(env_.files, path_, kBootstrapFileBytesMax));
  const std::string stopped = StoppedPrefix(storage_.cluster_id());
  MutexLock lock(mutex_);
  is_watching_ = text == WatchingText(storage_.cluster_id(), options_.address);
  if (text.starts_with(stopped)) stopped_by_ = text.substr(stopped.size(), kClusterIdDigits);
  return absl::OkStatus();
}

absl::Status BootstrapGuard::Begin(uint64_t cluster_id, bool is_bootstrap) {
  if (is_confirmed()) return absl::OkStatus();
  const absl::Status saved =
      vfs::ReplaceFile(env_.files, path_, WatchingText(cluster_id, options_.address));
  if (absl::IsResourceExhausted(saved)) {
    return UnavailableError("PD can't save its state: {}", StdView(saved.message()));
  }
  RETURN_IF_ERROR(saved);
  MutexLock lock(mutex_);
  is_watching_ = true;
  if (is_bootstrap) new_until_nanos_ = env_.clock.MonotonicNanos() + kNewClusterNanos;
  return absl::OkStatus();
}

void BootstrapGuard::ExpireLocked() {
  const uint64_t now_nanos = env_.clock.MonotonicNanos();
  std::erase_if(heard_nanos_,
                [now_nanos](const auto& item) { return now_nanos > item.second + kWitnessNanos; });
}

void BootstrapGuard::Note(const Witness& witness) {
  const uint64_t own = storage_.cluster_id();
  if (own == 0 || witness.cluster_id == 0 || witness.cluster_id == own) return;
  MutexLock lock(mutex_);
  ExpireLocked();
  if (!is_watching_ || heard_nanos_.size() >= kWitnessesMax) return;
  has_news_ |= heard_nanos_.insert_or_assign(witness, env_.clock.MonotonicNanos()).second;
}

bool BootstrapGuard::HasNews() {
  MutexLock lock(mutex_);
  return is_watching_ && has_news_;
}

absl::Status BootstrapGuard::Judge(size_t other_members) {
  SavedState saved;
  RETURN_IF_ERROR(storage_.Load(&saved));
  Headcount own{.members = other_members};
  // A store without an identity is only named by the topology.
  for (const StoreRecord& store : saved.stores) own.stores += store.identity != 0 ? 1 : 0;
  std::string text;
  {
    MutexLock lock(mutex_);
    has_news_ = false;
    const bool is_new = env_.clock.MonotonicNanos() < new_until_nanos_;
    if (own.stores >= kEstablishedStores && !is_new) return absl::OkStatus();
    // This process has had the address since the bootstrap, so the witnesses are older, and win a
    // tie.
    if (is_new && own.stores > 0 && own.stores < kEstablishedStores) --own.stores;
    std::map<uint64_t, Headcount> clusters;
    for (const auto& [witness, nanos] : heard_nanos_) {
      Headcount& count = clusters[witness.cluster_id];
      ++(witness.is_store ? count.stores : count.members);
    }
    const auto larger = std::find_if(clusters.begin(), clusters.end(),
                                     [&own](const auto& item) { return item.second.Exceeds(own); });
    if (larger == clusters.end()) return absl::OkStatus();
    is_watching_ = false;
    stopped_by_ = fmt::format("{:016x}", larger->first);
    text = StoppedPrefix(saved.cluster_id) + stopped_by_ + "\n";
  }
  return vfs::ReplaceFile(env_.files, path_, text);
}

absl::Status BootstrapGuard::refusal() {
  MutexLock lock(mutex_);
  if (stopped_by_.empty()) return absl::OkStatus();
  return UnavailableError(
      "the PD at {0} has stopped serving: it began the second cluster {1:016x} with an empty "
      "directory, but stores or members of cluster {2} expect their PD there. Start it with its "
      "old directory (is the volume mounted?), or see \"A second cluster by accident\" in "
      "docs/operate/pd.md. To keep the new cluster, start it with --expect-cluster-id {1:016x}",
      options_.address, storage_.cluster_id(), stopped_by_);
}

uint64_t BootstrapGuard::other_cluster_id() {
  MutexLock lock(mutex_);
  ExpireLocked();
  return heard_nanos_.empty() ? 0 : heard_nanos_.begin()->first.cluster_id;
}

}  // namespace nokv::pd
