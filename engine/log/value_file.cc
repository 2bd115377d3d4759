#include "engine/log/value_file.h"

#include "engine/base/check.h"
#include "engine/base/injected_fault.h"
#include "engine/log/value_offsets.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <utility>

namespace nokv::log {
namespace {

// The size of a huge page, so that the page cache can keep the file in huge pages.
constexpr size_t kBufferBytes = 2 << 20;
constexpr uint32_t kWordBytes = OffsetIndex::kWordBytes;
constexpr uint32_t kPlaceBytes = 8;

// If a section has more ordinals than this per value, it is sparse: most elements of an array by
// ordinal would be 0.
constexpr uint32_t kOffsetsPerValueMax = 4;

}  // namespace

// The index entries of one segment. `words` and `places` point into the file's index.
struct SectionView {
  uint32_t segment = 0;
  uint32_t ordinals = 0;
  uint32_t live = 0;
  const char* words = nullptr;
  const char* places = nullptr;
  OffsetIndex offsets;

  bool is_sparse() const { return ordinals / kOffsetsPerValueMax > live; }

  // The number of values in the section before this one. `live` if the value isn't in this file.
  uint32_t RankOf(uint32_t ordinal) const {
    if (ordinal >= ordinals) return live;
    const char* word = words + size_t{ordinal / 64} * kWordBytes;
    const auto bits = LoadFixed<uint64_t>(word);
    const uint64_t bit = uint64_t{1} << (ordinal % 64);
    if ((bits & bit) == 0) return live;
    return std::min(live, LoadFixed<uint32_t>(word + 8) +
                              static_cast<uint32_t>(__builtin_popcountll(bits & (bit - 1))));
  }

  const char* PlaceAt(uint32_t rank) const { return places + size_t{rank} * kPlaceBytes; }

  // The rank of the last value that starts at or before `offset`, or 0. Offsets grow with the rank.
  uint32_t RankAt(uint64_t offset) const {
    const auto start = [this](uint32_t rank) { return LoadFixed<uint32_t>(PlaceAt(rank)); };
    if (offset <= start(0)) return 0;
    if (offset >= start(live - 1)) return live - 1;
    // Paranoid reads come here each time. A search around an estimate has fewer cache misses.
    auto rank =
        static_cast<uint32_t>((offset - start(0)) * (live - 1) / (start(live - 1) - start(0)));
    uint32_t count = 1;
    for (; start(rank) > offset; count *= 2) rank -= std::min(rank, count);
    while (count < live - rank && start(rank + count) <= offset) count *= 2;
    for (count = std::min(count, live - rank); count > 1; count -= count / 2) {
      if (start(rank + count / 2) <= offset) rank += count / 2;
    }
    return rank;
  }

  // Null if the value isn't in this file. Takes one cache miss, or two in a sparse section.
  const ValueOffset* Find(uint32_t ordinal) const {
    const ValueOffset* const found = ordinal < ordinals ? offsets.Find(ordinal) : nullptr;
    return found != nullptr && found->offset() != 0 ? found : nullptr;
  }

  // 0 if the value isn't in this file.
  uint32_t FindOffset(uint32_t ordinal) const {
    const ValueOffset* const found = Find(ordinal);
    return found == nullptr ? 0 : found->offset();
  }

  uint32_t offset_count() const { return is_sparse() ? live : ordinals; }
};

namespace {

ValueOffsets ExpandOffsets(const SectionView& section) {
  ValueOffsets offsets(section.offset_count());
  for (uint32_t at = 0; at < offsets.size(); ++at) {
    const uint32_t rank = section.is_sparse() ? at : section.RankOf(at);
    if (rank < section.live) offsets[at].Set(LoadFixed<uint32_t>(section.PlaceAt(rank)));
  }
  return offsets;
}

}  // namespace

std::string ValueFileName(uint32_t number) { return fmt::format("{:06}.val", number); }

absl::StatusOr<std::unique_ptr<ValueFileBuilder>> ValueFileBuilder::Start(
    vfs::WritableFile& file, const FileHeader& header) {
  std::unique_ptr<ValueFileBuilder> builder(new ValueFileBuilder(file));
  char bytes[kFileHeaderBytes];
  EncodeFileHeader(header, bytes);
  builder->buffer_.assign(bytes, sizeof(bytes));
  return builder;
}

absl::Status ValueFileBuilder::Add(uint32_t segment, uint32_t ordinal, Position original,
                                   std::string_view record) {
  RETURN_IF_ERROR(BeginRecord(segment, ordinal, OffsetOf(original), record.size()));
  buffer_.append(record);
  return EndRecord();
}

absl::Status ValueFileBuilder::AddNew(uint32_t segment, uint32_t ordinal, RecordDraft& draft,
                                      std::string_view key, std::string_view value) {
  const auto offset = static_cast<uint32_t>(size_bytes());
  RETURN_IF_ERROR(BeginRecord(segment, ordinal, offset, draft.length()));
  draft.Finish(MakePosition(segment, offset), /*durable=*/0);
  buffer_.append(draft.header());
  buffer_.append(key);
  buffer_.append(value);
  return EndRecord();
}

absl::Status ValueFileBuilder::BeginRecord(uint32_t segment, uint32_t ordinal,
                                           uint32_t original_offset, uint64_t record_bytes) {
  if (sections_.empty() || sections_.back().segment != segment) {
    NOKV_CHECK(sections_.empty() || sections_.back().segment < segment);
    sections_.push_back({segment, {}});
  }
  std::vector<Place>& places = sections_.back().places;
  NOKV_CHECK(places.empty() || places.back().ordinal < ordinal);
  const uint64_t offset = size_bytes();
  if (offset + record_bytes > UINT32_MAX) {
    return ResourceExhaustedError("a value file of {} bytes has no room for a record of {} bytes",
                                  offset, record_bytes);
  }
  places.push_back({ordinal, static_cast<uint32_t>(offset), original_offset});
  return absl::OkStatus();
}

// Ends a record. Writes the buffer to the file in multiples of kBufferBytes.
absl::Status ValueFileBuilder::EndRecord() {
  buffer_.resize(AlignRecord(buffer_.size()));
  const size_t whole = buffer_.size() - buffer_.size() % kBufferBytes;
  if (whole == 0) return absl::OkStatus();
  RETURN_IF_ERROR(file_.Append(std::string_view(buffer_).substr(0, whole)));
  size_ += whole;
  buffer_.erase(0, whole);
  return absl::OkStatus();
}

absl::Status ValueFileBuilder::Drain() {
  RETURN_IF_ERROR(file_.Append(buffer_));
  size_ += buffer_.size();
  buffer_.clear();
  return absl::OkStatus();
}

absl::Status ValueFileBuilder::Finish() {
  RETURN_IF_ERROR(Drain());
  const auto index_offset = static_cast<uint32_t>(size_);
  for (const Section& section : sections_) {
    const uint32_t ordinals = section.places.back().ordinal + 1;
    PutFixed(buffer_, section.segment);
    PutFixed(buffer_, ordinals);
    PutFixed(buffer_, static_cast<uint32_t>(section.places.size()));
    PutFixed(buffer_, uint32_t{0});
    uint32_t rank = 0;
    for (uint32_t base = 0; base < ordinals; base += 64) {
      uint64_t bits = 0;
      const uint32_t rank_before = rank;
      for (; rank < section.places.size() && section.places[rank].ordinal < base + 64; ++rank) {
        bits |= uint64_t{1} << (section.places[rank].ordinal - base);
      }
      PutFixed(buffer_, bits);
      PutFixed(buffer_, rank_before);
      PutFixed(buffer_, uint32_t{0});
    }
    for (const Place& place : section.places) {
      PutFixed(buffer_, place.offset);
      PutFixed(buffer_, place.original_offset);
    }
  }
  char trailer[kTrailerBytes];
  StoreFixed(trailer, kIndexMagic);
  StoreFixed(trailer + 8, index_offset);
  StoreFixed(trailer + 12, static_cast<uint32_t>(sections_.size()));
  StoreFixed(trailer + 16, Crc32c(buffer_));
  StoreFixed(trailer + 20, Crc32c({trailer, 20}));
  buffer_.append(trailer, sizeof(trailer));
  RETURN_IF_ERROR(Drain());
  return Injected(Fault::kInstallBeforeValueSync) ? absl::OkStatus() : file_.Sync();
}

struct ValueFile::State {
  std::unique_ptr<vfs::SegmentFile> file;
  std::string name;
  uint32_t number = 0;
  uint32_t version = 0;
  uint64_t size_bytes = 0;
  std::string index;  // A copy of the file's index: 10 to 25 bytes per value.
  std::vector<SectionView> sections;
  std::deque<ValueOffsets> offsets;  // One per section.

  // `read` returns the bytes with an offset and a size.
  absl::Status LoadIndex(
      const std::function<absl::StatusOr<std::string_view>(uint64_t, size_t)>& read) {
    const uint64_t trailer_offset = size_bytes - kTrailerBytes;
    ASSIGN_OR_RETURN(std::string_view bytes, read(trailer_offset, kTrailerBytes));
    const auto index_offset = LoadFixed<uint32_t>(bytes.data() + 8);
    const auto section_count = LoadFixed<uint32_t>(bytes.data() + 12);
    const auto index_crc = LoadFixed<uint32_t>(bytes.data() + 16);
    if (LoadFixed<uint64_t>(bytes.data()) != kIndexMagic ||
        LoadFixed<uint32_t>(bytes.data() + 20) != Crc32c(bytes.substr(0, 20)) ||
        index_offset < kFileHeaderBytes || index_offset > trailer_offset) {
      return DataLossError("{} at {}: damaged trailer", name, trailer_offset);
    }
    ASSIGN_OR_RETURN(bytes, read(index_offset, trailer_offset - index_offset));
    index.assign(bytes);
    if (const uint32_t found = Crc32c(index); found != index_crc) {
      return DataLossError("{} at {}: index checksum is {:#010x}, but {:#010x} is expected", name,
                           index_offset, found, index_crc);
    }
    return ParseIndex(index_offset, section_count);
  }

  absl::Status ParseIndex(uint64_t index_offset, uint32_t section_count) {
    Decoder decoder(index);
    for (uint32_t i = 0; i < section_count; ++i) {
      SectionView view;
      uint32_t reserved = 0;
      std::string_view words;
      std::string_view places;
      if (!decoder.Fixed(&view.segment) || !decoder.Fixed(&view.ordinals) ||
          !decoder.Fixed(&view.live) || !decoder.Fixed(&reserved) ||
          !decoder.Bytes((uint64_t{view.ordinals} + 63) / 64 * kWordBytes, &words) ||
          !decoder.Bytes(uint64_t{view.live} * kPlaceBytes, &places)) {
        return DataLossError("{} at {}: index section {} is incomplete", name, index_offset, i);
      }
      view.words = words.data();
      view.places = places.data();
      const ValueOffsets& expanded = offsets.emplace_back(ExpandOffsets(view));
      view.offsets = view.is_sparse() ? OffsetIndex::Sparse(expanded, view.words)
                                      : OffsetIndex::Dense(expanded);
      sections.push_back(view);
    }
    if (!decoder.done()) {
      return DataLossError("{} at {}: the index has {} extra bytes", name, index_offset,
                           decoder.remaining());
    }
    return absl::OkStatus();
  }
};

class ValueFile::SegmentReader final : public ValueLogReader {
 public:
  SegmentReader(std::shared_ptr<const ValueFile> file, const SectionView& section)
      : file_(std::move(file)), state_(*file_->state_), section_(section) {
    PublishPlaces(section.ordinals, section.offsets, mapped());
  }

  absl::StatusOr<Record> ReadValue(uint32_t ordinal, uint32_t record_bytes, ReadChecks checks,
                                   std::string* scratch) const override {
    const ValueOffset* const place = section_.Find(ordinal);
    if (place == nullptr) return MissingError(ordinal);
    ASSIGN_OR_RETURN(const std::string_view bytes,
                     ReadBytes(*state_.file, place->offset(), record_bytes, checks, scratch));
    return Parse(bytes, *place, checks, [&] { return OriginalPosition(section_.RankOf(ordinal)); });
  }

  absl::StatusOr<std::string_view> ReadRaw(uint32_t ordinal, uint32_t record_bytes,
                                           Position* position,
                                           std::string* scratch) const override {
    const uint32_t offset = section_.FindOffset(ordinal);
    if (offset == 0) return MissingError(ordinal);
    *position = OriginalPosition(section_.RankOf(ordinal));
    return state_.file->Read(offset, record_bytes, scratch);
  }

  uint64_t OffsetOf(uint32_t ordinal) const override { return section_.FindOffset(ordinal); }

  Position PositionAt(uint64_t offset) const override {
    return section_.live == 0 ? 0 : OriginalPosition(section_.RankAt(offset));
  }

  bool StartRead(uint32_t ordinal, uint32_t begin, uint32_t size) const override {
    const uint32_t offset = section_.FindOffset(ordinal);
    return offset != 0 && state_.file->StartRead(uint64_t{offset} + begin, size);
  }

  bool StartReadAt(uint64_t offset, uint32_t size) const override {
    return state_.file->StartRead(offset, size);
  }

  absl::StatusOr<std::string_view> CopyAt(uint64_t offset, uint32_t size,
                                          std::string* scratch) const override {
    return state_.file->ReadCopy(offset, size, scratch);
  }

  std::string_view mapped() const override {
    const char* const data = state_.file->data();
    return data == nullptr ? std::string_view() : std::string_view(data, state_.size_bytes);
  }

  const vfs::SegmentFile& file() const override { return *state_.file; }

  const std::string& file_name() const override { return state_.name; }

  uint32_t format_version() const override { return state_.version; }

 private:
  // The position for which the record of this rank was written.
  Position OriginalPosition(uint32_t rank) const {
    return MakePosition(section_.segment, LoadFixed<uint32_t>(section_.PlaceAt(rank) + 4));
  }

  absl::Status MissingError(uint32_t ordinal) const {
    return DataLossError("{}: value {} of segment {} is not in the file", state_.name, ordinal,
                         section_.segment);
  }

  const std::shared_ptr<const ValueFile> file_;
  const State& state_;
  const SectionView section_;
};

ValueFile::ValueFile(std::unique_ptr<State> state) : state_(std::move(state)) {}

ValueFile::~ValueFile() = default;

absl::StatusOr<std::shared_ptr<const ValueFile>> ValueFile::Open(vfs::FileSystem& files,
                                                                 const std::string& directory,
                                                                 uint32_t number,
                                                                 uint64_t database_id, bool map) {
  auto state = std::make_unique<State>();
  state->name = vfs::JoinPath(directory, ValueFileName(number));
  state->number = number;
  ASSIGN_OR_RETURN(state->size_bytes, files.FileSize(state->name));
  if (state->size_bytes < kFileHeaderBytes + kTrailerBytes) {
    return DataLossError("{}: {} bytes are too few for a header and a trailer", state->name,
                         state->size_bytes);
  }
  ASSIGN_OR_RETURN(state->file, files.OpenSegment(state->name, {.capacity_bytes = state->size_bytes,
                                                                .read_only = true,
                                                                .map = map}));
  std::string scratch;
  ASSIGN_OR_RETURN(const std::string_view bytes, state->file->Read(0, kFileHeaderBytes, &scratch));
  ASSIGN_OR_RETURN(const FileHeader header, DecodeFileHeader(bytes, state->name));
  RETURN_IF_ERROR(CheckFileHeader(header, kValuesMagic, number, database_id, state->name));
  state->version = header.version;

  RETURN_IF_ERROR(state->LoadIndex(
      [&](uint64_t offset, size_t size) { return state->file->Read(offset, size, &scratch); }));
  return std::shared_ptr<const ValueFile>(new ValueFile(std::move(state)));
}

std::shared_ptr<const ValueLogReader> ValueFile::ReaderOf(
    const std::shared_ptr<const ValueFile>& file, uint32_t segment) {
  const std::vector<SectionView>& sections = file->state_->sections;
  const auto found =
      std::lower_bound(sections.begin(), sections.end(), segment,
                       [](const SectionView& s, uint32_t number) { return s.segment < number; });
  if (found == sections.end() || found->segment != segment) return nullptr;
  return std::make_shared<SegmentReader>(file, *found);
}

absl::StatusOr<std::vector<ValueFile::RecordPlace>> ValueFile::ListRecords(
    const vfs::ReadableFile& file, const std::string& name) {
  State state;
  state.name = name;
  state.size_bytes = std::max<uint64_t>(file.size_bytes(), kTrailerBytes);
  std::string bytes;
  const auto read = [&](uint64_t offset, size_t size) -> absl::StatusOr<std::string_view> {
    bytes.resize(size);
    RETURN_IF_ERROR(file.Read(offset, size, bytes.data()));
    return bytes;
  };
  RETURN_IF_ERROR(state.LoadIndex(read));
  std::vector<RecordPlace> records;
  for (const SectionView& section : state.sections) {
    for (uint32_t rank = 0; rank < section.live; ++rank) {
      const char* const place = section.PlaceAt(rank);
      records.push_back({LoadFixed<uint32_t>(place),
                         MakePosition(section.segment, LoadFixed<uint32_t>(place + 4))});
    }
  }
  return records;
}

std::vector<uint32_t> ValueFile::Segments() const {
  std::vector<uint32_t> segments;
  for (const SectionView& section : state_->sections) segments.push_back(section.segment);
  return segments;
}

uint64_t ValueFile::size_bytes() const { return state_->size_bytes; }

uint32_t ValueFile::number() const { return state_->number; }

}  // namespace nokv::log
