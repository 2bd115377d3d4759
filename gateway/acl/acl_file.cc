#include "gateway/acl/acl_file.h"

#include "gateway/acl/selector.h"
#include "gateway/resp/parser.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace nokv::acl {
namespace {

// On a terminal, redis-cli numbers and quotes the lines. In an ACL file, quotes have no meaning.
std::vector<std::string> WordsOfAclLine(std::string_view line) {
  std::string unquoted(line);
  std::vector<std::string_view> words;
  if (resp::SplitInline(unquoted, &words) && words.size() == 2 && words[0].ends_with(')') &&
      !words[0].starts_with('#')) {
    line = words[1];
  }
  words = SplitAtSpaces(line);
  return {words.begin(), words.end()};
}

absl::StatusOr<users::User> UserOfAclLine(const Catalog& catalog,
                                          std::span<const std::string> words,
                                          const HashFunction& hash) {
  if (words.size() < 2 || words[0] != "user") {
    return InvalidArgumentError("it must begin with `user` and a name");
  }
  RETURN_IF_ERROR(users::CheckName(words[1]));
  return EditUser(catalog, {.name = words[1], .is_enabled = false}, words.subspan(2), hash);
}

}  // namespace

absl::StatusOr<std::vector<users::User>> ParseAclFile(const Catalog& catalog, std::string_view text,
                                                      const HashFunction& hash) {
  std::vector<users::User> all;
  std::set<std::string> names;
  for (size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::vector<std::string> words = WordsOfAclLine(line);
    if (words.empty() || words[0].starts_with('#')) continue;
    absl::StatusOr<users::User> user = UserOfAclLine(catalog, words, hash);
    if (!user.ok()) {
      return InvalidArgumentError("line {}: {}", number, StdView(user.status().message()));
    }
    if (!names.insert(user->name).second) {
      return InvalidArgumentError("line {}: the user {} has an earlier line too", number,
                                  users::Quoted(user->name));
    }
    all.push_back(*std::move(user));
  }
  return all;
}

}  // namespace nokv::acl
