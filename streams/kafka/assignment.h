#pragma once
// What one task does, and with which log.
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "streams/engine/links.h"
#include "streams/kafka/scan.h"
#include "streams/query/site_clocks.h"

namespace edgelog::streams {

enum class Guarantee : unsigned char { best_available, exactly_once, at_least_once };

struct Environment {
  KafkaSettings kafka;
  std::string data;  // the directory for scratch files and kept results
  Guarantee guarantee = Guarantee::best_available;
  // Of the queries in the log and in the directory. Any thread.
  std::function<std::shared_ptr<const Links>()> links = [] { return std::make_shared<const Links>(); };
  // Whether the log has been asked for its queries since the files were read. Any thread.
  std::function<bool()> are_links_current = [] { return true; };
  std::int64_t home = 0;  // a hash of the machine and the directory of queries
  // The id that the log has given to a topic, as text; empty if it is unknown. Any thread.
  std::function<std::string(const std::string& topic)> topic_id = [](const std::string&) { return std::string(); };
  // Any thread.
  SiteClocks::ReadLabels zone_labels = [none = std::make_shared<const ZoneLabels>()](Duration) { return none; };
};

struct Assignment {
  const Environment& environment;
  const Query& query;
  std::optional<std::int32_t> partition;  // of a split query
  std::vector<Place> inputs;              // sorted; the engine numbers them alike
  std::int32_t topic_partitions = 1;      // how many the first input topic has
  bool keeps_to_sites = false;            // see the function of this name

  std::string name() const { return partition ? query.name + '.' + std::to_string(*partition) : query.name; }
};

}  // namespace edgelog::streams
