#include "ops/kafka/people.h"

#include "common/sasl/scram.h"
#include "ops/kafka/login_proof.h"
#include "ops/kafka/users.h"

namespace edgelog::ops {
namespace {

Error wrong_login() { return {Code::invalid, "The name or the password is wrong."}; }

Error no_console_role() {
  return {Code::locked, "This user has no role in the console. It needs the role viewer, caretaker, auditor or admin."};
}

// Brokers are tried one at a time, so that one refusal ends the attempt and one that is down does not hide it.
Result<std::string> log_in_as(const ClusterOptions& personal) {
  Error failure = wrong_login();
  for (const Address& address : personal.bootstrap) {
    auto salt = prove_login(personal, address);
    if (salt) return salt;
    if (salt.error().code == Code::invalid) return wrong_login();
    failure = salt.error();
  }
  return failure;
}

// PLAIN shows no salt, so a user with a stored password also logs in by SCRAM. The salt stays empty if that is refused,
// since Apache Kafka may offer only PLAIN, which has passwords of its own there.
Result<std::string> salt_by_scram(ClusterOptions personal, const User& user) {
  const auto scram = user.mechanisms.empty() ? std::nullopt : sasl::scram_numbered(*user.mechanisms.begin());
  if (!scram) return std::string();
  personal.security.login->mechanism = sasl::name_of(*scram);
  auto salt = log_in_as(personal);
  return salt || salt.error().code == Code::timeout ? salt : std::string();
}

// The superuser has no stored rights. On Apache Kafka, a user of this name may be an ordinary one.
Result<bool> is_superuser(const ClusterOptions& personal) {
  Cluster own(personal);
  TRY(own.refresh());
  return static_cast<bool>(read_user(own, "admin"));
}

Result<Person> person_of(const std::string& name, const User& user, const std::string& salt) {
  if (auto scope = scope_of(user.rights)) return Person{name, std::move(scope), false, false, salt};
  const bool administers = is_administrator(user.rights);
  if (!administers && !is_auditor(user.rights)) return no_console_role();
  return Person{name, std::nullopt, administers, true, salt};
}

}  // namespace

ClusterOptions options_with_login(ClusterOptions console, const std::string& name, const std::string& password) {
  ASSERT(console.security.login.has_value());  // Otherwise any password would do.
  console.security.login->user = name;
  console.security.login->password = password;
  return console;
}

Result<Person> identify_person(const ClusterOptions& console, const std::string& name,
                               const std::optional<std::string>& password) {
  constexpr std::size_t login_bytes_max = 1024;
  const auto is_plain = [](const std::string& text) {
    return !text.empty() && text.size() <= login_bytes_max && text.find('\0') == std::string::npos;
  };
  if (!is_plain(name) || !is_plain(password.value_or("none"))) return wrong_login();
  if (name == "*" || name == "ANONYMOUS" || (name == "admin" && !password)) return no_console_role();
  auto salt = password ? log_in_as(options_with_login(console, name, *password)) : Result<std::string>(std::string());
  TRY(salt);
  if (name == "admin" && password) {
    const auto superuser = TAKE(is_superuser(options_with_login(console, name, *password)));
    // Each start of each broker gives its password another salt.
    if (superuser) return Person{name, std::nullopt, true, true};
  }
  Cluster cluster(console);
  TRY(cluster.refresh(watch_topic));
  const auto user = TAKE(read_user(cluster, name));
  if (password && salt->empty()) salt = salt_by_scram(options_with_login(console, name, *password), user);
  TRY(salt);
  return person_of(name, user, *salt);
}

}  // namespace edgelog::ops
