// Serves a dashboard for browsers: its files from web/, and its JSON API below /api/v1/.
//
// Thread-safety: safe, if the functions of the API are.
#pragma once

#include "engine/base/status.h"
#include "lib/net/http/http.h"

#include <nlohmann/json_fwd.hpp>

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::site {

// The decoded parameters of a request. If a name is repeated, its last value counts.
using Query = std::map<std::string, std::string, std::less<>>;

// InvalidArgument becomes the status 400, and every other error 503.
using Api = std::function<absl::StatusOr<nlohmann::ordered_json>(const Query&)>;

class Site {
 public:
  // `index` is the file of web/ that "/" shows. `apis` has names such as "cluster".
  Site(std::string index, std::map<std::string, Api> apis)
      : index_(std::move(index)), apis_(std::move(apis)) {}

  // Use this for AdminPages::site.
  daemon::HttpResponse Answer(const daemon::HttpRequest& request) const;

 private:
  daemon::HttpResponse Call(const daemon::HttpRequest& request) const;

  const std::string index_;
  const std::map<std::string, Api> apis_;
};

// Returns the parameter "minutes", which is 1 to 60, and 60 if it is missing.
absl::StatusOr<int> MinutesOf(const Query& query);

}  // namespace nokv::site
