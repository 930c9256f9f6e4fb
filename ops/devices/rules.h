#pragma once
// The alarms and limits that people set with `edgelog device set`, as records of edgelog.devices
// (docs/internals/formats.md, "Watch").
#include <map>
#include <string>
#include <vector>

#include "common/json/reader.h"
#include "ops/devices/hours.h"
#include "ops/devices/key_owners.h"
#include "ops/model/document.h"
#include "ops/model/event.h"

namespace edgelog::ops {

inline constexpr std::string_view rule_prefix = "/rule/";

struct DeviceRule {
  enum class Test : std::uint8_t { when, above, below, entry };
  enum class RuleMatch : std::uint8_t {
    alarming,
    near,  // within a limit, but so close that it ends no alarm
    clear,
    nothing,  // The device does not know the value.
    unusable
  };
  static constexpr std::string_view no_alarm = "none";
  // The fields of the two rules for doors. No event has the second: sensing_doors.cc says what an entry is.
  static constexpr const char *open_field = "open", *entry_field = "entry";

  std::string devices;  // SITE/DEVICE, in which * stands for any text. It covers the keys below it too.
  std::string field;    // as `edgelog device list` shows it
  Test test = Test::when;
  std::string limit = {};               // a number, for above and below; Hours, for entry
  std::vector<std::string> words = {};  // the values that raise the alarm; empty: the field is a flag
  std::int64_t for_ms = 0;
  std::string alarm = {};  // the field of an AlarmKind, or no_alarm; empty: the title is made from the test
  std::string by = {};
  // Only a caretaker's rule has these. It applies to events of its one device, of this site and in these topics, which
  // may be patterns.
  std::string site = {};
  std::vector<std::string> topics = {};
  std::string zone = {};  // of its hours, at a site that has no label for its time zone
  bool further = false;   // It stands beside the rules that differ from it only in their figures; see rule_key().

  bool of_caretaker() const { return !site.empty(); }
  bool is_open_too_long() const { return test == Test::when && field == open_field && words.empty() && alarm.empty(); }
  bool is_for_doors() const { return test == Test::entry || is_open_too_long(); }
  // Returns whether a device with this among its latest values sends what a rule for doors needs.
  bool can_follow(const json::Field& latest) const;
  Hours hours() const { return Hours::parse(limit).value_or(Hours{}); }
  std::string_view test_name() const;
  bool covers(std::string_view key) const;
  // The name that `field` has in the events of this key.
  std::string_view field_in(std::string_view key) const;
  RuleMatch evaluate(const json::Value& value) const;
  // Of its alarms: "Water leak", or "temperature_c above -15".
  std::string title() const;
  // "temperature_c above -15 for 10 min"
  std::string condition() const;
};

// Code::invalid says what is wrong, by the flags of `edgelog device set`.
Status check(const DeviceRule& rule);
// The key is made of the devices, field, test and alarm, and for a further rule also of its figures. A caretaker's rule
// never has an operator's key. rule_changes.h decides which keys a change writes.
std::string rule_key(const DeviceRule& rule);
std::string encode(const DeviceRule& rule);
void describe(Document& out, const DeviceRule& rule);

class Rules {
 public:
  // An event may have to be compared with many patterns, so there may be fewer of them.
  static constexpr std::size_t rules_max = 100'000, patterns_max = 5000, site_rules_max = 200;

  struct Entry {
    DeviceRule rule;
    std::int64_t id = 0;  // a hash of all that decides about its alarms
  };
  using ByKey = std::map<std::string, Entry, std::less<>>;

  Rules() = default;
  Rules(Rules&&) = default;
  Rules& operator=(Rules&&) = default;

  // Takes any record of edgelog.devices. Returns the `devices` whose rules it has changed, or nothing.
  std::string read(json::Reader& reader, const EventView& record);
  const ByKey& all() const { return by_key_; }
  const KeyOwners& owners() const { return owners_; }
  // Caretakers have their own room for each site, and at most half of all.
  bool has_room_for(const DeviceRule& rule) const;

  // The rules that apply to an event. Of the operators' rules that differ only in their devices and figures, that is
  // the most specific one. Valid until the next read().
  std::vector<const Entry*> matching(std::string_view key, std::string_view topic) const;
  // Whether `--alarm none` has turned off the alarm with this title that the field `event` raises. It never does for
  // duress.
  bool quiet(std::string_view key, std::string_view topic, std::string_view title) const;

 private:
  struct Pattern {
    std::uint64_t pairs;  // see pairs_in()
    const Entry* entry;
  };
  void add_pattern(const Entry& entry);
  void add_patterns_for(std::string_view key, std::vector<const Entry*>& found) const;
  void erase(ByKey::iterator at);
  bool has_caretakers_rule_above(std::string_view key) const;

  ByKey by_key_;
  KeyOwners owners_;
  std::multimap<std::string_view, const Entry*> by_device_;
  // Each pattern is filed under four of its bytes, which a key must have too: see each_bucket_of().
  std::vector<std::vector<Pattern>> buckets_;
  std::size_t pattern_count_ = 0;
  std::map<std::string, std::size_t> site_rules_;
};

}  // namespace edgelog::ops
