// Declares the handlers of the geo commands, for geo_family.cc, and the functions that they share.
// Positions are stored as scores of sorted sets (types/geo.h).
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/types/geo.h"

#include <optional>
#include <string_view>

namespace nokv::command {

// geo_commands.cc
absl::Status GeoAdd(Call& call);
absl::Status GeoDist(Call& call);
absl::Status GeoHash(Call& call);
absl::Status GeoPos(Call& call);

// geo_search_commands.cc
absl::Status GeoRadius(Call& call);          // Also GEORADIUS_RO.
absl::Status GeoRadiusByMember(Call& call);  // Also GEORADIUSBYMEMBER_RO.
absl::Status GeoSearch(Call& call);
absl::Status GeoSearchStore(Call& call);

// These return nullopt if they have replied with an error.
std::optional<types::GeoPoint> ReadPoint(Call& call, std::string_view longitude,
                                         std::string_view latitude);
std::optional<double> ReadMetersPerUnit(Call& call, std::string_view unit);

// Replies with a bulk string that has four decimal places.
void AnswerDistance(Call& call, double distance);

// Replies with the longitude and the latitude.
void AnswerPoint(Call& call, const types::GeoPoint& point);

}  // namespace nokv::command
