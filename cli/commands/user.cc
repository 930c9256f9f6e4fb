// edgelog user.
#include <fmt/core.h>

#include <algorithm>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/open_cluster.h"
#include "cli/commands/revoked.h"
#include "cli/commands/wildcard_rights.h"
#include "cli/erase/rights.h"
#include "cli/import/undo_rights.h"
#include "cli/lake/offer_rights.h"
#include "common/config/quantity.h"
#include "common/uplink/names.h"
#include "lake/reader/offers.h"
#include "lake/requests/request.h"
#include "ops/adapters/machine.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/sites.h"
#include "ops/kafka/trail.h"
#include "ops/kafka/undone.h"
#include "ops/kafka/users.h"
#include "ops/kafka/write_denials.h"

namespace edgelog::ops::cli {
namespace {

// The values of a flag that may be repeated, split at commas.
std::vector<std::string> listed_values(const Call& call, const std::string& flag) {
  std::vector<std::string> values;
  for (auto [entry, end] = call.flags.equal_range(flag); entry != end; ++entry) {
    values.emplace_back();
    for (const char c : entry->second) c == ',' ? void(values.emplace_back()) : values.back().push_back(c);
  }
  return values;
}

Rights without(Rights rights, const Rights& others) {
  std::erase_if(rights, [&](const Right& right) { return others.contains(right); });
  return rights;
}

Result<User> existing_user(Call& call) {
  TRY(call.connect());
  auto user = read_user(call.cluster(), call.words[0]);
  if (!user || *user != User{}) return user;
  if (call.words[0] == "admin")
    return Error{Code::not_found, "admin is defined by the brokers' superuser_password_file: change it there"};
  return Error{Code::not_found, fmt::format("there is no user \"{}\"; `edgelog user list` shows all", call.words[0])};
}

// A new file is written before the brokers hear of the password, so that no failure leaves one that nobody knows.
Result<std::string> choose_password(const Call& call) {
  const std::string file = call.text("password-file");
  if (file.empty()) return random_password();
  if (const Status made = create_secret_file(file, random_password()); !made && made.error().code != Code::exists)
    return made.error();
  return config::read_secret(file);
}

Status print_outcome(const Call& call, const std::string& sentence, const std::string& password) {
  if (password.empty() || call.has("password-file")) return call.done(sentence);
  if (!call.has("json")) return call.done(fmt::format("{}. The password is shown only now: {}", sentence, password));
  return print_json([&](Document& out) {
    out.put("name", call.words[0]);
    out.put("message", sentence);
    out.put("password", password);
  });
}

// What the user may do this with. A pattern that is denied has a minus sign.
std::vector<std::string> patterns_with(const User& user, Resource resource, Operation operation) {
  std::vector<std::string> patterns;
  for (const Right& right : user.rights)
    if (right.resource == resource && (right.operation == operation || right.operation == Operation::all))
      patterns.push_back((right.allowed ? "" : "-") + right.pattern());
  patterns.erase(std::unique(patterns.begin(), patterns.end()), patterns.end());
  return patterns;
}

// The rules that come with every wildcard would fill the line; `user describe` lists them.
std::vector<std::string> written_patterns(const User& user) {
  const User rest{{}, without(user.rights, write_denials())};
  std::vector<std::string> patterns = patterns_with(rest, Resource::topic, Operation::write);
  if (rest.rights.size() < user.rights.size()) patterns.emplace_back("-(internal)");
  return patterns;
}

Status print_user_json(const std::string& name, const User& user) {
  return print_json([&](Document& out) {
    out.put("name", name);
    out.put("has_password", !user.mechanisms.empty());
    out.put_rows("rights", user.rights, [&](const Right& right) {
      out.put("resource", resource_text(right.resource));
      out.put("name", right.name);
      out.put("prefixed", right.prefixed);
      out.put("operation", operation_text(right.operation));
      out.put("allowed", right.allowed);
      out.put("host", right.host);
    });
  });
}

Result<Rights> wanted_rights(const Call& call) {
  const std::string& name = call.words[0];
  if (name == "admin")
    return Error{Code::invalid, "admin is the brokers' own superuser: choose another name, with --role admin"};
  const bool is_everybody = name == "*" || name == "ANONYMOUS";
  if (is_everybody && !call.has("no-password"))
    return Error{Code::invalid,
                 fmt::format("{} stands for {}, and has no password. To give these rights to all of them, add "
                             "--no-password",
                             name, name == "*" ? "all users" : "all clients that do not log in")};
  if (name.empty()) return Error{Code::invalid, "expected the user's name"};
  if (name.starts_with("User:")) return Error{Code::invalid, "expected the user's name without \"User:\""};
  if (call.has("no-password") && call.has("password-file"))
    return Error{Code::invalid, "expected --password-file or --no-password, not both"};
  return rights_of({name, listed_values(call, "role"), listed_values(call, "topics"), listed_values(call, "outputs"),
                    listed_values(call, "groups"), listed_values(call, "transactional-ids"),
                    listed_values(call, "sites")});
}

Rights rights_after(const UserChange& change) {
  Rights after = without(change.before.rights, change.removed);
  after.insert(change.added.begin(), change.added.end());
  return after;
}

// Deny rules are the operator's and stay, except the one that came with the role viewer.
UserChange planned_change(const User& before, const Rights& wanted, bool replace) {
  UserChange change{.before = before, .added = without(wanted, before.rights)};
  if (replace) change.removed = without(before.rights, wanted);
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
Status add_trail_denials(Cluster& cluster, const std::string& name, UserChange& change) {
  if (name == "*" || !cluster.topic(audit::topic)) return Ok{};
  const auto is_protected = TAKE(brokers_protect_trail(cluster));
  if (is_protected) return Ok{};
  const Rights denials = trail_denials(rights_after(change));
  change.added.merge(without(denials, change.before.rights));
  for (const Right& right : without(change.before.rights, denials))
    if (is_trail_denial(right)) change.removed.insert(right);
  return Ok{};
}

// The console writes a caretaker's acts with its own login. One from 0.5 lacks the rights.
Status let_consoles_act(Cluster& cluster) {
  const auto users = TAKE(read_users(cluster));
  for (const auto& [name, user] : users) {
    const UserChange change{.before = user, .added = missing_act_rights(user.rights)};
    if (change.added.empty()) continue;
    TRY(change_user(cluster, name, change));
    tell(printable(fmt::format("edgelog: the console's login {} may write what caretakers do now", name)));
  }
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

Result<UserChange> prepare_change(Call& call, const Rights& wanted) {
  const std::string& name = call.words[0];
  Cluster& cluster = call.cluster();
  auto before = read_user(cluster, name);
  if (!before) return before.error();
  const Rights after = rights_after(planned_change(*before, wanted, call.has("replace")));
  if (scope_of(after)) TRY(check_viewer(cluster, name, after));
  if (!call.has("replace")) TRY(check_joined_scopes(name, before->rights, wanted));
  if ((scope_of(wanted) || is_auditor(wanted)) && !cluster.topic(audit::topic)) {
    TRY(enable_trail(cluster));
    tell("edgelog: the audit trail is enabled now");
    before = read_user(cluster, name);
    if (!before) return before.error();
  }
  if (const auto scope = scope_of(wanted); scope && scope->acts) TRY(let_consoles_act(cluster));
  UserChange change = planned_change(*before, wanted, call.has("replace"));
  TRY(add_trail_denials(cluster, name, change));
  if (name != "*") protect_own_topics(wanted, rights_after(change), change);
  if (name != "*") TRY(protect_command_topics(call, wanted, rights_after(change), change));
  if (name != "*" && cluster.topic(lake::erasures_topic)) erasing::keep_requests_private(change);
  const auto others = TAKE(protect_offers(cluster, name, wanted, change));
  if (!others.empty())
    tell(printable(fmt::format("Added ACLs on {} for {}, so that readers find lakes and only lakes write there.",
                               lakes_topic, joined(others))));
  return change;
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

// Empty unless the user is a viewer.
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

void warn_of_scram(const std::string& name) {
  if (std::ranges::any_of(name, [](unsigned char c) { return c > 0x7f; }))
    tell(
        printable(fmt::format("edgelog: warning: {} is not ASCII. Apache Kafka and its Java clients cannot use such a "
                              "name with SCRAM",
                              name)));
}

}  // namespace

Status user_list(Call& call) {
  TRY(call.connect());
  const auto users = TAKE(read_users(call.cluster()));
  std::vector<Cells> table;
  if (!call.has("json") && !call.has("names")) table.push_back({"USER", "PASSWORD", "READS", "WRITES", "GROUPS"});
  for (const auto& [name, user] : users) {
    if (call.has("json"))
      TRY(print_user_json(name, user));
    else if (call.has("names"))
      table.push_back({name});
    else if (scope_of(user.rights))
      table.push_back(
          {name, user.mechanisms.empty() ? "no" : "yes", "in the console: " + scope_text(user.rights), "", ""});
    else
      table.push_back({name, user.mechanisms.empty() ? "no" : "yes",
                       joined(patterns_with(user, Resource::topic, Operation::read)), joined(written_patterns(user)),
                       joined(patterns_with(user, Resource::group, Operation::read))});
  }
  print_table(std::move(table));
  return Ok{};
}

Status user_describe(Call& call) {
  const auto user = TAKE(existing_user(call));
  if (call.has("json")) return print_user_json(call.words[0], user);
  print_line(printable(fmt::format("{}: {} password, {}", call.words[0], user.mechanisms.empty() ? "no" : "has a",
                                   plural(std::ssize(user.rights), "ACL"))));
  if (const std::string scope = scope_text(user.rights); !scope.empty())
    print_line(printable("The console shows it " + scope));
  std::map<Cells, std::vector<std::string>> operations;
  for (const Right& right : user.rights)
    operations[{resource_text(right.resource), right.pattern(), right.host, right.allowed ? "allow" : "deny"}]
        .push_back(operation_text(right.operation));
  std::vector<Cells> table{{"RESOURCE", "NAME", "HOST", "PERMISSION", "OPERATIONS"}};
  for (const auto& [cells, names] : operations) table.emplace_back(cells).push_back(joined(names));
  print_table(std::move(table));
  return Ok{};
}

// On Apache Kafka a reader needs them before the topic exists, or it could not tell that no meter was replaced.
bool needs_undone_rights(Cluster& cluster) {
  if (cluster.topic(undone_topic)) return true;
  const auto is_our_broker = brokers_protect_trail(cluster);
  return is_our_broker && !*is_our_broker;
}

Status user_add(Call& call) {
  const std::string& name = call.words[0];
  auto wanted = TAKE(wanted_rights(call));
  TRY(call.await_cluster());
  if (needs_undone_rights(call.cluster())) wanted.merge(importing::missing_undone_rights(wanted));
  TRY(confirm_first_acls(call, wanted));
  auto prepared = TAKE(prepare_change(call, wanted));
  UserChange& change = prepared;
  const std::string scope = scope_text(rights_after(change));
  if (const auto added = scope_of(wanted)) TRY(prepare_scope(call.cluster(), *added));

  const bool sets_password =
      call.has("password-file") || (change.before.mechanisms.empty() && !call.has("no-password"));
  const Result<std::string> password = sets_password ? choose_password(call) : std::string();
  if (!password) return password.error();
  change.password = *password;
  TRY(change_user(call.cluster(), name, change));
  record_revocations(call.cluster());
  if (sets_password) warn_of_scram(name);
  warn_of_dead_letters(rights_after(change));
  TRY(print_outcome(call,
                    fmt::format("{} user {}: {} added, {} removed{}", change.before == User{} ? "Created" : "Updated",
                                name, plural(std::ssize(change.added), "right"), change.removed.size(),
                                scope.empty() ? "" : ". The console shows it " + scope),
                    *password));
  return await_user(call.cluster(), name, [&](const User& now) {
    return without(wanted, now.rights).empty() && without(change.removed, now.rights) == change.removed &&
           (!sets_password || now.mechanisms.size() >= 2);
  });
}

Status user_password(Call& call) {
  TRY(existing_user(call));
  const std::string file = call.text("password-file");
  const bool given = !file.empty() && config::read_secret(file);
  const auto password = TAKE(choose_password(call));
  TRY(set_password(call.cluster(), call.words[0], password));
  record_revocations(call.cluster());
  if (given)
    return call.done(fmt::format("Set the password of {} to the one in {}; for a random one, delete that file first",
                                 call.words[0], file));
  return print_outcome(call, "Changed the password of " + call.words[0], password);
}

Status user_remove(Call& call) {
  const std::string& name = call.words[0];
  const auto user = TAKE(existing_user(call));
  TRY(call.confirmed(fmt::format("This removes user {} with {}. Programs that log in as it stop working.", name,
                                 plural(std::ssize(user.rights), "ACL"))));
  if (!user.mechanisms.empty()) TRY(remove_password(call.cluster(), name));
  TRY(remove_rights(call.cluster(), name, user.rights));
  record_revocations(call.cluster());
  TRY(await_user(call.cluster(), name, [](const User& now) { return now == User{}; }));
  return call.done("Removed user " + name);
}

}  // namespace edgelog::ops::cli
