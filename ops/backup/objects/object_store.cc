#include "ops/backup/objects/object_store.h"

namespace nokv::backup {

std::string ObjectStore::FolderOf(const std::string& name) {
  const size_t slash = name.rfind('/');
  return name.substr(0, slash == std::string::npos ? 0 : slash);
}

absl::Status ObjectStore::CheckHasBytes(const std::string& name, std::string_view bytes) {
  const absl::StatusOr<std::string> stored = Get(name, bytes.size());
  if (stored.ok() && *stored == bytes) return absl::OkStatus();
  const absl::Status& status = stored.status();
  if (!absl::IsDataLoss(status) && !absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  return AlreadyExistsError("{}: exists already", PathOf(name));
}

absl::StatusOr<std::vector<ObjectInfo>> ListSmallFolder(ObjectStore& store,
                                                        const std::string& folder) {
  constexpr size_t kObjectsMax = 1'000'000;
  std::vector<ObjectInfo> objects;
  const auto add = [&](const ObjectInfo& object) -> absl::StatusOr<bool> {
    objects.push_back(object);
    if (objects.size() <= kObjectsMax) return true;
    return InternalError("{}: has more than {} files\ngive the backups a place of their own",
                         store.PathOf(folder), kObjectsMax);
  };
  RETURN_IF_ERROR(store.List({.folder = folder}, add));
  return objects;
}

}  // namespace nokv::backup
