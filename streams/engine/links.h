#pragma once
// Which queries read each other's results. The log tells that of every query that has run, wherever it runs. The files
// of this instance add those that are about to start.
#include <map>
#include <string>
#include <vector>

#include "streams/query/query.h"

namespace edgelog::streams {

// A query as its committed offsets describe it.
struct LoggedQuery {
  std::string name, to;
  std::vector<std::string> topics;
};

class Links {
 public:
  Links() = default;
  explicit Links(const std::vector<const Query*>& queries);
  // A file says more than the offsets of its query, so that one is ignored.
  void add(const LoggedQuery& query);

  // The queries whose progress `reader` follows in `topic`. Queries that feed each other in a circle would wait for
  // ever, so they do not follow each other.
  std::vector<std::string> writers(const std::string& reader, const std::string& topic) const;
  // The same for all topics that `reader` reads.
  std::vector<std::string> writers(const std::string& reader) const;
  // Whether queries may bring records of `topic` to `reader`. The log does not tell whether those have windows.
  bool passes_records_to(const std::string& reader, const std::string& topic) const;
  bool has_file_of(const std::string& query) const;
  bool knows(const std::string& query) const;
  // Whether another query reads this one's results.
  bool is_read(const std::string& query) const;
  // Whether the two files compute the same results for the same topic.
  bool are_copies(const std::string& one, const std::string& other) const;
  // The longest reach_of() among the queries that read `topic`.
  Millis reach_of_readers(const std::string& topic) const;
  // The greatest personal_mark_of() among this query and all whose results reach it. The log does not tell what a
  // query of another service reads, so its texts count as personal.
  std::string_view personal_mark(const Query& query) const;
  // Refuses a query that could not follow the corrections of its input, or that would cut through its windows.
  Status check(const Query& query) const;

 private:
  struct Node {
    std::string name, to;
    std::vector<std::string> topics;
    bool has_window = false, corrects = false;
    std::string sql = {}, grid = {}, zone = {};  // empty without a file
    Windows windows = {};
    bool relays = true;  // see Relay
    std::string_view personal = {};
  };
  static Status check_zones(const Query& reader, const Node& writer);
  const Node* corrector_behind(const Node& filter) const;
  std::vector<const Node*> upstream_of(const Node& node, bool through_windows) const;
  bool feeds(const std::string& from, const Node& to) const;

  std::vector<Node> nodes_;
  std::map<std::string, Millis> reaches_;  // by topic
};

}  // namespace edgelog::streams
