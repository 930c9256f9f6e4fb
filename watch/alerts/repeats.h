#pragma once
// Tampering, and a forced or held door, that keep returning. Mail and chat hear the first onset of a series, then
// counts at growing intervals, and after a day only the digest. A quiet day ends a series, and so does taking its
// alarm. At a door, four quiet hours make the telling begin again, and the series only remembers for the digest.
//
// The alarms themselves live as all others do, so programs and the history get each one. One thread.
#include <functional>

#include "watch/alerts/life.h"

namespace edgelog::ops::watch {

// The onsets of one kind of alarm at one device.
struct Series {
  static constexpr std::int64_t day_ms = 86'400'000, first_interval_ms = 10 * 60'000, door_quiet_ms = day_ms / 6;

  Notice newest;  // a copy from the time of its last onset
  std::int64_t began_ms = 0, last_ms = 0, onsets = 0;
  std::int64_t resumed_ms = 0;  // when a door last alarmed after its quiet hours
  std::int64_t told_ms = 0, told_onsets = 0, counts_told = 0;
  std::int64_t id = 0;              // the change of the journal that tells its newest count
  std::int64_t night_ms = unknown;  // when people last heard at once that its door was forced at night

  // Whether the device has been quiet for so long that its next onset is news.
  bool is_quiet(std::int64_t wall_ms) const;
  // How long until its next count, which is overdue if that is negative. Nothing: it needs none.
  std::optional<std::int64_t> time_to_count(std::int64_t wall_ms) const;
  // Whether it is older than a day, and its last day had onsets that were at most counted.
  bool is_for_digest(std::int64_t wall_ms) const;
};

// Never true for a danger (A7).
bool has_counted_repeats(const Notice& notice);
// "Door forced" or "Door held open".
bool is_door_alarm(const Notice& notice);

class Repeats {
 public:
  using Write = std::function<void(const std::string& key, const std::optional<std::string>& value)>;
  using ByKey = std::map<std::string, Series>;
  static constexpr std::size_t series_max = 50'000;  // Beyond it, each onset is told.

  explicit Repeats(Write write) : write_(std::move(write)) {}
  // Takes any record of edgelog.alerts. Returns the id of the change in it, or 0.
  std::int64_t load(json::Reader& reader, const EventView& record);

  const Series* find(const Notice& alarm) const;
  // Whether an onset of this alarm would now only be counted.
  bool continues(const Notice& alarm, std::int64_t wall_ms) const;
  // Call this when an alarm has been told and stored,
  void note_alarm(const Notice& alarm, std::int64_t wall_ms);
  // and this when one that was told has counted a further onset.
  void note_onset(const Notice& alarm, std::int64_t wall_ms);
  // Mail and chat hear of this alarm with its series, whether a count is due or not.
  void tell_now(const Notice& alarm, Telling telling);
  // A door that is forced at night is news once an hour, even while it is counted. Call the second when people hear.
  bool is_night_news(const Notice& alarm, std::int64_t wall_ms) const;
  void note_night_news(const Notice& alarm, std::int64_t wall_ms);
  void end(const Notice& alarm);
  // Gives the counts that are due a change of the journal, and drops the series that are long over.
  void update(const Mutes& mutes, const std::function<std::int64_t()>& next_id, std::int64_t wall_ms);

  ByKey& all() { return by_key_; }
  const ByKey& all() const { return by_key_; }

 private:
  void add(const Notice& alarm, Series onsets);
  void store(const std::string& key, const Series& series);

  const Write write_;
  ByKey by_key_;
};

}  // namespace edgelog::ops::watch
