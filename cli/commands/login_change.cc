#include "cli/commands/login_change.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/commands/open_cluster.h"
#include "cli/commands/revoked.h"
#include "cli/commands/wildcard_rights.h"
#include "cli/import/undo_rights.h"
#include "cli/lake/offer_rights.h"
#include "common/uplink/names.h"
#include "erase/request/request.h"
#include "erase/run/rights.h"
#include "lake/reader/offers.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/sites.h"
#include "ops/kafka/survey.h"
#include "ops/kafka/trail.h"
#include "ops/kafka/undone.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

using applying::LoginEffects;

Rights rights_after(const UserChange& change) {
  Rights after = rights_without(change.before.rights, change.removed);
  after.insert(change.added.begin(), change.added.end());
  return after;
}

// Deny rules are the operator's and stay, except the one that came with the role viewer.
UserChange planned_change(const User& before, const Rights& wanted, bool replace) {
  UserChange change{.before = before, .added = rights_without(wanted, before.rights)};
  if (replace) change.removed = rights_without(before.rights, wanted);
  const bool was_viewer = scope_of(before.rights).has_value();
  std::erase_if(change.removed,
                [&](const Right& right) { return !right.allowed && !(was_viewer && right == deny_all_topics); });
  return change;
}

// Kafka's rights cannot tell sites apart, so a viewer must have no way around the console.
Status check_viewer(Cluster& cluster, const std::string& name, const Rights& rights) {
  if (name == "*" || name == "ANONYMOUS") return Error{Code::invalid, "a viewer is one person: give it a name"};
  if (allows_more_than_a_scope(rights))
    return Error{Code::invalid, fmt::format("the role viewer combines with no other role or right, because those reach "
                                            "all sites. Use two users, or give {} one role with --replace",
                                            name)};
  for (const auto& [node, address] : cluster.brokers())
    if (has_open_port(cluster, node))
      return Error{Code::io, fmt::format("broker {} also has the open port `listen`, where a viewer could read "
                                         "everything; remove that setting first",
                                         node.value())};
  return Ok{};
}

// On Apache Kafka, only Deny rules keep a user's wildcards away from the audit trail.
Status add_trail_denials(Cluster& cluster, UserChange& change) {
  if (!cluster.topic(audit::topic)) return Ok{};
  const auto is_protected = TAKE(brokers_protect_trail(cluster));
  if (is_protected) return Ok{};
  const Rights denials = trail_denials(rights_after(change));
  change.added.merge(rights_without(denials, change.before.rights));
  for (const Right& right : rights_without(change.before.rights, denials))
    if (is_trail_denial(right)) change.removed.insert(right);
  return Ok{};
}

// A login acts at all of its sites or at none, so joining two scopes must not let it act where it may only look.
Status check_joined_scopes(const std::string& name, const Rights& before, const Rights& wanted) {
  const auto old = scope_of(before), added = scope_of(wanted);
  if (!old || !added || old->acts == added->acts) return Ok{};
  const Scope& acting = old->acts ? *old : *added;
  const Scope& looking = old->acts ? *added : *old;
  if (std::ranges::includes(acting.agents, looking.agents) && std::ranges::includes(acting.sites, looking.sites))
    return Ok{};
  return Error{Code::invalid, fmt::format("a caretaker acts at all of its sites, so {} cannot be a viewer of others. "
                                          "Use two users, or give it one role and all of its sites with --replace",
                                          name)};
}

// A misspelt site or topic is no error, since it may come later. Without `edgelog watch`, nobody may have recorded the
// agents' sites yet, and a viewer must not depend on what they report later.
Status record_sites_for(Cluster& cluster, const Scope& scope) {
  const auto all = TAKE(survey_and_store_sites(cluster));
  if (all.site_register->is_lost())
    tell("edgelog: warning: the record of the agents' sites is lost; see `edgelog site rebuild --dry-run`");
  else if (view_of(all, scope).snapshot.buildings.empty())
    tell("edgelog: warning: no agent matches these sites yet");
  for (const std::string& pattern : scope.topics)
    if (std::ranges::none_of(all.topics, [&](const Topic& topic) { return matches_pattern(pattern, topic.name); }))
      tell(printable("edgelog: warning: no topic matches " + pattern + " yet"));
  return Ok{};
}

// The first viewer of sites would pass for the trace of a lost register if it came before the register.
Status prepare_scope(Cluster& cluster, const Scope& scope) {
  const Status recorded = record_sites_for(cluster, scope);
  if (recorded) return Ok{};
  const std::string problem = "the agents' sites cannot be recorded: " + recorded.error().what;
  if (const auto has_viewer = has_viewer_of_sites(cluster); !has_viewer || !*has_viewer)
    return Error{recorded.error().code, problem + "; the first viewer needs that record"};
  tell(printable("edgelog: warning: " + problem));
  return Ok{};
}

// Kafka's rights go by topic. The services, which alone have rights on the cluster, need the dead letters.
void warn_of_dead_letters(const Rights& rights) {
  bool reads_letters = false;
  for (const Right& right : rights) {
    if (right.resource == Resource::cluster) return;
    if (!right.allowed || right.resource != Resource::topic || right.operation != Operation::read) continue;
    if (right.name == "*") return;
    if (right.prefixed ? uplink::dead_letter_topic.starts_with(right.name) : right.name == uplink::dead_letter_topic)
      reads_letters = true;
  }
  if (reads_letters)
    tell(
        fmt::format("edgelog: warning: this user may read {}, which holds refused and unresolved events of every topic",
                    uplink::dead_letter_topic));
}

// On Apache Kafka a reader needs them before the topic exists, or it could not tell that no meter was replaced.
bool needs_undone_rights(Cluster& cluster) {
  if (cluster.topic(undone_topic)) return true;
  const auto is_our_broker = brokers_protect_trail(cluster);
  return is_our_broker && !*is_our_broker;
}

// The console writes a caretaker's acts with its own login. One from 0.5 lacks the rights.
Status let_consoles_act(Cluster& cluster, LoginEffects& effects) {
  const auto users = TAKE(read_users(cluster));
  for (const auto& [name, user] : users) {
    Rights missing = missing_act_rights(user.rights);
    if (missing.empty()) continue;
    effects.of_others[name] = {.before = user, .added = std::move(missing)};
    effects.notes.push_back(fmt::format("the console's login {} may write what caretakers do now", name));
  }
  return Ok{};
}

Status share_offers(Cluster& cluster, LoginEffects& effects) {
  auto others = TAKE(protect_offers(cluster, effects.request.name, effects.request.rights, effects.change));
  if (others.empty()) return Ok{};
  std::vector<std::string> names;
  for (const auto& [name, change] : others) names.push_back(name);
  effects.notes.push_back(
      fmt::format("ACLs on {} for {} let readers find lakes, and only lakes write there", lakes_topic, joined(names)));
  effects.of_others.merge(others);
  return Ok{};
}

// Keeps its wildcards away from what only a name may reach. A Deny for everybody would also stop those who are meant.
Status add_protections(Cluster& cluster, LoginEffects& effects) {
  UserChange& change = effects.change;
  if (effects.request.name == "*") return Ok{};
  TRY(add_trail_denials(cluster, change));
  protect_own_topics(effects.request.rights, rights_after(change), change);
  TRY(protect_command_topics(cluster, rights_after(change), effects));
  TRY(protect_table_versions(cluster, rights_after(change), change));
  if (cluster.topic(lake::erasures_topic)) erasing::keep_requests_private(change);
  return share_offers(cluster, effects);
}

}  // namespace

Rights rights_without(Rights rights, const Rights& others) {
  std::erase_if(rights, [&](const Right& right) { return others.contains(right); });
  return rights;
}

std::string scope_text(const Rights& rights) {
  const auto scope = scope_of(rights);
  if (!scope) return {};
  const auto listed = [](const Scope::Words& words) {
    return words.empty() ? "none" : joined({words.begin(), words.end()});
  };
  Scope::Words sites = scope->sites;
  sites.insert(scope->agents.begin(), scope->agents.end());
  return fmt::format("sites {}; topics {}{}", listed(sites), listed(scope->topics),
                     scope->acts ? "; as a caretaker" : "");
}

Result<LoginEffects> plan_login(Cluster& cluster, applying::LoginRequest request) {
  if (needs_undone_rights(cluster)) request.rights.merge(importing::missing_undone_rights(request.rights));
  const auto before = TAKE(read_user(cluster, request.name));
  LoginEffects effects{std::move(request)};
  const Rights& wanted = effects.request.rights;
  const std::string& name = effects.request.name;
  effects.change = planned_change(before, wanted, effects.request.replaces);
  if (const Rights after = rights_after(effects.change); scope_of(after)) TRY(check_viewer(cluster, name, after));
  if (!effects.request.replaces) TRY(check_joined_scopes(name, before.rights, wanted));
  auto lock_out = TAKE(risk_of_first_acls(cluster, wanted));
  if (!lock_out.empty()) effects.risks.push_back(std::move(lock_out));
  const auto scope = scope_of(wanted);
  effects.enables_trail = (scope || is_auditor(wanted)) && !cluster.topic(audit::topic);
  if (scope && scope->acts) TRY(let_consoles_act(cluster, effects));
  TRY(add_protections(cluster, effects));
  return effects;
}

Status carry_out_login(Cluster& cluster, LoginEffects& effects, const std::string& password) {
  if (effects.enables_trail) {
    TRY(enable_trail(cluster));
    tell("edgelog: the audit trail is enabled now");
    effects = TAKE(plan_login(cluster, effects.request));
  }
  for (const auto& [name, change] : effects.of_others) TRY(change_user(cluster, name, change));
  for (const std::string& note : effects.notes) tell(printable("edgelog: " + note));
  if (const auto scope = scope_of(effects.request.rights)) TRY(prepare_scope(cluster, *scope));
  effects.change.password = password;
  TRY(change_user(cluster, effects.request.name, effects.change));
  record_revocations(cluster);
  warn_of_dead_letters(rights_after(effects.change));
  return Ok{};
}

Status await_login(Cluster& cluster, const LoginEffects& effects) {
  const UserChange& change = effects.change;
  return await_user(cluster, effects.request.name, [&](const User& now) {
    return rights_without(effects.request.rights, now.rights).empty() &&
           rights_without(change.removed, now.rights) == change.removed &&
           (change.password.empty() || now.mechanisms.size() >= 2);
  });
}

std::string outcome_text(const LoginEffects& effects) {
  const UserChange& change = effects.change;
  const std::string scope = scope_text(rights_after(change));
  return fmt::format("{} user {}: {} added, {} removed{}", change.before == User{} ? "Created" : "Updated",
                     effects.request.name, plural(std::ssize(change.added), "right"), change.removed.size(),
                     scope.empty() ? "" : ". The console shows it " + scope);
}

Status remove_login(Cluster& cluster, const std::string& name, const User& user) {
  if (!user.mechanisms.empty()) TRY(remove_password(cluster, name));
  TRY(remove_rights(cluster, name, user.rights));
  record_revocations(cluster);
  return await_user(cluster, name, [](const User& now) { return now == User{}; });
}

}  // namespace edgelog::ops::cli
