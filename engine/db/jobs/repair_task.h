// Goes once through the list of damaged files, and takes each as far towards its removal as is
// possible now. ../README.md, "Damage", has the steps. Each step follows from the current state, so
// a task may end anywhere, and the next one goes on.
//
// Thread-safety: none. No compaction or collection may run at the same time.
#pragma once

#include "engine/db/files/file_names.h"
#include "engine/db/jobs/collection_task.h"
#include "engine/db/jobs/table_salvage.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace nokv {

// The results of earlier tasks for one damaged file. They save reading the file again while it
// waits for its repair.
struct RepairFindings {
  DamagedRecords records;
  // The examined tables, by number. Nullopt if the table can stay as it is.
  std::map<uint64_t, std::optional<std::vector<LostVersions>>> tables;
  DamagedRecords checked;  // Damaged or not. Many tables may refer to one record.
};

class RepairTask {
 public:
  // `findings`, by file name, and `collected` must outlive the task.
  RepairTask(const JobContext& context, std::map<std::string, RepairFindings>& findings,
             CollectedFiles& collected)
      : context_(context), findings_(findings), collected_(collected) {}

  // Handles about one table or segment. True at the end of the task.
  absl::StatusOr<bool> Step();

 private:
  // A damaged file in the current version.
  struct Target {
    std::string file;
    FileName name;
    std::shared_ptr<const lsm::Version> version;
    std::set<uint32_t> segments = {};      // Whose values are in the file.
    std::vector<PlacedTable> tables = {};  // The file itself, or those that refer to it.
    bool is_held = false;                  // For groups.
  };

  Target Locate(const std::string& file) const;
  // These return true if another step can follow for the same file.
  absl::StatusOr<bool> Advance(const std::string& file);
  absl::StatusOr<bool> AdvanceTables(const Target& target, RepairFindings& findings);
  absl::Status Examine(const Target& target, const PlacedTable& table, RepairFindings& findings);
  absl::StatusOr<bool> StepCollection();

  const JobContext context_;
  std::map<std::string, RepairFindings>& findings_;
  CollectedFiles& collected_;
  std::optional<std::vector<Damage>> waiting_;
  // A task collects only one file, at its end, so that compactions and new damage don't wait long.
  std::string collectable_;
  std::optional<CollectionTask> collection_;
};

}  // namespace nokv
