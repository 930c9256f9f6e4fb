#pragma once
// Reads the fields of devices' events by the event model and by people's rules, and keeps the state of each detector.
//
//   quiet --> waiting (for its rule's time) --> on --> quiet
//
// Signals may be repeated, and after a restart events come again; Alarms drops what it knows. One thread.
#include <set>

#include "ops/devices/detectors.h"
#include "ops/devices/door_event.h"
#include "ops/devices/flags.h"
#include "ops/model/alerts.h"
#include "watch/alerts/journal.h"
#include "watch/alerts/signals.h"

namespace edgelog::ops::watch {

using RuleMatches = std::vector<const Rules::Entry*>;

class Sensing {
 public:
  // A hub may repeat an old test flag beside a real fire, so an alarm waits only until the test has this age.
  static constexpr std::int64_t self_test_ms = 60'000;

  using Emit = std::function<void(const EventView& cause, const Origin& origin, const Signal& signal)>;
  using Retired = std::function<void(std::string_view key, const Signal& signal)>;

  // Returns an empty function for an unknown zone. Without use_zones(), the hours of rules are those of UTC.
  using Zones = std::function<MinuteOfDay(const std::string& zone)>;
  void use_zones(Zones zones) { zones_ = std::move(zones); }

  // Whether it is night by the site's own zone. At a site without one, it never is.
  bool is_night_at(const Presences& sites, std::string_view site, std::int64_t at_ms) const;

  // Takes any record of edgelog.devices: at first all, and later the rules and the devices that are forgotten.
  void load(const EventView& record);
  void follow(const EventView& record);
  bool has_changed_rules() const { return !stale_.empty(); }
  // Drops the detectors whose rules have changed or gone. Nothing else would end their alarms.
  void apply_changed_rules(const Retired& retired);

  void read(const EventView& event, const Origin& read_from, const Presences& sites, Now now, const Emit& emit);
  // Takes a device's latest event again, for the limits that have judged no value of its key yet.
  void try_new_limits(const EventView& event, const Origin& read_from, const Presences& sites, Now now,
                      const Emit& emit);
  // Lets the rules' times elapse at the sites that deliver. Call it only when all events have been
  // read.
  void pass(const Presences& sites, Now now, const Emit& emit);

  // The log must have the alarms first: the events before a written state raise nothing again.
  void write_changes(const Journal::Write& write);
  bool has_changes() const { return !changed_.empty(); }

  struct Warning {
    Finding finding;
    std::string key;
  };
  // One for each unusable field, up to a limit.
  std::vector<Warning> warnings(const Presences& sites) const;
  std::int64_t unusable_devices() const { return std::ssize(unusable_); }
  // Up to a limit. It may look at every detector.
  std::vector<RuleFault> rule_faults(const Presences& sites) const;
  // Why some detectors are not remembered; empty: all are.
  std::string problem() const;
  const DetectorTable& table() const { return table_; }

 private:
  struct Sighting {
    const EventView& event;
    const Origin& origin;
    Now now;
    const Emit& emit;
  };
  // Of a key that has a detector in the state `waiting`, or with an overtaken wait.
  struct Wait {
    // By rule and field: the JSON that a message shows. A restart loses it.
    std::map<std::pair<std::int64_t, std::string>, std::string> values;
    std::int64_t due_since_ms = unknown;  // by the steady clock
  };

  // Fills `fields_`, and drops the caretakers' rules that are not for this event's device.
  bool read_fields(const EventView& event, std::string_view topic, const Presences& sites, RuleMatches& rules);
  void read_names(const Sighting& seen, const RuleMatches& rules);
  void read_similar(const Sighting& seen, const RuleMatches& rules, const std::vector<json::Field>& fields,
                    const std::string& path);
  void read_flag(const Sighting& seen, const json::Field& field, const AlarmKind& kind, bool has_rule);
  void follow_flag(const Sighting& seen, std::string_view key, Detector& detector, const json::Value& value,
                   const AlarmKind& kind);
  void read_alarm_counter(const Sighting& seen, const RuleMatches& rules);
  // Sets the detector's `effect` if its density shows a new onset.
  void follow_density(const Sighting& seen, std::string_view key, Detector& detector);
  bool says_self_test();
  void suspect(const Sighting& seen, const std::string& field, const json::Value& value, const AlarmKind& kind);
  bool has_working(std::string_view key, const AlarmKind& kind) const;
  void withdraw_suspicion_of_channel(std::string_view key);
  void apply(const Sighting& seen, const Rules::Entry& entry);
  void note_absence(const Sighting& seen, const Rules::Entry& entry);
  void apply_entry_rules(const Sighting& seen, const RuleMatches& rules, const Presences& sites);
  // Takes each event of a door, and returns whether it is an entry.
  bool follow_door(const Sighting& seen, const DoorEvent& event, std::int64_t at_ms);
  bool use_release(const Sighting& seen, std::int64_t at_ms);
  // Whether the last release of the event's door came from another partition, so that the next one may be unread.
  bool may_be_released_elsewhere(const Sighting& seen) const;
  // Drops the opening that has waited for a release at this time. Returns whether there was one.
  bool excuse_opening(std::string_view door, std::int64_t at_ms);
  // By the site's zone, or else by `own_zone`. It is empty without either.
  MinuteOfDay clock_of(const Presence* site, const std::string& own_zone) const;
  void add_zone_faults(const Presences& sites, std::vector<RuleFault>& faults) const;
  std::optional<Stopwatch::Lap> time_reading(const Sighting& seen, Detector& detector, const DeviceRule& rule,
                                             bool alarming);
  void follow_match(const Sighting& seen, Detector& detector, const DeviceRule& rule, DeviceRule::RuleMatch match);
  void keep_waiting_value(const Sighting& seen, std::string_view key, const Detector& detector,
                          const json::Value& value);
  void raise_waiting(const std::string& key, Detector& detector, std::int64_t began_ms, bool old, const Emit& emit);
  std::vector<Detector*> overdue(const std::string& key, const Presences& sites, Now now);

  static void note_all_clear(const Sighting& seen, Detector& detector, std::int64_t for_ms);
  void note_alarming(const Sighting& seen, std::string_view key, Detector& detector);
  void follow_overtaken(const Sighting& seen, Detector& detector, Signal signal, std::int64_t for_ms);
  // Judges the overtaken readings for which no all-clear has followed in their own partition.
  void settle_overtaken(const std::string& key, Detector& detector, const Emit& emit);

  // Of an object, or the first elements of a list under the names "0", "1" and so on.
  std::vector<json::Field> members_of(const json::Value& nested);
  std::optional<json::Value> find_value(const std::vector<json::Field>& fields, std::string_view path);
  // The number with this name in the event or its `extra`, unless it is negative.
  std::optional<json::Value> find_amount(std::string_view name);
  Detector& detector_of(const Sighting& seen, std::string_view key, const Detector& fresh);
  void change_state(const Sighting& seen, std::string_view key, Detector& detector, Detector::State state);
  // Sets the detector's `effect`. Returns false for an all-clear that is older than what the detector knows.
  bool put_in_order(const Sighting& seen, std::string_view key, Detector& detector, bool alarming);
  void note_change(std::string_view key, const Detector& detector);
  void note_change(std::string_view key);
  void index(const std::string& key);

  DetectorTable table_;
  Zones zones_;
  std::set<std::string> changed_, unusable_, missing_;  // keys
  std::map<std::string, Wait, std::less<>> waiting_;
  std::set<std::string> stale_;  // the beginnings of the keys whose rules have changed
  Detector unremembered_;
  std::int64_t next_pass_ms_ = 0;
  bool overfull_ = false;
  json::Reader reader_;
  std::vector<json::Field> fields_;
};

// Whether an operator has said anything about the field, so that it needs no warning.
bool has_rule_for(const RuleMatches& rules, std::string_view key, std::string_view field);
// Whether its rule no longer applies, or a rule has taken the place of what its name says.
bool is_superseded(const RuleMatches& rules, std::string_view key, const Detector& detector);
// The signal of a detector that is on or off.
Signal signal_of(std::string_view key, const Detector& detector, Signal::Says says);

enum class Novelty : std::uint8_t { newest, overtaken, seen };
// Notes the event's position in the detector.
Novelty note_event(Detector& detector, const EventView& event, const Origin& origin, Now now);
// Adds the partition if it is new, perhaps in place of the one that has been unused for longest.
OtherPartition& other_partition(Detector& detector, std::int64_t place);
OtherPartition::Onset onset_in(const EventView& event, const Origin& origin, Now now, std::int64_t for_ms);
// Whether it has an opening that is an entry unless its release follows.
bool awaits_release(const Detector& detector);
inline bool is_for_entries(const Rules::Entry* entry) { return entry->rule.test == DeviceRule::Test::entry; }

}  // namespace edgelog::ops::watch
