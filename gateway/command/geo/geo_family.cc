// The geo commands in the command table.
#include "gateway/command/families.h"
#include "gateway/command/geo/geo_commands.h"

#include <array>

namespace nokv::command {
namespace {

constexpr uint32_t kMayStore = kGrow | kMovableKeys;

constexpr std::array kGeoCommands = {
    Command{"geoadd", -5, kGrow, 1, 1, 1, GeoAdd, Group::kGeo, "3.2.0",
            "Adds members with their longitudes and latitudes to a sorted set"},
    Command{"geodist", -4, kReadOnly, 1, 1, 1, GeoDist, Group::kGeo, "3.2.0",
            "Returns the distance between two members"},
    Command{"geohash", -2, kReadOnly, 1, 1, 1, GeoHash, Group::kGeo, "3.2.0",
            "Returns the places of members as geohashes"},
    Command{"geopos", -2, kReadOnly, 1, 1, 1, GeoPos, Group::kGeo, "3.2.0",
            "Returns the longitudes and latitudes of members"},
    Command{"georadius", -6, kMayStore, 1, 1, 1, GeoRadius, Group::kGeo, "3.2.0",
            "Returns or stores the members near a place: an old form of GEOSEARCH"},
    Command{"georadius_ro", -6, kReadOnly, 1, 1, 1, GeoRadius, Group::kGeo, "3.2.10",
            "Returns the members near a place: an old form of GEOSEARCH"},
    Command{"georadiusbymember", -5, kMayStore, 1, 1, 1, GeoRadiusByMember, Group::kGeo, "3.2.0",
            "Returns or stores the members near another one: an old form of GEOSEARCH"},
    Command{"georadiusbymember_ro", -5, kReadOnly, 1, 1, 1, GeoRadiusByMember, Group::kGeo,
            "3.2.10", "Returns the members near another one: an old form of GEOSEARCH"},
    Command{"geosearch", -7, kReadOnly, 1, 1, 1, GeoSearch, Group::kGeo, "6.2.0",
            "Returns the members in a circle or a box"},
    Command{"geosearchstore", -8, kGrow, 1, 2, 1, GeoSearchStore, Group::kGeo, "6.2.0",
            "Stores the members in a circle or a box"},
};

}  // namespace

std::span<const Command> GeoCommands() { return kGeoCommands; }

}  // namespace nokv::command
