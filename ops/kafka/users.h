#pragma once
// Reads and changes users: their SCRAM credentials (KIP-554) and ACLs (KIP-140). A change may be repeated.
#include "ops/kafka/cluster.h"
#include "ops/kafka/roles.h"

namespace edgelog::ops {

struct User {
  std::set<std::int8_t> mechanisms;  // for which the brokers have a password
  Rights rights;
  bool operator==(const User&) const = default;
};

// By name, which is the principal without "User:". Everybody with a password or an ACL.
Result<std::map<std::string, User>> read_users(Cluster& cluster);
// Empty if the brokers know nothing of it.
Result<User> read_user(Cluster& cluster, const std::string& name);

std::string random_password();
// For both SCRAM mechanisms. The brokers receive only a salted hash.
Status set_password(Cluster& cluster, const std::string& name, const std::string& password);
Status remove_password(Cluster& cluster, const std::string& name);
Status remove_rights(Cluster& cluster, const std::string& name, const Rights& rights);

struct UserChange {
  User before;
  Rights added = {}, removed = {};
  std::string password = {};  // empty: it stays
};
// Kafka has no transactions for this. If a step fails, the earlier ones are taken back, or the error says what is left.
Status change_user(Cluster& cluster, const std::string& name, const UserChange& change);

// A broker applies a change a moment after the controller has confirmed it. Waits for those that answer.
Status await_user(Cluster& cluster, const std::string& name, const std::function<bool(const User&)>& changed);

}  // namespace edgelog::ops
