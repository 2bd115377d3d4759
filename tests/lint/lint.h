// The house rules that neither the compiler nor clang-format checks, as pure functions.
//
// Each check takes values (a path from the project's root, a text, a table of rules) and returns
// complaints: lines "path:line: what is wrong; what to do instead". None means that all is well.
//
// Thread-safety: all functions are pure, except LoadSources.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::lint {

using Complaints = std::vector<std::string>;

struct SourceFile {
  std::string path;  // From the project's root, with slashes.
  std::string text;
};

// A line "a | b | c" of a table of rules: its fields without the spaces around them.
using Row = std::vector<std::string>;

// A module: the folder that holds it and the names of the modules it may include.
struct Module {
  std::string folder;
  std::vector<std::string> may_include;
};

using Layers = std::map<std::string, Module>;

// Every text file of ours under `root`, in order of path. Leaves out hidden folders except .ci,
// build trees and what .gitignore names.
std::vector<SourceFile> LoadSources(const std::string& root);

// The rows of a table, without comments (#) and empty lines.
std::vector<Row> ParseTable(std::string_view text);

// layers.txt. A line that cannot be read, or names a module that is not there, becomes a complaint.
Layers ParseLayers(std::string_view text, Complaints& complaints);

// The text with comments and the insides of string and character literals replaced by spaces. Lines
// keep their numbers.
std::string CodeOnly(std::string_view text);

bool IsCpp(std::string_view path);
bool IsHeader(std::string_view path);
bool IsTest(std::string_view path);

// The name before the first dot: the module db.files is a part of the component db.
std::string_view ComponentOf(std::string_view module);

// The paths that the file includes in quotes.
std::vector<std::string> IncludesOf(const SourceFile& file);

// Finds includes that layers.txt forbids, and included files that belong to no module.
Complaints CheckLayers(const SourceFile& file, const Layers& layers);

// Finds words that rules.txt bans from the file.
Complaints CheckWords(const SourceFile& file, const std::vector<Row>& rules);

// Finds included libraries that includes.txt bans from the file.
Complaints CheckLibraries(const SourceFile& file, const std::vector<Row>& rules);

// Finds fmt::join without <fmt/ranges.h>. Only older versions of fmt have it in <fmt/format.h>.
Complaints CheckFmtJoin(const SourceFile& file);

// A header opens with a comment, says `Thread-safety:` and has `#pragma once` next.
Complaints CheckHeader(const SourceFile& file);

// At most 500 lines, or what exceptions.txt grants; a granted length that is no longer needed is
// a complaint too.
Complaints CheckLength(const SourceFile& file, const std::vector<Row>& exceptions);

// Trailing spaces, tabs in code, a missing end of line, TODO without an issue, a path of one
// developer's machine.
Complaints CheckText(const SourceFile& file);

}  // namespace nokv::lint
