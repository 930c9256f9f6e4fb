#pragma once
// Decides when a finding has lasted long enough to become an open fault in the journal, and when that is resolved.
#include "ops/model/alerts.h"
#include "watch/alerts/journal.h"

namespace edgelog::ops::watch {

// Faults that are told from memory; see unstored_faults.h.
inline constexpr std::string_view disk_full_kind = "disk_full", paused_kind = "paused";

struct Observation {
  std::vector<Finding> findings;
  // Whether a fault's absence means nothing, such as a wrong clock at a site that is offline.
  std::function<bool(const std::string& kind, const std::string& subject)> unknown = [](const auto&, const auto&) {
    return false;
  };
};

// Applies the rules of `edgelog status`, but tells a cause without its consequences. Valid as long as the snapshot.
Observation observe(const Snapshot& snapshot);

// What the ledger and the alarms need to know about sites.
struct SiteFacts {
  const Presences& sites;
  const Mutes& mutes;
};

class Ledger {
 public:
  // A fault opens once it was found for `wait_ms` longer than it was absent, and resolves once it was absent for
  // `wait_ms` without a break. It does not open while its site is muted. One that opened before its agent's site was
  // known opens again with that site, by the same rules.
  Ledger(Journal& journal, std::int64_t wait_ms) : journal_(journal), wait_ms_(wait_ms) {}

  void update(const Observation& observation, const SiteFacts& facts, Now now);
  // Lets the messages about this fault name a device. That is not stored.
  void name_device(const Finding& finding, const std::string& key);

 private:
  // A finding that is not open yet, or not at its site.
  struct Suspect {
    Finding finding;
    std::int64_t since_ms;
    std::int64_t weight_ms = 0;  // the time found, less the time absent
    bool found = false, flaps = false;
  };
  // How long a change has waited.
  struct Due {
    std::string key;
    std::int64_t waited_ms;
  };
  using Found = std::map<std::string, const Finding*>;  // by the key of its record

  void adopt_earlier_records(const Found& found, const SiteFacts& facts);
  bool may_open(const std::string& key, const Found& found, const SiteFacts& facts) const;
  void weigh_suspects(const Found& found, const Observation& observation, const SiteFacts& facts, Now now);
  void drop_suspects(const SiteFacts& facts, Now now);
  void time_absences(const Found& found, const Observation& observation, Now now);
  std::vector<Due> waiting_changes(const SiteFacts& facts, Now now) const;
  bool is_time_to_tell(const std::vector<Due>& changes, std::int64_t steady_ms) const;
  void open(const std::string& key, std::int64_t id, const SiteFacts& facts, Now now);
  void supersede(const std::string& key, std::int64_t id, Now now);
  void resolve(const std::string& key, std::int64_t id);

  Journal& journal_;
  const std::int64_t wait_ms_;
  std::map<std::string, Suspect> suspects_;
  std::map<std::string, std::int64_t> absent_since_;  // of open faults, by the steady clock
  std::optional<std::int64_t> updated_ms_, told_ms_;
};

}  // namespace edgelog::ops::watch
