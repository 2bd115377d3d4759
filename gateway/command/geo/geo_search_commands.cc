// GEOSEARCH, GEOSEARCHSTORE, and their old forms: GEORADIUS, GEORADIUSBYMEMBER.
#include "gateway/command/arguments.h"
#include "gateway/command/geo/geo_commands.h"
#include "gateway/command/objects.h"
#include "gateway/command/sorted_sets/sorted_set_commands.h"
#include "gateway/text/floats.h"
#include "gateway/types/members.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

namespace nokv::command {
namespace {

using types::SortedSet;

struct GeoQuery {
  enum class Center : uint8_t { kNone, kMember, kPlace };
  enum class Order : uint8_t { kNone, kNearestFirst, kFarthestFirst };

  Center center = Center::kNone;
  bool has_shape = false;
  types::GeoArea area;
  double meters_per_unit = 1;

  bool wants_distances = false;
  bool wants_scores = false;
  bool wants_points = false;
  Order order = Order::kNone;
  int64_t count = 0;       // 0: all.
  bool takes_any = false;  // ANY: the first members found will do, not only the nearest ones.

  std::optional<std::string_view> target = {};  // The key that gets the result.
  bool stores_distances = false;                // Stores distances as scores instead of positions.
};

// Reads the words of a search. If the center is a member, looks it up as soon as its option is
// read. So, as in Redis, the client gets the error for the first mistake.
class QueryReader {
 public:
  // `set` is empty if the key is absent.
  QueryReader(Call& call, const SortedSet& set) : call_(call), set_(set) {}

  // The following functions return nullopt if they have replied with an error.

  // Reads the words of GEORADIUS and GEORADIUSBYMEMBER.
  absl::StatusOr<std::optional<GeoQuery>> ReadRadius(bool has_member) {
    next_ = has_member ? 5 : 6;
    if (has_member) {
      RETURN_IF_ERROR(ReadMember(call_.arguments[2]));
    } else {
      ReadPlace(call_.arguments[2], call_.arguments[3]);
    }
    // As in Redis, GEORADIUSBYMEMBER doesn't check the radius if the key is absent.
    const bool needs_shape = !has_member || set_.size() > 0;
    if (!is_refused_ && needs_shape) ReadCircle(next_ - 2);
    return ReadOptions();
  }

  // Reads the words of GEOSEARCH and GEOSEARCHSTORE.
  absl::StatusOr<std::optional<GeoQuery>> ReadSearch(bool is_stored) {
    next_ = is_stored ? 3 : 2;
    is_search_ = true;
    if (is_stored) query_.target = call_.arguments[1];
    return ReadOptions();
  }

 private:
  absl::StatusOr<std::optional<GeoQuery>> ReadOptions() {
    while (!is_refused_ && next_ < call_.arguments.size()) {
      const std::string_view name = call_.arguments[next_++];
      ASSIGN_OR_RETURN(const bool is_center, ReadCenter(name));
      if (!is_center && !ReadFlag(name) && !ReadLimit(name) && !ReadShape(name) &&
          !ReadTarget(name)) {
        Refuse(kSyntaxError);
      }
    }
    if (!is_refused_) CheckQuery();
    return is_refused_ ? std::nullopt : std::optional(query_);
  }

  void Refuse(std::string_view error) {
    call_.reply.Error(error);
    is_refused_ = true;
  }

  bool HasWords(size_t count) const { return call_.arguments.size() - next_ >= count; }

  std::string_view TakeWord() { return call_.arguments[next_++]; }

  bool ReadFlag(std::string_view name) {
    if (IsWord(name, "withdist")) {
      query_.wants_distances = true;
    } else if (IsWord(name, "withhash")) {
      query_.wants_scores = true;
    } else if (IsWord(name, "withcoord")) {
      query_.wants_points = true;
    } else if (IsWord(name, "any")) {
      query_.takes_any = true;
    } else if (IsWord(name, "asc")) {
      query_.order = GeoQuery::Order::kNearestFirst;
    } else if (IsWord(name, "desc")) {
      query_.order = GeoQuery::Order::kFarthestFirst;
    } else {
      return false;
    }
    return true;
  }

  bool ReadLimit(std::string_view name) {
    if (!IsWord(name, "count") || !HasWords(1)) return false;
    const std::optional<int64_t> count = ReadInteger(call_, TakeWord());
    is_refused_ = !count;
    query_.count = count.value_or(0);
    if (count && *count <= 0) Refuse("ERR COUNT must be > 0");
    return true;
  }

  // Reads STORE or STOREDIST.
  bool ReadTarget(std::string_view name) {
    const bool stores_distances = IsWord(name, "storedist");
    if (is_search_) {
      if (!stores_distances || !query_.target) return false;
      query_.stores_distances = true;
      return true;
    }
    const bool may_store = !call_.command->name.ends_with("_ro");
    if (!may_store || (!stores_distances && !IsWord(name, "store")) || !HasWords(1)) return false;
    query_.target = TakeWord();
    query_.stores_distances = stores_distances;
    return true;
  }

  // Reads FROMMEMBER or FROMLONLAT.
  absl::StatusOr<bool> ReadCenter(std::string_view name) {
    using Center = GeoQuery::Center;
    if (!is_search_) return false;
    if (IsWord(name, "frommember") && HasWords(1) && query_.center != Center::kPlace) {
      RETURN_IF_ERROR(ReadMember(TakeWord()));
      return true;
    }
    if (IsWord(name, "fromlonlat") && HasWords(2) && query_.center != Center::kMember) {
      ReadPlace(call_.arguments[next_], call_.arguments[next_ + 1]);
      next_ += 2;
      return true;
    }
    return false;
  }

  absl::Status ReadMember(std::string_view member) {
    query_.center = GeoQuery::Center::kMember;
    if (set_.size() == 0) return absl::OkStatus();  // The key is absent, so the result is empty.
    ASSIGN_OR_RETURN(const std::vector<std::optional<double>> scores, set_.Scores({&member, 1}));
    if (scores[0]) {
      query_.area.center = types::PointOfScore(*scores[0]);
    } else {
      Refuse("ERR could not decode requested zset member");
    }
    return absl::OkStatus();
  }

  void ReadPlace(std::string_view longitude, std::string_view latitude) {
    query_.center = GeoQuery::Center::kPlace;
    const std::optional<types::GeoPoint> point = ReadPoint(call_, longitude, latitude);
    is_refused_ = !point;
    if (point) query_.area.center = *point;
  }

  // Reads BYRADIUS or BYBOX.
  bool ReadShape(std::string_view name) {
    const bool has_circle = query_.has_shape && !query_.area.is_box;
    const bool has_box = query_.has_shape && query_.area.is_box;
    if (!is_search_) return false;
    if (IsWord(name, "byradius") && HasWords(2) && !has_box) {
      ReadCircle(next_);
      next_ += 2;
      return true;
    }
    if (IsWord(name, "bybox") && HasWords(3) && !has_circle) {
      ReadBox(next_);
      next_ += 3;
      return true;
    }
    return false;
  }

  void ReadCircle(size_t at) {
    const std::optional<double> radius = ParseDouble(call_.arguments[at]);
    if (!radius) return Refuse("ERR need numeric radius");
    if (*radius < 0) return Refuse("ERR radius cannot be negative");
    SetShape({.width_meters = 2 * *radius, .height_meters = 2 * *radius}, at + 1);
  }

  void ReadBox(size_t at) {
    const std::optional<double> width = ParseDouble(call_.arguments[at]);
    if (!width) return Refuse("ERR need numeric width");
    const std::optional<double> height = ParseDouble(call_.arguments[at + 1]);
    if (!height) return Refuse("ERR need numeric height");
    if (*width < 0 || *height < 0) return Refuse("ERR height or width cannot be negative");
    SetShape({.is_box = true, .width_meters = *width, .height_meters = *height}, at + 2);
  }

  // Sets the shape of the area. Its lengths are in the unit that the word at `unit_at` names.
  void SetShape(types::GeoArea shape, size_t unit_at) {
    const std::optional<double> unit = ReadMetersPerUnit(call_, call_.arguments[unit_at]);
    is_refused_ = !unit;
    if (!unit) return;
    shape.center = query_.area.center;
    shape.width_meters *= *unit;
    shape.height_meters *= *unit;
    query_.area = shape;
    query_.meters_per_unit = *unit;
    query_.has_shape = true;
  }

  // Checks that the options fit together.
  void CheckQuery() {
    const bool wants_more = query_.wants_distances || query_.wants_scores || query_.wants_points;
    if (query_.target && wants_more) {
      return Refuse(
          fmt::format("ERR {} is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                      is_search_ ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS"));
    }
    if (is_search_ && query_.center == GeoQuery::Center::kNone) {
      return Refuse(
          fmt::format("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {}",
                      call_.arguments[0]));
    }
    if (is_search_ && !query_.has_shape) {
      return Refuse(fmt::format("ERR exactly one of BYRADIUS and BYBOX can be specified for {}",
                                call_.arguments[0]));
    }
    if (query_.takes_any && query_.count == 0) {
      Refuse("ERR the ANY argument requires COUNT argument");
    }
  }

  Call& call_;
  const SortedSet& set_;
  GeoQuery query_;
  size_t next_ = 0;  // The index of the next word.
  bool is_search_ = false;
  bool is_refused_ = false;  // An error reply was written.
};

struct FoundPlace {
  std::string_view member;
  double score = 0;
  types::GeoPoint point = {};
  double distance = 0;  // From the center, in the unit of the query.
};

absl::StatusOr<std::vector<FoundPlace>> FindPlaces(Call& call, const SortedSet& set,
                                                   const GeoQuery& query) {
  std::vector<types::PlaceRange> ranges;
  for (const types::GeoRange& range : types::RangesOf(query.area)) {
    ranges.push_back({.start = {.score = types::NumberOfScore(range.start)},
                      .end = {.score = types::NumberOfScore(range.end)}});
  }
  const auto found_max = query.takes_any ? static_cast<size_t>(query.count) : SIZE_MAX;
  std::vector<FoundPlace> found;
  size_t bytes = 0;
  const auto take = [&](const types::Scored& element) {
    const types::GeoPoint point = types::PointOfScore(element.score);
    const std::optional<double> meters = query.area.DistanceInside(point);
    if (!meters) return true;
    found.push_back({.member = call.keyspace.Keep(element.member),
                     .score = element.score,
                     .point = point,
                     .distance = *meters / query.meters_per_unit});
    bytes += sizeof(FoundPlace) + element.member.size();
    return found.size() < found_max && bytes <= types::KeptBytesMax(call.keyspace);
  };
  RETURN_IF_ERROR(set.VisitRanges(ranges, take));
  RETURN_IF_ERROR(types::CheckKeptBytes(call.keyspace, bytes));
  return found;
}

// Sorts the places if the query needs an order, and drops those beyond COUNT. Returns true if a
// dropped place is as far away as a kept one, within the rounding of another machine.
bool Arrange(const GeoQuery& query, std::vector<FoundPlace>* places) {
  using Order = GeoQuery::Order;
  const bool needs_nearest = query.count > 0 && !query.takes_any;
  if (query.order == Order::kFarthestFirst) {
    std::stable_sort(places->begin(), places->end(), [](const FoundPlace& a, const FoundPlace& b) {
      return a.distance > b.distance;
    });
  } else if (query.order == Order::kNearestFirst || needs_nearest) {
    std::stable_sort(places->begin(), places->end(), [](const FoundPlace& a, const FoundPlace& b) {
      return a.distance < b.distance;
    });
  }
  const auto count = static_cast<size_t>(query.count);
  if (count == 0 || places->size() <= count) return false;
  constexpr double kRoundingMeters = 1e-7;
  const double gap = std::abs((*places)[count].distance - (*places)[count - 1].distance);
  places->resize(count);
  return gap * query.meters_per_unit < kRoundingMeters;
}

absl::Status AnswerPlaces(Call& call, const GeoQuery& query,
                          const std::vector<FoundPlace>& places) {
  const size_t parts = 1u + (query.wants_distances ? 1 : 0) + (query.wants_scores ? 1 : 0) +
                       (query.wants_points ? 1 : 0);
  const ReplyLimit limit(call);
  call.reply.Array(places.size());
  for (const FoundPlace& place : places) {
    if (parts > 1) call.reply.Array(parts);
    call.reply.Bulk(place.member);
    if (query.wants_distances) AnswerDistance(call, place.distance);
    if (query.wants_scores) call.reply.Integer(static_cast<int64_t>(place.score));
    if (query.wants_points) AnswerPoint(call, place.point);
    if (limit.is_exceeded()) break;
  }
  return limit.status();
}

// `read` reads the query from a QueryReader.
template <typename Read>
absl::Status RunGeoQuery(Call& call, std::string_view key, Read read) {
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set, FindSortedSet(call, key));
  if (!set) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<GeoQuery> query, read(QueryReader(call, *set)));
  if (!query) return absl::OkStatus();
  if (query->target && !CheckKeyFits(call, *query->target)) return absl::OkStatus();
  std::vector<FoundPlace> places;
  if (set->size() > 0) {
    ASSIGN_OR_RETURN(places, FindPlaces(call, *set, *query));
  }
  call.has_broken_tie = Arrange(*query, &places);
  if (!query->target) return AnswerPlaces(call, *query, places);
  std::vector<types::Scored> elements;
  elements.reserve(places.size());
  for (const FoundPlace& place : places) {
    elements.push_back(
        {.member = place.member, .score = query->stores_distances ? place.distance : place.score});
  }
  return StoreElements(call, *query->target, elements);
}

}  // namespace

absl::Status GeoRadius(Call& call) {
  return RunGeoQuery(call, call.arguments[1],
                     [](QueryReader reader) { return reader.ReadRadius(false); });
}

absl::Status GeoRadiusByMember(Call& call) {
  return RunGeoQuery(call, call.arguments[1],
                     [](QueryReader reader) { return reader.ReadRadius(true); });
}

absl::Status GeoSearch(Call& call) {
  return RunGeoQuery(call, call.arguments[1],
                     [](QueryReader reader) { return reader.ReadSearch(false); });
}

absl::Status GeoSearchStore(Call& call) {
  return RunGeoQuery(call, call.arguments[2],
                     [](QueryReader reader) { return reader.ReadSearch(true); });
}

}  // namespace nokv::command
