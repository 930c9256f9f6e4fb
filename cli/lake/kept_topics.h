#pragma once
// What `edgelog topic` says of the lakes that keep a topic for union reads.
#include "lake/reader/offers.h"

namespace edgelog::ops::cli {

// "2025-01-01", in local time.
std::string day_text(std::int64_t ms);

class KeptTopics {
 public:
  // The commands work without it, so a failure only shows in what it says.
  explicit KeptTopics(Cluster& cluster) : cluster_(cluster), offers_(read_offers(cluster)) {}

  // As the most complete lake keeps it.
  std::optional<KeptTopic> find(const std::string& topic) const;
  // The earlier of the log's first timestamp, which is -1 if unknown, and the lake's first event_time.
  std::optional<std::int64_t> oldest_ms(const std::string& topic, std::int64_t in_log_ms) const;
  // "2025-01-01 (in the lake for 3653 days)"
  std::string reach_text(const std::string& topic, std::int64_t in_log_ms) const;

  // Both are empty if no lake keeps the topic.
  std::string on_change(const std::string& topic) const;
  std::string on_deletion(const std::string& topic) const;

 private:
  std::string with_keepers(const std::string& topic, std::string_view consequence) const;

  Cluster& cluster_;
  Result<std::vector<Offer>> offers_;
};

}  // namespace edgelog::ops::cli
