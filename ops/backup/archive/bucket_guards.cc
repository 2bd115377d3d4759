#include "ops/backup/archive/bucket_guards.h"

#include "engine/base/random.h"

#include <algorithm>

namespace nokv::backup {
namespace {

constexpr const char* kSignsFolder = "running";
constexpr const char* kDeletionsFolder = "deletions";
constexpr absl::Duration kSignRenewal = absl::Seconds(10);
constexpr absl::Duration kSignLifetime = absl::Seconds(60);
constexpr absl::Duration kDeletionLifetime = absl::Hours(24);

std::string UniqueNameIn(std::string_view folder) {
  return fmt::format("{}/{:016x}", folder, EntropySeed());
}

// The prefix may have foreign objects, which must be neither read nor removed.
absl::StatusOr<std::vector<ObjectInfo>> ListUniqueNames(ObjectStore& store,
                                                        const std::string& folder) {
  ASSIGN_OR_RETURN(std::vector<ObjectInfo> objects, ListSmallFolder(store, folder));
  std::erase_if(objects, [&](const ObjectInfo& object) {
    return object.name.size() != folder.size() + 17 ||
           object.name.find_last_not_of("0123456789abcdef") != folder.size();
  });
  return objects;
}

}  // namespace

RunningSign::RunningSign(std::shared_ptr<ObjectStore> store)
    : store_(std::move(store)), name_(UniqueNameIn(kSignsFolder)) {}

RunningSign::~RunningSign() {
  if (!renewal_.has_value()) return;
  renewal_.reset();
  store_->Delete(name_).IgnoreError();  // Else it expires.
}

absl::Status RunningSign::Show() {
  // The content changes, so that no server can keep the old object and its time.
  const auto put = [this] { return store_->Put(name_, std::to_string(EntropySeed())); };
  RETURN_IF_ERROR(put());
  renewal_.emplace(kSignRenewal, [put] { put().IgnoreError(); });
  return absl::OkStatus();
}

absl::Status RunningSign::CheckIsAlone() const {
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> signs, ListUniqueNames(*store_, kSignsFolder));
  for (const ObjectInfo& sign : signs) {
    if (sign.name == name_) continue;
    if (sign.age < kSignLifetime) {
      return FailedPreconditionError(
          "{}: another process makes, restores or verifies a backup, or was killed in the last "
          "minute",
          store_->PathOf(""));
    }
    RETURN_IF_ERROR(store_->Delete(sign.name));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<ObjectInfo>> Deletions::List() const {
  if (store_.files() != nullptr) return std::vector<ObjectInfo>();
  return ListUniqueNames(store_, kDeletionsFolder);
}

absl::StatusOr<HashSet> Deletions::Read() {
  HashSet published;
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> deletions, List());
  for (const ObjectInfo& deletion : deletions) {
    absl::Status status;
    if (deletion.age < kDeletionLifetime) {
      const absl::StatusOr<std::string> file = store_.Get(deletion.name, kListFileBytesMax);
      const auto add = [&](const ContentHash& name) { published.Insert(name); };
      status = file.ok() ? InFile(store_.PathOf(deletion.name), DecodeDeletion(*file, add))
                         : file.status();
    }
    if (absl::IsNotFound(status)) continue;
    if (absl::IsDataLoss(status)) {
      return DataLossError("{}\nit has no data: delete it while no `nokv backup` is running",
                           StdView(status.message()));
    }
    RETURN_IF_ERROR(status);
    seen_.insert(deletion.name);
  }
  return published;
}

absl::Status Deletions::CheckNoneIsNew() const {
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> deletions, List());
  for (const ObjectInfo& deletion : deletions) {
    if (seen_.contains(deletion.name)) continue;
    return absl::AbortedError(
        store_.PathOf("") +
        ": another process has deleted parts that this backup may need\nmake the backup again");
  }
  return absl::OkStatus();
}

absl::Status Deletions::Publish(std::span<const ContentHash> names) {
  own_ = UniqueNameIn(kDeletionsFolder);
  return store_.Create(own_, EncodeDeletion(names));
}

absl::Status Deletions::Withdraw() { return store_.Delete(own_); }

absl::Status Deletions::CheckMayRemove() {
  if (own_.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> deletions, List());
  if (std::none_of(deletions.begin(), deletions.end(), [&](const ObjectInfo& deletion) {
        return deletion.name == own_ && deletion.age < kDeletionLifetime / 2;
      })) {
    return absl::AbortedError(store_.PathOf(own_) +
                              ": has expired\nthe next backup removes the other unused parts");
  }
  // A backup that was paused for longer still finds this deletion.
  for (const ObjectInfo& deletion : deletions) {
    if (deletion.age >= kDeletionLifetime) RETURN_IF_ERROR(store_.Delete(deletion.name));
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
