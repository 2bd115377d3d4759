#include "engine/vfs/scratch_directory.h"

#include "engine/base/check.h"
#include "engine/vfs/file_system.h"

#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <system_error>
#include <unistd.h>

namespace nokv::vfs {

ScratchDirectory::ScratchDirectory()
    : path_((std::filesystem::temp_directory_path() / "nokv-test-XXXXXX").string()) {
  NOKV_CHECK(::mkdtemp(path_.data()) != nullptr);
}

ScratchDirectory::~ScratchDirectory() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

std::string ScratchDirectory::Path(std::string_view name) const { return JoinPath(path_, name); }

void ScratchDirectory::DropPageCache() const {
  for (const auto& entry : std::filesystem::recursive_directory_iterator(path_)) {
    const int file = ::open(entry.path().c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) continue;
    ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    ::close(file);
  }
}

}  // namespace nokv::vfs
