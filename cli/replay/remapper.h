#pragma once
// Makes the events of a mapping's dead letter, as its site would have made them with the corrected mapping.
#include "cli/import/erased_rows.h"
#include "cli/import/target.h"
#include "cli/replay/site_mappings.h"

namespace edgelog::ops::replaying {

struct ReplayedEvent {
  std::string topic, key, value;
  std::int64_t time_ms = 0;  // the device's, if it can be trusted, or else the letter's arrival
  bool is_time_uncertain = false;
};

struct Remapped {
  std::string site;
  std::vector<ReplayedEvent> events = {};      // Empty if the mapping ignores the message, or all are erased.
  std::int64_t erased = 0;                     // further events, which an erasure request covers
  std::optional<std::uint64_t> identity = {};  // The same for two copies of a message, if the mapping can tell.
  std::string obstacle = {};                   // Why it cannot be replayed. It then has no events.
};

class Remapper {
 public:
  Remapper(Cluster& cluster, SiteMappings mappings);
  ~Remapper();
  Remapper(const Remapper&) = delete;
  Remapper& operator=(const Remapper&) = delete;

  // It fails only if the cluster does.
  Result<Remapped> map(const Letter& letter);
  // Of a topic for which map() has made an event.
  const importing::Target& target(const std::string& topic) const { return *targets_.at(topic); }
  // Makes it read the topics' settings and erasure requests again.
  void forget_targets();

 private:
  struct Bench;
  Status translate(const Letter& letter, Remapped& remapped);
  Result<Bench*> bench_for(const Letter& letter, const std::string& site);
  Result<std::string> obstacle_in_topics(const Remapped& remapped);
  bool is_erased(const ReplayedEvent& event, const std::string& site, std::int64_t arrival_ms);

  Cluster& cluster_;
  const SiteMappings mappings_;
  std::map<std::array<std::string, 3>, Result<std::unique_ptr<Bench>>> benches_;  // by agent, input and site
  std::map<std::string, Result<importing::Target>> targets_;
  std::map<std::pair<std::string, std::string>, importing::ErasedRows> erased_;  // by topic and site
  json::Reader json_;
};

}  // namespace edgelog::ops::replaying
