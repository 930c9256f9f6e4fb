// edgelog user.
#include <fmt/core.h>

#include <algorithm>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/login_change.h"
#include "cli/commands/revoked.h"
#include "common/config/quantity.h"
#include "ops/adapters/machine.h"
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
  const User rest{{}, rights_without(user.rights, write_denials())};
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

Status user_add(Call& call) {
  const std::string& name = call.words[0];
  auto wanted = TAKE(wanted_rights(call));
  TRY(call.await_cluster());
  auto effects = TAKE(plan_login(call.cluster(), {name, std::move(wanted), call.has("replace")}));
  for (const std::string& risk : effects.risks) TRY(call.confirmed(risk));
  const bool sets_password =
      call.has("password-file") || (effects.change.before.mechanisms.empty() && !call.has("no-password"));
  const auto password = TAKE(sets_password ? choose_password(call) : Result<std::string>(std::string()));
  TRY(carry_out_login(call.cluster(), effects, password));
  if (sets_password) warn_of_scram(name);
  TRY(print_outcome(call, outcome_text(effects), password));
  return await_login(call.cluster(), effects);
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
  TRY(remove_login(call.cluster(), name, user));
  return call.done("Removed user " + name);
}

}  // namespace edgelog::ops::cli
