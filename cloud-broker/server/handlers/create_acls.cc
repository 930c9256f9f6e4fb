// CreateAcls (30), versions 0-3. The controller serves it, and answers once the ACLs are committed.
// Refuses per ACL: 31, 54 (on `listen`), 42 (invalid), 44 (too many), 41.
#include "common/wire/create_acls.h"

#include "cloud-broker/server/handlers/access_shared.h"
#include "cloud-broker/server/handlers/handlers.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_create_acls(World& world, const Context& context, const wire::CreateAclsRequest& request) {
  if (!manages_access(context)) {
    wire::CreateAclsResponse response;
    response.results.assign(request.creations.size(), {ErrorCode::security_disabled, no_access_control});
    return world.replies.send(context, response);
  }
  if (!controls(world)) return world.forwarding.pass_on(context);
  commit_and_answer(world, context, world.access->rights().decide(request, world.access->uncommitted()),
                    &wire::CreateAclsResponse::results);
}

}  // namespace edgelog::broker
