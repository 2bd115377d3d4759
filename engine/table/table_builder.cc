#include "engine/table/table_builder.h"

#include "engine/base/check.h"
#include "engine/base/injected_fault.h"
#include "engine/base/key_buffer.h"
#include "engine/table/block_builder.h"
#include "engine/table/block_compression.h"
#include "engine/table/entry_codec.h"
#include "engine/table/filter.h"
#include "engine/table/index.h"
#include "engine/table/liveness.h"
#include "engine/table/summary.h"
#include "engine/table/table_format.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::table {
namespace {

constexpr size_t kWriteBytes = 256 << 10;  // Appends are this large, to save system calls.

}  // namespace

struct TableBuilder::State {
  State(const BuilderOptions& builder_options, vfs::WritableFile& writable)
      : options(builder_options), file(writable) {}

  void Add(const Entry& entry);
  void EndBlock(std::string_view separator, Sequence sequence);
  Section WriteBlock(std::string content, uint8_t compression = kCompressionNone);
  void Write(std::string_view bytes);
  void Flush();
  Footer WriteSections();

  uint32_t FormatVersion() const {
    if (has_compressed) {
      return options.has_sequences ? kTableCompressed : kTableCompressedWithoutSequences;
    }
    if (!options.has_sequences) return kTableWithoutSequences;
    return has_parts ? kTableWithParts : kTableWithoutParts;
  }

  const BuilderOptions options;
  vfs::WritableFile& file;
  absl::Status status;
  bool finished = false;

  std::string buffer;       // Not yet appended to the file.
  uint64_t size_bytes = 0;  // Including the buffer.

  BlockBuilder block;
  IndexBuilder index;
  LivenessBuilder liveness;
  std::vector<uint64_t> hashes;  // One per key.
  std::vector<RangeTombstone> tombstones;
  TableSummary summary;
  bool has_parts = false;
  bool has_compressed = false;

  KeyBuffer last_key;  // Used if summary.entries > 0.
  Sequence last_sequence = 0;
};

TableBuilder::TableBuilder(const BuilderOptions& options, vfs::WritableFile& file)
    : state_(std::make_unique<State>(options, file)) {}

TableBuilder::~TableBuilder() = default;

void TableBuilder::Add(const Entry& entry) { state_->Add(entry); }

void TableBuilder::AddRangeTombstone(const RangeTombstone& tombstone) {
  NOKV_CHECK(!state_->finished);
  NOKV_CHECK(state_->options.has_sequences || tombstone.sequence == 0);
  state_->tombstones.push_back(tombstone);
}

absl::StatusOr<TableSummary> TableBuilder::Finish() {
  State& state = *state_;
  NOKV_CHECK(!state.finished);
  state.finished = true;
  const Footer footer = state.WriteSections();
  state.Write(EncodeFooter(footer));
  state.Flush();
  RETURN_IF_ERROR(state.status);
  if (!Injected(Fault::kInstallBeforeTableSync)) RETURN_IF_ERROR(state.file.Sync());
  state.summary.size_bytes = state.size_bytes;
  return state.summary;
}

bool TableBuilder::empty() const {
  return state_->summary.entries == 0 && state_->tombstones.empty();
}

uint64_t TableBuilder::size_bytes() const {
  return state_->size_bytes + state_->block.size_bytes() + state_->index.size_bytes();
}

uint64_t TableBuilder::value_bytes() const { return state_->liveness.record_bytes(); }

std::string_view TableBuilder::last_key() const { return state_->last_key.view(); }

void TableBuilder::State::Add(const Entry& entry) {
  NOKV_CHECK(!finished);
  const bool first = summary.entries == 0;
  const std::string_view last = last_key.view();
  const size_t shared = CommonPrefix(last, entry.key);
  const bool same_key = !first && shared == entry.key.size() && shared == last.size();
  // The first byte after the shared ones decides the order.
  const auto deciding = [shared](std::string_view key) {
    return shared < key.size() ? int{static_cast<uint8_t>(key[shared])} : -1;
  };
  NOKV_CHECK(first ||
             (same_key ? last_sequence > entry.sequence : deciding(last) < deciding(entry.key)));
  NOKV_CHECK(options.has_sequences || entry.sequence == 0);

  if (!block.empty() && block.SizeWith(entry, shared) > options.block_bytes_target) {
    if (same_key) {
      EndBlock(last, last_sequence);
    } else {
      EndBlock(ShortestSeparator(last, entry.key, shared), 0);
    }
  }
  block.Add(entry, shared);
  if (!same_key) hashes.push_back(HashKey(entry.key));
  if (entry.has_handle()) liveness.Add(entry.handle);
  has_parts |= entry.kind == EntryKind::kPart;
  CountInSummary(entry, same_key, &summary);
  last_key.ReplaceAfter(shared, entry.key.substr(shared));
  last_sequence = entry.sequence;
}

void TableBuilder::State::EndBlock(std::string_view separator, Sequence sequence) {
  std::string content = block.Finish();
  std::optional<std::string> compressed;
  if (options.compress) compressed = CompressBlock(content);
  // A reader expects no separator that is longer than its block.
  const bool is_compressed = compressed.has_value() && compressed->size() >= separator.size();
  has_compressed |= is_compressed;
  const Section written = is_compressed ? WriteBlock(*std::move(compressed), kCompressionLz4)
                                        : WriteBlock(std::move(content));
  index.Add(separator, sequence, written.size_bytes - kBlockTrailerBytes);
}

// Writes the sections after the data, in the order of the footer.
Footer TableBuilder::State::WriteSections() {
  if (!block.empty()) EndBlock(last_key.view(), 0);
  summary.largest_key = last_key.view();
  Footer footer;
  footer.version = FormatVersion();
  footer.data = {.offset = 0, .size_bytes = size_bytes};

  LivenessBuilder::Result live = liveness.Finish(size_bytes);
  footer.liveness = {.offset = size_bytes, .size_bytes = live.blocks.size()};
  Write(live.blocks);
  summary.segments = std::move(live.segments);

  std::sort(tombstones.begin(), tombstones.end(), TombstoneBefore);
  for (const RangeTombstone& tombstone : tombstones) AddToSummary(tombstone, &summary);
  footer.tombstones = WriteBlock(EncodeTombstones(tombstones));
  footer.directory = WriteBlock(std::move(live.directory));
  footer.filter = WriteBlock(BuildFilter(hashes, options.filter_bits_per_key));
  footer.index = WriteBlock(index.Finish());
  footer.summary = WriteBlock(EncodeSummary(summary));
  return footer;
}

Section TableBuilder::State::WriteBlock(std::string content, uint8_t compression) {
  const uint64_t offset = size_bytes;
  SealBlock(content, offset, compression);
  Write(content);
  return {.offset = offset, .size_bytes = content.size()};
}

void TableBuilder::State::Write(std::string_view bytes) {
  buffer.append(bytes);
  size_bytes += bytes.size();
  if (buffer.size() >= kWriteBytes) Flush();
}

void TableBuilder::State::Flush() {
  if (status.ok() && !buffer.empty()) status = file.Append(buffer);
  buffer.clear();
}

}  // namespace nokv::table
