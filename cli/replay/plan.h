#pragma once
// What a replay would do with each selected dead letter that is not replayed yet. Making it changes nothing.
#include "cli/replay/remapper.h"

namespace edgelog::ops::replaying {

// How many letters cannot be replayed, by whose they are and why.
class Obstacles {
 public:
  void add(const std::string& owner, const std::string& reason, std::int64_t letters = 1);
  const auto& all() const { return counts_; }
  std::int64_t letters() const;

 private:
  std::map<std::pair<std::string, std::string>, std::int64_t> counts_;
};

// "site ams", "query hourly" or "sink warehouse"
std::string owner_text(const ReplayReader& reader);

struct PlannedPlace {
  std::int64_t letter_ms = 0;
  // Of a mapping's letter. It follows from the content, so it stays when a site refills a restored log.
  std::uint64_t letter_id = 0;
};

struct ReaderPlan {
  std::int64_t mark = 0;  // The reader had finished the requests up to this one, so their failures are tried again.
  std::map<std::string, std::map<ReplayPlace, PlannedPlace>> places;  // by topic
  std::map<std::string, std::int64_t> events;                         // that a mapping makes, by topic

  std::int64_t letters() const;
};

struct Plan {
  static constexpr std::int64_t letters_max = 1'000'000;
  static constexpr std::size_t samples_max = 3, alarms_max = 100;

  std::map<ReplayReader, ReaderPlan> readers;
  Obstacles obstacles;
  std::int64_t letters = 0;              // in `readers`
  std::int64_t ignored = 0, erased = 0;  // messages that the mapping ignores, and events that stay out
  std::int64_t alarm_count = 0;
  std::vector<ReplayedEvent> samples, alarms;
  std::set<std::string> inputs;  // of the mappings' letters
};

// The ledger has just been read, and the cluster knows all topics.
Result<Plan> make_plan(Cluster& cluster, const Selection& selection, const ReplayLedger& ledger, Remapper& remapper);

}  // namespace edgelog::ops::replaying
