#pragma once
// Decides which logins get the Deny rules of ops/kafka/write_denials.h and ops/kafka/command_rights.h.
#include "cli/commands/call.h"
#include "cli/pipeline/login_request.h"
#include "ops/kafka/users.h"

namespace edgelog::ops::cli {

// Adds a rule if `wanted` has a wildcard that would write its topic. Removes it if `wanted` names the topic, or if no
// such wildcard is left. `after` has all rights that the login will have.
void protect_own_topics(const Rights& wanted, const Rights& after, UserChange& change);
// The same for the topics for commands. A worker's login keeps those that its queries or sources write, by name.
// It is a risk if any other login that may be sending commands loses the right.
Status protect_command_topics(Cluster& cluster, const Rights& after, applying::LoginEffects& effects);
// The same for the past of lookup tables, which on Apache Kafka a wildcard could read and write.
Status protect_table_versions(Cluster& cluster, const Rights& after, UserChange& change);

// What happens to the logins that reach one topic by a wildcard, when it begins or ceases to be for commands.
class WildcardWriters {
 public:
  static Result<WildcardWriters> shutting_out(Cluster& cluster, const std::string& topic);
  static Result<WildcardWriters> letting_in(Cluster& cluster, const std::string& topic);

  // Empty if no right changes.
  const std::vector<std::string>& sentences() const { return sentences_; }
  // Whether a login loses the right that may be in use.
  bool may_stop_a_service() const { return may_stop_a_service_; }
  // Returns once every broker that answers has the changes. It may be repeated.
  Status carry_out(Cluster& cluster) const;

 private:
  std::map<std::string, UserChange> changes_;
  std::vector<std::string> sentences_;
  bool may_stop_a_service_ = false;
};

}  // namespace edgelog::ops::cli
