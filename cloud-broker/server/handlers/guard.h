#pragma once
// What an API's rule (rules.h) works with: it asks what the caller may do, refuses the request, or takes denied items
// out of it and has their errors added to the handler's response. Shard thread only.
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cloud-broker/server/access_log.h"

namespace edgelog::broker::rules {

using access::Operation;
using access::Resource;
using wire::ErrorCode;

// What one caller may do at the moment of asking. It may be kept until the response is sent.
class Permit {
 public:
  Permit(const access::Acls& acls, std::shared_ptr<const Caller> caller) : acls_(&acls), caller_(std::move(caller)) {}
  bool allows(Operation operation, Resource resource, std::string_view name = access::cluster_name) const;
  bool allows_some(Operation operation, Resource resource) const;
  // Those of `operations`, a bit for each (KIP-430), that it allows. "Not asked" stays.
  std::int32_t narrow(std::int32_t operations, Resource resource, std::string_view name) const;
  std::int32_t narrow_cluster(std::int32_t operations) const;  // none without Describe

 private:
  const access::Acls* acls_;
  std::shared_ptr<const Caller> caller_;
};

class Guard {
 public:
  Guard(World& world, Context& context)
      : world_(world), context_(context), permit_(world.access->rights().acls(), context.caller) {}

  const World& world() const { return world_; }
  wire::Version version() const { return context_.version; }
  const Permit& permit() const { return permit_; }
  // As Permit::allows(), but a no is a denial: the first of a request is counted and logged.
  bool demands(Operation operation, Resource resource, std::string_view name = access::cluster_name);
  void deny(Operation operation, Resource resource, std::string_view name);
  // The client reads no response, so a denial closes its connection.
  void without_response() { responds_ = false; }

  // Answers instead of the handler. Always false, for `return guard.refuse(...)`.
  template <class Response>
  bool refuse(Response response) {
    if (responds_)
      world_.replies.send(context_, response);
    else
      world_.replies.close(context_);
    return false;
  }

  template <class Response, class Change>
  void amend(Change change) {
    context_.amend<Response>(std::move(change));
  }

  // Removes each item for which `denial` gives an answer. False: none is left, and the request has been answered.
  template <class Response, class Item, class Answer, class Denial>
  bool filter(std::vector<Item>& items, std::vector<Answer> Response::* answers, const Denial& denial) {
    std::vector<Answer> denied = take_denied<Answer>(items, denial);
    if (denied.empty()) return true;
    if (items.empty()) {
      Response response;
      response.*answers = std::move(denied);
      return refuse(std::move(response));
    }
    amend<Response>([answers, denied = std::move(denied)](Response& response) {
      (response.*answers).insert((response.*answers).end(), denied.begin(), denied.end());
    });
    return true;
  }

  template <class Answer, class Item, class Denial>
  static std::vector<Answer> take_denied(std::vector<Item>& items, const Denial& denial) {
    std::vector<Answer> denied;
    std::erase_if(items, [&](const Item& item) {
      std::optional<Answer> answer = denial(item);
      if (answer) denied.push_back(std::move(*answer));
      return answer.has_value();
    });
    return denied;
  }

 private:
  World& world_;
  Context& context_;
  const Permit permit_;
  bool responds_ = true, reported_ = false;
};

// The error for a denied resource, and Kafka's words for it.
ErrorCode denial_of(Resource resource);
const char* denial_text(Resource resource);

}  // namespace edgelog::broker::rules
