// Checks commands against the permissions of their clients, and records the refusals.
//
// Null permissions allow everything. Callers test for them first, so such clients pay nothing.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/acl/selector.h"
#include "gateway/command/command.h"

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace nokv::command {

inline constexpr std::string_view kUsersUnknown =
    "TRYAGAIN NoKV: not executed: this gateway has not been able to read the users from PD yet; "
    "`nokv status` says why";

// Records nothing.
std::optional<acl::Denial> FindDenial(Host& host, const acl::Permissions& permissions,
                                      const Command& command,
                                      std::span<const std::string_view> words, int database);

// Returns the error if the call's permissions refuse `command`, and otherwise the empty text. The
// error depends on whether a client, EXEC or a script makes the call.
std::string WhyDenied(Call& call, const Command& command);

// True if the call may read keys that it doesn't name.
bool MayReadAllKeys(Call& call);

// False if only a grant allows the call. CLIENT LIST then shows only the clients of the same user.
bool MaySeeOtherUsers(Call& call);

// Adds a failed AUTH or HELLO to ACL LOG and to the audit log.
void NoteFailedAuth(Call& call, std::string_view user);

// Adds the call to the audit log if it is an administrative action. An action that a user repeats
// is logged once a minute.
void AuditCommand(Call& call);

// Adds an action to the audit log. `action` must have no password.
void AuditAction(Call& call, std::string_view action);

}  // namespace nokv::command
