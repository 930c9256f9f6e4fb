#pragma once
// Asks the log whether the sender of a request may read a topic, by logging in as that user and fetching from it. So
// the rights are the log's own, also on Apache Kafka. Any thread.
#include <map>
#include <mutex>

#include "common/http/message.h"
#include "lake/catalog/settings.h"
#include "ops/adapters/login_delays.h"
#include "ops/kafka/cluster.h"

namespace edgelog::catalog {

// A port without logins admits everybody, so the catalog may then be reachable only from this machine.
Status check_log_decides(const ops::ClusterOptions& own_login, const Settings& settings);

class LogRights {
 public:
  explicit LogRights(ops::ClusterOptions own_login) : own_login_(std::move(own_login)) {}

  struct Permit {
    std::string user;
    Uuid topic_id{};
    Instant until{};
  };
  // A permit is believed for ten seconds. Code::unauthenticated and Code::denied are the log's verdict.
  // Code::full: too many logins from this address have failed.
  Result<Permit> admit(const http::Request& request, const std::string& topic);
  // The same for whoever may manage the log's users.
  Result<Permit> admit_administrator(const http::Request& request) { return admit(request, ""); }
  // The next requests are put to the log again.
  void forget();

 private:
  Result<Permit> ask_log(const http::Request& request, const std::string& topic) const;

  const ops::ClusterOptions own_login_;
  std::mutex mutex_;                       // allow: mutex, because the server's threads share the answers
  std::map<std::string, Permit> permits_;  // By a hash of the login and the topic.
  ops::LoginDelays delays_;
};

}  // namespace edgelog::catalog
