#include "engine/log/segment.h"

#include "engine/base/check.h"
#include "engine/base/codec.h"
#include "engine/base/injected_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::log {
namespace {

constexpr uint64_t kPrepareStepBytes = 512 << 10;
constexpr size_t kHeldRecordBytesMax = 64 << 10;
constexpr size_t kHeldBytesMax = 1 << 20;
constexpr uint64_t kPaddingBytesMax = 32 << 10;
constexpr uint64_t kBytesPerPaddingByteMin = 128;

// The checksum includes the position, like that of a record. So the old trailer of a recycled file
// is invalid.
uint32_t TrailerCrc(std::string_view trailer, Position position) {
  char place[8];
  StoreFixed(place, position);
  return ExtendCrc32c(Crc32c(trailer.substr(0, 16)), {place, sizeof(place)});
}

}  // namespace

std::string SegmentFileName(uint32_t number) { return fmt::format("{:06}.log", number); }

bool IsTrailer(std::string_view bytes, Position position) {
  return LoadFixed<uint64_t>(bytes.data()) == kSealMagic &&
         LoadFixed<uint32_t>(bytes.data() + 16) == TrailerCrc(bytes, position);
}

Segment::Segment(std::unique_ptr<vfs::SegmentFile> file, std::string name,
                 const SegmentIdentity& identity)
    : file_(std::move(file)),
      name_(std::move(name)),
      identity_(identity),
      data_(file_->data()),
      capacity_(file_->capacity_bytes()) {}

absl::StatusOr<std::shared_ptr<Segment>> Segment::Start(std::unique_ptr<vfs::SegmentFile> file,
                                                        std::string name,
                                                        const SegmentIdentity& identity,
                                                        bool was_prepared) {
  char header[kFileHeaderBytes];
  EncodeFileHeader({kSegmentMagic, identity.number, identity.boot_id, identity.database_id,
                    identity.durable, identity.version},
                   header);
  const std::string_view piece(header, sizeof(header));
  RETURN_IF_ERROR(file->Write(0, std::span(&piece, 1)));
  std::shared_ptr<Segment> segment(new Segment(std::move(file), std::move(name), identity));
  if (was_prepared) segment->prepared_ = segment->capacity_;
  return segment;
}

absl::StatusOr<std::shared_ptr<Segment>> Segment::Open(vfs::FileSystem& files,
                                                       const std::string& directory,
                                                       uint32_t number,
                                                       const OpenOptions& options) {
  const std::string path = vfs::JoinPath(directory, SegmentFileName(number));
  ASSIGN_OR_RETURN(const uint64_t size, files.FileSize(path));
  if (size < kFileHeaderBytes && !options.allow_missing_header) {
    return DataLossError("{}: {} bytes are too few; the header alone has {}", path, size,
                         kFileHeaderBytes);
  }
  ASSIGN_OR_RETURN(
      std::unique_ptr<vfs::SegmentFile> file,
      files.OpenSegment(
          path, {.capacity_bytes = size, .read_only = options.read_only, .map = options.map}));
  std::string scratch;
  absl::StatusOr<FileHeader> header = DataLossError("{}: empty", path);
  if (size >= kFileHeaderBytes) {
    ASSIGN_OR_RETURN(const std::string_view bytes, file->Read(0, kFileHeaderBytes, &scratch));
    header = DecodeFileHeader(bytes, path);
  }
  // A crash can lose a new header. Then the file has no valid header or, if it was recycled, its
  // old header with another number. Treat both as a missing header.
  const bool is_missing =
      header.ok() ? header->number != number : absl::IsDataLoss(header.status());
  if (options.allow_missing_header && is_missing) {
    std::shared_ptr<Segment> segment(
        new Segment(std::move(file), path, {number, 0, options.database_id, 0}));
    segment->header_found_ = false;
    return segment;
  }
  RETURN_IF_ERROR(header.status());
  RETURN_IF_ERROR(CheckFileHeader(*header, kSegmentMagic, number, options.database_id, path));
  const SegmentIdentity identity{number, header->boot_id, header->database_id, header->durable,
                                 header->version};
  std::shared_ptr<Segment> segment(new Segment(std::move(file), path, identity));
  ASSIGN_OR_RETURN(const bool sealed, segment->FindSeal());
  segment->sealed_.store(sealed);
  return segment;
}

absl::Status Segment::Append(const RecordDraft& draft, std::string_view key,
                             std::string_view value) {
  if (is_holding_ && draft.aligned_bytes() <= kHeldRecordBytesMax) {
    const size_t begin = held_.size();
    AppendPieces(held_, {draft.header(), key, value});
    held_.resize(begin + draft.aligned_bytes());
    size_ += draft.aligned_bytes();
    return held_.size() < kHeldBytesMax ? absl::OkStatus() : WriteGathered();
  }
  RETURN_IF_ERROR(WriteGathered());
  // Write the padding too, or a recycled file would keep bytes of deleted values there.
  static constexpr char kZeros[kRecordAlignment] = {};
  const std::string_view padding(kZeros, draft.aligned_bytes() - draft.length());
  const std::string_view pieces[] = {draft.header(), key, value, padding};
  RETURN_IF_ERROR(WriteAt(size_, draft.aligned_bytes(), pieces));
  size_ += draft.aligned_bytes();
  return absl::OkStatus();
}

absl::Status Segment::WriteHeld() {
  is_holding_ = false;
  return WriteGathered();
}

absl::Status Segment::WriteGathered() {
  if (held_.empty()) return absl::OkStatus();
  const std::string_view piece = held_;
  const absl::Status written = WriteAt(size_ - held_.size(), held_.size(), std::span(&piece, 1));
  held_.clear();
  return written;
}

absl::Status Segment::WriteAt(uint64_t offset, uint64_t size,
                              std::span<const std::string_view> pieces) {
  if (leftover_end_ != 0) [[unlikely]] {
    RETURN_IF_ERROR(EraseLeftover(offset));
  }
  written_end_ = offset + size;
  return file_->Write(offset, pieces);
}

void Segment::TakeBack(uint32_t offset) {
  leftover_end_ = std::max(leftover_end_, written_end_);
  size_ = offset;
  held_.clear();
  is_holding_ = false;
  while (!ordinals_.empty() && ordinals_.back() >= offset) ordinals_.pop_back();
}

// The failed write may have left valid records, which recovery would find behind the next ones. So
// the zeros must be durable first. They are written from the end, so that a crash in between finds
// only an incomplete write.
absl::Status Segment::EraseLeftover(uint64_t offset) {
  static constexpr char kZeroPage[4096] = {};
  std::string scratch;
  for (uint64_t end = leftover_end_; end > offset;) {
    const uint64_t begin = std::max(offset, (end - 1) / sizeof(kZeroPage) * sizeof(kZeroPage));
    const std::string_view zeros(kZeroPage, std::exchange(end, begin) - begin);
    ASSIGN_OR_RETURN(const std::string_view there, file_->Read(begin, zeros.size(), &scratch));
    // Pages that the failed write didn't reach would need space.
    if (there != zeros) RETURN_IF_ERROR(file_->Write(begin, std::span(&zeros, 1)));
  }
  if (const absl::Status synced = Sync(); !synced.ok())
    return vfs::SyncFailure(file_name(), synced);
  leftover_end_ = 0;
  return absl::OkStatus();
}

void Segment::PrepareAhead() {
  if (prepared_ >= capacity_ || size_ + kPrepareStepBytes / 2 < prepared_) return;
  prepared_ = std::max(prepared_, size_);
  const uint64_t step = std::min(kPrepareStepBytes, capacity_ - prepared_);
  file_->Prepare(prepared_, step);
  prepared_ += step;
}

absl::Status Segment::Pad(Position durable) {
  const uint64_t room = capacity_ - std::min(capacity_, size_ + FooterBytes(ordinals_.size()));
  const uint64_t room_max = std::min(kPaddingBytesMax, capacity_ / kBytesPerPaddingByteMin);
  if (room <= kRecordHeaderBytes || room > room_max || room != AlignRecord(room)) {
    return absl::OkStatus();
  }
  const std::string zeros(room - kRecordHeaderBytes, '\0');
  RecordDraft draft({.kind = RecordKind::kFiller,
                     .flags = 0,
                     .column_family = 0,
                     .expiry_ms = 0,
                     .count = 0,
                     .key = zeros,
                     .value = {}});
  draft.Finish(NextPosition(), durable);
  return Append(draft, zeros, {});
}

absl::Status Segment::WriteFooter(Position durable) {
  // Free memory: a sealed segment may stay open for long.
  std::string().swap(held_);
  const std::string_view offsets(reinterpret_cast<const char*>(ordinals_.data()),
                                 4 * ordinals_.size());
  RecordDraft draft({.kind = RecordKind::kFooter,
                     .flags = 0,
                     .column_family = 0,
                     .expiry_ms = 0,
                     .count = 0,
                     .key = {},
                     .value = offsets});
  footer_offset_ = static_cast<uint32_t>(size_);
  draft.Finish(NextPosition(), durable);
  RETURN_IF_ERROR(Append(draft, {}, offsets));

  char trailer[kTrailerBytes] = {};
  StoreFixed(trailer, kSealMagic);
  StoreFixed(trailer + 8, footer_offset_);
  StoreFixed(trailer + 12, static_cast<uint32_t>(ordinals_.size()));
  StoreFixed(trailer + 16, TrailerCrc({trailer, kTrailerBytes}, NextPosition()));
  const std::string_view piece(trailer, sizeof(trailer));
  RETURN_IF_ERROR(WriteAt(size_, kTrailerBytes, std::span(&piece, 1)));
  size_ += kTrailerBytes;
  sealed_ordinals_ = static_cast<uint32_t>(ordinals_.size());
  PublishOffsets(offsets);
  sealed_.store(true, std::memory_order_release);
  ordinals_ = std::vector<uint32_t>();
  return absl::OkStatus();
}

void Segment::PublishOffsets(std::string_view footer) const {
  loaded_ = ValueOffsets(sealed_ordinals_);
  for (size_t i = 0; i < footer.size() / 4; ++i) {
    loaded_[i].Set(LoadFixed<uint32_t>(footer.data() + 4 * i));
  }
  PublishPlaces(sealed_ordinals_, OffsetIndex::Dense(loaded_), mapped().substr(0, size_));
  loaded_data_.store(loaded_.data(), std::memory_order_release);
}

absl::Status Segment::FinishSeal() {
  NOKV_CHECK(sealed());
  if (Injected(Fault::kSealWithoutSync)) return absl::OkStatus();
  RETURN_IF_ERROR(file_->Truncate(size_));
  RETURN_IF_ERROR(Sync());
  file_->FinishWriting();
  return absl::OkStatus();
}

absl::Status Segment::Sync() {
  RETURN_IF_ERROR(file_->Sync());
  return file_->MappingStatus();
}

void Segment::ForgetSeal(std::vector<uint32_t> ordinals) {
  ordinals_ = std::move(ordinals);
  sealed_ordinals_ = 0;
  PublishPlaces(0, {}, {});
  loaded_data_.store(nullptr, std::memory_order_release);
  sealed_.store(false, std::memory_order_release);
}

// If half a footer replaced the header of an incomplete batch, the next recovery would take its
// members for records behind a hole. So their checksums are made wrong first. A write of one byte
// can't be torn, and the last member goes first, so that a crash leaves a shorter incomplete batch.
absl::Status Segment::SpoilMembers(uint32_t batch_offset) {
  Record record;
  std::string scratch;
  std::vector<uint32_t> members;
  for (uint32_t at = batch_offset;; at += static_cast<uint32_t>(AlignRecord(record.length))) {
    ASSIGN_OR_RETURN(const bool found, Decode(at, &record, &scratch));
    if (!found || !(at == batch_offset ? record.kind == RecordKind::kBatch : record.in_batch())) {
      break;
    }
    if (at != batch_offset) members.push_back(at);
  }
  for (; !members.empty(); members.pop_back()) {
    ASSIGN_OR_RETURN(const std::string_view old, file_->Read(members.back(), 1, &scratch));
    const auto inverted = static_cast<char>(~old[0]);
    const std::string_view piece(&inverted, 1);
    RETURN_IF_ERROR(file_->Write(members.back(), std::span(&piece, 1)));
  }
  return absl::OkStatus();
}

absl::Status Segment::WriteAgain(uint32_t offset) { return vfs::WriteAgain(*file_, offset, size_); }

absl::Status Segment::EndAt(uint32_t offset, vfs::FileSystem& files, bool map) {
  NOKV_CHECK(!sealed() && header_found_ && offset >= kFileHeaderBytes);
  size_ = offset;
  RETURN_IF_ERROR(SpoilMembers(offset));
  const uint64_t needed = size_ + FooterBytes(ordinals_.size());
  if (needed > capacity_) {
    // The writer had kept space free for the footer, but a crash lost the end of the file. Allocate
    // the space again.
    file_.reset();
    ASSIGN_OR_RETURN(file_, files.OpenSegment(
                                name_, {.capacity_bytes = needed, .read_only = false, .map = map}));
    data_ = file_->data();
    capacity_ = needed;
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> Segment::FindSeal() {
  if (capacity_ < kFileHeaderBytes + FooterBytes(0)) return false;
  std::string scratch;
  const uint64_t at = capacity_ - kTrailerBytes;
  ASSIGN_OR_RETURN(const std::string_view trailer, file_->Read(at, kTrailerBytes, &scratch));
  if (!IsTrailer(trailer, PositionAt(at))) return false;
  footer_offset_ = LoadFixed<uint32_t>(trailer.data() + 8);
  sealed_ordinals_ = LoadFixed<uint32_t>(trailer.data() + 12);
  if (footer_offset_ < kFileHeaderBytes ||
      footer_offset_ + FooterBytes(sealed_ordinals_) != capacity_) {
    return DataLossError(
        "{} at {}: the trailer names a footer at {} with {} values, which does not fit a file of "
        "{} bytes",
        name_, at, footer_offset_, sealed_ordinals_, capacity_);
  }
  size_ = capacity_;
  return true;
}

absl::StatusOr<std::span<const ValueOffset>> Segment::Ordinals() const {
  if (const ValueOffset* offsets = sealed_offsets(); offsets != nullptr) {
    return std::span<const ValueOffset>(offsets, sealed_ordinals_);
  }
  if (sealed_ordinals_ == 0) return std::span<const ValueOffset>();
  MutexLock lock(load_mutex_);
  if (loaded_data_.load(std::memory_order_relaxed) == nullptr) {
    const auto length = static_cast<uint32_t>(kRecordHeaderBytes + 4ull * sealed_ordinals_);
    std::string scratch;
    ASSIGN_OR_RETURN(const std::string_view bytes, file_->Read(footer_offset_, length, &scratch));
    Record footer;
    RETURN_IF_ERROR(
        CheckRecord(bytes, MakePosition(number(), footer_offset_), name_, footer_offset_, &footer));
    PublishOffsets(footer.value);
  }
  return std::span<const ValueOffset>(loaded_data_.load(std::memory_order_relaxed),
                                      sealed_ordinals_);
}

void Segment::RecoverOrdinals() const {
  if (!sealed() || Ordinals().ok()) return;
  ReadAhead();
  std::string offsets;
  std::string scratch;
  Record record;
  for (uint32_t at = kFileHeaderBytes; at < footer_offset_;) {
    if (!Decode(at, &record, &scratch).value_or(false)) return;
    if (record.has_ordinal()) PutFixed(offsets, at);
    at += static_cast<uint32_t>(AlignRecord(record.length));
  }
  MutexLock lock(load_mutex_);
  if (sealed_offsets() == nullptr && offsets.size() / 4 == sealed_ordinals_)
    PublishOffsets(offsets);
}

absl::StatusOr<uint32_t> Segment::OffsetOfOrdinal(uint32_t ordinal) const {
  ASSIGN_OR_RETURN(const std::span<const ValueOffset> offsets, Ordinals());
  if (ordinal >= offsets.size()) {
    if (ordinal == kLostOrdinal) return DataLossError("{}: the record of a key is damaged", name_);
    return DataLossError("{}: has no value {}; the segment has {} values", name_, ordinal,
                         offsets.size());
  }
  return offsets[ordinal].offset();
}

absl::StatusOr<uint32_t> Segment::FindOrdinal(uint32_t offset) const {
  ASSIGN_OR_RETURN(const std::span<const ValueOffset> offsets, Ordinals());
  const auto found =
      std::partition_point(offsets.begin(), offsets.end(),
                           [offset](const ValueOffset& place) { return place.offset() < offset; });
  if (found == offsets.end() || found->offset() != offset) {
    return DataLossError("{} at {}: no value starts here", name_, offset);
  }
  return static_cast<uint32_t>(found - offsets.begin());
}

absl::StatusOr<std::string_view> Segment::ReadRaw(uint32_t ordinal, uint32_t record_bytes,
                                                  Position* position, std::string* scratch) const {
  ASSIGN_OR_RETURN(const uint32_t offset, OffsetOfOrdinal(ordinal));
  *position = MakePosition(number(), offset);
  return file_->Read(offset, record_bytes, scratch);
}

absl::StatusOr<Record> Segment::ReadValue(uint32_t ordinal, uint32_t record_bytes,
                                          ReadChecks checks, std::string* scratch) const {
  ASSIGN_OR_RETURN(const uint32_t offset, OffsetOfOrdinal(ordinal));
  ASSIGN_OR_RETURN(const std::string_view bytes,
                   ReadBytes(*file_, offset, record_bytes, checks, scratch));
  return Parse(bytes, sealed_offsets()[ordinal], checks, [&] { return PositionAt(offset); });
}

uint64_t Segment::OffsetOf(uint32_t ordinal) const { return OffsetOfOrdinal(ordinal).value_or(0); }

bool Segment::StartRead(uint32_t ordinal, uint32_t begin, uint32_t size) const {
  const absl::StatusOr<uint32_t> offset = OffsetOfOrdinal(ordinal);
  // If there was an error, the read that follows returns it.
  return offset.ok() && StartReadAt(uint64_t{*offset} + begin, size);
}

absl::StatusOr<Record> Segment::ReadAt(uint32_t offset, uint32_t record_bytes, std::string* scratch,
                                       ReadChecks checks) const {
  ASSIGN_OR_RETURN(const std::string_view bytes,
                   ReadBytes(*file_, offset, record_bytes, checks, scratch));
  return Doubts(checks) ? Check(bytes, PositionAt(offset), offset)
                        : PeekRecord(bytes, name_, offset);
}

absl::StatusOr<Record> Segment::ReadCheckedAt(uint32_t offset, uint32_t record_bytes,
                                              std::string* scratch) const {
  ASSIGN_OR_RETURN(const std::string_view bytes, file_->Read(offset, record_bytes, scratch));
  return Check(bytes, PositionAt(offset), offset);
}

absl::StatusOr<bool> Segment::Decode(uint32_t offset, Record* record, std::string* scratch) const {
  if (offset + uint64_t{kRecordHeaderBytes} > capacity_) return false;
  ASSIGN_OR_RETURN(std::string_view bytes, file_->Read(offset, kRecordHeaderBytes, scratch));
  const auto length = LoadFixed<uint32_t>(bytes.data() + 4);
  if (length < kRecordHeaderBytes || offset + uint64_t{length} > capacity_) return false;
  ASSIGN_OR_RETURN(bytes, file_->Read(offset, length, scratch));
  return DecodeRecord(bytes, MakePosition(number(), offset), record);
}

absl::StatusOr<Record> Segment::DecodeAgain(uint32_t offset, std::string* scratch) const {
  ASSIGN_OR_RETURN(const std::string_view header, file_->Read(offset, kRecordHeaderBytes, scratch));
  return ReadAt(offset, LoadFixed<uint32_t>(header.data() + 4), scratch);
}

absl::StatusOr<bool> Segment::LooksLikeRecord(uint32_t offset, std::string* scratch) const {
  if (offset + uint64_t{kRecordHeaderBytes} > capacity_) return false;
  ASSIGN_OR_RETURN(const std::string_view header, file_->Read(offset, kRecordHeaderBytes, scratch));
  return IsPlausibleHeader(header, MakePosition(number(), offset), identity_.durable,
                           capacity_ - offset);
}

absl::StatusOr<std::optional<uint32_t>> Segment::FindPlausibleRecord(uint64_t offset,
                                                                     std::string* scratch) const {
  constexpr uint64_t kWindowBytes = 4096;  // One read for each header would take most of the time.
  while (offset + kRecordHeaderBytes <= capacity_) {
    const uint64_t start = offset;
    ASSIGN_OR_RETURN(const std::string_view window,
                     file_->Read(start, std::min(kWindowBytes, capacity_ - start), scratch));
    for (; offset - start + kRecordHeaderBytes <= window.size(); offset += kRecordAlignment) {
      const auto at = static_cast<uint32_t>(offset);
      if (IsPlausibleHeader(window.substr(offset - start), MakePosition(number(), at),
                            identity_.durable, capacity_ - offset)) {
        return at;
      }
    }
  }
  return std::nullopt;
}

absl::StatusOr<uint64_t> Segment::UnfinishedBytes(uint32_t offset) const {
  std::string scratch;
  ASSIGN_OR_RETURN(const bool plausible, LooksLikeRecord(offset, &scratch));
  if (!plausible) return 0;
  ASSIGN_OR_RETURN(const std::string_view header,
                   file_->Read(offset, kRecordHeaderBytes, &scratch));
  return LoadFixed<uint32_t>(header.data() + 4);
}

}  // namespace nokv::log
