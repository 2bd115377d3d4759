// Collects the libraries of functions of an import. It loads each, because one library that a
// gateway can't load would make all functions fail.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"

#include <absl/functional/function_ref.h>

#include <memory>
#include <string_view>

namespace nokv::backup {

class ImportedLibraries {
 public:
  explicit ImportedLibraries(Clock& clock);
  ~ImportedLibraries();

  // An error names the library and its problem. The library is then left out. A repeated library is
  // ignored if its code is the same.
  absl::Status Add(std::string_view source);

  size_t size() const;

  // Passes on the strings for backend::kSystemDatabase. There are none without libraries.
  absl::Status Store(
      absl::FunctionRef<absl::Status(std::string_view key, std::string_view text)> put) const;

 private:
  struct Loaded;

  absl::Status Load(std::string_view source);

  Clock& clock_;
  std::unique_ptr<Loaded> loaded_;  // Null before the first library.
};

}  // namespace nokv::backup
