#pragma once
// Logs and counts logins, denials and changes of rights: who, from where, and what. A client that repeats itself is
// logged once a minute, so that it hides nobody else. Shard thread only.
#include <set>
#include <string>

#include "cloud-broker/access/records.h"
#include "cloud-broker/server/caller.h"
#include "cloud-broker/server/metrics.h"
#include "common/base/log.h"

namespace edgelog::broker {

class Audit {
 public:
  explicit Audit(BrokerMetrics& metrics) : metrics_(metrics) {}

  void logged_in(const Caller& caller);
  // A client's text in `why` has been through access::in_quotes().
  void login_failed(Instant now, const Caller& caller, const std::string& why);
  struct Denial {
    std::string_view api;
    access::Operation operation;
    access::Resource resource;
    std::string_view name;
  };
  void denied(Instant now, const Caller& caller, const Denial& denial);
  void changed(Instant now, const Caller& caller, const access::Record& record);

 private:
  class Warnings {
   public:
    void write(Instant now, const std::string& line);

   private:
    log::RateLimit limit_{60, seconds(60)};
    std::set<std::string> recent_;  // at most as many as the limit lets through
    Instant forget_at_{};
  };

  BrokerMetrics& metrics_;
  Warnings logins_, denials_;
  log::RateLimit changes_{20'000, seconds(60)};  // two of the largest requests
};

}  // namespace edgelog::broker
