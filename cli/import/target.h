#pragma once
// Whether a topic may take history, and who reads it.
#include "erase/request/request.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::importing {

struct Target {
  bool exists = false;
  std::int64_t retention_ms = -1, retention_bytes = -1;  // -1: unlimited
  std::int64_t message_bytes_max = 1'000'000;
  std::vector<std::string> queries = {}, other_groups = {};
  std::vector<std::string> joining_queries = {};    // Those of them that have windows and lookup tables.
  std::vector<std::string> lakes = {}, sinks = {};  // that keep the topic
  std::vector<lake::Request> erasures = {};         // of `edgelog lake erase`
};

// Fails, with the remedy, if history in this topic would be lost or taken for news. The cluster knows all topics.
Result<Target> check_target(Cluster& cluster, const std::string& topic);
// Fails if nothing would keep events of this age. A retention that is a year or more, or reaches back as far, is meant.
Status check_keeps_events(const Target& target, const std::string& topic, std::int64_t age_ms);

}  // namespace edgelog::ops::importing
