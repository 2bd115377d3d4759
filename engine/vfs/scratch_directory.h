// A temporary directory for one test, removed afterwards.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <string_view>

namespace nokv::vfs {

class ScratchDirectory {
 public:
  ScratchDirectory();
  ~ScratchDirectory();

  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }

  std::string Path(std::string_view name) const;

  // Takes the files below it out of the page cache, except for pages that are dirty or mapped.
  void DropPageCache() const;

 private:
  std::string path_;
};

}  // namespace nokv::vfs
