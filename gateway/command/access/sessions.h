// Decides which user a client is, when it connects, when it authenticates, and when the users
// change.
//
// `--requirepass` is this gateway's own password of the user `default`, and cancels its `nopass`.
// The password of the sentinel port does the same there, and works whatever the users are.
//
// Until a gateway knows the users, its clients may run only commands that show no data. Another
// command waits once for the users, for kUsersWaitMs at most, and then fails with TRYAGAIN.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "lib/auth/users/user_set.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

namespace nokv::command {

inline constexpr uint64_t kUsersWaitMs = 2000;

// Returns null if there is no such user. The user `default` always exists.
std::shared_ptr<const users::Account> FindAccount(const users::UserSet& users,
                                                  std::string_view name);

// The same with the gateway's users, which may be unknown.
std::shared_ptr<const users::Account> FindAccount(const Host& host, std::string_view name);

// True if the user has `nopass`, and that has an effect at the client's port now.
bool NeedsNoPassword(const Host& host, const Session& session, const users::User& user);

// True if a client of the sentinel port has that port's own access, or a rule for the command.
bool MayAdministerSentinel(Call& call);

// Makes the client the user of its certificate, or else `default` if that needs no password.
// Otherwise the client must authenticate.
void AuthAtConnect(Host& host, Session& session);

// Returns false if it has replied with an error, or has set `call.wait`.
bool AuthWithPassword(Call& call, std::string_view name, std::string_view password);

// EXEC can't wait for a slow hash. So call this before AUTH or HELLO is queued: it sets `call.wait`
// unless the password's hash is known.
void PrepareQueuedAuth(Call& call, const Command& command);

// Makes the client sleep if the command needs the users or the other gateways. Call this only while
// Host::is_starting().
void HoldForStart(Host& host, Session& session, const Command* named,
                  std::span<const std::string_view> words);

// Gives all clients their new permissions. Adds those that must go to `host.clients.killed`.
void UseUsers(Host& host, std::shared_ptr<const users::UserSet> users);

// Adds the client to `host.clients.killed` if it listens to something that it may no longer ask
// for. Call this after an EXEC with older permissions, which may have subscribed since UseUsers().
void RecheckListener(Host& host, Session& session);

// Returns a session that has only the authentication of `session`.
std::unique_ptr<Session> CopyAuth(const Session& session);

// Renews the copied authentication of a client that has left the event loop with SYNC. `before` has
// the users of the last call. Returns false if the client may not read the rest of its file.
bool MayContinueSync(Host& host, Session& verifier, const users::UserSet* before);

}  // namespace nokv::command
