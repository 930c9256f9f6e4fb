#pragma once
// Which queries of one directory read each other's results.
#include <string>
#include <vector>

#include "streams/query/query.h"

namespace edgelog::streams {

class Links {
 public:
  Links() = default;
  explicit Links(const std::vector<const Query*>& queries);

  // The queries whose progress `reader` follows in `topic`. Queries that feed each other in a circle would wait for
  // ever, so they do not follow each other.
  std::vector<std::string> writers(const std::string& reader, const std::string& topic) const;
  bool knows(const std::string& query) const;
  // Whether another query reads this one's results.
  bool is_read(const std::string& query) const;
  // Refuses a query that could not follow the corrections of its input.
  Status check(const Query& query) const;

 private:
  struct Node {
    std::string name, to;
    std::vector<std::string> topics;
    bool has_window = false, corrects = false;
  };
  const Node* corrector_behind(const Node& filter) const;
  std::vector<const Node*> upstream_of(const Node& node, bool through_windows) const;
  bool feeds(const std::string& from, const Node& to) const;

  std::vector<Node> nodes_;
};

}  // namespace edgelog::streams
