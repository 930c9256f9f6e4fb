#pragma once
// Notices that a site makes more than its link carries, and estimates when it will run out of room. A backlog alone is
// no such sign, since it may be draining. Pure.
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>

#include "edge-agent/core/agent.h"

namespace edgelog::agent {

class LinkShortfall {
 public:
  struct Observation {
    bool connected = false;
    bool link_full = false;  // batches wait for the link, and not for a gateway
    std::int64_t link_bytes_per_second = 0;
    std::int64_t room_bytes = 0;  // that the whole log may still grow by
    std::span<const StreamStatus> streams;
  };

  // Called about once a second.
  void observe(Instant now, const Observation& seen);
  // A sentence for /readyz; empty if the link keeps up.
  const std::string& problem() const { return problem_; }

 private:
  // Sealing shrinks a backlog's bytes in steps, so a period is known by its lowest values.
  struct Period {
    Instant began;
    std::int64_t connected = 0, full = 0;  // counts of observations
    std::int64_t events = INT64_MAX;
    std::map<std::string, std::int64_t> bytes = {};  // by topic
  };

  void conclude(const Observation& seen);
  std::string outlook(const Observation& seen) const;

  std::deque<Period> periods_;  // the last one is open
  std::string problem_;
};

}  // namespace edgelog::agent
