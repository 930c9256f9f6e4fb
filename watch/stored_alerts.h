#pragma once
// The faults and alarms in edgelog.alerts and the detectors in edgelog.devices, for one term of this instance. After an
// error, the owner makes a new one, which starts from what the log has. One thread.
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"
#include "watch/alerts/alarms.h"
#include "watch/alerts/digest_parts.h"
#include "watch/board.h"
#include "watch/event_feed.h"

namespace edgelog::ops::watch {

class StoredAlerts {
 public:
  StoredAlerts(const WatchConfig& config, Cluster& cluster);
  Status load();
  Status refresh() { return feed_.refresh(); }  // the cluster

  // Takes the mutes, acknowledgements and rules that commands have written. Then it reads events for a moment, and
  // raises and ends alarms. Returns whether it has reached the end of all topics.
  Result<bool> follow_log(const Presences& sites, const EventPlaces& untried);
  void update_faults(Observation observation, const Presences& sites);
  // Drops what no destination needs any more.
  void tidy();
  // Afterwards the log has all changes.
  Status flush();

  Journal& faults() { return faults_; }
  Journal& alarms() { return alarm_journal_; }
  DigestSources digest_sources(const std::vector<Finding>& mishaps, const Presences& sites) {
    return {alarm_journal_.repeats(), alarms_->sensing().table(), faults_, mishaps, {sites, mutes_}};
  }
  std::int64_t unusable_devices() const { return alarms_->sensing().unusable_devices(); }
  // As of the last update_faults().
  const std::vector<RuleFault>& rule_faults() const { return rule_faults_; }
  // Why alarms may go unnoticed; empty: they do not.
  std::string problem() const;

 private:
  void take_command(const EventView& record);
  Status read_commands();
  Status load_devices();
  void fetch_events();
  void try_new_limits(const EventPlaces& untried, const Presences& sites);
  Reader::Visit visitor(const EventFeed::Lane& lane, const Presences& sites);

  const WatchConfig& config_;
  Cluster& cluster_;
  const std::vector<Audience> audiences_;
  Follower records_{cluster_, alerts_topic}, device_records_{cluster_, devices_topic};
  TableWriter writer_{cluster_, alerts_topic}, detector_writer_{cluster_, devices_topic};
  Journal faults_, alarm_journal_;
  Ledger ledger_;
  Mutes mutes_;
  std::optional<Alarms> alarms_;  // once the journal is loaded
  EventFeed feed_;
  std::map<std::string, Acknowledgement> acknowledgements_;  // by the key of their record
  std::int64_t since_ms_ = unknown;                          // when alarms were first watched
  bool alarms_changed_ = false;
  Instant places_due_{}, current_at_ = io::boottime_now();
  std::vector<RuleFault> rule_faults_;
  std::string feed_error_;
  json::Reader json_;
};

inline Now alerts_now() { return {io::boottime_now().value() / 1'000'000, io::wall_now().value()}; }

}  // namespace edgelog::ops::watch
