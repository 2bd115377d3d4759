#include "gateway/acl/rules.h"

#include "gateway/text/words.h"
#include "lib/auth/users/user.h"

#include <set>

namespace nokv::acl {

std::string EncodeRules(const Rules& rules) {
  std::string text(rules.payload_flag);
  const std::string first = rules.selectors[0].Encode();
  if (first != "resetchannels -@all") AppendWord(first, text);
  for (size_t i = 1; i < rules.selectors.size(); ++i) {
    AppendWord(fmt::format("( {} )", rules.selectors[i].Encode()), text);
  }
  return text;
}

absl::StatusOr<Rules> DecodeRules(const Catalog& catalog, std::string_view text) {
  Rules rules(catalog);
  bool is_open = false;
  std::set<size_t> given;  // These selectors are certainly not derived.
  for (const std::string_view word : command::SplitWords(text)) {
    const size_t index = is_open ? rules.selectors.size() - 1 : 0;
    if (word == "allcommands" || word == "nocommands") given.insert(index);
    if (word == (is_open ? ")" : "(")) {
      is_open = !is_open;
      if (is_open) rules.selectors.emplace_back(catalog);
    } else if (word == kSanitizes || word == kSkipsSanitizing) {
      rules.payload_flag = word == kSanitizes ? kSanitizes : kSkipsSanitizing;
    } else if (!rules.selectors[index].Apply(word).ok()) {
      return DataLossError("this program doesn't know the rule {}", users::Quoted(word));
    }
  }
  if (is_open) return DataLossError("a selector has no end");
  for (size_t i = 0; i < rules.selectors.size(); ++i) {
    if (!given.contains(i)) rules.selectors[i].WithholdNewerCommands();
  }
  return rules;
}

}  // namespace nokv::acl
