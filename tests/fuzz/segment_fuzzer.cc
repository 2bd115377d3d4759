// Fuzzes the readers of the segments of continuous backups.
//
// The first byte chooses what the others are: a file, the changes of one segment, or the bodies of
// several segments, which byte FE separates.
#include "engine/base/check.h"
#include "engine/vfs/mem_file_system.h"
#include "ops/backup/changes/segment_files.h"
#include "ops/backup/objects/directory_store.h"

#include <algorithm>

namespace nokv::backup {
namespace {

void FuzzSegmentFile(std::string_view file) {
  const absl::StatusOr<Segment> segment = DecodeSegment(file);
  if (!segment.ok()) return;
  NOKV_CHECK(DecodeSegment(EncodeSegment(segment->header, "").value()).value().header ==
             segment->header);
  const auto visit = [&](const CommittedRow& change) {
    NOKV_CHECK(change.commit_ts <= segment->header.newest_ts);
    return absl::OkStatus();
  };
  DecodeChanges(*segment, visit).IgnoreError();
}

void FuzzSegmentChains(std::string_view input) {
  vfs::MemFileSystem disk;
  const auto store = NewDirectoryStore(disk, "/backups");
  for (uint64_t number = 1; number <= 8 && !input.empty(); ++number) {
    const std::string_view body = input.substr(0, input.find('\xfe'));
    input.remove_prefix(std::min(input.size(), body.size() + 1));
    if (!body.empty())
      NOKV_CHECK(store->Put(SegmentFiles::NameOf(number), FrameSegment(body)).ok());
  }
  const SegmentFiles files(*store);
  const SegmentIndex index = files.Index().value_or(SegmentIndex());
  ManualExecutor executor;
  uint64_t previous = 0;
  for (const Chain& chain : index.chains) {
    NOKV_CHECK(previous < chain.first && chain.first <= chain.last);
    previous = chain.last;
    const Chain end = files.After(chain, chain.complete_ts / 2).value_or(chain);
    const auto visit = [&](const CommittedRow& change) {
      NOKV_CHECK(change.commit_ts > end.after_ts && change.commit_ts <= end.complete_ts);
      return absl::OkStatus();
    };
    files.Replay(end, executor, NoProgress(), visit).IgnoreError();
  }
}

void FuzzSegments(uint8_t choice, std::string_view input) {
  if (choice % 3 == 0) return FuzzSegmentFile(input);
  if (choice % 3 == 2) return FuzzSegmentChains(input);
  FuzzSegmentFile(EncodeSegment({.number = 1, .chain = 1, .newest_ts = 1000}, input).value());
}

}  // namespace
}  // namespace nokv::backup

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  nokv::backup::FuzzSegments(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
