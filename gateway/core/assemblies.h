#pragma once
// Collects the pieces of batches that sites on thin links send (common/uplink/pieces.h). Nothing here must survive:
// whatever is forgotten, refused or damaged costs the site a resend, and never an event. Pure.
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/metrics.h"
#include "common/base/time.h"
#include "common/uplink/pieces.h"

namespace edgelog::gateway {

struct AssemblyLimits {
  std::int64_t batch_bytes_max = 768 << 10;  // a larger batch must come whole, so that it is refused by its name
  std::int64_t bytes_max = 128 << 20;        // of all sites
  std::int64_t site_bytes_max = 4 << 20;
};

struct AssemblyMetrics {
  Counter pieces, batches, holes, damaged, no_room;
  Gauge bytes;
};

class Assemblies {
 public:
  // A piece leads to at most one of these.
  struct Outcome {
    std::optional<Buffer> batch = {};  // whole, and with the right CRC
    std::optional<uplink::PieceReceipt> receipt = {};
  };

  // Raises the limits where they would not hold a few of the largest batches.
  explicit Assemblies(AssemblyLimits limits);

  Outcome take(Instant now, const std::string& agent, const std::string& topic, const uplink::Piece& piece);
  // How far each batch of this site has come.
  std::vector<uplink::Assembled> of(const std::string& agent) const;
  // Forgets batches for which no piece has come for ten minutes.
  void expire(Instant now);
  const AssemblyMetrics& metrics() const { return metrics_; }

 private:
  struct Assembly {
    std::string agent, topic;
    uplink::AssemblyId id;
    PartitionIndex partition;
    std::int32_t total = 0;
    Instant touched;
    Instant forwarded = never;  // never: it is not finished
    Buffer bytes = {};
    std::int64_t cost() const;
  };
  using Queue = std::list<Assembly>;  // the one that has waited longest for a piece is first
  using Place = Queue::iterator;
  struct Site {
    std::vector<Place> places;  // in the order in which they began
    std::int64_t bytes = 0;
  };

  std::optional<Place> find(const std::string& agent, const std::string& topic, const uplink::Piece& piece) const;
  Outcome extend(Instant now, Place place, const uplink::Piece& piece);
  bool make_room_at_site(Instant now, const Assembly& wanted);
  bool make_room(Instant now, const Assembly& wanted);
  Place add(Assembly assembly);
  void remove(Place place);
  void account(const std::string& agent, Site& site, std::int64_t bytes);
  Queue& queue_of(Place place) { return place->forwarded == never ? unfinished_ : finished_; }

  AssemblyLimits limits_;
  AssemblyMetrics metrics_;
  Queue unfinished_;
  Queue finished_;  // kept, so that a lost answer does not cost the whole batch again
  std::map<std::string, Site> sites_;
  std::set<std::pair<std::int64_t, std::string>> by_bytes_;  // of sites_
  std::int64_t bytes_ = 0;
};

}  // namespace edgelog::gateway
