// Changes a value in the directory of a stopped store, for replica_comparison_test.py:
//
//   change_value DIRECTORY OLD NEW    replaces OLD by NEW in the first value that contains it
#include "engine/db.h"

#include <fmt/format.h>

#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

namespace nokv {
namespace {

absl::Status ChangeValue(const std::string& directory, std::string_view from, std::string_view to) {
  Options options;
  options.directory = directory;
  options.create_if_missing = false;
  options.groups = true;
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, DB::Open(options));
  for (const char* const name : {"write", "default"}) {
    IteratorOptions all;
    ASSIGN_OR_RETURN(all.column_family, db->FindColumnFamily(name));
    const std::unique_ptr<Iterator> rows = db->NewIterator(all);
    for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
      std::string value(rows->value());
      const size_t at = value.find(from);
      if (at == std::string::npos) continue;
      WriteBatch batch;
      batch.Set(rows->key(), value.replace(at, from.size(), to), all.column_family);
      return db->Write(batch, {.durability = Durability::kPower});
    }
    RETURN_IF_ERROR(rows->status());
  }
  return NotFoundError("no value contains {}", from);
}

}  // namespace
}  // namespace nokv

int main(int argc, char** argv) {
  if (argc != 4) {
    std::puts("usage: change_value DIRECTORY OLD NEW");
    return 2;
  }
  const absl::Status status = nokv::ChangeValue(argv[1], argv[2], argv[3]);
  if (!status.ok()) std::puts(status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
