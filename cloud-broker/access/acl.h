#pragma once
// One access rule, and filters of them, in Kafka's terms and with Kafka's numbers (KIP-140, KIP-290).
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/wire/acl_binding.h"

namespace edgelog::broker::access {

enum class Resource : std::int8_t { any = 1, topic, group, cluster, transactional_id, delegation_token, user };
enum class Pattern : std::int8_t { any = 1, match, literal, prefixed };
enum class Permission : std::int8_t { any = 1, deny, allow };
enum class Operation : std::int8_t {
  any = 1,
  all,
  read,
  write,
  create,
  remove,  // Kafka's Delete
  alter,
  describe,
  cluster_action,
  describe_configs,
  alter_configs,
  idempotent_write,
  create_tokens,
  describe_tokens,
  two_phase_commit
};

inline constexpr std::string_view cluster_name = "kafka-cluster";
inline constexpr std::string_view wildcard = "*", any_user = "User:*";
inline constexpr std::size_t name_bytes_max = 1024;  // of a resource, a principal, a host or a user

struct Acl {
  std::string principal;
  Resource resource{};
  Pattern pattern{};
  std::string name;
  std::string host;
  Operation operation{};
  Permission permission{};
  auto operator<=>(const Acl&) const = default;
};

Acl from_wire(const wire::AclBinding& binding);
wire::AclBinding to_wire(const Acl& acl);

// Why it cannot be stored or used; nothing if it can.
std::optional<std::string> refuse_acl(const Acl& acl);
std::optional<std::string> refuse_filter(const wire::AclFilter& filter);
bool matches(const wire::AclFilter& filter, const Acl& acl);

// For the log, in the words of kafka-acls.
std::string_view name_of(Operation operation);
std::string_view name_of(Resource resource);
std::string to_text(const Acl& acl);
// A client's text in quotes, shortened, and escaped so that it can neither end the quotes nor the line.
std::string in_quotes(std::string_view text);

}  // namespace edgelog::broker::access
