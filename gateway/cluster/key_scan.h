// Finds the keys of objects in a range. In each slot, the records of large collections follow the
// objects. The stores skip them. An older store doesn't, so the scan goes on at the next slot when
// it finds a record. A scan without a limit reads many parts of its range at the same time.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/key_page.h"
#include "gateway/backend/keyspace.h"
#include "gateway/cluster/fetcher.h"
#include "gateway/cluster/snapshot_data.h"

#include <cstddef>
#include <string>
#include <vector>

namespace nokv::cluster {

inline constexpr mvcc::SkippedKeys kRecords = {.offset = backend::kRecordMarkOffset,
                                               .byte_min = backend::kRecordMarkMin};

struct KeyScan {
  std::string start;
  std::string end;
  size_t rows_max = SIZE_MAX;      // See backend::HasEnough(). Without it, only one database.
  backend::KeyFilter filter = {};  // Rows that don't match are dropped.
  bool wants_types = false;
  bool wants_rows = true;       // False: they are only counted.
  size_t pages_max = SIZE_MAX;  // Pages may be empty, for example if keys were deleted.
};

struct ScannedKeys {
  std::vector<backend::KeyRow> rows = {};
  size_t count = 0;
  bool has_more = false;
  std::string next = {};  // If `has_more`: where the other rows begin.
};

absl::StatusOr<ScannedKeys> ScanKeys(SnapshotData& data, Fetcher& fetcher, const KeyScan& scan);

}  // namespace nokv::cluster
