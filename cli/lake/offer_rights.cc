#include "cli/lake/offer_rights.h"

#include <algorithm>

#include "lake/reader/offers.h"
#include "ops/kafka/trail.h"

namespace edgelog::ops::cli {
namespace {

Right allow_on_offers(Operation operation) { return {Resource::topic, lakes_topic, false, operation}; }
Right deny_on_offers(Operation operation) { return {Resource::topic, lakes_topic, false, operation, false}; }
bool announces_lake(const Rights& rights) { return rights.contains(allow_on_offers(Operation::write)); }

bool allows_on_topics(const Right& right, Operation operation) {
  return right.resource == Resource::topic && right.allowed &&
         (right.operation == operation || right.operation == Operation::all);
}

bool wildcard_reaches_offers(const Rights& rights, Operation operation) {
  return std::ranges::any_of(rights, [operation](const Right& right) {
    const bool covers = right.prefixed ? std::string_view(lakes_topic).starts_with(right.name) : right.name == "*";
    return covers && allows_on_topics(right, operation);
  });
}

void keep_or_add(const Right& right, UserChange& change) {
  change.removed.erase(right);
  if (!change.before.rights.contains(right)) change.added.insert(right);
}

void add_offer_rights(UserChange& change) {
  using enum Operation;
  Rights after = change.added;
  std::ranges::set_difference(change.before.rights, change.removed, std::inserter(after, after.end()));
  const auto reads = [](const Right& right) { return allows_on_topics(right, Operation::read); };
  if (std::ranges::any_of(after, reads) && !wildcard_reaches_offers(after, read))
    keep_or_add(allow_on_offers(read), change);
  for (const Operation operation : {write, create, remove, alter, alter_configs}) {
    const bool is_meant = is_administrator(after) || after.contains(allow_on_offers(operation));
    if (is_meant && after.contains(deny_on_offers(operation))) change.removed.insert(deny_on_offers(operation));
    if (!is_meant && wildcard_reaches_offers(after, operation)) keep_or_add(deny_on_offers(operation), change);
  }
}

std::map<std::string, UserChange> missing_offer_rights(const std::map<std::string, User>& users) {
  std::map<std::string, UserChange> changes;
  for (const auto& [name, user] : users) {
    UserChange change{.before = user};
    add_offer_rights(change);
    change.removed.clear();  // A Deny on another user may be the operator's.
    if (!change.added.empty()) changes[name] = std::move(change);
  }
  return changes;
}

}  // namespace

Result<std::map<std::string, UserChange>> protect_offers(Cluster& cluster, const std::string& name,
                                                         const Rights& wanted, UserChange& change) {
  const auto is_our_broker = brokers_protect_trail(cluster);
  if (is_our_broker && *is_our_broker) return std::map<std::string, UserChange>();
  auto others = TAKE(read_users(cluster));
  others.erase(name);
  others.erase("*");  // A Deny for everybody would also stop the lakes.
  const auto is_lake = [](const auto& user) { return announces_lake(user.second.rights); };
  if (announces_lake(wanted) || std::ranges::any_of(others, is_lake)) add_offer_rights(change);
  return announces_lake(wanted) ? missing_offer_rights(others) : std::map<std::string, UserChange>();
}

}  // namespace edgelog::ops::cli
