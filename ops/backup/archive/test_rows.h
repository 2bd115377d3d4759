// Rows in memory, and a directory of backups on a simulated disk, for the tests of this folder.
//
// Thread-safety: several threads may scan the rows while nobody changes them.
#pragma once

#include "engine/base/random.h"
#include "engine/vfs/mem_file_system.h"
#include "ops/backup/archive/archive.h"
#include "tests/support/require_ok.h"

#include <atomic>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backup::archive_test {

using RowMap = std::map<std::string, std::pair<std::string, uint64_t>>;  // Value and expiry.

inline constexpr const char* kDirectory = "/far/backups";

class MapRows final : public RowSource {
 public:
  absl::StatusOr<std::vector<Span>> Spans() override { return spans; }

  absl::Status Scan(const KeyRange& range, RowVisitor visit) override {
    if (range.end.empty()) ++unbounded_scans;
    for (auto it = rows.lower_bound(range.start); it != rows.end(); ++it) {
      if (!range.end.empty() && it->first >= range.end) break;
      if (it->first == failing_key) return UnavailableError("a store is down");
      ASSIGN_OR_RETURN(const bool goes_on, visit({it->first, it->second.first, it->second.second}));
      if (!goes_on) break;
    }
    return absl::OkStatus();
  }

  static std::string Key(uint64_t number) { return fmt::format("key{:08}", number); }

  // Gives the keys [from, to) new values, which can't be compressed.
  void Fill(Random& random, uint64_t from, uint64_t to, size_t value_bytes = 96) {
    for (uint64_t number = from; number < to; ++number) {
      std::string value(value_bytes, '\0');
      for (char& byte : value) byte = static_cast<char>(random.Next());
      rows[Key(number)] = {std::move(value), random.OneIn(4) ? random.Next() : 0};
    }
  }

  RowMap rows;
  std::vector<Span> spans = std::vector<Span>(1);
  std::string failing_key = "none";
  std::atomic<uint64_t> unbounded_scans = 0;
};

class RecordedProgress final : public Progress {
 public:
  void BeginStep(std::string_view, uint64_t total, uint64_t) override {
    total_bytes = total;
    done_bytes = 0;
  }

  absl::Status Advance(uint64_t bytes) override {
    done_bytes += bytes;
    return is_cancelled ? absl::CancelledError("stopped") : absl::OkStatus();
  }

  void Say(std::string_view text) override { said += text; }

  bool is_cancelled = false;
  uint64_t total_bytes = 0;
  uint64_t done_bytes = 0;
  std::string said;
};

inline absl::StatusOr<ArchiveInfo> AddBackup(vfs::FileSystem& files, RowSource& source,
                                             const NewBackup& backup = {.part_bytes = 1024},
                                             Progress& progress = NoProgress()) {
  ASSIGN_OR_RETURN(Archive archive, Archive::Open(files, kDirectory, Archive::Use::kAdd));
  ManualExecutor executor;
  return archive.Add(source, backup, executor, progress);
}

inline absl::Status DeleteBackups(vfs::FileSystem& files, const std::vector<uint32_t>& ids,
                                  Progress& progress = NoProgress()) {
  ASSIGN_OR_RETURN(Archive archive, Archive::Open(files, kDirectory, Archive::Use::kDelete));
  return archive.Delete(ids, progress);
}

inline absl::Status VerifyBackups(vfs::FileSystem& files, const std::vector<uint32_t>& ids,
                                  Progress& progress = NoProgress()) {
  ASSIGN_OR_RETURN(const Archive archive, Archive::Open(files, kDirectory, Archive::Use::kRead));
  ManualExecutor executor;
  return archive.Verify(ids, executor, progress);
}

inline absl::StatusOr<RowMap> ReadBackup(vfs::FileSystem& files, uint32_t id,
                                         const KeyRange& range = {}) {
  ASSIGN_OR_RETURN(const Archive archive, Archive::Open(files, kDirectory, Archive::Use::kRead));
  ASSIGN_OR_RETURN(const auto source, archive.Rows(id));
  RowMap rows;
  RETURN_IF_ERROR(source->Scan(range, [&](const Row& row) {
    rows[std::string(row.key)] = {std::string(row.value), row.expiry_ms};
    return true;
  }));
  return rows;
}

inline void RequireBackup(vfs::FileSystem& files, uint32_t id, const RowMap& expected) {
  const absl::StatusOr<RowMap> rows = ReadBackup(files, id);
  REQUIRE_OK(rows.status());
  REQUIRE((*rows == expected));
}

inline std::vector<ArchiveInfo> ListAll(vfs::FileSystem& files) {
  return Archive::Open(files, kDirectory, Archive::Use::kList).value().List().value();
}

// Returns the paths of all parts and pages, and of unfinished files.
inline std::vector<std::string> PartPaths(vfs::FileSystem& files) {
  std::vector<std::string> paths;
  const std::string root = vfs::JoinPath(kDirectory, "parts");
  const std::vector<std::string> folders = files.List(root).value();
  for (const std::string& folder : folders) {
    const std::vector<std::string> names = files.List(vfs::JoinPath(root, folder)).value();
    for (const std::string& name : names)
      paths.push_back(fmt::format("{}/{}/{}", root, folder, name));
  }
  return paths;
}

}  // namespace nokv::backup::archive_test
