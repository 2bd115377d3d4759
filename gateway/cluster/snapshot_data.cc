#include "gateway/cluster/snapshot_data.h"

#include "engine/base/check.h"
#include "percolator/client/cause.h"

#include <absl/hash/hash.h>

#include <algorithm>
#include <bit>
#include <utility>

namespace nokv::cluster {
namespace {

constexpr size_t kKeysPerRead = 4096;
constexpr size_t kPagesUnderWayMax = 256;
constexpr size_t kSharedPageBytesMin = 16 << 10;
constexpr size_t kRowBytes = 128;  // An estimate of the memory for a row, without its bytes.

// The server begins no batch while too much is held. One large command must not stop all others.
constexpr size_t kHeldBytesMax = 64 << 20;

constexpr int kScanRepeatsMax = 8;

// A round trip takes about as long as reading this much more.
constexpr size_t kAheadRowsPerWait = 128;
constexpr size_t kAheadBytesPerWait = 32 << 10;
constexpr size_t kAheadWaitsMin = 8;
constexpr size_t kAheadWaitsMax = 32;

constexpr size_t kMuchRows = 1000;
constexpr size_t kMuchBytes = 1 << 20;
constexpr uint64_t kMuchRounds = 16;

using Values = std::vector<std::optional<client::Value>>;

}  // namespace

SnapshotData::~SnapshotData() {
  unkept_bytes_ = 0;
  SetBytes(0);
}

void SnapshotData::SetSnapshot(mvcc::Timestamp snapshot) {
  NOKV_CHECK(!snapshot_.has_value() && !is_pinned() && latest_requests_ == 0);
  snapshot_ = snapshot;
  wanted_rows_.clear();
  for (Rows::value_type& item : rows_) {
    item.second = {};
    wanted_rows_.push_back(&item);
  }
  SetBytes(0);
}

const SnapshotData::Row& SnapshotData::Want(std::string_view key) {
  const auto [item, is_new] = rows_.try_emplace(std::string(key));
  Row& row = item->second;
  if (!is_new) return row;
  if (first_key_.empty()) first_key_ = item->first;
  const std::optional<const std::string*> known = records_[1].Find(item->first);
  if (!known) {
    wanted_rows_.push_back(&*item);
    return row;
  }
  row.has_arrived = true;
  row.status = Hold(1, key.size() + (*known != nullptr ? (*known)->size() : 0));
  if (row.status.ok() && *known != nullptr) row.value.emplace().bytes = **known;
  return row;
}

void SnapshotData::ReadAhead(const backend::Collection& collection) {
  const size_t waits = ++waits_[collection];
  const bool is_due =
      waits >= kAheadWaitsMin && (std::has_single_bit(waits) || waits % kAheadWaitsMax == 0);
  if (!is_due || !keeps_pages()) return;
  backend::EncodedRange rest(backend::RecordRange{.collection = collection});
  if (const auto known = records_[1].FirstPart(rest, /*is_reverse=*/false)) rest.start = known->end;
  if (rest.start >= rest.end) return;
  const size_t paid_waits = std::min(waits, kAheadWaitsMax);
  Want({.start = std::move(rest.start),
        .end = std::move(rest.end),
        .rows_max = static_cast<uint32_t>(paid_waits * kAheadRowsPerWait),
        .bytes_max = paid_waits * kAheadBytesPerWait});
}

// A page that is wanted twice may be too short for the second range, which then wants another one.
// That one begins elsewhere, because each page makes the place known at which it begins.
const SnapshotData::Page& SnapshotData::Want(client::ScanRequest request) {
  const auto [item, is_new] = pages_.try_emplace(
      {request.is_reverse ? request.end : request.start, request.is_reverse, request.is_keys_only});
  Page& page = item->second;
  if (is_new || (page.has_arrived && page.status.ok())) {
    page = {.request = std::move(request)};
    wanted_pages_.push_back(&page);
  } else if (page.request.at == mvcc::Timestamp()) {  // It has not been sent, so it can serve both.
    page.request.start = std::min(page.request.start, request.start);
    page.request.end = std::max(page.request.end, request.end);
    page.request.rows_max = std::max(page.request.rows_max, request.rows_max);
    page.request.bytes_max = std::max(page.request.bytes_max, request.bytes_max);
  }
  return page;
}

const SnapshotData::Row* SnapshotData::Find(std::string_view key) const {
  const auto found = rows_.find(absl::string_view(key.data(), key.size()));
  return found == rows_.end() ? nullptr : &found->second;
}

Future<client::ScanPage> SnapshotData::Scan(client::ScanRequest request) {
  ++rounds_;
  latest_requests_ = 0;
  request.at = snapshot_.value();
  request.timeout = deadline_.TimeLeft();
  request.page_time = std::min(kPageTime, request.timeout / 4);
  const size_t range =
      absl::Hash<std::tuple<std::string_view, std::string_view>>()({request.start, request.end});
  const bool is_new = ++scans_[range] <= kScanRepeatsMax;
  auto future = std::make_shared<std::optional<absl::StatusOr<client::ScanPage>>>();
  const auto take = [this, future, is_new, rows_max = request.rows_max,
                     bytes_max = request.bytes_max](absl::StatusOr<client::ScanPage> page) {
    if (page.ok()) {
      size_t bytes = 0;
      for (const client::Row& row : page->rows) {
        unkept_bytes_ += row.value.bytes.size();
        bytes += row.key.size() + row.value.bytes.size();
      }
      SetBytes(bytes_);
      rows_read_ += page->rows.size();
      has_long_scan_ |= page->resume && page->rows.size() < rows_max && bytes < bytes_max;
    }
    progress_ += is_new ? 1 : 0;
    future->emplace(std::move(page));
  };
  context_.client.Scan(std::move(request), task_.Expect<client::ScanPage>(take));
  return future;
}

// Each region gets requests of its own, so that nobody waits for a region that it doesn't use.
void SnapshotData::Request() {
  if (wanted() == 0) return;
  ++rounds_;
  latest_requests_ = 0;
  std::vector<std::string_view> keys;
  keys.reserve(wanted_rows_.size());
  for (const Rows::value_type* const row : wanted_rows_) keys.emplace_back(row->first);
  const std::vector<client::KeyPlace> places = context_.client.Locate(keys);
  std::map<uint64_t, std::vector<Rows::value_type*>> by_region;
  for (size_t i = 0; i < places.size(); ++i) {
    std::vector<Rows::value_type*>& rows = by_region[places[i].region];
    rows.push_back(wanted_rows_[i]);
    if (rows.size() == kKeysPerRead) Read(std::exchange(rows, {}));
  }
  for (auto& [region, rows] : by_region) {
    if (!rows.empty()) Read(std::move(rows));
  }
  wanted_rows_.clear();
  queued_pages_.insert(queued_pages_.end(), wanted_pages_.begin(), wanted_pages_.end());
  wanted_pages_.clear();
  RequestQueuedPages();
}

void SnapshotData::Read(std::vector<Rows::value_type*> rows) {
  std::vector<std::string> keys;
  keys.reserve(rows.size());
  for (const Rows::value_type* const row : rows) keys.push_back(row->first);
  ++latest_requests_;
  const size_t bytes_max = allowed_bytes();
  const auto take = [this, round = rounds_, bytes_max,
                     rows = std::move(rows)](absl::StatusOr<Values> values) {
    NoteAnswer(round);
    if (!values.ok() && client::CauseOf(values.status()) == client::Cause::kTooLarge) {
      const absl::Status allowed = AllowMoreThan(bytes_max);
      if (allowed.ok()) return Read(rows);
      values = allowed;
    }
    for (size_t i = 0; i < rows.size(); ++i) {
      auto& [key, row] = *rows[i];
      row.has_arrived = true;
      row.status = values.status();
      if (!values.ok()) continue;
      std::optional<client::Value>& value = (*values)[i];
      row.status = Hold(1, key.size() + (value ? value->bytes.size() : 0));
      if (row.status.ok()) row.value = std::move(value);
    }
  };
  if (keys.size() > 1) {
    return context_.client.BatchGet({.keys = std::move(keys),
                                     .at = snapshot_.value_or(mvcc::Timestamp::Max()),
                                     .bytes_max = bytes_max,
                                     .timeout = deadline_.TimeLeft(),
                                     .is_unconfirmed = is_pinned(),
                                     .guard = guard_},
                                    task_.Expect<Values>(take));
  }
  using Value = std::optional<client::Value>;
  context_.client.Get({.key = std::move(keys[0]),
                       .at = snapshot_.value_or(mvcc::Timestamp::Max()),
                       .timeout = deadline_.TimeLeft(),
                       .bytes_max = bytes_max,
                       .is_unconfirmed = is_pinned(),
                       .guard = guard_},
                      task_.Expect<Value>([take](absl::StatusOr<Value> value) {
                        if (!value.ok()) return take(value.status());
                        Values values;
                        values.push_back(*std::move(value));
                        take(std::move(values));
                      }));
}

void SnapshotData::RequestQueuedPages() {
  for (; !queued_pages_.empty() && pages_under_way_ < kPagesUnderWayMax; ++pages_under_way_) {
    Page* const page = queued_pages_.front();
    const size_t share = allowed_bytes() / (queued_pages_.size() + pages_under_way_);
    page->request.bytes_max =
        std::min(page->request.bytes_max, std::max(share, kSharedPageBytesMin));
    queued_pages_.pop_front();
    page->request.at = snapshot_.value_or(mvcc::Timestamp::Max());
    page->request.is_unconfirmed = is_pinned();
    page->request.guard = guard_;
    page->request.timeout = deadline_.TimeLeft();
    ++latest_requests_;
    const auto take = [this, round = rounds_, page](absl::StatusOr<client::ScanPage> found) {
      NoteAnswer(round);
      --pages_under_way_;
      page->has_arrived = true;
      page->status = found.status();
      if (found.ok()) {
        size_t bytes = 0;
        for (const client::Row& row : found->rows) bytes += row.key.size() + row.value.bytes.size();
        page->status = Hold(found->rows.size() + 1, bytes);
        page_bytes_ += bytes + found->rows.size() * kRowBytes;
      }
      if (page->status.ok()) {
        records_[page->request.is_keys_only ? 0 : 1].Add(page->request, *std::move(found));
      }
      RequestQueuedPages();
    };
    context_.client.Scan(page->request, task_.Expect<client::ScanPage>(take));
  }
}

void SnapshotData::NoteAnswer(uint64_t round) {
  if (round == rounds_) --latest_requests_;
}

size_t SnapshotData::allowed_bytes() const {
  const size_t of_turn = share_.turn == nullptr ? 0 : share_.turn->read_bytes();
  return std::min(std::max(share_.bytes, of_turn), context_.options.read_bytes_max);
}

absl::Status SnapshotData::AllowMoreThan(size_t bytes) {
  if (bytes < allowed_bytes()) return absl::OkStatus();
  const size_t bytes_max = context_.options.read_bytes_max;
  if (bytes >= bytes_max) {
    return ResourceExhaustedError("a command can't read more than {} bytes", bytes_max);
  }
  if (share_.turn == nullptr) return absl::ResourceExhaustedError("too large to share");
  if (share_.turn->TryToExceed(bytes, RegionOfKey(context_, first_key_))) return absl::OkStatus();
  return absl::CancelledError("the command must wait for its turn");
}

absl::Status SnapshotData::Hold(size_t rows, size_t bytes) {
  bytes += rows * kRowBytes;
  RETURN_IF_ERROR(AllowMoreThan(bytes_ + bytes));
  rows_read_ += rows;
  ++progress_;
  SetBytes(bytes_ + bytes);
  return absl::OkStatus();
}

void SnapshotData::SetBytes(size_t bytes) {
  context_.held_bytes += std::min(bytes, kHeldBytesMax) - std::min(bytes_, kHeldBytesMax);
  bytes_ = bytes;
  context_.large_reads.Note(this, bytes_ + unkept_bytes_);
}

bool SnapshotData::has_many_bytes() const { return bytes_ + unkept_bytes_ >= kMuchBytes; }

bool SnapshotData::is_much() const {
  return rows_read_ >= kMuchRows || has_many_bytes() || rounds_ >= kMuchRounds || has_long_scan_;
}

}  // namespace nokv::cluster
