// The place of backups: named objects that are written and read whole.
//
// A name is a relative path, such as "parts/4c/4c1f". No reader sees half of an object. Errors name
// the object. A bucket repeats failed requests itself, and returns Unavailable when it gives up. A
// change that has failed may still have been made.
//
// Thread-safety: safe. Calls block, so use many threads for a distant bucket.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"

#include <absl/functional/function_ref.h>
#include <absl/time/time.h>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

using ContentHash = std::array<char, 32>;

// This many requests at once hide the delay to a bucket.
inline constexpr int kParallelRequests = 32;

struct ObjectInfo {
  std::string name = {};  // With its folder.
  uint64_t size_bytes = 0;
  absl::Duration age = {};  // By the server's clock. Zero in a directory.
};

struct Listing {
  std::string folder = {};  // Without a slash at its end. Empty for the top.
  std::string after = {};   // Leaves out the names up to this one, which includes its folder.
};

// Returns false or an error to end the listing. It may use the store.
using ObjectVisitor = absl::FunctionRef<absl::StatusOr<bool>(const ObjectInfo& object)>;

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Stores the object durably if it is absent. AlreadyExists if it exists with other bytes. So one
  // of several writers wins, and a call can be repeated after any failure.
  virtual absl::Status Create(const std::string& name, std::string_view bytes) = 0;

  // Creates or replaces the object. Durable after Sync().
  virtual absl::Status Put(const std::string& name, std::string_view bytes) = 0;

  // NotFound only if this object is absent. DataLoss if it is larger than `size_max`.
  virtual absl::StatusOr<std::string> Get(const std::string& name, uint64_t size_max) = 0;

  // Visits the objects of a folder and its subfolders in the order of their names. A listing of the
  // top leaves out all folders. An absent folder is empty.
  virtual absl::Status List(const Listing& listing, ObjectVisitor visit) = 0;

  // OK if the object is absent. Durable after Sync().
  virtual absl::Status Delete(const std::string& name) = 0;

  // Makes the changes of the objects directly in this folder durable.
  virtual absl::Status Sync(const std::string& /*folder*/) { return absl::OkStatus(); }

  // Returns the absolute path or the s3:// address of an object. "" stands for the store itself.
  virtual std::string PathOf(std::string_view name) const = 0;

  // The file system of a directory, for its locks. Null for a bucket.
  virtual vfs::FileSystem* files() const { return nullptr; }

  // Names are not encrypted. So a hash of data must pass through this before it becomes a name.
  virtual ContentHash Conceal(const ContentHash& hash) const { return hash; }

 protected:
  static std::string FolderOf(const std::string& name);

  // Returns the result of Create() for an object that exists.
  absl::Status CheckHasBytes(const std::string& name, std::string_view bytes);
};

absl::StatusOr<std::vector<ObjectInfo>> ListSmallFolder(ObjectStore& store,
                                                        const std::string& folder);

}  // namespace nokv::backup
