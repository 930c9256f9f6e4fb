// DescribeAcls (29), versions 0-3: the committed ACLs that match the filter, by resource. Any broker serves it.
// Refuses: 31, 42 (unknown values in the filter), and 54 on `listen`, like Kafka without an authorizer.
#include "common/wire/describe_acls.h"

#include <map>
#include <tuple>

#include "cloud-broker/server/handlers/access_shared.h"
#include "cloud-broker/server/handlers/handlers.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_describe_acls(World& world, const Context& context, const wire::DescribeAclsRequest& request) {
  const wire::AclFilter filter{request.resource_type, request.resource_name, request.pattern_type,   request.principal,
                               request.host,          request.operation,     request.permission_type};
  wire::DescribeAclsResponse response;
  response.error_message = manages_access(context) ? access::refuse_filter(filter) : no_access_control;
  if (response.error_message) {
    response.error_code = manages_access(context) ? ErrorCode::invalid_request : ErrorCode::security_disabled;
    return world.replies.send(context, response);
  }
  std::map<std::tuple<access::Resource, access::Pattern, std::string_view>, std::size_t> places;
  for (const access::Acl* const acl : world.access->rights().acls().matching(filter)) {
    const auto [place, is_new] = places.try_emplace({acl->resource, acl->pattern, acl->name}, places.size());
    const wire::AclBinding out = access::to_wire(*acl);
    if (is_new) response.resources.push_back({out.resource_type, out.resource_name, out.pattern_type, {}});
    response.resources[place->second].acls.push_back({out.principal, out.host, out.operation, out.permission_type});
  }
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
