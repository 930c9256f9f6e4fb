#pragma once
// What `edgelog watch` remembers of each field that raises alarms, or looks as if it should. It keeps these beside the
// rules in edgelog.devices (docs/internals/formats.md, "Watch"). They name devices, but hold no reading and no person.
#include "ops/devices/field_habit.h"
#include "ops/devices/reading_order.h"
#include "ops/devices/rules.h"
#include "ops/devices/stopwatch.h"
#include "ops/model/log.h"

namespace edgelog::ops {

inline constexpr std::string_view detectors_prefix = "/detectors/";

// What a detector knows of a partition other than that of its newest event.
struct OtherPartition {
  // An alarming reading that may yet turn out to have begun an alarm.
  struct Onset {
    std::int64_t at_ms = unknown, for_ms = 0;
    std::int64_t partition = 0, offset = unknown, event_ms = unknown, sender = 0;
    std::string topic = {};
  };

  std::int64_t place = 0, last_offset = unknown, last_ms = unknown;
  std::int64_t alarming_until_ms = unknown;  // Until then, its alarming readings only repeat a known state.
  Onset onset = {};                          // A later event has overtaken it, and its end is not known yet.
  Onset repeat = {};  // It is elsewhere, and seemed to continue an alarm that may have ended here.
};

// One field of one key, as one rule or the event model reads it.
struct Detector {
  static constexpr std::size_t others_max = 4;
  // The field of an unlisted detector, in which the rules for entries keep the state of a door.
  static constexpr const char* door_field = "(door)";

  enum class State : std::uint8_t {
    none,  // It has had no value that could be used.
    quiet,
    waiting,  // Its value is alarming, and its rule's time has not elapsed.
    on
  };

  std::string field, title;
  std::int64_t rule = 0;  // the id of its rule; 0: its name says what it is
  State state = State::none;
  bool reading = false;   // It has held a number other than 0 and 1, so its numbers are no flags.
  bool unusable = false;  // It has held a value that may have been an alarm, and raised none.
  std::int64_t went_off_ms = unknown;
  std::int64_t near_ms = unknown;  // since when a limit that is on has had values just within it, or a density was 0

  // The event that changed its state last.
  std::string topic = {};
  std::int64_t place = 0, partition = 0, offset = unknown, event_ms = unknown, sender = 0;
  std::int64_t since_ms = unknown;  // its time, but no later than it was read
  // The newest event that was taken into account. A change of these alone is not written.
  std::int64_t last_place = 0, last_offset = unknown, last_ms = unknown;

  Stopwatch stopwatch = {};        // only of a rule with a time
  std::int64_t test_ms = unknown;  // since when its device has said that it is testing itself
  AlarmOrder order = {};
  AlarmOrder::Effect effect = AlarmOrder::Effect::applies;  // of the newest event; it is not stored

  std::vector<OtherPartition> others = {};
  std::int64_t quiet_ms = unknown;          // of its newest all-clear
  std::int64_t unquiet_until_ms = unknown;  // of the last all-clear that had none before it for its rule's time
  std::int64_t alarms_counted = unknown;    // by a device that only counts them
  std::int64_t released_ms = unknown;       // of a door, until an opening has used that release
  bool open = false;                        // of a door
  FieldHabit habit = {};                    // only of a rule that is not for doors

  // Whether its rule's time may have elapsed for an overtaken reading.
  bool has_overtaken_wait() const;
  // A gas meter is remembered, but is no detector.
  bool is_listed() const { return state != State::none || unusable; }
  // "quiet", "waiting", "on", or unless it is on, "unusable" or "missing".
  std::string_view state_name() const;
};

// The key whose detectors an event speaks for. Zigbee2MQTT repeats a keypad's state under KEY/action.
std::string_view detector_key(std::string_view event_key);
// Identifies the warning about an unusable field without naming its device.
std::string warning_cause(std::string_view key, const Detector& detector);

struct DetectorTable {
  static constexpr std::size_t keys_max = 500'000, key_bytes_max = 512, key_detectors_max = 64;
  // A pattern may cover a million devices. Beyond this many keys, a rule's detector is kept only once it is alarming.
  static constexpr std::size_t quiet_rule_keys_max = 250'000;

  Rules rules;
  std::map<std::string, std::vector<Detector>, std::less<>> by_key;

  // Takes any record of edgelog.devices. Those of devices are ignored.
  void read(json::Reader& reader, const EventView& record);
};

std::string detectors_row(const std::vector<Detector>& detectors);

// A detector as a list shows it.
struct DetectorRow {
  std::string key;
  Detector detector;
  std::string condition = {}, devices = {}, by = {};  // of its rule, if it has one
};
// Appends the detectors of one key that are listed.
void add_detector_rows(const DetectorTable& table, std::string_view key, std::vector<DetectorRow>& rows);
void describe(Document& out, const DetectorRow& row);
// The rules that no event has matched yet.
std::vector<DeviceRule> idle_rules(const DetectorTable& table);

}  // namespace edgelog::ops
