// DeleteAcls (31), versions 0-3. The controller serves it, and lists what it removed once that is committed.
// Refuses per filter: 31, 54 (on `listen`), 42 (unknown values), 44 (too many), 41.
#include "common/wire/delete_acls.h"

#include "cloud-broker/server/handlers/access_shared.h"
#include "cloud-broker/server/handlers/handlers.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_delete_acls(World& world, const Context& context, const wire::DeleteAclsRequest& request) {
  if (!manages_access(context)) {
    wire::DeleteAclsResponse response;
    response.filter_results.assign(request.filters.size(), {ErrorCode::security_disabled, no_access_control, {}});
    return world.replies.send(context, response);
  }
  if (!controls(world)) return world.forwarding.pass_on(context);
  commit_and_answer(world, context, world.access->rights().decide(request), &wire::DeleteAclsResponse::filter_results);
}

}  // namespace edgelog::broker
