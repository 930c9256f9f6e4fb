#pragma once
// Follows the events, and takes each alarm in the journal through its life (life.h). alarms.cc decides which alarm a
// signal belongs to, alarms_raising.cc what a new one says, and alarms_telling.cc when people hear of it.
// alarms_doors.cc follows the doors that stay open.
//
// An agent that is not recorded for the site in its keys has sources of its own. So it neither ends nor hides an alarm
// of that site.
#include "ops/devices/names.h"
#include "watch/alerts/ledger.h"
#include "watch/alerts/life.h"
#include "watch/alerts/refill_wait.h"
#include "watch/alerts/sensing.h"

namespace edgelog::ops::watch {

class Alarms {
 public:
  static constexpr std::int64_t flaps_at = 3;  // alarms of one source in a row
  static constexpr std::int64_t site_alarms_max = 5000;

  using Origin = watch::Origin;
  // Whether all old events of a topic have been read.
  using CaughtUp = std::function<bool(const std::string& topic)>;

  // The journal is loaded already. A flapping alarm ends once it has been off for `calm_ms`.
  Alarms(Journal& journal, const Mutes& mutes, std::int64_t calm_ms);

  // Events that were added before a restart may come again.
  void add(const EventView& event, const Origin& origin, const Presences& sites, Now now);
  // See Sensing::try_new_limits().
  void try_new_limits(const EventView& event, const Origin& origin, const Presences& sites, Now now);
  // Takes any dead letter. An alarm in one whose event may never have arrived is told as a possible repeat.
  void add_dead_letter(const EventView& letter, Origin origin, const Presences& sites, Now now);
  // Takes or ends the alarm with this id. If somebody or something was quicker, it only adds the note.
  void acknowledge(std::string_view id, const Acknowledgement& acknowledgement, Now now);
  // Lets the destinations hear of the alarms that need not be held back, reminds them, and ends those that have calmed
  // down.
  void update(const Presences& sites, const CaughtUp& caught_up, Now now);
  // Ends the alarms of rules that have changed or gone. Call it after sensing() has taken records, and before add().
  void apply_changed_rules(Now now);
  // Raises the alarms whose rules' times have elapsed. Call it only when all events have been read.
  void pass_time(const Presences& sites, Now now);
  // Takes any record of edgelog.devices. Messages use the names that people have given.
  void read_name(const EventView& record) { names_changed_ = names_.read(json_, record) || names_changed_; }
  Sensing& sensing() { return sensing_; }
  const Sensing& sensing() const { return sensing_; }
  // Why some alarms are not raised; empty: all are.
  std::string problem() const;

 private:
  // One alarm field or rule of one key. It is remembered while it has an alarm, and for a while afterwards.
  struct Source {
    std::string newest;                                           // the key of its newest notice
    std::int64_t place = 0, offset = unknown, time_ms = unknown;  // of its newest event
    std::int64_t in_a_row = 0, raised_ms = unknown;
    std::int64_t window_ms = unknown;                          // the newest one that had a result
    std::int64_t on_from_ms = unknown, on_until_ms = unknown;  // the windows of its newest alarm
    AlarmOrder order = {};  // of the signals that no remembered detector has put in order
  };
  // The hash of the key, and the title with a query's topic or a channel.
  using SourceName = std::pair<std::int64_t, std::string>;
  struct Step {
    const EventView& event;
    const Origin& origin;
    const Signal& signal;
    const Presences& sites;
    Now now;
  };

  // What an alarming signal is to the alarm that its source has already.
  enum class Recurrence : std::uint8_t {
    same_state,
    further_onset,  // of a state, which that alarm can count
    news            // a happening, or a state that has begun afresh
  };

  static Recurrence recurrence_of(const Signal& signal, const Notice& newest);
  static SourceName source_name_of(const Notice& notice);
  static std::string_view site_of_alarm(const EventView& event, const Presences& sites);
  static std::int64_t agent_sender_of(const EventView& event);
  // When the signal's state began.
  static std::int64_t time_of(const Step& step);

  Sensing::Emit taker(const Presences& sites, Now now, AlarmFacts::Arrival arrival = AlarmFacts::Arrival::first);
  void read(const EventView& event, const Origin& read_from, const Presences& sites, Now now);
  // Whether `--alarm none` covers this signal of the SignalReader.
  bool is_quieted(const EventView& event, const Origin& origin, const Signal& signal) const;
  void end_quieted(Now now);
  bool needs_successor(const Source& source, const Step& step, const Notice& next) const;
  std::string own_title(const SourceName& plain, const Step& step);
  void take(const Step& step, std::int64_t key_hash);
  void take_overtaken(Source& source, const Step& step);
  void follow(Source& source, const Step& step);
  void end_claimed(const SourceName& name, const Step& step);
  void stop_expecting_end(Source& source);
  void take_older_window(Source& source, const Step& step);
  void switch_on(Source& source, const Step& step);
  void switch_off(Source& source, const Step& step);
  void count_onset(Source& source, const Step& step, const Notice& onset);
  Notice new_alarm(const Step& step) const;
  void raise(Source& source, const Step& step, Notice alarm);
  void end(Source& source, std::int64_t ended_ms, Ending ending, Now now);
  Telling telling(Now now) { return {journal_.next_id(now.wall_ms), now.wall_ms}; }
  void drop_unsent(const std::string& key, std::string_view reason);
  void name_devices();
  void remind(Now now);
  void note_door_closed(const Step& step, std::int64_t key_hash);
  void tell_of_open_doors(Now now);
  // Whether this onset is a forced door that people must hear of at once, although it may be counted.
  bool is_night_news(const Notice& onset, const Presences& sites, Now now) const;
  void add_note(std::string_view id, const Acknowledgement& acknowledgement, Now now);
  void store(const Source& source);
  // Takes the alarms out of `due` whose site may be known after the next survey.
  void hold_for_survey(std::vector<std::string>& due, const Presences& sites, Now now);
  void release(const std::string& key, const Presences& sites, Now now);
  bool is_recent(const Source& source, Now now) const;
  Notice* open_alarm(const Source& source);

  Journal& journal_;
  const Mutes& mutes_;
  const std::int64_t calm_ms_;
  std::map<SourceName, Source> sources_;
  std::map<std::string, std::int64_t> site_alarms_;  // how many notices each site has
  std::optional<std::string> overfull_;              // a site that has had too many
  // By key: since when each unsent alarm of an unknown site has been due.
  std::map<std::string, std::int64_t> unplaced_since_ms_;
  RefillWait refill_;
  SignalReader signals_;
  Sensing sensing_;
  DeviceNames names_;
  bool names_changed_ = false;
  json::Reader json_;
};

}  // namespace edgelog::ops::watch
