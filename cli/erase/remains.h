#pragma once
// The copies that an erasure leaves. Each gets one line, with the date when it ends by itself or the step that ends it.
#include "cli/lake/lakes.h"

namespace edgelog::ops::erasing {

struct Remainder {
  enum class End : std::uint8_t { by_itself, by_step };

  std::string copy;
  End end;
  std::string how;
  std::int64_t until_ms = unknown;

  std::string line() const { return copy + ": " + how; }
};
using Remainders = std::vector<Remainder>;

// As the lines give a time.
std::string minute_text(std::int64_t time_ms);

// The records that readers hide stay in the log until its retention ends.
Remainder remainder_in_log(Cluster& cluster, const std::string& topic, std::int64_t events);
// Of a copy that a lake has named in its reply.
Remainder remainder_in_lake_copy(const std::string& url);
// What the brokers' and the lakes' buckets may keep of these topics.
Remainders remainders_in_buckets(Cluster& cluster, const cli::Lakes& lakes, const std::vector<std::string>& topics);
// What sites, alarms and commands keep of events that were not imported. No search from here can reach those.
Remainders remainders_of_live_events(Cluster& cluster);
// The user's own files, from which `edgelog apply` or a query would bring a name back.
Remainders remainders_in_files(Cluster& cluster, const cli::Lakes& lakes, bool names_devices);

}  // namespace edgelog::ops::erasing
