#include "percolator/mvcc/history.h"

#include "percolator/mvcc/reader.h"
#include "percolator/mvcc/version_walk.h"

#include <algorithm>
#include <utility>

namespace nokv::mvcc {

absl::StatusOr<History> ReadHistory(const Snapshot& snapshot, const HistoryQuestion& question) {
  History history;
  ASSIGN_OR_RETURN(history.lock, GetLock(snapshot, question.key));
  uint64_t records = 0;
  VersionWalk walk(snapshot, question.key, records);
  VersionWalk::Answer version = walk.Seek(question.before);
  for (; version.ok() && version->has_value(); version = walk.Next()) {
    if (history.versions.size() >= question.versions_max) {
      history.has_more = true;
      break;
    }
    const WriteHead& write = (*version)->write;
    PastVersion& past = history.versions.emplace_back();
    past.kind = write.kind;
    past.start = write.start;
    past.commit = (*version)->commit;
    past.expiry_ms = write.expiry_ms;
    if (write.kind != WriteKind::kPut) continue;
    ASSIGN_OR_RETURN(past.value, LoadValue(snapshot, question.key, walk, write));
    past.value_bytes = past.value.size();
    past.value.resize(std::min(past.value.size(), question.value_bytes_max));
  }
  RETURN_IF_ERROR(version.status());
  return history;
}

}  // namespace nokv::mvcc
