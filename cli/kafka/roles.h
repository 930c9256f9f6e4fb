#pragma once
// Which of Kafka's ACLs each role needs: the table of cli/roles.md. Pure.
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::cli {

// The numbers are those of the protocol (KIP-140). A broker may report others.
enum class Resource : std::int8_t { topic = 2, group = 3, cluster = 4, transactional_id = 5 };
enum class Operation : std::int8_t { all = 2, read = 3, write = 4, create = 5, describe = 8, describe_configs = 10 };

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
    "gateway|sink|source|lake|streams|console|watch|registry|reader|writer|admin";

// The lists hold names, "PREFIX*" or "*". An empty one means the role's default.
struct Grant {
  std::string user;
  std::vector<std::string> roles, topics, outputs, groups, transactional_ids;
};

// Code::invalid if a role lacks a list that it needs, or no role uses one that is given.
Result<Rights> rights_of(const Grant& grant);

}  // namespace edgelog::cli
