#include "cloud-broker/access/acls.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "common/audit/entry.h"

namespace edgelog::broker::access {

namespace {

using Ipv6 = std::array<std::uint16_t, 8>;

std::optional<Ipv6> parse_ipv6(std::string_view text) {
  Ipv6 groups{};
  std::size_t count = 0;
  std::optional<std::size_t> gap;
  while (!text.empty()) {
    if (text.starts_with("::") && !gap) {
      gap = count;
      text.remove_prefix(2);
      continue;
    }
    if (count > 0 && text.starts_with(':')) text.remove_prefix(1);
    if (count == groups.size()) return std::nullopt;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), groups[count++], 16);
    if (error != std::errc{}) return std::nullopt;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  }
  if (!gap) return count == groups.size() ? std::optional(groups) : std::nullopt;
  std::rotate(groups.begin() + *gap, groups.begin() + count, groups.end());
  return groups;
}

// Java writes ::1 as 0:0:0:0:0:0:0:1, and a Deny must not miss because of that.
bool covers_host(const Acl& acl, std::string_view host) {
  if (acl.host == wildcard || acl.host == host) return true;
  if (host.find(':') == std::string_view::npos) return false;
  const auto address = parse_ipv6(host.substr(0, host.find('%')));
  return address && address == parse_ipv6(acl.host);
}

// A2
bool covers_operation(const Acl& acl, Operation wanted) {
  using enum Operation;
  const Operation given = acl.operation;
  if (given == all || given == wanted) return true;
  if (acl.permission == Permission::deny) return false;
  if (wanted == describe) return given == read || given == write || given == remove || given == alter;
  return wanted == describe_configs && given == alter_configs;
}

constexpr std::string_view announcements_topic = "edgelog.connect.lakes";

// Readers take a topic's history from the catalog that edgelog.connect.lakes names, and send it their login.
bool is_beyond_wildcards(std::string_view topic, Operation operation) {
  const bool only_looks =
      operation == Operation::read || operation == Operation::describe || operation == Operation::describe_configs;
  return audit::is_trail(topic) || (topic == announcements_topic && !only_looks);
}

// These topics keep the former rows of a query's lookup tables, such as the names of former tenants.
constexpr std::string_view tables_prefix = "edgelog.tables.";

bool is_use_of_tables(Operation operation, Resource resource, std::string_view name) {
  return resource == Resource::topic && name.starts_with(tables_prefix) &&
         (operation == Operation::read || operation == Operation::write || operation == Operation::describe);
}

// Without these two topics, a reader would miss the lake's rows, or count an import that was undone.
bool every_reader_needs(Operation operation, Resource resource, std::string_view name) {
  return resource == Resource::topic && (name == announcements_topic || name == "edgelog.undone") &&
         (operation == Operation::read || operation == Operation::describe);
}

// `acl` is the principal's first rule on topics.
template <class Iterator>
bool has_topic_to_read(Iterator acl, Iterator end, std::string_view principal, std::string_view host) {
  for (; acl != end && acl->principal == principal && acl->resource == Resource::topic; ++acl)
    if (acl->permission == Permission::allow && covers_operation(*acl, Operation::read) && covers_host(*acl, host))
      return true;
  return false;
}

}  // namespace

std::vector<const Acl*> Acls::matching(const wire::AclFilter& filter) const {
  std::vector<const Acl*> found;
  const auto& principal = filter.principal;
  for (auto acl = principal ? all_.lower_bound(Place{*principal, {}, {}, {}}) : all_.begin(); acl != all_.end();
       ++acl) {
    if (principal && acl->principal != *principal) break;
    if (matches(filter, *acl)) found.push_back(&*acl);
  }
  return found;
}

template <class Visit>
void Acls::visit_covering(std::string_view principal, Resource resource, std::string_view name,
                          const Visit& visit) const {
  for (const std::string_view literal : {name, wildcard}) {
    const Place place{principal, resource, Pattern::literal, literal};
    for (auto acl = all_.lower_bound(place); acl != all_.end() && Order::place(*acl) == place; ++acl) visit(*acl);
  }
  // Prefixes sort before the name. Walk back, and jump over those that share only a part of it.
  for (auto next = all_.upper_bound(Place{principal, resource, Pattern::prefixed, name}); next != all_.begin();) {
    const Acl& acl = *--next;
    if (acl.principal != principal || acl.resource != resource || acl.pattern != Pattern::prefixed) return;
    if (name.starts_with(acl.name)) {
      visit(acl);
      continue;
    }
    name = {name.begin(), std::mismatch(name.begin(), name.end(), acl.name.begin(), acl.name.end()).first};
    next = all_.upper_bound(Place{principal, resource, Pattern::prefixed, name});
  }
}

// A1, A9, A10, A11
bool Acls::allows(const Who& who, Operation operation, Resource resource, std::string_view name) const {
  const bool by_name_only = resource == Resource::topic && is_beyond_wildcards(name, operation) &&
                            !allows(who, Operation::alter, Resource::cluster, cluster_name);
  const bool hides_tables = is_use_of_tables(operation, resource, name) &&
                            !allows(who, Operation::alter, Resource::cluster, cluster_name) &&
                            !allows(who, Operation::write, Resource::transactional_id,
                                    "edgelog-streams." + std::string(name.substr(tables_prefix.size())));
  const auto counts = [&](const Acl& acl) {
    if (by_name_only) return acl.pattern == Pattern::literal && acl.name == name && acl.principal != any_user;
    // A consumer that subscribes by a pattern stops at a topic that it may see but not read.
    const bool only_shows = operation == Operation::describe && acl.operation != Operation::read;
    return !hides_tables || only_shows || acl.name.starts_with(tables_prefix);
  };
  bool allowed = false, denied = false;
  for (const std::string_view principal : {who.principal, any_user}) {
    if (every_reader_needs(operation, resource, name))
      allowed |=
          has_topic_to_read(all_.lower_bound(Place{principal, resource, {}, {}}), all_.end(), principal, who.host);
    visit_covering(principal, resource, name, [&](const Acl& acl) {
      if (!covers_operation(acl, operation) || !covers_host(acl, who.host)) return;
      denied |= acl.permission != Permission::allow;
      allowed |= acl.permission == Permission::allow && counts(acl);
    });
  }
  return allowed && !denied;
}

bool Acls::allows_some(const Who& who, Operation operation, Resource resource) const {
  for (const std::string_view principal : {who.principal, any_user}) {
    for (auto acl = all_.lower_bound(Place{principal, resource, {}, {}});
         acl != all_.end() && acl->principal == principal && acl->resource == resource; ++acl) {
      if (acl->permission != Permission::allow) continue;
      // For a pattern, try a name that no narrower rule can be meant for.
      const std::string stem = acl->pattern == Pattern::literal && acl->name == wildcard ? "" : acl->name;
      const bool one_name = acl->pattern == Pattern::literal && !stem.empty();
      if (allows(who, operation, resource, one_name ? stem : stem + '\0')) return true;
    }
  }
  return false;
}

}  // namespace edgelog::broker::access
