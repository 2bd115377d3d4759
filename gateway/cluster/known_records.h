// Keeps the records that scans have found in one snapshot, and the ranges that are completely
// known. So commands that read the same range again and again need few requests.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/record_changes.h"
#include "percolator/client/client.h"

#include <absl/container/btree_map.h>

#include <optional>
#include <string>

namespace nokv::cluster {

class KnownRecords {
 public:
  using Rows = absl::btree_map<std::string, std::string>;

  // Iterates over the known records within bounds. It is valid until the next Add().
  class Cursor final : public backend::StoredRecords {
   public:
    Cursor(const KnownRecords& known, const backend::EncodedRange& bounds, bool is_reverse)
        : first_(known.rows_.lower_bound(bounds.start)),
          last_(known.rows_.lower_bound(bounds.end)),
          is_reverse_(is_reverse) {}

    bool Valid() const override { return first_ != last_; }

    std::string_view key() const override { return current().first; }

    std::string_view value() override { return current().second; }

    void Next() override;

    size_t passed() const { return passed_; }

   private:
    const Rows::value_type& current() const { return is_reverse_ ? *std::prev(last_) : *first_; }

    Rows::const_iterator first_;
    Rows::const_iterator last_;
    const bool is_reverse_;
    size_t passed_ = 0;
  };

  void Add(const client::ScanRequest& request, client::ScanPage&& page);

  // Returns nullopt if the key is in no known range, and null if it has no record.
  std::optional<const std::string*> Find(const std::string& key) const;

  // Returns the known part with which a visit of `bounds` begins, if there is one. `bounds` must
  // not be empty.
  std::optional<backend::EncodedRange> FirstPart(const backend::EncodedRange& bounds,
                                                 bool is_reverse) const;

 private:
  Rows rows_;
  absl::btree_map<std::string, std::string> ends_;  // By start. The ranges don't touch.
};

}  // namespace nokv::cluster
