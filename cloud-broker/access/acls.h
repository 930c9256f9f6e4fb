#pragma once
// All ACLs of a cluster, and what they allow, by the rules of Kafka's StandardAuthorizer (README.md).
#include <set>
#include <string_view>
#include <tuple>
#include <vector>

#include "cloud-broker/access/acl.h"

namespace edgelog::broker::access {

struct Who {
  std::string_view principal;
  std::string_view host;  // numeric
};

class Acls {
 public:
  void add(Acl acl) { all_.insert(std::move(acl)); }
  void remove(const Acl& acl) { all_.erase(acl); }
  bool contains(const Acl& acl) const { return all_.contains(acl); }
  std::size_t size() const { return all_.size(); }
  // Valid until the next change.
  std::vector<const Acl*> matching(const wire::AclFilter& filter) const;

  bool allows(const Who& who, Operation operation, Resource resource, std::string_view name) const;
  // Whether there is any name for which it does.
  bool allows_some(const Who& who, Operation operation, Resource resource) const;

 private:
  // The first fields of an Acl, which keep together what one decision needs.
  using Place = std::tuple<std::string_view, Resource, Pattern, std::string_view>;
  struct Order {
    using is_transparent = void;
    static Place place(const Acl& acl) { return {acl.principal, acl.resource, acl.pattern, acl.name}; }
    bool operator()(const Acl& a, const Acl& b) const { return a < b; }
    bool operator()(const Acl& a, const Place& b) const { return place(a) < b; }
    bool operator()(const Place& a, const Acl& b) const { return a < place(b); }
  };
  template <class Visit>
  void visit_covering(std::string_view principal, Resource resource, std::string_view name, const Visit& visit) const;

  std::set<Acl, Order> all_;
};

}  // namespace edgelog::broker::access
