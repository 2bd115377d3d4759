#include "engine/table/table.h"

#include "engine/table/block_cursor.h"
#include "engine/table/size_estimate.h"
#include "engine/table/table_file.h"
#include "engine/table/table_iterator.h"
#include "engine/table/verify.h"

#include <algorithm>
#include <utility>

namespace nokv::table {
namespace {

absl::Status SetSequence(std::string_view name, Sequence sequence, Sections* sections) {
  if (sequence == 0) {
    return DataLossError("table {}: its versions have no sequence, and the manifest has none",
                         name);
  }
  sections->sequence = sequence;
  for (RangeTombstone& tombstone : sections->tombstones) tombstone.sequence = sequence;
  sections->summary.sequence_min = sequence;
  sections->summary.sequence_max = sequence;
  return absl::OkStatus();
}

class UnreadableFile final : public vfs::ReadableFile {
 public:
  explicit UnreadableFile(absl::Status cause) : cause_(std::move(cause)) {}

  absl::Status Read(uint64_t, size_t, char*) const override { return cause_; }

  uint64_t size_bytes() const override { return 0; }

 private:
  const absl::Status cause_;
};

// Sections that lead every search, and every question about live values, to a read of the file.
Sections OneBlockFor(const TableSummary& summary) {
  Sections sections;
  IndexBuilder index;
  index.Add(summary.largest_key, 0, summary.largest_key.size());
  sections.footer.data.size_bytes = summary.largest_key.size() + kBlockTrailerBytes;
  sections.index = *Index::Decode(index.Finish(), sections.footer.data);
  sections.directory.segments = summary.segments;
  sections.directory.blocks.assign(summary.segments.size(), sections.footer.data);
  return sections;
}

}  // namespace

absl::StatusOr<std::shared_ptr<const Table>> Table::Open(std::unique_ptr<vfs::ReadableFile> file,
                                                         std::string name, BlockCache& cache,
                                                         Sequence sequence) {
  ASSIGN_OR_RETURN(Sections sections, ReadSections(*file, name));
  if (!HasSequences(sections.footer.version)) {
    RETURN_IF_ERROR(SetSequence(name, sequence, &sections));
  }
  auto open = std::make_unique<const TableFile>(std::move(file), std::move(name),
                                                std::move(sections), cache);
  return std::shared_ptr<const Table>(new Table(std::move(open)));
}

std::shared_ptr<const Table> Table::OpenDamaged(std::unique_ptr<vfs::ReadableFile> file,
                                                std::string name, BlockCache& cache,
                                                const TableSummary& summary,
                                                const absl::Status& damage) {
  absl::StatusOr<Sections> sections = ReadEssentialSections(*file, name);
  const bool is_usable = sections.ok() && file->size_bytes() == summary.size_bytes &&
                         (HasSequences(sections->footer.version) ||
                          SetSequence(name, summary.sequence_max, &*sections).ok());
  if (!is_usable) {
    sections = OneBlockFor(summary);
    file = std::make_unique<UnreadableFile>(damage);
  }
  sections->summary = summary;
  return std::shared_ptr<const Table>(new Table(std::make_unique<const TableFile>(
      std::move(file), std::move(name), *std::move(sections), cache)));
}

Table::Table(std::unique_ptr<const TableFile> file) : file_(std::move(file)) {}

Table::~Table() = default;

uint64_t Table::HashKey(std::string_view key) { return table::HashKey(key); }

bool Table::MayContain(uint64_t key_hash) const {
  return file_->sections().filter.MayContain(key_hash);
}

absl::StatusOr<bool> Table::Get(std::string_view key, uint64_t key_hash, Sequence bound,
                                Entry* entry) const {
  const Sections& sections = file_->sections();
  if (!sections.filter.MayContain(key_hash) || sections.sequence > bound) return false;
  const size_t number = sections.index.Find(key, bound);
  if (number == sections.index.blocks()) return false;
  ASSIGN_OR_RETURN(const Block* const block, file_->Load(number));
  return GetFrom(*block, key, bound, entry);
}

void Table::PrefetchFilter(uint64_t key_hash) const { file_->sections().filter.Prefetch(key_hash); }

std::optional<const Block*> Table::FindCachedBlock(std::string_view key, uint64_t key_hash,
                                                   Sequence bound) const {
  const Sections& sections = file_->sections();
  if (!sections.filter.MayContain(key_hash) || sections.sequence > bound) return nullptr;
  const size_t number = sections.index.Find(key, bound);
  if (number == sections.index.blocks()) return nullptr;
  const Block* const block = file_->LoadCached(number);
  if (block == nullptr) return std::nullopt;
  return block;
}

bool Table::GetFrom(const Block& block, std::string_view key, Sequence bound, Entry* entry) const {
  if (!block.Find(key, bound, entry)) return false;
  entry->sequence |= file_->sections().sequence;  // One of them is 0.
  return true;
}

std::unique_ptr<TableIterator> Table::NewIterator(bool fill_cache) const {
  return NewTableIterator(*file_, fill_cache);
}

const std::vector<RangeTombstone>& Table::range_tombstones() const {
  return file_->sections().tombstones;
}

const TableSummary& Table::summary() const { return file_->sections().summary; }

absl::StatusOr<std::vector<uint32_t>> Table::LiveOrdinals(uint32_t segment) const {
  const LivenessDirectory& directory = file_->sections().directory;
  const auto at = std::lower_bound(directory.segments.begin(), directory.segments.end(), segment,
                                   [](const SegmentReference& reference, uint32_t wanted) {
                                     return reference.segment < wanted;
                                   });
  if (at == directory.segments.end() || at->segment != segment) return std::vector<uint32_t>();

  const Section block = directory.blocks[static_cast<size_t>(at - directory.segments.begin())];
  std::string scratch;
  ASSIGN_OR_RETURN(const std::string_view content,
                   ReadBlock(file_->file(), file_->name(), block, &scratch));
  std::optional<std::vector<uint32_t>> ordinals = DecodeOrdinals(content, at->values);
  if (!ordinals.has_value()) {
    return MalformedError(file_->name(), "liveness block", block.offset);
  }
  return *std::move(ordinals);
}

absl::StatusOr<uint64_t> Table::ApproximateSize(std::string_view start,
                                                std::string_view end) const {
  return EstimateSize(*file_, start, end);
}

absl::Status Table::Verify(const std::function<void(uint64_t bytes)>& progress) const {
  return VerifyTable(*file_, progress);
}

absl::Status Table::Salvage(const std::function<absl::Status(const Entry&)>& visit,
                            const std::function<absl::Status(const LostBlock&)>& lose) const {
  const Index& index = file_->sections().index;
  BlockCursor cursor(file_->sections().sequence);
  for (size_t number = 0; number < index.blocks(); ++number) {
    absl::StatusOr<BlockRef> block = file_->Peek(number);
    if (!*block) block = file_->Read(number);
    if (!block.ok()) {
      RETURN_IF_ERROR(lose({number == 0 ? summary().smallest_key : index.separator(number - 1),
                            index.separator(number), block.status()}));
      continue;
    }
    cursor.Reset(*std::move(block));
    for (cursor.SeekToFirst(); cursor.valid(); cursor.Next())
      RETURN_IF_ERROR(visit(cursor.entry()));
  }
  return absl::OkStatus();
}

}  // namespace nokv::table
