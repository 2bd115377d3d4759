#include "ops/import/rdb/rdb_import.h"

#include "engine/base/codec.h"
#include "gateway/backend/test_fixture.h"
#include "gateway/rdb/rdb_reader.h"
#include "gateway/types/hash.h"
#include "gateway/types/list.h"
#include "gateway/types/sorted_set.h"
#include "gateway/types/string_value.h"
#include "tests/support/require_ok.h"

#include <map>
#include <string>
#include <utility>

namespace nokv::backup::rdb_import_test {
namespace {

using backend::Keyspace;
using Rows = std::map<std::string, std::pair<std::string, uint64_t>>;

constexpr uint64_t kNowMs = 1'700'000'000'000;  // Where a ManualClock begins.

enum class Type : char { kString = 0, kList = 1, kSet = 2, kHash = 4, kSortedSet = 5 };

std::string Length(uint64_t length) {
  if (length < 64) return {static_cast<char>(length)};
  std::string bytes = "\x80";
  PutFixed(bytes, __builtin_bswap32(static_cast<uint32_t>(length)));
  return bytes;
}

std::string Text(std::string_view text) { return Length(text.size()).append(text); }

std::string Select(uint64_t database) { return "\xfe" + Length(database); }

std::string Expiry(uint64_t expiry_ms) {
  std::string bytes = "\xfc";
  PutFixed(bytes, expiry_ms);
  return bytes;
}

std::string Key(Type type, std::string_view key) { return static_cast<char>(type) + Text(key); }

std::string String(std::string_view key, std::string_view value) {
  return Key(Type::kString, key) + Text(value);
}

std::string Element(uint64_t number) { return fmt::format("element {}", number); }

// If `size` is no multiple of 7919, a sorted set has each score below `size` once.
std::string Collection(Type type, std::string_view key, uint64_t size) {
  std::string bytes = Key(type, key) + Length(size);
  for (uint64_t i = 0; i < size; ++i) {
    const uint64_t score = i * 7919 % size;
    bytes += Text(Element(type == Type::kSortedSet ? score : i));
    if (type == Type::kHash) bytes += Text(std::to_string(i));
    if (type == Type::kSortedSet) PutFixed(bytes, static_cast<double>(score));
  }
  return bytes;
}

std::string Library(std::string_view name, std::string_view code) {
  return "\xf5" + Text(fmt::format("#!lua name={}\n{}", name, code));
}

// A checksum of 0 is not checked.
std::string File(const std::string& content) {
  return "REDIS0010\xfa" + Text("ctime") + Text(std::to_string(kNowMs / 1000)) + content + "\xff" +
         std::string(8, '\0');
}

std::string MixedContent(uint64_t keys) {
  constexpr Type kTypes[] = {Type::kList, Type::kSet, Type::kHash, Type::kSortedSet};
  std::string content;
  for (uint64_t i = 0; i < keys; ++i) {
    if (i % 100 == 0) content += Select(i / 100 % 16);
    if (i % 3 == 0) content += Expiry(kNowMs + 1000 + i);
    const std::string key = fmt::format("key{}{}", std::string(i % 2, '\0'), i);
    content += i % 5 == 4 ? String(key, std::string(i % 400, 'v'))
                          : Collection(kTypes[i % 5], key, i % 53 == 0 ? 1500 : 1 + i % 9);
  }
  return content;
}

class Source final : public command::ByteSource {
 public:
  explicit Source(std::string_view bytes) : rest_(bytes) {}

  absl::StatusOr<std::string_view> Read() override {
    const std::string_view some = rest_.substr(0, 4001);
    rest_.remove_prefix(some.size());
    return some;
  }

 private:
  std::string_view rest_;
};

Rows RowsIn(DB& db) {
  Rows rows;
  const std::unique_ptr<Iterator> found = db.NewIterator();
  for (found->SeekToFirst(); found->Valid(); found->Next()) {
    rows[std::string(found->key())] = {std::string(found->value()), found->expiry_ms()};
  }
  REQUIRE_OK(found->status());
  return rows;
}

// The fixture's database has only the format record.
struct Target : backend::Fixture {
  Target() {
    REQUIRE_OK(memory.CreateDirectory("/scratch"));
    options.files = &faults;
    options.clock = &clock;
    options.executor = &sorter;
  }

  absl::Status TryImport(const std::string& file) {
    Source source(file);
    const ImportedFile inputs[] = {{.bytes = &source}};
    const auto result = ImportRdb(inputs, *db, options, &unsupported, NoProgress());
    executor.RunUntilIdle();
    ASSIGN_OR_RETURN(report, result);
    return absl::OkStatus();
  }

  void Import(const std::string& file) {
    REQUIRE_OK(TryImport(file));
    REQUIRE(memory.List("/scratch")->empty());
    Reopen();
  }

  void Check(backend::Body body) { REQUIRE_OK(Run({std::move(body)})[0]); }

  ManualExecutor sorter;
  ImportOptions options{.scratch_directory = "/scratch", .sort_bytes = 256 << 10};
  Unsupported unsupported;
  ImportReport report;
};

absl::Status StoreAll(Keyspace& keyspace, const std::string& file) {
  Source source(file);
  ASSIGN_OR_RETURN(const auto reader, command::RdbReader::Open(source));
  command::RdbItem item;
  do {
    RETURN_IF_ERROR(reader->Next(&item));
    if (item.kind != command::RdbItem::Kind::kKey) continue;
    const command::PartTarget target{.database = static_cast<int>(item.database),
                                     .key = keyspace.Keep(item.key),
                                     .expiry_ms = item.expiry_ms};
    command::ValuePart part;
    do {
      RETURN_IF_ERROR(reader->ReadPart(&part));
      RETURN_IF_ERROR(command::StorePart(keyspace, target, part));
    } while (!part.is_last);
  } while (item.kind != command::RdbItem::Kind::kEnd);
  return absl::OkStatus();
}

TEST_CASE("an import gives the same rows as the backend", "[import]") {
  const std::string long_names = Length(2) + Text(std::string(70'000, 'a')) + Text("b");
  std::string long_scored = Key(Type::kSortedSet, "long scored") + Length(3);
  for (const char last : {'b', 'c', 'a'}) {
    long_scored += Text(std::string(70'000, 'm') + last) + std::string(8, '\0');
  }
  const std::string file =
      File(MixedContent(2000) + long_scored + String("long", std::string(1'500'000, 'x')) +
           Key(Type::kSet, "long members") + long_names + Collection(Type::kHash, "parts", 20'000));
  Target written;
  written.Check([&](Keyspace& keyspace) { return StoreAll(keyspace, file); });
  Target imported;
  imported.Import(file);
  REQUIRE(imported.report.keys == 2004);
  REQUIRE((RowsIn(*imported.db) == RowsIn(*written.db)));

  imported.clock.Advance(absl::Seconds(10));
  imported.Run({});
  REQUIRE(imported.backend->expired_keys() == 667);
}

absl::Status CheckHugeValues(Keyspace& keyspace, uint64_t size) {
  uint64_t right = 0;
  ASSIGN_OR_RETURN(const backend::Object* object, keyspace.Find(0, "hash"));
  RETURN_IF_ERROR(types::Hash(keyspace, 0, "hash", object).VisitAll([&](auto name, auto value) {
    right += name == fmt::format("element {}", value);
    return true;
  }));
  ASSIGN_OR_RETURN(object, keyspace.Find(0, "list"));
  CHECK(object->expiry_ms == kNowMs + 5);
  ASSIGN_OR_RETURN(const types::List list, types::List::Open(keyspace, 0, "list", object));
  RETURN_IF_ERROR(list.Visit({}, [&](uint64_t index, std::string_view element) {
    right += element == Element(index);
    return true;
  }));
  CHECK(right == 2 * size);
  ASSIGN_OR_RETURN(object, keyspace.Find(0, "sorted"));
  const types::SortedSet sorted(keyspace, 0, "sorted", object);
  for (uint64_t rank = 0; rank < size; rank += 4999) {
    ASSIGN_OR_RETURN(const auto selected, sorted.Select({.offset = rank, .count = 1}));
    CHECK(selected.at(0).member == Element(rank));
  }
  ASSIGN_OR_RETURN(object, keyspace.Find(0, "string"));
  std::string buffer;
  ASSIGN_OR_RETURN(const std::string_view text,
                   types::String(keyspace, 0, "string", object).Read({}, &buffer));
  CHECK((text == Collection(Type::kHash, "", 4 * size)));
  return absl::OkStatus();
}

TEST_CASE("values that exceed their memory pass through a scratch database", "[import]") {
  constexpr uint64_t kSize = 60'000;
  Target target;
  target.options.is_for_cluster = GENERATE(false, true);
  target.options.value_bytes_max = 300 << 10;
  int databases = 0;
  target.faults.SetHook([&](const vfs::Operation& operation) {
    if (operation.kind == vfs::OperationKind::kRemove && operation.path == "/scratch/value") {
      ++databases;
    }
    return vfs::FaultAction::Pass();
  });
  target.Import(File(Collection(Type::kHash, "hash", kSize) + Expiry(kNowMs + 5) +
                     Collection(Type::kList, "list", kSize) +
                     Collection(Type::kSortedSet, "sorted", kSize) +
                     String("string", Collection(Type::kHash, "", 4 * kSize))));
  target.faults.ClearFaults();
  REQUIRE(databases == 3);
  target.Check([&](Keyspace& keyspace) { return CheckHugeValues(keyspace, kSize); });
}

TEST_CASE("a key or a member that comes twice is damage", "[import]") {
  Target target;
  target.options.value_bytes_max = 300 << 10;
  std::string members = Collection(Type::kSet, "a\nb", 40'000);
  members.replace(members.find("element 39999"), 13, "element 10000");
  std::string scored = Collection(Type::kSortedSet, "sorted", 40'000);
  scored.replace(scored.size() - 22, 22, scored.substr(scored.find("element 15838") - 1, 22));
  const std::string expiring = Expiry(kNowMs + 1) + String("a\nb", "1");
  const std::string contents[] = {
      String("a\nb", "1") + Select(1) + MixedContent(500) + Select(0) + String("a\nb", "2"),
      expiring + expiring, Collection(Type::kSet, "a\nb", 20'000) + String("a\nb", "2"), members,
      scored};
  const int which = GENERATE(0, 1, 2, 3, 4);
  const absl::Status status = target.TryImport(File(contents[which]));
  REQUIRE(absl::IsDataLoss(status));
  REQUIRE_THAT(status.ToString(),
               Catch::Contains(which >= 3 ? "member" : "a\\nb") && Catch::Contains("comes twice"));
  REQUIRE(RowsIn(*target.db).size() == 1);
}

TEST_CASE("unsupported content is named, and fails the import unless it is skipped", "[import]") {
  Target target;
  target.options.skips_unsupported = GENERATE(false, true);
  std::string content = Library("good", "redis.register_function('f', function() return 1 end)") +
                        Library("bad", "not Lua") + String(std::string(70'000, 'k'), "") +
                        String("kept", "yes") + Select(16) + Expiry(1) + String("expired", "");
  for (int i = 0; i < 150; ++i) content += String(std::to_string(i), "");
  const absl::Status status = target.TryImport(File(content));

  const auto& kinds = target.unsupported.kinds();
  REQUIRE(kinds.size() == 3);
  REQUIRE(kinds.at("keys in databases above 15").count == 150);
  REQUIRE(kinds.at("keys in databases above 15").first_keys.size() == Unsupported::kKeysMax);
  REQUIRE(kinds.at("keys that are too long").first_keys[0].name.size() == 256);
  REQUIRE_THAT(kinds.rbegin()->first, Catch::Contains("name=bad"));
  target.Reopen();
  if (!target.options.skips_unsupported) {
    REQUIRE(absl::IsFailedPrecondition(status));
    REQUIRE(RowsIn(*target.db).size() == 1);
    return;
  }
  REQUIRE_OK(status);
  REQUIRE(target.report.keys == 1);
  REQUIRE(target.report.libraries == 1);
  REQUIRE(target.Get(0, "kept") == "yes");
  REQUIRE_THAT(*target.Get(backend::kSystemDatabase, "{functions}"), Catch::Contains("name=good"));
}

TEST_CASE("the number of unsupported kinds has a bound", "[import]") {
  Unsupported unsupported;
  for (int i = 0; i < 1000; ++i) unsupported.Add(std::to_string(i), std::nullopt);
  REQUIRE(unsupported.kinds().size() == Unsupported::kKindsMax + 1);
  REQUIRE(unsupported.count() == 1000);
}

TEST_CASE("expired keys are left out, but a cluster's records don't depend on the time",
          "[import]") {
  const std::string file =
      File(Expiry(kNowMs + 1000) + Collection(Type::kSortedSet, "first", 3000) +
           Collection(Type::kSortedSet, "second", 3000) + Expiry(kNowMs - 1) + String("gone", ""));
  Target early;
  Target late;
  Target embedded;
  early.options.is_for_cluster = late.options.is_for_cluster = true;
  late.clock.Advance(absl::Seconds(5));
  embedded.clock.Advance(absl::Seconds(5));
  for (Target* target : {&early, &late, &embedded}) target->Import(file);
  REQUIRE((RowsIn(*early.db) == RowsIn(*late.db)));
  REQUIRE(late.report.expired_keys == 2);
  REQUIRE(embedded.report.keys == 1);
  REQUIRE(embedded.StoredRecords(backend::kExpirySpace, 0) == 0);
}

TEST_CASE("for a cluster, no value is above its limit", "[import]") {
  Target target;
  target.options.is_for_cluster = true;
  target.Import(File(Key(Type::kList, "list") + Length(1) + Text(std::string(7 << 20, 'e'))));
  size_t bytes_max = 0;
  for (const auto& [key, row] : RowsIn(*target.db)) {
    bytes_max = std::max(bytes_max, row.first.size());
  }
  REQUIRE(bytes_max <= kClusterPayloadBytesMax);
}

TEST_CASE("after a failure or a power cut at any point, there is all data or none", "[import]") {
  const std::string file = File(MixedContent(300));
  Target whole;
  whole.options.sort_bytes = 64 << 10;
  const uint64_t first = whole.faults.mutation_count();
  REQUIRE_OK(whole.TryImport(file));
  const uint64_t mutations = whole.faults.mutation_count() - first;
  const Rows expected = RowsIn(*whole.db);

  const bool is_power_cut = GENERATE(false, true);
  Random random(1);
  for (uint64_t point = 1; point <= mutations + 1; point += point + 80 < mutations ? 37 : 1) {
    INFO("mutation " << point << " of " << mutations);
    Target target;
    target.options.sort_bytes = whole.options.sort_bytes;
    const uint64_t failing = target.faults.mutation_count() + point;
    target.faults.SetHook([&](const vfs::Operation& operation) {
      const bool fails =
          is_power_cut ? operation.mutation >= failing : operation.mutation == failing;
      return fails ? vfs::FaultAction::Fail(ResourceExhaustedError("full"))
                   : vfs::FaultAction::Pass();
    });
    const absl::Status status = target.TryImport(file);
    const std::unique_ptr<vfs::MemFileSystem> disk = target.memory.Clone();
    target.faults.ClearFaults();
    if (is_power_cut) disk->PowerCut(random, vfs::PowerCutMode::kRandom);

    Options options;
    options.directory = "/db";
    options.read_only = true;
    options.environment = {.files = disk.get(), .clock = &target.clock};
    const absl::StatusOr<std::unique_ptr<DB>> db = DB::Open(options);
    REQUIRE_OK(db.status());
    const Rows rows = RowsIn(**db);
    REQUIRE((rows == expected || (!status.ok() && rows.size() <= 1)));
  }
}

}  // namespace
}  // namespace nokv::backup::rdb_import_test
