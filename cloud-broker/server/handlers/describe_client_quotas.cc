// DescribeClientQuotas (48), versions 0-1. No client has a quota, so no filter matches. Refuses: 31.
#include "common/wire/describe_client_quotas.h"

#include "cloud-broker/server/handlers/handlers.h"

namespace edgelog::broker {

void handle_describe_client_quotas(World& world, const Context& context, const wire::DescribeClientQuotasRequest&) {
  wire::DescribeClientQuotasResponse response;
  response.entries.emplace();
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
