// GEOADD, GEODIST, GEOHASH, GEOPOS.
#include "gateway/command/geo/geo_commands.h"

#include "gateway/command/arguments.h"
#include "gateway/command/sorted_sets/sorted_set_commands.h"
#include "gateway/text/floats.h"

#include <cmath>
#include <string>
#include <vector>

namespace nokv::command {
namespace {

using types::SortedSet;

// Returns the positions of the members that the call names from argument 2 on. Returns nullopt if
// it has replied with an error.
using Points = std::vector<std::optional<types::GeoPoint>>;

absl::StatusOr<std::optional<Points>> FindPoints(Call& call, size_t members) {
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return std::optional<Points>();
  ASSIGN_OR_RETURN(const std::vector<std::optional<double>> scores,
                   set->Scores(call.arguments.subspan(2, members)));
  Points points;
  for (const std::optional<double>& score : scores) {
    points.push_back(score ? std::optional(types::PointOfScore(*score)) : std::nullopt);
  }
  return std::optional(std::move(points));
}

}  // namespace

std::optional<types::GeoPoint> ReadPoint(Call& call, std::string_view longitude,
                                         std::string_view latitude) {
  const std::optional<double> x = ParseDouble(longitude);
  const std::optional<double> y = x ? ParseDouble(latitude) : std::nullopt;
  if (!y) {
    call.reply.Error(kNotAFloat);
    return std::nullopt;
  }
  if (std::abs(*x) <= types::kLongitudeMax && std::abs(*y) <= types::kLatitudeMax) {
    return types::GeoPoint{.longitude = *x, .latitude = *y};
  }
  call.reply.Error(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *x, *y));
  return std::nullopt;
}

std::optional<double> ReadMetersPerUnit(Call& call, std::string_view unit) {
  if (IsWord(unit, "m")) return 1;
  if (IsWord(unit, "km")) return 1000;
  if (IsWord(unit, "ft")) return 0.3048;
  if (IsWord(unit, "mi")) return 1609.34;
  call.reply.Error("ERR unsupported unit provided. please use M, KM, FT, MI");
  return std::nullopt;
}

void AnswerDistance(Call& call, double distance) {
  call.reply.Bulk(fmt::format("{:.4f}", distance));
}

void AnswerPoint(Call& call, const types::GeoPoint& point) {
  call.reply.Array(2);
  call.reply.Double(FloatToText(point.longitude));
  call.reply.Double(FloatToText(point.latitude));
}

// Converts the positions to scores and runs ZADD.
absl::Status GeoAdd(Call& call) {
  const auto& arguments = call.arguments;
  bool only_if_absent = false;
  bool only_if_present = false;
  size_t first = 2;
  for (; first < arguments.size(); ++first) {
    const bool is_nx = IsWord(arguments[first], "nx");
    const bool is_xx = IsWord(arguments[first], "xx");
    if (!is_nx && !is_xx && !IsWord(arguments[first], "ch")) break;
    only_if_absent |= is_nx;
    only_if_present |= is_xx;
  }
  const size_t places = (arguments.size() - first) / 3;
  if ((arguments.size() - first) % 3 != 0 || (only_if_absent && only_if_present)) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  std::vector<std::string> scores;
  scores.reserve(places);  // The views in `words` must stay valid.
  std::vector<std::string_view> words(arguments.begin(),
                                      arguments.begin() + static_cast<ptrdiff_t>(first));
  for (size_t i = first; i < arguments.size(); i += 3) {
    const std::optional<types::GeoPoint> point = ReadPoint(call, arguments[i], arguments[i + 1]);
    if (!point) return absl::OkStatus();
    words.push_back(scores.emplace_back(std::to_string(types::ScoreOfPoint(*point))));
    words.push_back(arguments[i + 2]);
  }
  Call add = call;
  add.arguments = words;
  return ZAdd(add);
}

absl::Status GeoDist(Call& call) {
  const auto& arguments = call.arguments;
  if (arguments.size() > 5) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  const std::optional<double> unit =
      arguments.size() == 5 ? ReadMetersPerUnit(call, arguments[4]) : 1;
  if (!unit) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<Points> points, FindPoints(call, 2));
  if (!points) return absl::OkStatus();
  const std::optional<types::GeoPoint>& from = (*points)[0];
  const std::optional<types::GeoPoint>& to = (*points)[1];
  if (from && to) {
    AnswerDistance(call, types::MetersBetween(*from, *to) / *unit);
  } else {
    call.reply.Null();
  }
  return absl::OkStatus();
}

absl::Status GeoHash(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<Points> points, FindPoints(call, call.arguments.size() - 2));
  if (!points) return absl::OkStatus();
  call.reply.Array(points->size());
  for (const std::optional<types::GeoPoint>& point : *points) {
    point ? call.reply.Bulk(types::GeoHashText(*point)) : call.reply.Null();
  }
  return absl::OkStatus();
}

absl::Status GeoPos(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<Points> points, FindPoints(call, call.arguments.size() - 2));
  if (!points) return absl::OkStatus();
  call.reply.Array(points->size());
  for (const std::optional<types::GeoPoint>& point : *points) {
    point ? AnswerPoint(call, *point) : call.reply.NullArray();
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
