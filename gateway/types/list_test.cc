// Tests lists with tiny limits over a FakeKeyspace, and lists over the real engine.
#include "gateway/types/list.h"

#include "gateway/command/fake_keyspace.h"
#include "gateway/server/test_embedded.h"
#include "gateway/types/test_over_engine.h"
#include "gateway/types/testing/test_random_list.h"

namespace nokv::types::list_test {
namespace {

constexpr ListLimits kTiny = {.packed_bytes_max = 40, .record_bytes_max = 24, .nodes_max = 8};

// A list and its model.
struct Pair {
  List Open() {
    absl::StatusOr<const backend::Object*> object = keyspace.Find(0, "k");
    absl::StatusOr<List> list = List::Open(keyspace, 0, "k", *object, limits);
    REQUIRE(list.ok());
    return *std::move(list);
  }

  std::vector<std::string> Read(List::Range range) {
    std::vector<std::string> elements;
    uint64_t index = range.is_reverse ? std::min<uint64_t>(range.end, model.size()) : range.first;
    const auto add = [&](uint64_t place, std::string_view element) {
      CHECK(place == (range.is_reverse ? --index : index++));
      elements.emplace_back(element);
      return true;
    };
    REQUIRE(Open().Visit(range, add).ok());
    return elements;
  }

  void Compare() {
    REQUIRE(Open().size() == model.size());
    REQUIRE(Read({}) == model);
    std::vector<std::string> reversed(model.rbegin(), model.rend());
    REQUIRE(Read({.is_reverse = true, .may_end_early = true}) == reversed);
    REQUIRE_FALSE(keyspace.HasLostRecords());
  }

  void Push(ListEnd end, const std::vector<std::string>& elements) {
    const std::vector<std::string_view> views(elements.begin(), elements.end());
    REQUIRE(Open().Push(end, views).ok());
    for (const std::string& element : elements) {
      model.insert(end == ListEnd::kBack ? model.end() : model.begin(), element);
    }
  }

  size_t HeaderBytes() { return (*keyspace.Find(0, "k"))->payload.size(); }

  ListLimits limits = kTiny;
  ManualClock clock;
  command::FakeKeyspace keyspace{clock};
  std::vector<std::string> model;
};

TEST_CASE("a list with tiny records agrees with a model", "[types]") {
  const uint64_t seed = GENERATE(range(1, 9));
  CAPTURE(seed);
  Random random(seed);
  Pair pair;
  std::vector<std::string>& model = pair.model;
  const auto value = [&] { return std::string(random.Uniform(16), 'a' + random.Uniform(26)); };
  for (int step = 0; step < 1500; ++step) {
    CAPTURE(step);
    const size_t index = random.Uniform(model.size() + 1);
    const auto place = model.begin() + static_cast<ptrdiff_t>(index);
    const std::string element = value();
    switch (random.Uniform(8)) {
      case 0:
        REQUIRE(pair.Open().Insert(index, element).ok());
        model.insert(place, element);
        break;
      case 1:
        if (index == model.size()) break;
        REQUIRE(pair.Open().Set(index, element).ok());
        *place = element;
        break;
      case 2: {
        std::vector<uint64_t> indexes;
        std::vector<std::string> kept;
        const uint64_t rate = 2 + random.Uniform(40);
        for (size_t i = 0; i < model.size(); ++i) {
          random.OneIn(rate) ? indexes.push_back(i) : kept.push_back(model[i]);
        }
        REQUIRE(pair.Open().Remove(indexes).ok());
        model = kept;
        break;
      }
      case 3: {
        const size_t first = std::min(model.size(), random.Uniform(4));
        const size_t end = random.OneIn(200) ? first + 1 : model.size() - random.Uniform(3);
        if (first >= end || end > model.size()) break;
        REQUIRE(pair.Open().Trim(first, end).ok());
        model = {model.begin() + static_cast<ptrdiff_t>(first),
                 model.begin() + static_cast<ptrdiff_t>(end)};
        break;
      }
      default:
        pair.Push(random.OneIn(2) ? ListEnd::kBack : ListEnd::kFront, {element, value()});
    }
    const size_t first = random.Uniform(model.size() + 1);
    const size_t end = std::min(model.size(), first + random.Uniform(9));
    REQUIRE(pair.Read({.first = first, .end = end, .is_reverse = random.OneIn(2)}).size() ==
            end - first);
    if (step % 10 == 0) pair.Compare();
  }
  pair.Compare();
}

TEST_CASE("a queue that is used for ever stays small", "[types]") {
  Pair pair;
  const bool is_reverse = GENERATE(false, true);
  pair.Push(ListEnd::kBack, std::vector<std::string>(100, "element"));
  for (int i = 0; i < 20'000; ++i) {
    pair.Push(is_reverse ? ListEnd::kFront : ListEnd::kBack, {std::to_string(i)});
    List list = pair.Open();
    REQUIRE((is_reverse ? list.Trim(0, 100) : list.Trim(1, 101)).ok());
    pair.model.erase(is_reverse ? pair.model.end() - 1 : pair.model.begin());
  }
  pair.Compare();
  CHECK(pair.HeaderBytes() < 100);
  size_t records = 0;
  const backend::RecordRange all{.collection = (*pair.keyspace.Find(0, "k"))->collection};
  const auto count = [&](size_t, const backend::Record&) { return ++records > 0; };
  REQUIRE(pair.keyspace.VisitRecords({&all, 1}, count).ok());
  CHECK(records < 100);
}

TEST_CASE("a damaged list is an error", "[types]") {
  Pair pair;
  pair.Push(ListEnd::kBack, std::vector<std::string>(100, "element"));
  backend::Object object = **pair.keyspace.Find(0, "k");
  const auto ignore = [](uint64_t, std::string_view) { return true; };
  SECTION("a record is missing") {
    pair.keyspace.RemoveRecord(object.collection, KeyOf({.id = 0}));
    CHECK(absl::IsDataLoss(pair.Open().Visit({}, ignore)));
    CHECK(absl::IsDataLoss(pair.Open().Visit({.end = 1}, ignore)));
    CHECK(absl::IsDataLoss(pair.Open().Set(0, "x")));
  }
  SECTION("a page is missing") {
    for (int64_t id = 0; id < 50; ++id) {
      pair.keyspace.RemoveRecord(object.collection, KeyOf({.level = 1, .id = id}));
    }
    CHECK(absl::IsDataLoss(pair.Open().Visit({}, ignore)));
  }
  SECTION("the header is cut") {
    object.payload.remove_suffix(1);
    CHECK(absl::IsDataLoss(List::Open(pair.keyspace, 0, "k", &object).status()));
  }
}

TEST_CASE("lists agree with a model after random commands", "[types]") {
  const uint64_t seed = GENERATE(1, 2, 3);
  CAPTURE(seed);
  CompareOverEngine<RandomLists>(seed);
}

}  // namespace
}  // namespace nokv::types::list_test
