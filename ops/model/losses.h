#pragma once
// Lost events and dead letters, summed up by who reported them and why. Holds no payload and no device name, so it may
// be shown to those who may not read events.
#include <map>

#include "common/json/reader.h"
#include "ops/model/event.h"
#include "ops/model/source_holes.h"

namespace edgelog::ops {

struct LossCause {
  std::string topic;          // that holds the records: edgelog.gaps or a dead-letter topic
  std::string_view reporter;  // agent, connector or query
  std::string name;
  std::string subject;  // its stream, input or topic
  std::string reason;

  auto operator<=>(const LossCause&) const = default;
  bool is_gap() const;
  bool of_agent() const { return reporter == "agent"; }
  std::string explanation() const;
};

struct LossTally {
  std::int64_t records = 0;
  std::int64_t events = 0;  // at least: some gaps do not know their size
  std::int64_t first_ms = 0, last_ms = 0;
  std::int64_t uncounted = 0;  // gaps that do not know their size
  // Of the newest run of records, in which each has followed the last within two hours.
  std::int64_t run_records = 0, run_pause_ms_max = 0;
  bool acknowledged = false;  // see LossAcknowledgements
};

struct Loss : LossCause, LossTally {
  LossTally at_site = {};  // the part since its agent came to the site that it served at the last of them
};

struct LossTallies {
  LossTally all, at_site;
};

class SiteRegister;

bool is_dead_letter_topic(std::string_view topic);

class Losses {
 public:
  static constexpr std::size_t causes_max = 20'000;  // further ones are summed up under the name "(others)"

  void add(const std::string& topic, const EventView& record, std::int64_t noticed_ms,
           const SiteRegister* sites = nullptr);
  void forget(const std::string& topic);
  std::vector<Loss> all(const SiteRegister* sites = nullptr) const;

 private:
  std::map<LossCause, LossTallies> tallies_;
  SourceHoles holes_;
  json::Reader reader_;
};

}  // namespace edgelog::ops
