#include "cmd/nokv/region_routes.h"

#include <functional>
#include <optional>
#include <utility>

namespace nokv::cli {
namespace {

using pd::v1::Route;

// Visits the regions from that of `start_key` on, until `visit` returns false. Regions may split
// and merge between two pages, so a region may overlap the one before it.
absl::Status VisitRoutes(PdCaller& pd, const std::string& start_key,
                         const std::function<bool(const Route& route)>& visit) {
  pd::v1::ScanRegionsRequest request;
  request.set_start_key(start_key);
  for (;;) {
    ASSIGN_OR_RETURN(const pd::v1::ScanRegionsResponse page,
                     pd.Call(&pd::PdClient::ScanRegions, request));
    for (const Route& route : page.routes()) {
      if (!visit(route) || route.region().end_key().empty()) return absl::OkStatus();
      request.set_start_key(route.region().end_key());
    }
    if (page.routes().empty()) return absl::OkStatus();
  }
}

}  // namespace

absl::StatusOr<std::vector<Route>> ListRoutes(PdCaller& pd, const std::string& start_key,
                                              size_t limit) {
  std::vector<Route> routes;
  const absl::Status status = VisitRoutes(pd, start_key, [&](const Route& route) {
    // After a merge the new region replaces those whose keys it has.
    while (!routes.empty() && routes.back().region().start_key() >= route.region().start_key()) {
      routes.pop_back();
    }
    routes.push_back(route);
    return routes.size() != limit;
  });
  if (!status.ok()) return status;
  return routes;
}

absl::StatusOr<Route> FindRoute(PdCaller& pd, uint64_t region, std::string& start_key) {
  pd::v1::GetRegionByKeyRequest request;
  request.set_key(start_key);
  ASSIGN_OR_RETURN(const pd::v1::GetRegionByKeyResponse at_key,
                   pd.Call(&pd::PdClient::GetRegionByKey, request));
  if (at_key.route().region().id() == region) return at_key.route();
  std::optional<Route> found;
  const absl::Status status = VisitRoutes(pd, "", [&](const Route& route) {
    if (route.region().id() == region) found = route;
    return !found.has_value();
  });
  if (!status.ok()) return status;
  if (!found.has_value()) return NotFoundError("region {} does not exist", region);
  start_key = found->region().start_key();
  return *std::move(found);
}

}  // namespace nokv::cli
