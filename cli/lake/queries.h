#pragma once
// Which queries carry a topic's events on into other topics, by what their consumer groups have stored.
#include <optional>
#include <string>
#include <vector>

#include "erase/request/request.h"
#include "ops/kafka/cluster.h"
#include "ops/model/log.h"

namespace edgelog::ops::cli {

inline constexpr std::string_view query_group_prefix = "edgelog-streams.";

struct QueryLink {
  std::string name;
  std::vector<std::string> from;
  std::string to = {};
  lake::ResultSpan span = {};
  std::vector<std::string> carried = {};  // Its result columns that come from a table or previous(). * may be any.
  std::string grid = {};                  // Its windows, or "none".
};

// It leaves out a query that has not yet stored an offset, or last ran before 0.5.
Result<std::vector<QueryLink>> read_query_links(Cluster& cluster, const std::vector<Group>& groups);
// The widest of the queries that write the topic, with what the queries before them look back. Nothing if none does.
std::optional<lake::ResultSpan> span_of_results(const std::vector<QueryLink>& links, const std::string& topic);
// Whether results in the topic can have a value in this field although no event of their time has it. Without a field,
// it asks for any.
bool carries_field(const std::vector<QueryLink>& links, const std::string& topic,
                   std::optional<std::string_view> field);
// The topics that get results from these topics, also through other queries, without these themselves.
std::vector<std::string> topics_downstream(const std::vector<QueryLink>& links, const std::vector<std::string>& topics);

}  // namespace edgelog::ops::cli
