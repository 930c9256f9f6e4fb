#pragma once
// Compares what each site says of itself with what edgelog.sites holds. Until they agree, it asks the site for its
// report or has its orders sent, with growing pauses. It keeps hashes and offsets only, and nothing that must survive:
// a gateway that starts reads the topic, and calls its sites. Pure.
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/uplink/documents.h"
#include "gateway/core/sharding.h"
#include "gateway/core/twins.h"

namespace edgelog::gateway {

struct LoggedReport {
  std::string run, hash;
  bool twin = false;
  // The hash of the last upgrade order that came, if any; nothing: the site takes no upgrades.
  std::optional<std::string> upgrade = {};
};

struct LoggedOrder {
  std::string hash;
  Offset offset;
};

// Who sent a site's last heartbeat.
struct Sender {
  std::string run = {}, box = {};  // as in its Stamp
};

class Stamps {
 public:
  void own(Instant now, const Shards& shards);
  // A heartbeat or a report of an agent of 0.4 or later.
  void heard(Instant now, const std::string& agent, const std::optional<uplink::Stamp>& stamp);
  void offline(Instant now, const std::string& agent);
  Sender sender(const std::string& agent) const;
  bool serves(const std::string& agent) const;  // it is online, and of an owned shard

  // Records of the topic; nothing for one that removes its key.
  void logged(Instant now, const std::string& agent, std::optional<LoggedReport> report);
  void logged(Instant now, const std::string& agent, std::optional<LoggedOrder> order);
  void logged_upgrade(Instant now, const std::string& agent, std::optional<LoggedOrder> order);
  // Nothing is decided before the topic has been read to its end.
  void caught_up(Instant now);
  void forget_log(Instant now);

  // Moves on to what is due by now.
  void tick(Instant now);
  Instant deadline() const { return timers_.empty() ? never : timers_.begin()->first; }

  // The sites to ask for their reports, and the orders to send. Each stays until it is called done.
  const std::set<std::string>& to_ask() const { return to_ask_; }
  const std::map<Offset, std::string>& to_send() const { return to_send_; }
  void asked(Instant now, const std::string& agent);
  void sent(Instant now, Offset order);

  // Whether a report that has come is to be written. True once for each request.
  bool takes_report(Instant now, const std::string& agent);
  bool lacks_report(Instant now, const std::string& agent) const;
  bool is_twin(Instant now, const std::string& agent) const;

 private:
  struct Retry {
    Instant at{};
    int count = 0;
  };
  struct Site {
    std::uint32_t shard = 0;
    bool online = false, awaits_report = false;
    std::optional<uplink::Stamp> stamp;
    Sender sender;  // Unlike the stamp, it outlasts the connection.
    std::optional<LoggedReport> report;
    std::optional<LoggedOrder> order, upgrade;
    Retry ask, send, send_upgrade;
    // Twins at one MQTT server push each other out. At two servers they overwrite each other's report.
    Twins by_stamps, by_log;
    Instant was_twin_until{};  // the log said so when this gateway started
    Instant timer = never;

    Instant twin_until() const { return std::max({by_stamps.until(), by_log.until(), was_twin_until}); }
    bool lacks_report(Instant now) const;
    bool lacks_order(Instant now) const;
    bool lacks_upgrade(Instant now) const;
  };

  Site* find_or_add(const std::string& agent);
  void review(Instant now, const std::string& agent, Site& site);
  void review_all(Instant now);

  Shards owned_;
  bool caught_up_ = false;
  std::map<std::string, Site> sites_;
  std::set<std::pair<Instant, std::string>> timers_;
  std::set<std::string> to_ask_;
  std::map<Offset, std::string> to_send_;
};

}  // namespace edgelog::gateway
