#pragma once
// Finds the lakes of a cluster, and waits for their answers.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/lake/queries.h"
#include "cli/lake/requests.h"

namespace edgelog::ops::cli {

class Lakes {
 public:
  explicit Lakes(Cluster& cluster) : cluster_(cluster), topic_(cluster) {}

  // Reads the consumer groups and the topic of requests, and gives running lakes a moment to describe themselves.
  Status find(Duration timeout);
  // Fails if find() may have missed a group. Commands ask last, so that the lakes that are known obey in any case.
  Status check_complete() const;
  ErasureTopic& topic() { return topic_; }
  const ErasureTopic& topic() const { return topic_; }
  // The lakes that have a table, and all tables that they have.
  std::vector<std::string> with_table(const std::string& table) const;
  std::set<std::string> tables() const;
  const std::vector<Group>& groups() const { return groups_; }
  // As far as the groups could be read; check_complete() says if some could not.
  const std::vector<QueryLink>& queries() const { return queries_; }

  struct Awaited {
    std::string id, table, lake;
  };
  // It gives up early if a lake has said for a minute that it cannot obey.
  Status await(const std::vector<Awaited>& awaited, Duration timeout);

 private:
  std::string obstacle_of(const Awaited& awaited) const;

  Cluster& cluster_;
  ErasureTopic topic_;
  std::vector<Group> groups_;
  std::vector<QueryLink> queries_;
  std::string groups_problem_;  // Why some groups may be missing.
};

}  // namespace edgelog::ops::cli
