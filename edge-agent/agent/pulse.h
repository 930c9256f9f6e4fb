#pragma once
// When the agent sends a heartbeat. Each one asks the gateway for the site's topics, and none goes while nothing
// changes, but for one in each pulse (docs/internals/wire.md). Pure.
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "common/uplink/site_list.h"

namespace edgelog::agent {

// What of the agent's state decides about a heartbeat.
struct Vitals {
  std::string shape;       // streams with their partitions and phases; a change is told at once
  bool backlog = false;    // events wait, other than for their linger
  bool unsettled = false;  // events are overdue, or the core needs another list
};

class Pulse {
 public:
  explicit Pulse(Duration period) : period_(period) {}

  void connected();
  // Heartbeats that only follow a backlog become rarer on a thin link, where they would take much of it.
  void set_link(const uplink::LinkFigures& link);
  // The gateway asks for a heartbeat.
  void called() { called_ = true; }
  bool due(Instant now, const Vitals& vitals) const;
  // The question for a heartbeat that goes now, without the partitions.
  uplink::Question question(Instant now) const;
  void asked(Instant now, std::uint64_t ticket, const Vitals& vitals);

  // A payload of this size is about to be published. True: a heartbeat must announce it first.
  bool must_announce(Instant now, std::size_t bytes);
  void published(std::uint64_t ticket, std::size_t bytes);
  // The MQTT server has taken a publish.
  void taken(Instant now, std::uint64_t ticket);

  // An urgent event needs the answer to the latest question, if that is still open.
  void mark_urgent() { urgent_question_ = last_asked_; }
  // That answer has not come, and is not overdue.
  bool awaits_urgent_answer(Instant now) const;

  // False: the list is for another run of the agent, or a later one has overtaken it.
  bool answered(const uplink::SiteList& list);

 private:
  bool uploading(Instant now) const { return !large_tickets_.empty() || now < uploading_until_; }
  bool has_news(Instant now, const Vitals& vitals) const;

  const Duration period_;
  Duration backlog_period_ = seconds(10);
  std::int32_t last_asked_ = 0, last_answered_ = 0, urgent_question_ = 0;
  std::uint64_t question_ticket_ = 0;  // 0: the server has taken the last heartbeat
  Instant asked_at_ = never;           // on this connection
  Instant unanswered_since_ = never;   // the server took a question then, and no list has come since
  Instant news_free_at_{};             // when the allowance for news is whole again
  bool was_connected_ = false, called_ = false;
  Vitals told_;
  bool told_uploading_ = false;
  std::size_t bytes_ = 0;  // published since the last heartbeat
  int follow_ups_ = 0;
  std::set<std::uint64_t> large_tickets_;  // not taken yet
  Instant uploading_until_{};
};

}  // namespace edgelog::agent
