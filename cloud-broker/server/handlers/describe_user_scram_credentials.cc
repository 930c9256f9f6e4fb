// DescribeUserScramCredentials (50), version 0: mechanisms and iterations of the named users, or of all. `admin` is
// not among them. Any broker serves it. Refuses: 31, 54 (on `listen`); per user: 91 (unknown), 92 (named twice).
#include "common/wire/describe_user_scram_credentials.h"

#include <map>

#include "cloud-broker/server/handlers/access_shared.h"
#include "cloud-broker/server/handlers/handlers.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_describe_user_scram_credentials(World& world, const Context& context,
                                            const wire::DescribeUserScramCredentialsRequest& request) {
  wire::DescribeUserScramCredentialsResponse response;
  if (!manages_access(context)) {
    response.error_code = ErrorCode::security_disabled;
    response.error_message = no_access_control;
    return world.replies.send(context, response);
  }
  const auto& users = world.access->rights().users();
  std::map<std::string, int> named;
  if (request.users)
    for (const auto& user : *request.users) ++named[user.name];
  if (named.empty())
    for (const auto& [name, credentials] : users) named[name] = 1;
  for (const auto& [name, times] : named) {
    auto& out = response.results.emplace_back();
    out.user = name;
    if (times > 1) {
      out.error_code = ErrorCode::duplicate_resource;
      out.error_message = "Cannot describe SCRAM credentials for the same user twice in a single request";
    } else if (!users.contains(name)) {
      out.error_code = ErrorCode::resource_not_found;
      out.error_message = "Attempt to describe a user credential that does not exist";
    } else {
      for (const auto& [scram, verifier] : users.at(name))
        out.credential_infos.push_back({static_cast<std::int8_t>(scram), verifier.iterations});
    }
  }
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
