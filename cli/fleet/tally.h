#pragma once
// Prints what became of the sites of a rollout, and derives the exit code from it.
#include <map>
#include <string>

#include "cli/fleet/order_sender.h"

namespace edgelog::ops::cli {

// The first few, and how many more there are.
std::string some_names(std::vector<std::string> names);

class RolloutTally {
 public:
  // With `json`, stdout gets one object for each site, and the sentences go to stderr.
  explicit RolloutTally(bool json) : json_(json) {}

  void say(const std::string& sentence) const;
  // A line of counts, and under it each reason with some of its sites. A site's last outcome counts.
  void add(const std::string& step, const Outcomes& outcomes);
  int finish() const;

 private:
  const bool json_;
  std::map<std::string, std::string> states_;  // by agent
};

}  // namespace edgelog::ops::cli
