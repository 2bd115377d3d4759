// Rows in memory, and ways to move Redis data through them. For tests.
//
// Thread-safety: none.
#pragma once

#include "gateway/server/test_embedded.h"
#include "ops/backup/embedded/embedded_restore.h"
#include "ops/backup/embedded/embedded_rows.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backup {

class MemoryRows final : public RowSource {
 public:
  struct Value {
    std::string bytes = {};
    uint64_t expiry_ms = 0;

    friend bool operator==(const Value&, const Value&) = default;
  };

  // Adds the rows of the range, and checks their order.
  void Read(RowSource& source, const KeyRange& range = {}) {
    std::string last;
    REQUIRE_OK(source.Scan(range, [&](const Row& row) -> absl::StatusOr<bool> {
      if (!row.key.starts_with("\xffo")) {
        const bool is_inside = row.key >= range.start && (range.end.empty() || row.key < range.end);
        if (row.key <= last || !is_inside) return InternalError("a row is out of order");
        last = row.key;
      }
      if (rows.emplace(row.key, Value{std::string(row.value), row.expiry_ms}).second) return true;
      return InternalError("a row comes twice");
    }));
  }

  absl::StatusOr<std::vector<Span>> Spans() override { return std::vector<Span>(1); }

  absl::Status Scan(const KeyRange&, RowVisitor visit) override {
    for (const auto& [key, value] : rows) {
      RETURN_IF_ERROR(visit({key, value.bytes, value.expiry_ms}).status());
    }
    return absl::OkStatus();
  }

  std::map<std::string, Value> rows;
};

inline MemoryRows AllRowsOf(DB& db) {
  const absl::StatusOr<std::unique_ptr<RowSource>> source = CheckedRowsOf(db, NoProgress());
  REQUIRE_OK(source.status());
  MemoryRows all;
  all.Read(**source);
  return all;
}

// Returns a gateway whose database was restored from the rows.
inline std::unique_ptr<server::EmbeddedServer> ServeRows(MemoryRows& rows) {
  auto server = std::make_unique<server::EmbeddedServer>();
  REQUIRE_OK(server->storage.db->Del(backend::FormatKey()));
  REQUIRE_OK(CheckFitsEmbedded(rows, NoProgress()));
  REQUIRE_OK(StoreRows(rows, *server->storage.db, NoProgress()));
  server->storage.executor.RunUntilIdle();
  server->Reopen();
  return server;
}

}  // namespace nokv::backup
