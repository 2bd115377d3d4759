// CLIENT TRACKING, CACHING, GETREDIR, TRACKINGINFO.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"

#include <algorithm>
#include <optional>
#include <vector>

namespace nokv::command {
namespace {

constexpr size_t kPrefixOverhead = 200;  // The memory for a prefix without its bytes.

struct TrackingWords {
  TrackingOptions options;
  std::vector<std::string_view> prefixes;
};

// Returns nullopt if it has replied with an error.
std::optional<TrackingWords> ReadTrackingWords(Call& call) {
  TrackingWords words;
  TrackingOptions& options = words.options;
  const auto rest = call.arguments.subspan(3);
  for (size_t i = 0; i < rest.size(); ++i) {
    const bool has_value = i + 1 < rest.size();
    if (IsWord(rest[i], "redirect") && has_value) {
      if (options.redirect != 0) {
        call.reply.Error("ERR A client can only redirect to a single other client");
        return std::nullopt;
      }
      const std::optional<int64_t> id = ReadInteger(call, rest[++i]);
      if (!id) return std::nullopt;
      options.redirect = static_cast<uint64_t>(*id);
      const auto target = call.host.clients.sessions.find(options.redirect);
      if (target == call.host.clients.sessions.end() || target->second->is_at_sentinel()) {
        call.reply.Error("ERR The client ID you want redirect to does not exist");
        return std::nullopt;
      }
    } else if (IsWord(rest[i], "prefix") && has_value) {
      words.prefixes.push_back(rest[++i]);
    } else if (IsWord(rest[i], "bcast")) {
      options.is_broadcast = true;
    } else if (IsWord(rest[i], "optin")) {
      options.is_opt_in = true;
    } else if (IsWord(rest[i], "optout")) {
      options.is_opt_out = true;
    } else if (IsWord(rest[i], "noloop")) {
      options.skips_own = true;
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  return words;
}

bool Overlap(std::string_view a, std::string_view b) {
  return a.starts_with(b) || b.starts_with(a);
}

// Returns false if there are too many prefixes, or if one is too long or overlaps with another.
// Then it has replied with an error.
bool CheckPrefixes(Call& call, const std::vector<std::string_view>& added,
                   const Tracking::Prefixes& known) {
  constexpr std::string_view kOverlap =
      "ERR Prefix '{}' overlaps with {} prefix '{}'. Prefixes for a single client must not "
      "overlap.";
  if (added.size() + known.size() > Tracking::kPrefixesMax) {
    call.reply.Error(
        fmt::format("ERR NoKV: a connection can have at most {} prefixes", Tracking::kPrefixesMax));
    return false;
  }
  for (auto prefix = added.begin(); prefix != added.end(); ++prefix) {
    if (prefix->size() > Tracking::kPrefixBytesMax) {
      call.reply.Error(
          fmt::format("ERR NoKV: a prefix can have at most {} bytes", Tracking::kPrefixBytesMax));
      return false;
    }
    const auto overlaps = [&](std::string_view other) { return Overlap(*prefix, other); };
    const auto old = std::find_if(known.begin(), known.end(), overlaps);
    if (old != known.end()) {
      call.reply.Error(fmt::format(kOverlap, *prefix, "an existing", *old));
      return false;
    }
    const auto other = std::find_if(prefix + 1, added.end(), overlaps);
    if (other != added.end()) {
      call.reply.Error(fmt::format(kOverlap, *prefix, "another provided", *other));
      return false;
    }
  }
  return true;
}

// Returns why the client can't track keys with these options; empty if it can.
std::string_view WhyNotTracked(const TrackingWords& words, const Tracking::Client* current) {
  const TrackingOptions& options = words.options;
  if (!options.is_broadcast && !words.prefixes.empty()) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  if (current != nullptr && current->options.is_broadcast != options.is_broadcast) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  if (options.is_broadcast && (options.is_opt_in || options.is_opt_out)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (options.is_opt_in && options.is_opt_out) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  const bool switches = current != nullptr && ((options.is_opt_in && current->options.is_opt_out) ||
                                               (options.is_opt_out && current->options.is_opt_in));
  return switches ? "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this "
                    "client, and then re-enabling it with a different mode."
                  : "";
}

}  // namespace

absl::Status ClientTracking(Call& call) {
  Tracking& tracking = call.host.messages.tracking;
  const uint64_t id = call.session.id;
  std::optional<TrackingWords> words = ReadTrackingWords(call);
  if (!words) return absl::OkStatus();
  const bool is_on = IsWord(call.arguments[2], "on");
  if (!is_on && !IsWord(call.arguments[2], "off")) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  if (!is_on) {
    tracking.Stop(id);
    call.session.prefix_bytes = 0;
    call.reply.Ok();
    return absl::OkStatus();
  }
  const Tracking::Client* const current = tracking.Find(id);
  const std::string_view error = WhyNotTracked(*words, current);
  if (!error.empty()) {
    call.reply.Error(error);
    return absl::OkStatus();
  }
  // If EXEC runs again, its first run has already added the prefixes.
  const bool has_run = call.is_repeated && current != nullptr;
  const Tracking::Prefixes none;
  const Tracking::Prefixes& known = current == nullptr || has_run ? none : current->prefixes;
  if (!CheckPrefixes(call, words->prefixes, known)) return absl::OkStatus();
  if (words->options.is_broadcast && words->prefixes.empty()) words->prefixes = {""};
  tracking.Start(id, words->options, words->prefixes);
  call.session.prefix_bytes = 0;
  for (const std::string& prefix : tracking.Find(id)->prefixes) {
    call.session.prefix_bytes += 2 * prefix.size() + kPrefixOverhead;
  }
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status ClientCaching(Call& call) {
  const Tracking::Client* const client = call.host.messages.tracking.Find(call.session.id);
  const std::string_view word = call.arguments[2];
  if (client == nullptr) {
    call.reply.Error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  } else if (IsWord(word, "yes") && !client->options.is_opt_in) {
    call.reply.Error(
        "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  } else if (IsWord(word, "no") && !client->options.is_opt_out) {
    call.reply.Error(
        "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  } else if (!IsWord(word, "yes") && !IsWord(word, "no")) {
    call.reply.Error(kSyntaxError);
  } else {
    call.host.messages.tracking.NoteCachingWord(call.session.id);
    call.reply.Ok();
  }
  return absl::OkStatus();
}

absl::Status ClientGetRedir(Call& call) {
  const Tracking::Client* const client = call.host.messages.tracking.Find(call.session.id);
  call.reply.Integer(client == nullptr ? -1 : static_cast<int64_t>(client->options.redirect));
  return absl::OkStatus();
}

absl::Status ClientTrackingInfo(Call& call) {
  const Tracking::Client* const client = call.host.messages.tracking.Find(call.session.id);
  std::vector<std::string_view> flags = {client == nullptr ? "off" : "on"};
  if (client != nullptr) {
    const TrackingOptions& options = client->options;
    if (options.is_broadcast) flags.push_back("bcast");
    if (options.is_opt_in) flags.push_back("optin");
    if (options.is_opt_in && client->has_caching_word) flags.push_back("caching-yes");
    if (options.is_opt_out) flags.push_back("optout");
    if (options.is_opt_out && client->has_caching_word) flags.push_back("caching-no");
    if (options.skips_own) flags.push_back("noloop");
    if (client->has_broken_redirect) flags.push_back("broken_redirect");
  }
  resp::Writer& reply = call.reply;
  reply.Map(3);
  reply.Bulk("flags");
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Bulk(flag);
  reply.Bulk("redirect");
  reply.Integer(client == nullptr ? -1 : static_cast<int64_t>(client->options.redirect));
  reply.Bulk("prefixes");
  reply.Array(client == nullptr ? 0 : client->prefixes.size());
  if (client == nullptr) return absl::OkStatus();
  for (const std::string& prefix : client->prefixes) reply.Bulk(prefix);
  return absl::OkStatus();
}

}  // namespace nokv::command
