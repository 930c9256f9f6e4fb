#pragma once
// What each query and connector reads, and where it writes that. Pure.
#include "cli/pipeline/folder.h"

namespace edgelog::ops::applying {

struct Route {
  std::string from;        // a topic; empty for a source, which owns its whole topic
  std::string to;          // a topic, or with a connection a table
  std::string connection;  // of a sink. One to a webhook has its topic's name in `to`.

  bool operator==(const Route&) const = default;
  // Whether two jobs with these routes would store the same record twice.
  bool meets(const Route& other) const {
    return to == other.to && connection == other.connection &&
           (from == other.from || from.empty() || other.from.empty());
  }
  // The topic without which nothing of the route is left.
  const std::string& topic() const { return connection.empty() ? to : from; }
};

struct JobFlow {
  std::string title;  // such as "sink archive"
  pipeline::JobFile file;
  std::vector<std::string> reads;  // topics, also those of lookup tables
  std::vector<Route> routes;
  std::optional<streams::Query> query = {};
  std::string copied_table = {};                        // of a source: its connection, table and key
  std::pair<std::string, std::string> read_table = {};  // of a source: its connection and table, as a Route has them
  std::string slot_connection = {};                     // of a source that has a replication slot there
  bool is_stuck = false;  // A query that no worker can run. Its file may be one that has never written.
};
using JobFlows = std::vector<JobFlow>;

JobFlows flows_of(const Jobs& jobs);
// Leaves out a file that this version cannot read.
JobFlows flows_of(const std::vector<pipeline::JobFile>& files);
// The first one, or null.
const JobFlow* find_flow(const JobFlows& flows, const std::string& title);

}  // namespace edgelog::ops::applying
