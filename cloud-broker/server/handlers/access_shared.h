#pragma once
// What the handlers of users and ACLs have in common.
#include <set>
#include <string>
#include <utility>

#include "cloud-broker/server/access_log.h"
#include "cloud-broker/server/handlers/group_shared.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

// Whoever reaches `listen` must not be able to make itself a user for the time after it is closed.
inline bool manages_access(const Context& context) { return !context.caller->listener.empty(); }
inline constexpr const char* no_access_control =
    "This listener has no access control. Manage users and ACLs through one of the broker's `listeners`.";

inline wire::AlterUserScramCredentialsResponse fail_users(const wire::AlterUserScramCredentialsRequest& request,
                                                          wire::ErrorCode error, const char* why) {
  std::set<std::string> users;
  for (const auto& each : request.deletions) users.insert(each.name);
  for (const auto& each : request.upsertions) users.insert(each.name);
  wire::AlterUserScramCredentialsResponse response;
  for (const std::string& user : users) response.results.push_back({user, error, why});
  return response;
}

// Answers once the decision's records are committed. If they may not be, each result that was a success gets the error.
template <class Response, class Result>
void commit_and_answer(World& world, const Context& context, access::Decision<Response> decision,
                       std::vector<Result> Response::* results) {
  auto answer = [&world, kept = without_frame(context), response = std::move(decision.response),
                 results](wire::ErrorCode error) mutable {
    for (Result& result : response.*results) {
      if (error == wire::ErrorCode::none || result.error_code != wire::ErrorCode::none) continue;
      result.error_code = error;
      result.error_message = "The change may not have been stored. Try again.";
    }
    world.replies.send(kept, response);
  };
  world.access->write(context, decision.records, std::move(answer));
}

}  // namespace edgelog::broker
