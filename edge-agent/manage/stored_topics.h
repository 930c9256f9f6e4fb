#pragma once
// The MQTT topics of which a site has stored events, and which of them a plan would stop reading. A leak sensor may
// speak once a year, so neither the last messages nor a trial can show that a bundle has forgotten it. Pure.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "edge-agent/manage/plan.h"

namespace edgelog::agent {

class StoredTopics {
 public:
  // Reads what encode() wrote. Anything else gives an empty list.
  static StoredTopics decode(std::string_view text);
  std::string encode() const;

  // Returns whether the topic is new. Each input keeps up to RecentMessages::topics_max.
  bool add(const std::string& input, const std::string& topic);
  // Forgets the topics that `plan` does not read.
  void keep_read_by(const Plan& plan);

  // The topics that `running` reads and that `next` neither reads nor ignores. `streams` are those in the site's log.
  // For a stream that no remembered topic explains, the result holds the filter that feeds it.
  std::vector<std::string> dropped(const Plan& running, const Plan& next,
                                   const std::vector<std::string>& streams) const;

 private:
  std::string dropped_filter(const Plan& running, const Plan& next, const std::string& stream) const;
  // Whether `plan` puts a remembered topic into this stream.
  bool explains(const Plan& plan, const std::string& stream) const;
  bool has_topic_in(const std::string& input, const std::string& filter) const;

  std::map<std::string, std::set<std::string>> by_input_;
};

// "a, b, c and 4 more", short enough for a site's report.
std::string topic_list_text(const std::vector<std::string>& topics);

}  // namespace edgelog::agent
