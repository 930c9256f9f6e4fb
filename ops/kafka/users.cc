#include "ops/kafka/users.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/sasl/server.h"
#include "common/text/base64.h"
#include "common/wire/alter_user_scram_credentials.h"
#include "common/wire/create_acls.h"
#include "common/wire/delete_acls.h"
#include "common/wire/describe_acls.h"
#include "common/wire/describe_user_scram_credentials.h"
#include "ops/kafka/login_proof.h"

namespace edgelog::ops {
namespace {

using Users = std::map<std::string, User>;

constexpr std::int8_t acl_any = 1, acl_literal = 3, acl_prefixed = 4, acl_deny = 2, acl_allow = 3;
constexpr std::string_view principal_prefix = "User:";
constexpr std::size_t password_bytes = 24;  // a multiple of three: no padding

std::string principal_of(const std::string& name) { return fmt::format("{}{}", principal_prefix, name); }

Status check_users(wire::ErrorCode code, const std::optional<std::string>& message) {
  if (code == wire::ErrorCode::security_disabled)
    return Error{
        Code::io,
        "this port has no access control: use one of the broker's `listeners` (docs/operate/security.md), or set "
        "authorizer.class.name on Apache Kafka"};
  if (code == wire::ErrorCode::cluster_authorization_failed)
    return Error{Code::io, "this login may not manage users: log in as admin, or as a user with the role admin"};
  return check(code, "users", message);
}

// An empty `name`: of all users.
Status ask_rights(Cluster& cluster, NodeId node, const std::string& name, Users& users) {
  wire::DescribeAclsRequest request{acl_any, {}, acl_any, {}, {}, acl_any, acl_any};
  if (!name.empty()) request.principal = principal_of(name);
  const auto response = TAKE(cluster.ask<wire::DescribeAclsResponse>(node, request));
  TRY(check_users(response.error_code, response.error_message));
  for (const auto& resource : response.resources)
    for (const auto& acl : resource.acls)
      if (acl.principal.starts_with(principal_prefix))
        users[acl.principal.substr(principal_prefix.size())].rights.insert(
            {static_cast<Resource>(resource.resource_type), resource.resource_name,
             resource.pattern_type == acl_prefixed, static_cast<Operation>(acl.operation),
             acl.permission_type == acl_allow, acl.host});
  return Ok{};
}

Status ask_mechanisms(Cluster& cluster, NodeId node, const std::string& name, Users& users) {
  wire::DescribeUserScramCredentialsRequest request;
  if (!name.empty()) request.users.emplace().push_back({name});
  const auto response = TAKE(cluster.ask<wire::DescribeUserScramCredentialsResponse>(node, request));
  TRY(check_users(response.error_code, response.error_message));
  for (const auto& result : response.results) {
    if (result.error_code != wire::ErrorCode::resource_not_found)
      TRY(check_users(result.error_code, result.error_message));
    for (const auto& credential : result.credential_infos) users[result.user].mechanisms.insert(credential.mechanism);
  }
  return Ok{};
}

Result<Users> ask_users(Cluster& cluster, NodeId node, const std::string& name) {
  Users users;
  TRY(ask_rights(cluster, node, name, users));
  TRY(ask_mechanisms(cluster, node, name, users));
  return users;
}

// Apache Kafka refuses a request that names one user twice, so each mechanism has its own.
Status alter_credential(Cluster& cluster, const wire::AlterUserScramCredentialsRequest& request) {
  return cluster.retrying([&]() -> Status {
    const auto response = TAKE(cluster.ask<wire::AlterUserScramCredentialsResponse>(cluster.controller(), request));
    for (const auto& result : response.results)
      if (result.error_code != wire::ErrorCode::resource_not_found)
        TRY(check_users(result.error_code, result.error_message));
    return Ok{};
  });
}

// Binding: wire::AclBinding or wire::AclFilter.
template <class Binding>
std::vector<Binding> bindings_of(const std::string& name, const Rights& rights) {
  std::vector<Binding> bindings;
  bindings.reserve(rights.size());
  for (const Right& right : rights)
    bindings.push_back({static_cast<std::int8_t>(right.resource), right.name,
                        right.prefixed ? acl_prefixed : acl_literal, principal_of(name), right.host,
                        static_cast<std::int8_t>(right.operation), right.allowed ? acl_allow : acl_deny});
  return bindings;
}

template <class Response, class Results>
Status change_acls(Cluster& cluster, const auto& request, Results Response::* results) {
  return cluster.retrying([&]() -> Status {
    const auto response = cluster.ask<Response>(cluster.controller(), request);
    if (!response) return response.error();
    for (const auto& result : *response.*results) TRY(check_users(result.error_code, result.error_message));
    return Ok{};
  });
}

Status add_rights(Cluster& cluster, const std::string& name, const Rights& rights) {
  if (rights.empty()) return Ok{};
  return change_acls(cluster, wire::CreateAclsRequest{bindings_of<wire::AclBinding>(name, rights)},
                     &wire::CreateAclsResponse::results);
}

}  // namespace

Result<Users> read_users(Cluster& cluster) { return ask_users(cluster, Cluster::any_node, ""); }

Result<User> read_user(Cluster& cluster, const std::string& name) {
  Result<Users> users = Users{};
  TRY(cluster.retrying([&]() -> Status {
    users = ask_users(cluster, Cluster::any_node, name);
    return users ? Status{Ok{}} : users.error();
  }));
  return (*users)[name];
}

// Letters and digits only, which every client's configuration takes without quoting.
std::string random_password() {
  std::string password = text::base64(as_bytes(sasl::random_bytes(password_bytes)));
  std::ranges::replace_if(password, [](char c) { return c == '+' || c == '/'; }, 'x');
  return password;
}

// The salt is new each time, which ends the console's sessions. Salt and iterations have the form that our broker
// shows for an unknown name, so one attempt does not tell a stranger whether the user exists.
Status set_password(Cluster& cluster, const std::string& name, const std::string& password) {
  for (const sasl::Scram mechanism : sasl::scram_mechanisms) {
    const sasl::Verifier decoy = sasl::decoy_verifier(mechanism, sasl::random_bytes(32), name);
    const std::string salted = sasl::salted_password(mechanism, password, decoy.salt, decoy.iterations);
    TRY(alter_credential(
        cluster,
        {{}, {{name, static_cast<std::int8_t>(mechanism), decoy.iterations, as_bytes(decoy.salt), as_bytes(salted)}}}));
  }
  return Ok{};
}

Status remove_password(Cluster& cluster, const std::string& name) {
  for (const sasl::Scram mechanism : sasl::scram_mechanisms)
    TRY(alter_credential(cluster, {{{name, static_cast<std::int8_t>(mechanism)}}, {}}));
  return Ok{};
}

Status remove_rights(Cluster& cluster, const std::string& name, const Rights& rights) {
  if (rights.empty()) return Ok{};
  return change_acls(cluster, wire::DeleteAclsRequest{bindings_of<wire::AclFilter>(name, rights)},
                     &wire::DeleteAclsResponse::filter_results);
}

namespace {

bool has_password_already(const Cluster& cluster, const std::string& name, const UserChange& change) {
  ClusterOptions personal = cluster.options();
  if (!personal.security.login || change.before.mechanisms.size() < sasl::scram_mechanisms.size()) return false;
  personal.security.login = {std::string(sasl::name_of(sasl::Scram::sha512)), name, change.password};
  return static_cast<bool>(prove_login(personal, personal.bootstrap.at(0)));
}

}  // namespace

// A first password comes first, so that a name that the brokers refuse never has rights. A password that replaces
// another comes last, because that step cannot be taken back.
Status change_user(Cluster& cluster, const std::string& name, const UserChange& change) {
  const bool is_first = !change.password.empty() && change.before.mechanisms.empty();
  Status status = is_first ? set_password(cluster, name, change.password) : Ok{};
  const bool touches_rights = static_cast<bool>(status);
  Rights denials = change.added;
  std::erase_if(denials, [](const Right& right) { return right.allowed; });
  if (status) status = add_rights(cluster, name, denials);  // first, so that no Allow is ever without them
  if (status && denials != change.added) status = add_rights(cluster, name, change.added);
  if (status) status = remove_rights(cluster, name, change.removed);
  // Setting a password ends the user's connections and sessions, which a repeated script must not do.
  if (status && !is_first && !change.password.empty() && !has_password_already(cluster, name, change))
    status = set_password(cluster, name, change.password);
  if (status) return status;

  if (touches_rights) {
    std::ignore = remove_rights(cluster, name, change.added);  // what is left is read below
    std::ignore = add_rights(cluster, name, change.removed);
  }
  if (is_first) std::ignore = remove_password(cluster, name);
  if (await_user(cluster, name, [&](const User& now) { return now == change.before; }) && read_user(cluster, name))
    return status;
  return Error{status.error().code, fmt::format("{}. A part of the change may have been made: see `edgelog user "
                                                "describe {}`",
                                                status.error().what, name)};
}

Status await_user(Cluster& cluster, const std::string& name, const std::function<bool(const User&)>& changed) {
  return cluster.retrying([&]() -> Status {
    for (const auto& [node, address] : cluster.brokers())
      if (auto users = ask_users(cluster, node, name); users && !changed((*users)[name]))
        return Error{Code::timeout,
                     fmt::format("the change is stored, but broker {} has not applied it yet", address_text(address))};
    return Ok{};
  });
}

}  // namespace edgelog::ops
