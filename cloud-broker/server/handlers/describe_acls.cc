// DescribeAcls (29), versions 0-3. Answers SECURITY_DISABLED(54), like Kafka without an authorizer.
#include "common/wire/describe_acls.h"

#include "cloud-broker/server/handlers/handlers.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_describe_acls(World& world, const Context& context, const wire::DescribeAclsRequest&) {
  wire::DescribeAclsResponse response;
  response.error_code = ErrorCode::security_disabled;
  response.error_message = "This listener has no access control.";
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
