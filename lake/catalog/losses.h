#pragma once
// Turns the records of edgelog.gaps, and what the tables say of their own losses, into rows of the table of gaps. Pure.
#include <set>
#include <string>

#include "common/fleet/completeness.h"
#include "common/json/reader.h"
#include "lake/tables/gap_table.h"

namespace edgelog::catalog {

class Losses {
 public:
  explicit Losses(const std::vector<std::string>& topics) : topics_(topics.begin(), topics.end()) {}

  // `claim` is what the lake is known to hold of this agent, and bounds a gap that does not say when it began.
  void take(std::string_view agent, std::string_view record, WallMillis at, const fleet::AgentClaim& claim);
  // The topic is read from its start again, so the same gaps must not add up.
  void start_again();
  // The topic's table found at this time that the log had removed events before they were read.
  void note_unread(const std::string& topic, WallMillis at);
  void set_unreadable(bool unreadable);

  // Whether rows() has changed since stored().
  bool has_news() const { return has_news_; }
  lake::Gaps rows() const;
  void stored() {
    has_news_ = false;
    heard_.shrink();
    earlier_.shrink();
  }

 private:
  std::set<std::string, std::less<>> topics_;
  lake::Gaps heard_, earlier_;
  std::map<std::string, WallMillis> unread_;
  bool unreadable_ = false, has_news_ = true;
  json::Reader reader_;
};

}  // namespace edgelog::catalog
