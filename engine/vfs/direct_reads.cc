#include "engine/vfs/direct_reads.h"

#include "engine/base/check.h"
#include "engine/vfs/posix_read_queue.h"

#include <algorithm>
#include <functional>
#include <span>
#include <utility>

namespace nokv::vfs {
namespace {

// Reading so many bytes in vain costs less than another request.
constexpr uint64_t kGapBytesMax = 16 << 10;
constexpr uint64_t kRequestBytesMax = 256 << 10;

uint64_t EndOf(const DirectRead& read) { return read.offset + read.size; }

// The neighbours at the start of `reads`, which are sorted, that can share a request.
std::span<DirectRead> FirstGroup(std::span<DirectRead> reads) {
  const DirectRead& first = reads.front();
  uint64_t end = EndOf(first);
  size_t count = 1;
  for (; count < reads.size(); ++count) {
    const DirectRead& next = reads[count];
    if (next.file != first.file || next.offset > end + kGapBytesMax ||
        EndOf(next) > first.offset + kRequestBytesMax) {
      break;
    }
    end = std::max(end, EndOf(next));
  }
  return reads.first(count);
}

void StartThroughCache(std::span<const DirectRead> reads) {
  for (const DirectRead& read : reads) {
    if (read.bytes->empty()) read.file->StartRead(read.offset, read.size);
  }
}

void ReadThroughCache(const DirectRead& read) {
  const absl::StatusOr<std::string_view> bytes =
      read.file->ReadCopy(read.offset, read.size, read.bytes);
  if (!bytes.ok()) {
    read.bytes->clear();
  } else if (bytes->data() != read.bytes->data()) {
    read.bytes->assign(*bytes);
  }
}

}  // namespace

// The requests that are in a queue together.
struct DirectReads::Round {
  ReadQueue::Lease queue;
  std::span<DirectRead> all;  // The reads that can be direct, sorted.
  size_t started = 0;
  std::vector<std::span<DirectRead>> groups = {};

  void Start() {
    while (started < all.size()) {
      const std::span<DirectRead> group = FirstGroup(all.subspan(started));
      const uint64_t end = EndOf(std::ranges::max(group, {}, EndOf));
      if (!queue->Add(*group.front().file->direct_file(), group.front().offset, end)) break;
      groups.push_back(group);
      started += group.size();
    }
    queue->Start();
  }

  void Finish() {
    const std::span<const std::string_view> results = queue->Finish();
    for (size_t i = 0; i < groups.size(); ++i) {
      for (const DirectRead& read : groups[i]) {
        const uint64_t at = read.offset - groups[i].front().offset;
        if (at + read.size > results[i].size()) continue;
        read.bytes->assign(results[i].substr(at, read.size));
      }
    }
    groups.clear();
  }
};

DirectReads::DirectReads(std::vector<DirectRead> reads) : reads_(std::move(reads)) {
  for (const DirectRead& read : reads_) {
    NOKV_CHECK(read.size > 0 && read.size <= kDirectReadBytesMax);
    read.bytes->clear();
  }
  // Simulated files have no direct reads, so their order never depends on addresses.
  const auto others = std::stable_partition(reads_.begin(), reads_.end(), [](const auto& read) {
    return read.file->direct_file() != nullptr;
  });
  ReadQueue::Lease queue = others == reads_.begin() ? nullptr : ReadQueue::Take();
  if (queue == nullptr) {
    StartThroughCache(reads_);
    return;
  }
  std::sort(reads_.begin(), others, [](const DirectRead& a, const DirectRead& b) {
    return a.file != b.file ? std::less<>()(a.file, b.file) : a.offset < b.offset;
  });
  round_ = std::make_unique<Round>(Round{std::move(queue), {reads_.begin(), others}});
  round_->Start();
  StartThroughCache({others, reads_.end()});
}

DirectReads::~DirectReads() = default;

void DirectReads::Finish() {
  if (round_ != nullptr) {
    for (round_->Finish(); round_->started < round_->all.size(); round_->Finish()) round_->Start();
    StartThroughCache(round_->all);  // Those that have failed.
    round_.reset();
  }
  for (const DirectRead& read : reads_) {
    if (read.bytes->empty()) ReadThroughCache(read);
  }
  reads_.clear();
}

}  // namespace nokv::vfs
