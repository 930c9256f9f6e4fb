#pragma once
// The copies that an erasure leaves. Each gets one line, with the date when it ends by itself or the step that ends it.
#include "cli/lake/lakes.h"

namespace edgelog::ops::erasing {

struct Remainder {
  enum class End : std::uint8_t { by_itself, by_step };

  std::string copy;
  End end;
  std::string how;

  std::string line() const { return copy + ": " + how; }
};
using Remainders = std::vector<Remainder>;

// The records that readers hide stay in the log until its retention ends.
Remainder remainder_in_log(Cluster& cluster, const std::string& topic, std::int64_t events);
// Of a copy that a lake has named in its reply.
Remainder remainder_in_lake_copy(const std::string& url);
// What sinks, queries and other consumers have made of these topics.
Remainders remainders_of_readers(Cluster& cluster, const cli::Lakes& lakes, const std::vector<std::string>& topics);
// The copies that no search from here can reach.
Remainders remainders_elsewhere(Cluster& cluster);

}  // namespace edgelog::ops::erasing
