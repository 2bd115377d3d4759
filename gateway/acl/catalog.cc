#include "gateway/acl/catalog.h"

#include "engine/base/check.h"
#include "gateway/text/words.h"

#include <string>

namespace nokv::acl {

std::optional<size_t> FindCategory(std::string_view name) {
  for (size_t i = 0; i < kCategories.size(); ++i) {
    if (command::IsWord(name, kCategories[i])) return i;
  }
  return std::nullopt;
}

bool IsForeignName(std::string_view name) {
  constexpr std::string_view kNames =
      "@array @bloom @cms @cuckoo @json @search @tdigest @timeseries @topk "
      "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget "
      "armset arnext arop arring arscan arseek arset blmovem client|capa client|import-source "
      "client|no-touch cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations "
      "cluster|migrateslots cluster|migration cluster|myshardid cluster|slot-stats "
      "cluster|syncslots clusterscan commandlog delex delifeq digest himport hotkeys increx lmovem "
      "script|show sflush trimslots vadd vcard vdim vemb vgetattr vinfo vismember vlinks "
      "vrandmember vrange vrem vsetattr vsim waitaof xackdel xcfgset xdelex xidmprecord xnack";
  const std::string_view parent = name.substr(0, name.find('|'));
  // Modules name their commands like json.get.
  const bool is_of_module = parent.find('.') < parent.size() - 1 && !parent.starts_with('.');
  return is_of_module || command::HasWord(kNames, name) || command::HasWord(kNames, parent);
}

Catalog::Catalog(std::span<const CatalogEntry> entries) : families_(entries.size()) {
  NOKV_CHECK(entries.size() <= kCommandsMax);
  for (size_t place = 0; place < entries.size(); ++place) {
    const CatalogEntry& entry = entries[place];
    names_.push_back(entry.name);
    places_.emplace(entry.name, place);
    all_[place] = true;
    always_allowed_[place] = entry.is_always_allowed;
    in_redis_[place] = entry.is_in_redis;
    families_[place][place] = true;
    families_[places_.at(entry.name.substr(0, entry.name.find('|')))][place] = true;
  }
  for (size_t place = 0; place < entries.size(); ++place) {
    for (const std::string_view name : entries[place].categories) {
      const size_t category = FindCategory(name).value_or(kCategories.size());
      NOKV_CHECK(category < kCategories.size());
      members_[category] |= families_[place];
    }
    for (const std::string_view name : entries[place].equivalents) {
      equivalents_[place][places_.at(name)] = true;
    }
  }
  for (const auto& [name, place] : places_) alphabetical_places_.push_back(place);
}

std::optional<size_t> Catalog::Find(std::string_view name) const {
  const auto found = places_.find(command::Lowered(name));
  if (found == places_.end()) return std::nullopt;
  return found->second;
}

}  // namespace nokv::acl
