// Scans that a command has requested. Each keeps the rows that it has found so far.
//
// A KeyScan finds the keys of objects. In each slot, the records of large collections follow the
// objects, so the scan skips to the next slot when it finds a record. A RecordScan reads a range of
// these records.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/key_page.h"
#include "gateway/backend/keyspace.h"
#include "gateway/backend/record_changes.h"
#include "percolator/client/client.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace nokv::cluster {

class RangeScan {
 public:
  virtual ~RangeScan() = default;

  bool is_done() const { return is_done_; }

  // Returns the request for the next page. The caller must set its timestamp and timeout.
  virtual client::ScanRequest NextRequest() const = 0;

  virtual void Take(client::ScanPage page) = 0;

  // Starts over, because there is a new snapshot.
  virtual void Restart() = 0;

 protected:
  bool is_done_ = false;
};

class KeyScan final : public RangeScan {
 public:
  struct Request {
    std::string start;
    std::string end;
    size_t rows_max = SIZE_MAX;      // See backend::HasEnough().
    backend::KeyFilter filter = {};  // Rows that don't match are dropped.
    bool wants_types = false;
    size_t pages_max = SIZE_MAX;  // Pages may be empty, for example if keys were deleted.

    friend bool operator==(const Request&, const Request&) = default;
  };

  explicit KeyScan(Request request) : request_(std::move(request)) { Restart(); }

  const Request& request() const { return request_; }

  const std::vector<backend::KeyRow>& rows() const { return rows_; }

  bool has_more() const { return has_more_; }

  // If has_more(): where the rows after rows() begin.
  const std::string& next() const { return next_; }

  client::ScanRequest NextRequest() const override;
  void Take(client::ScanPage page) override;
  void Restart() override;

 private:
  const Request request_;
  std::string next_;          // Where the scan continues.
  size_t page_rows_max_ = 0;  // Small after a page with records, because more may follow.
  size_t pages_ = 0;
  std::vector<backend::KeyRow> rows_;
  bool has_more_ = false;
};

class RecordScan final : public RangeScan {
 public:
  // `rows_max` is how many stored records are needed.
  RecordScan(const backend::RecordRange& range, backend::EncodedRange bounds, size_t rows_max)
      : bounds_(std::move(bounds)),
        is_reverse_(range.is_reverse),
        has_values_(range.wants_values),
        rows_max_(rows_max),
        bytes_max_(range.bytes_max) {
    Restart();
  }

  // Returns true if the scan has found, or will find, the stored records that the range needs.
  bool Covers(const backend::RecordRange& range, const backend::EncodedRange& bounds,
              size_t rows_max) const;

  const std::vector<client::Row>& rows() const { return rows_; }

  // Returns the part of the range that the rows are from. If a limit has ended the scan, there may
  // be more stored records behind it.
  backend::EncodedRange ScannedBounds() const;

  // Total size of the rows.
  size_t size_bytes() const { return size_bytes_; }

  client::ScanRequest NextRequest() const override;
  void Take(client::ScanPage page) override;
  void Restart() override;

 private:
  const backend::EncodedRange bounds_;
  const bool is_reverse_;
  const bool has_values_;
  const size_t rows_max_;
  const size_t bytes_max_;
  std::string next_;  // Where the scan continues: a start, or an end if it is reverse.
  std::vector<client::Row> rows_;
  size_t size_bytes_ = 0;
  bool has_more_ = false;
};

}  // namespace nokv::cluster
