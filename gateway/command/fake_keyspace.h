// Implements the keyspace with a map, for tests of commands.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/key_page.h"
#include "gateway/backend/keyspace.h"
#include "gateway/backend/record_changes.h"

#include <algorithm>
#include <climits>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace nokv::command {

class FakeKeyspace final : public backend::Keyspace {
 public:
  explicit FakeKeyspace(Clock& clock) : clock_(clock) {}

  uint64_t now_ms() const override { return clock_.WallMillis(); }

  uint64_t ReadClockMicros() override { return clock_.WallMicros(); }

  absl::StatusOr<const backend::Object*> Find(int database, std::string_view key) override {
    const auto found = objects_.find({database, std::string(key)});
    if (found == objects_.end()) return nullptr;
    const backend::Object& object = found->second;
    return object.expiry_ms != 0 && now_ms() > object.expiry_ms ? nullptr : &object;
  }

  absl::Status Put(int database, std::string_view key, const backend::Object& object) override {
    backend::Object kept = object;
    kept.payload = Keep(object.payload);  // In tests, arguments are valid only during the call.
    CountWrite(object.payload);
    objects_[{database, std::string(key)}] = kept;
    unowned_.erase(object.collection.id);
    ++puts_[{database, std::string(key)}];
    return absl::OkStatus();
  }

  absl::Status PutQuietly(int database, std::string_view key,
                          const backend::Object& object) override {
    RETURN_IF_ERROR(Put(database, key, object));
    --puts_[{database, std::string(key)}];
    return absl::OkStatus();
  }

  absl::StatusOr<bool> Remove(int database, std::string_view key) override {
    absl::StatusOr<const backend::Object*> object = Find(database, key);
    const bool was_there = *object != nullptr;
    if (was_there) unowned_.erase((*object)->collection.id);
    objects_.erase({database, std::string(key)});
    return was_there;
  }

  absl::StatusOr<backend::Collection> NewCollection(int database, std::string_view key) override {
    return backend::Collection{.id = ++collections_,
                               .slot = backend::SlotOf(key),
                               .database = static_cast<uint8_t>(database)};
  }

  absl::Status ReadRecords(std::span<backend::RecordRead> reads) override {
    if (is_dry_run_) return absl::CancelledError("not fetched");
    for (backend::RecordRead& read : reads) {
      const auto found = records_.find(backend::RecordKey(read.collection, read.key));
      read.is_found = found != records_.end();
      if (read.is_found && read.wants_value) read.value = found->second;
      read_record_bytes_ += read.value.size();
    }
    return absl::OkStatus();
  }

  absl::Status VisitRecords(std::span<const backend::RecordRange> ranges,
                            backend::RecordVisitor visit) override {
    for (size_t i = 0; i < ranges.size(); ++i) {
      const backend::RecordRange& range = ranges[i];
      const backend::EncodedRange bounds(range);
      std::vector<backend::Record> found;
      for (auto record = records_.lower_bound(bounds.start);
           record != records_.end() && record->first < bounds.end; ++record) {
        found.push_back({.key = std::string_view(record->first).substr(backend::kRecordPrefixBytes),
                         .value = range.wants_values ? record->second : std::string_view()});
      }
      if (range.is_reverse) std::reverse(found.begin(), found.end());
      found.resize(std::min(found.size(), range.records_max));
      for (const backend::Record& record : found) {
        ++visited_records_;
        read_record_bytes_ += record.value.size();
        if (!visit(i, record)) return absl::OkStatus();
      }
    }
    return absl::OkStatus();
  }

  void PutRecord(const backend::Collection& collection, std::string_view key,
                 std::string_view value) override {
    records_[backend::RecordKey(collection, key)] = Keep(value);
    CountWrite(value);
    is_beyond_limits_ |= !backend::RecordKeyFits(key.size());
    unowned_.insert(collection.id);
  }

  void RemoveRecord(const backend::Collection& collection, std::string_view key) override {
    records_.erase(backend::RecordKey(collection, key));
    unowned_.insert(collection.id);
  }

  // In a trial run, ReadRecords() fails. Changes are not dropped.
  void set_is_dry_run(bool value) { is_dry_run_ = value; }

  bool is_dry_run() const override { return is_dry_run_; }

  uint64_t visited_records() const { return visited_records_; }

  // The sizes of the values of records that were read, and of the values and payloads written.
  uint64_t read_record_bytes() const { return read_record_bytes_; }

  uint64_t written_bytes() const { return written_bytes_; }

  // Returns the size of the keys and values of all records of the object at the key in database 0.
  uint64_t RecordBytesOf(std::string_view key) const {
    const backend::Collection& collection = objects_.at({0, std::string(key)}).collection;
    const std::string prefix = backend::RecordKey(collection, {});
    uint64_t bytes = 0;
    for (const auto& [encoded, value] : records_) {
      if (encoded.starts_with(prefix)) bytes += encoded.size() + value.size();
    }
    return bytes;
  }

  void set_format_max(int format) { format_max_ = format; }

  void set_payload_bytes_max(size_t bytes) { payload_bytes_max_ = bytes; }

  int format_max() const override { return format_max_; }

  size_t payload_bytes_max() const override { return payload_bytes_max_; }

  // Returns true if a command has written a key or a value that a real keyspace would refuse.
  bool is_beyond_limits() const { return is_beyond_limits_; }

  // Returns true if a command has changed records without a Put() of their object. In a real
  // keyspace, such changes are lost.
  bool HasLostRecords() const { return !unowned_.empty(); }

  absl::Status Clear(std::optional<int> database) override {
    std::erase_if(objects_, [&](const auto& item) {
      const int place = item.first.first;
      return database ? place == *database : place != backend::kSystemDatabase;
    });
    return absl::OkStatus();
  }

  absl::StatusOr<backend::KeyCounts> Count(int database) override {
    backend::KeyCounts counts;
    for (const auto& [place, object] : objects_) {
      if (place.first != database) continue;
      ++counts.keys;
      if (object.expiry_ms != 0) ++counts.expiring;
    }
    return counts;
  }

  absl::StatusOr<backend::KeyPage> List(const backend::ListRequest& request) override {
    backend::PageSource source;
    for (const auto& [place, object] : objects_) {
      std::string encoded = backend::EncodeObjectKey(place.first, place.second);
      const bool is_wanted = place.first == request.database &&
                             backend::PlaceOf(encoded) >= request.cursor &&
                             backend::Chooses(request.filter, encoded);
      if (is_wanted) source.rows.push_back({.encoded = std::move(encoded), .type = object.type});
    }
    std::sort(source.rows.begin(), source.rows.end());
    return backend::MakePage(request, std::move(source));
  }

  absl::StatusOr<backend::KeyStamp> Stamp(int database, std::string_view key) override {
    absl::StatusOr<const backend::Object*> object = Find(database, key);
    return backend::KeyStamp{.number = puts_[{database, std::string(key)}],
                             .exists = *object != nullptr};
  }

  std::string_view Keep(std::string_view bytes) override { return kept_.emplace_back(bytes); }

 private:
  void CountWrite(std::string_view value) {
    written_bytes_ += value.size();
    is_beyond_limits_ |= value.size() > payload_bytes_max_;
  }

  Clock& clock_;
  std::map<std::pair<int, std::string>, backend::Object> objects_;
  std::map<std::pair<int, std::string>, uint64_t> puts_;
  std::map<std::string, std::string_view, std::less<>> records_;  // By encoded key.
  std::set<uint64_t> unowned_;  // Collections with changes since the last Put() of their object.
  uint64_t collections_ = 0;
  uint64_t visited_records_ = 0;
  bool is_dry_run_ = false;
  uint64_t read_record_bytes_ = 0;
  uint64_t written_bytes_ = 0;
  int format_max_ = INT_MAX;
  size_t payload_bytes_max_ = SIZE_MAX;
  bool is_beyond_limits_ = false;
  std::deque<std::string> kept_;
};

}  // namespace nokv::command
