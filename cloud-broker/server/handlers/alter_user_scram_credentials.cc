// AlterUserScramCredentials (51), version 0. The controller serves it, and answers once the change is committed.
// Refuses per user: 31, 54 (on `listen`), 33 (mechanism), 91 (nothing to delete), 92 (one mechanism twice), 93 (name,
// iterations, sizes), 44 (too many), 41.
#include "common/wire/alter_user_scram_credentials.h"

#include "cloud-broker/server/handlers/access_shared.h"
#include "cloud-broker/server/handlers/handlers.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_alter_user_scram_credentials(World& world, const Context& context,
                                         const wire::AlterUserScramCredentialsRequest& request) {
  if (!manages_access(context)) {
    auto response = fail_users(request, ErrorCode::security_disabled, no_access_control);
    return world.replies.send(context, response);
  }
  if (!controls(world)) return world.forwarding.pass_on(context);
  commit_and_answer(world, context, world.access->rights().decide(request, world.access->uncommitted()),
                    &wire::AlterUserScramCredentialsResponse::results);
}

}  // namespace edgelog::broker
