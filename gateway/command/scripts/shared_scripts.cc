#include "gateway/command/scripts/shared_scripts.h"

#include "gateway/backend/script_store.h"
#include "gateway/command/host.h"
#include "gateway/text/words.h"

#include <memory>
#include <utility>

namespace nokv::command {
namespace {

constexpr size_t kScriptShaBytes = 40;

// Some applications put their arguments into the source, so each EVAL has a new script. Beyond a
// daily amount, scripts are stored only briefly.
constexpr uint64_t kOfferDayMs = 86'400'000;
constexpr size_t kOfferedBytesPerDay = 16 << 20;
constexpr uint64_t kOfferRetryMs = 10'000;

// Returns the scripts of the newest epoch that the gateway knows.
script::Scripts& ScriptsOf(Host& host) {
  ScriptState& state = host.scripting;
  if (state.scripts == nullptr) {
    state.scripts = std::make_shared<script::Scripts>(host.clock, state.bytes_max);
  }
  const uint64_t before = std::exchange(state.epoch, host.peers.script_epoch.load());
  if (before != state.epoch && before != 0) state.scripts->Clear();
  return *state.scripts;
}

backend::ScriptStore* ScriptStoreOf(const Call& call) {
  return call.host.peers.token.empty() ? nullptr : call.keyspace.script_store();
}

absl::StatusOr<uint64_t> AwaitScriptEpoch(const PeerState& peers, backend::ScriptStore& store) {
  const auto is_known = [&peers] { return peers.script_epoch != 0; };
  if (!is_known()) RETURN_IF_ERROR(store.Await(is_known, UINT32_MAX));
  if (is_known()) return peers.script_epoch.load();
  return UnavailableError("not executed: this gateway has not reached the cluster yet");
}

void NoteShared(Host& host, const backend::ScriptName& name, uint64_t until_ms) {
  const script::Script* const script = ScriptsOf(host).Find(name.sha);
  if (script != nullptr && host.scripting.epoch == name.epoch) script->shared_until_ms = until_ms;
}

void OfferScript(Host& host, backend::ScriptStore& store, const script::Script& script,
                 std::string_view source) {
  ScriptState& state = host.scripting;
  if (state.epoch == 0 || host.now_ms() < script.shared_until_ms) return;
  const uint64_t day = host.now_ms() / kOfferDayMs;
  if (std::exchange(state.offers_day, day) != day) state.offered_bytes = 0;
  state.offered_bytes += source.size() + backend::kStoredScriptBytes;
  const bool is_brief = state.offered_bytes > kOfferedBytesPerDay;
  const uint64_t life_ms = is_brief ? backend::kBriefScriptMs : kOfferDayMs;
  const backend::ScriptName name{state.epoch, script.sha};
  store.Offer(name, source, life_ms, [&host, name, life_ms](bool is_stored) {
    NoteShared(host, name, host.now_ms() + (is_stored ? life_ms / 2 : kOfferRetryMs));
  });
}

const script::Script* ScriptOrError(Call& call,
                                    const absl::StatusOr<const script::Script*>& loaded) {
  if (loaded.ok()) return *loaded;
  const std::string_view code = absl::IsResourceExhausted(loaded.status()) ? "OOM NoKV:" : "ERR";
  call.reply.Error(fmt::format("{} {}", code, StdView(loaded.status().message())));
  return nullptr;
}

}  // namespace

absl::StatusOr<const script::Script*> FindScript(Call& call, std::string_view sha) {
  Host& host = call.host;
  if (call.keyspace.is_dry_run()) return ScriptsOf(host).FindForDryRun(sha);
  if (const script::Script* const known = ScriptsOf(host).Find(sha)) return known;
  backend::ScriptStore* const store = ScriptStoreOf(call);
  if (store == nullptr || sha.size() != kScriptShaBytes) return nullptr;
  ASSIGN_OR_RETURN(const uint64_t epoch, AwaitScriptEpoch(host.peers, *store));
  ASSIGN_OR_RETURN(const std::optional<std::string> source, store->Read({epoch, Lowered(sha)}));
  script::Scripts& scripts = ScriptsOf(host);
  if (!source || host.scripting.epoch != epoch) return nullptr;
  return scripts.Load(*source);
}

absl::StatusOr<const script::Script*> LoadScript(Call& call, std::string_view source) {
  backend::ScriptStore* const store = ScriptStoreOf(call);
  if (store != nullptr) RETURN_IF_ERROR(store->AwaitOffers());
  script::Scripts& scripts = ScriptsOf(call.host);
  const script::Script* const script = ScriptOrError(
      call, call.keyspace.is_dry_run() ? scripts.LoadForDryRun(source) : scripts.Load(source));
  if (script != nullptr && store != nullptr) OfferScript(call.host, *store, *script, source);
  return script;
}

absl::Status KeepScript(Call& call, std::string_view source) {
  backend::ScriptStore* const store = ScriptStoreOf(call);
  if (store != nullptr) RETURN_IF_ERROR(AwaitScriptEpoch(call.host.peers, *store).status());
  script::Scripts& scripts = ScriptsOf(call.host);
  const script::Script* const script = ScriptOrError(
      call, call.keyspace.is_dry_run() ? scripts.LoadForDryRun(source) : scripts.Keep(source));
  if (script == nullptr) return absl::OkStatus();
  const backend::ScriptName name{call.host.scripting.epoch, script->sha};
  if (store != nullptr && script->shared_until_ms != UINT64_MAX) {
    // With full disks the script still works at this gateway, because it may be needed to delete.
    ASSIGN_OR_RETURN(const bool is_stored, store->Keep(name, source));
    if (is_stored) NoteShared(call.host, name, UINT64_MAX);
  }
  call.reply.Bulk(name.sha);
  return absl::OkStatus();
}

absl::Status FlushScripts(Call& call) {
  if (call.keyspace.is_dry_run()) return absl::OkStatus();
  ScriptsOf(call.host).Clear();
  backend::ScriptStore* const store = ScriptStoreOf(call);
  if (store == nullptr) return absl::OkStatus();
  PeerState& peers = call.host.peers;
  ASSIGN_OR_RETURN(const uint64_t epoch, store->Flush());
  peers.NoteScriptEpoch(epoch);
  return store->Await([&] { return peers.AllHave({.script_epoch = epoch}); }, kPeersWaitMs);
}

}  // namespace nokv::command
