#include "ops/topology/topology.h"

#include "ops/topology/checks.h"
#include "ops/topology/document.h"
#include "ops/topology/draft.h"
#include "ops/topology/problem_list.h"
#include "ops/topology/saved_text.h"

#include <memory>
#include <utility>

namespace nokv::config {
namespace {

Problems TooLarge(uint64_t size_bytes) {
  const std::string message =
      fmt::format("the file has {} bytes; expected at most {}", size_bytes, kFileBytesMax);
  return {.listed = {{.pointer = "", .line = 1, .column = 1, .message = message}}, .count = 1};
}

// Returns the text of a file, or a problem if the file is too large.
absl::StatusOr<std::variant<std::string, Problems>> ReadText(const vfs::FileSystem& files,
                                                             const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::ReadableFile> file, files.OpenRead(path));
  if (file->size_bytes() > kFileBytesMax) return TooLarge(file->size_bytes());
  std::string text(file->size_bytes(), '\0');
  RETURN_IF_ERROR(file->Read(0, text.size(), text.data()));
  // The parser says where a text that can't be decoded is wrong.
  return DecodeSavedText(text).value_or(text);
}

}  // namespace

std::string Topology::PdAddresses(Scope scope) const {
  std::string list;
  for (const Pd& member : pd_members) list += (list.empty() ? "" : ",") + member.At(scope).addr;
  return list;
}

std::optional<tls::Settings> TlsSettingsOf(const Topology& topology) {
  if (!topology.tls) return std::nullopt;
  return tls::Settings{.ca_file = topology.tls->ca_file,
                       .cert_file = topology.tls->cert_file,
                       .key_file = topology.tls->key_file,
                       .mode = topology.tls->mode,
                       .node_names = topology.tls->node_names};
}

std::string_view TlsModeName(tls::Mode mode) {
  if (mode == tls::Mode::kAccept) return "accept";
  return mode == tls::Mode::kPrefer ? "prefer" : "require";
}

std::optional<tls::Mode> TlsModeOf(std::string_view name) {
  for (const tls::Mode mode : {tls::Mode::kAccept, tls::Mode::kPrefer, tls::Mode::kRequire}) {
    if (name == TlsModeName(mode)) return mode;
  }
  return std::nullopt;
}

std::variant<Topology, Problems> Validate(std::string_view text) {
  if (text.size() > kFileBytesMax) return TooLarge(text.size());
  ProblemList problems;
  const Document document(text, problems);
  Draft draft;
  if (const Value* root = document.root()) {
    draft = ReadDraft(*root, problems);
    CheckStores(*root, draft.topology, problems);
    CheckRegions(*root, draft.topology, problems);
    if (draft.has_all_bounds) CheckCoverage(*root, draft.topology, problems);
  }
  if (problems.empty()) return std::move(draft.topology);
  return problems.Locate(text);
}

absl::StatusOr<Topology> LoadFile(const vfs::FileSystem& files, const std::string& path,
                                  Problems* problems) {
  ASSIGN_OR_RETURN(auto text, ReadText(files, path));
  std::variant<Topology, Problems> outcome =
      std::holds_alternative<Problems>(text)
          ? std::variant<Topology, Problems>(std::get<Problems>(std::move(text)))
          : Validate(std::get<std::string>(text));
  if (auto* topology = std::get_if<Topology>(&outcome)) return std::move(*topology);
  const Problems& found = std::get<Problems>(outcome);
  if (problems != nullptr) *problems = found;
  return InvalidArgumentError("{}", ToText(found, path));
}

}  // namespace nokv::config
