#include "tests/lint/tree_shape.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <sstream>
#include <string>

namespace nokv::lint {
namespace {

constexpr size_t kFolderFilesMax = 60;

// From the bottom up.
constexpr std::array<std::string_view, 12> kTopFolders = {
    "engine",  "proto", "lib", "pd",       "percolator", "raftstore",
    "gateway", "ops",   "cmd", "examples", "benchmark",  "tests"};

auto FindTopFolder(std::string_view path) {
  return std::find(kTopFolders.begin(), kTopFolders.end(), path.substr(0, path.find('/')));
}

// Searches depth first. `chain` has the files that led to `path`. Removes each visited file from
// `unvisited`.
void FindCycles(const std::string& path, std::map<std::string, const SourceFile*>& unvisited,
                std::vector<std::string>& chain, Complaints& complaints) {
  if (const auto first = std::find(chain.begin(), chain.end(), path); first != chain.end()) {
    complaints.push_back(fmt::format("{} includes {}; use a forward declaration",
                                     fmt::join(first, chain.end(), " includes "), path));
    return;
  }
  const auto file = unvisited.extract(path);
  if (file.empty()) return;
  chain.push_back(path);
  for (const std::string& next : IncludesOf(*file.mapped())) {
    FindCycles(next, unvisited, chain, complaints);
  }
  chain.pop_back();
}

}  // namespace

Complaints CheckFolderSizes(const std::vector<SourceFile>& files) {
  std::map<std::string, size_t> counts;
  for (const SourceFile& file : files) {
    if (!IsCpp(file.path) || file.path.ends_with("_test.cc")) continue;
    ++counts[file.path.substr(0, file.path.rfind('/') + 1)];
  }
  Complaints complaints;
  for (const auto& [folder, count] : counts) {
    if (count <= kFolderFilesMax) continue;
    complaints.push_back(fmt::format("{}: {} source files; divide the folder ({} at most)", folder,
                                     count, kFolderFilesMax));
  }
  return complaints;
}

Complaints CheckIncludeCycles(const std::vector<SourceFile>& files) {
  std::map<std::string, const SourceFile*> unvisited;
  for (const SourceFile& file : files) unvisited[file.path] = &file;
  Complaints complaints;
  std::vector<std::string> chain;
  for (const SourceFile& file : files) {
    if (IsHeader(file.path)) FindCycles(file.path, unvisited, chain, complaints);
  }
  return complaints;
}

Complaints CheckTopFolders(const Layers& layers) {
  Complaints complaints;
  for (const auto& [name, module] : layers) {
    if (FindTopFolder(module.folder) == kTopFolders.end()) {
      complaints.push_back(fmt::format("{} is in a new top folder; move it into one of {}", name,
                                       fmt::join(kTopFolders, ", ")));
    }
    for (const std::string& other : module.may_include) {
      const std::string& folder = layers.at(other).folder;
      if (FindTopFolder(folder) <= FindTopFolder(module.folder)) continue;
      complaints.push_back(
          fmt::format("{} may not include {}; move the shared part down", module.folder, folder));
    }
  }
  return complaints;
}

Complaints CheckClassNames(const std::vector<SourceFile>& files) {
  Complaints complaints;
  std::map<std::string, std::string> headers;
  for (const SourceFile& file : files) {
    if (!file.path.ends_with(".h") || file.path.starts_with("benchmark/")) continue;
    std::istringstream lines(file.text);
    std::string space;
    for (std::string line; std::getline(lines, line);) {
      if (line.find(" {") == std::string::npos) continue;
      const size_t begin = line.find(' ') + 1;
      const std::string name = line.substr(begin, line.find(' ', begin) - begin);
      if (line.starts_with("namespace ")) space = name;
      if (!line.starts_with("class ") && !line.starts_with("struct ")) continue;
      const auto& [full_name, first] = *headers.emplace(space + "::" + name, file.path).first;
      if (first == file.path) continue;
      complaints.push_back(fmt::format("{} and {} both define {}", first, file.path, full_name));
    }
  }
  return complaints;
}

}  // namespace nokv::lint
