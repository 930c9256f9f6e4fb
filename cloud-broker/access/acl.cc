#include "cloud-broker/access/acl.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace edgelog::broker::access {

namespace {

template <class Enum>
bool within(Enum value, Enum first, Enum last) {
  return first <= value && value <= last;
}

template <class Enum>
bool selects(std::int8_t filter, Enum value) {
  return Enum{filter} == Enum::any || Enum{filter} == value;
}

bool selects_name(const wire::AclFilter& filter, const Acl& acl) {
  const auto& name = filter.resource_name;
  if (Pattern{filter.pattern_type} != Pattern::match)
    return selects(filter.pattern_type, acl.pattern) && (!name || *name == acl.name);
  if (!name) return true;
  return acl.pattern == Pattern::prefixed ? name->starts_with(acl.name) : *name == acl.name || acl.name == wildcard;
}

}  // namespace

Acl from_wire(const wire::AclBinding& binding) {
  return {binding.principal, Resource{binding.resource_type}, Pattern{binding.pattern_type},      binding.resource_name,
          binding.host,      Operation{binding.operation},    Permission{binding.permission_type}};
}

wire::AclBinding to_wire(const Acl& acl) {
  const auto number = [](auto value) { return static_cast<std::int8_t>(value); };
  return {number(acl.resource),  acl.name, number(acl.pattern), acl.principal, acl.host, number(acl.operation),
          number(acl.permission)};
}

std::optional<std::string> refuse_acl(const Acl& acl) {
  if (!within(acl.resource, Resource::topic, Resource::user)) return "Invalid resource type.";
  if (!within(acl.pattern, Pattern::literal, Pattern::prefixed)) return "The pattern type must be LITERAL or PREFIXED.";
  if (!within(acl.operation, Operation::all, Operation::two_phase_commit)) return "Invalid operation.";
  if (!within(acl.permission, Permission::deny, Permission::allow)) return "The permission must be ALLOW or DENY.";
  if (acl.name.empty() || acl.host.empty()) return "Resource name and host must not be empty; * stands for all.";
  if (acl.resource == Resource::cluster && acl.name != cluster_name)
    return fmt::format("The only valid name for the CLUSTER resource is {}", cluster_name);
  if (acl.principal.find(':') == std::string::npos) return "A principal has a type and a name, as in User:alice.";
  if (std::max({acl.principal.size(), acl.name.size(), acl.host.size()}) > name_bytes_max)
    return fmt::format("Principal, resource name and host may have {} bytes each.", name_bytes_max);
  return std::nullopt;
}

std::optional<std::string> refuse_filter(const wire::AclFilter& filter) {
  if (within(Resource{filter.resource_type}, Resource::any, Resource::user) &&
      within(Pattern{filter.pattern_type}, Pattern::any, Pattern::prefixed) &&
      within(Operation{filter.operation}, Operation::any, Operation::two_phase_commit) &&
      within(Permission{filter.permission_type}, Permission::any, Permission::allow))
    return std::nullopt;
  return "The filter has an unknown resource type, pattern type, operation or permission.";
}

bool matches(const wire::AclFilter& filter, const Acl& acl) {
  return selects(filter.resource_type, acl.resource) && selects(filter.operation, acl.operation) &&
         selects(filter.permission_type, acl.permission) && (!filter.principal || *filter.principal == acl.principal) &&
         (!filter.host || *filter.host == acl.host) && selects_name(filter, acl);
}

std::string_view name_of(Operation operation) {
  static constexpr auto names = std::to_array<std::string_view>(
      {"Unknown", "Any", "All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction",
       "DescribeConfigs", "AlterConfigs", "IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit"});
  return names.at(static_cast<std::size_t>(operation));
}

std::string_view name_of(Resource resource) {
  static constexpr auto names = std::to_array<std::string_view>(
      {"unknown", "any", "topic", "group", "cluster", "transactional id", "delegation token", "user"});
  return names.at(static_cast<std::size_t>(resource));
}

std::string to_text(const Acl& acl) {
  return fmt::format("{} {} from {} to {} {}{} {}", acl.permission == Permission::allow ? "allow" : "deny",
                     in_quotes(acl.principal), in_quotes(acl.host), name_of(acl.operation), name_of(acl.resource),
                     acl.pattern == Pattern::prefixed ? " prefix" : "", in_quotes(acl.name));
}

std::string in_quotes(std::string_view text) {
  constexpr std::size_t shown_max = 256;
  std::string out = "\"";
  for (const char c : text.substr(0, shown_max)) {
    if (c >= ' ' && c <= '~' && c != '"' && c != '\\')
      out += c;
    else
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  }
  return out + (text.size() > shown_max ? "\"..." : "\"");
}

}  // namespace edgelog::broker::access
