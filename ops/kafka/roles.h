#pragma once
// Which of Kafka's ACLs each role needs: the table of cli/roles.md. Pure.
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "ops/model/scope.h"

namespace edgelog::ops {

// The numbers are those of the protocol (KIP-140). A broker may report others.
enum class Resource : std::int8_t { topic = 2, group = 3, cluster = 4, transactional_id = 5 };
enum class Operation : std::int8_t {
  all = 2,
  read = 3,
  write = 4,
  create = 5,
  remove = 6,
  alter = 7,
  describe = 8,
  describe_configs = 10,
  alter_configs = 11
};

// One ACL, without its user.
struct Right {
  Resource resource;
  std::string name;  // "*" unless prefixed: all of its kind
  bool prefixed = false;
  Operation operation;
  bool allowed = true;
  std::string host = "*";

  auto operator<=>(const Right&) const = default;
  std::string pattern() const { return prefixed ? name + "*" : name; }
};
using Rights = std::set<Right>;

std::string resource_text(Resource resource);
std::string operation_text(Operation operation);

inline constexpr std::string_view role_names =
    "gateway|sink|source|lake|streams|console|watch|registry|reader|writer|service|viewer|caretaker|auditor|planner|"
    "admin";

// The lists hold names, "PREFIX*" or "*". An empty one means the role's default.
struct Grant {
  std::string user;
  std::vector<std::string> roles, topics, outputs, groups, transactional_ids;
  std::vector<std::string> sites = {};  // of a viewer, as in Scope
};

// Code::invalid if a role lacks a list that it needs, or no role uses one that is given.
Result<Rights> rights_of(const Grant& grant);

// A viewer has this right, so that no other rule lets it read over Kafka.
inline const Right deny_all_topics{Resource::topic, "*", false, Operation::all, false};
// On a viewer from 0.5, it shows that there has been a register of sites. It is a Deny rule, because 0.5 refuses to
// change a viewer with an Allow that it does not know, and `user add --replace` keeps Deny rules.
inline const Right register_mark{Resource::transactional_id, "edgelog.view.recorded", false, Operation::describe,
                                 false};
// Returns the scope that these rights hold, or nothing if they are not a viewer's.
std::optional<Scope> scope_of(const Rights& rights);
// Returns whether they allow anything besides a viewer's scope.
bool allows_more_than_a_scope(const Rights& rights);
// Returns whether they allow managing users, which includes giving oneself every other right.
bool is_administrator(const Rights& rights);
bool is_auditor(const Rights& rights);

// Returns the rights on the audit trail that a login of the console or of a lake lacks.
Rights missing_trail_rights(const Rights& rights);
// Returns the rights that a login of the console lacks for writing what caretakers do.
Rights missing_act_rights(const Rights& rights);
// Returns the Deny rules that keep these rights' wildcards and prefixes away from the audit trail on Apache Kafka.
Rights trail_denials(const Rights& rights);
bool is_trail_denial(const Right& right);

}  // namespace edgelog::ops
