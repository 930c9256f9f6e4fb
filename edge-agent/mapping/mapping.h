#pragma once
// Rules that make events of what devices say: which MQTT topics and payload fields become which Kafka
// topic, key, JSON value, headers and source. A mapping is read from TOML (mapping_file.h) and is immutable
// afterwards; apply() is pure. docs/reference/mapping-file.md describes the file, and docs/internals/formats.md,
// "Events", the result.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "edge-agent/core/inputs.h"
#include "edge-agent/mapping/device_time.h"
#include "edge-agent/mapping/json.h"
#include "edge-agent/mapping/mapping_names.h"
#include "edge-agent/mapping/topic_pattern.h"

namespace edgelog::agent {

class MappingObserver;

// A binary sensor whose discovery message says that it is a detector: device_classes.h.
struct Detector {
  std::string alarm;       // the field of the event model
  std::string field;       // of the payload; empty: the payload is a bare value
  std::string on, off;     // its two values, in any case
  bool momentary = false;  // it may never send `off`

  bool operator==(const Detector&) const = default;
};

// Text with names in braces: {site}, {topic}, {topic.NAME} (a capture), {payload.FIELD}; of an object, {pairs.FIELD}
// (its members as a=1,b=2) and {first.FIELD} (the name of its first member).
class Template {
 public:
  static Result<Template> parse(std::string_view text);
  bool empty() const { return parts_.empty(); }
  bool needs_payload() const;
  std::vector<std::string> fields() const;  // of the payload, that it names
  // With "x" for every name: what can be said of the result before there is a message.
  std::string sample() const;
  // The first {topic.NAME} that `pattern` does not have; empty: none.
  std::string_view unknown_capture(const TopicPattern& pattern) const;

  struct Inputs {
    std::string_view site, topic;
    const Captures* captures;
    const JsonObject* payload;                 // may be null if !needs_payload()
    std::span<const Detector> detectors = {};  // that report on this topic
    std::string_view model = {};               // of the device; empty: it is not known
    MappingObserver* observer = nullptr;
  };
  // Appends; false if a name has no value or an empty one.
  bool render(const Inputs& inputs, std::string& out) const;

 private:
  struct Part {
    enum class Kind : unsigned char { literal, site, topic, capture, field, pairs, first } kind;
    std::string text;

    bool reads_payload() const { return kind >= Kind::field; }
  };
  std::vector<Part> parts_;
};

// What a number of the device's becomes before its unit is converted, and which results are readings.
struct Scale {
  double factor = 1, offset = 0;  // number * factor + offset
  double min = std::numeric_limits<double>::lowest(), max = std::numeric_limits<double>::max();

  bool changes_numbers() const { return factor != 1 || offset != 0; }
  bool operator==(const Scale&) const = default;
};

// How a device writes a number. A signed one is the two's complement of as many digits as it has.
enum class Digits : unsigned char { decimal, hex, signed_hex };

// One field of an event's value.
struct ValueRule {
  std::string name;                                      // in the value
  std::string field, or_field;                           // of the payload; the second where the first is absent
  std::optional<JsonKind> kind;                          // anything else is refused; null counts as absent
  std::vector<std::pair<std::string, std::string>> map;  // text -> JSON; what is not listed is refused
  std::string fallback;                                  // JSON, for an absent field; empty: it is left out
  Template text;                                         // instead of a field
  Template from;                                         // the unit in which the device sends the number
  std::string stream;                                    // with Others::apart, instead of the rule's
  std::vector<std::string> with;    // if not empty, the line counts only beside one of these fields
  std::vector<std::string> models;  // if not empty, the line counts only for a device whose model fits one of these
  // If not empty, the value says whether the field has one of these words. Without any, one of `unsure` gives no value.
  std::vector<std::string> words, unsure;
  bool keep = false;  // the field also stays among the others
  Scale scale;
  Digits digits = Digits::decimal;
  std::vector<std::string> no_reading;  // what the device sends when it has none
  std::string unit_field;               // where the message names the unit; without it, only `from` gives a value
  bool text_is_json = false;            // `text` is a constant number or boolean
};

// What becomes of the fields that no ValueRule names. All but the first follow the event model of
// docs/reference/event-model.md.
enum class Others : unsigned char { as_rest_says, none, extra, apart };

struct EventRule {
  Template stream;
  std::vector<std::pair<std::string, std::vector<std::string>>> when;  // field is one of
  std::vector<std::string> has;                                        // field is there
  std::vector<std::string> any;                                        // at least one of them is
  bool go_on = false;                                                  // later rules are tried too
  std::vector<ValueRule> value;                                        // empty: the whole payload, but for:
  bool rest = false;                                                   // with `value`: all other fields too
  std::vector<std::string> drop;                                       // fields that are left out of it
  std::vector<std::string> asked_secrets;                              // the mapping's, which are left out too
  std::vector<std::string> numeric;  // text fields written as numbers where they are one
  std::vector<std::pair<std::string, std::vector<std::string>>> like;  // a field, or topic.NAME, fits one of these
  std::vector<std::string> unless;                                     // none of these fields is there
  bool ignore = false;                                                 // the message makes no event, and is no fault
  std::vector<Template> sensor;  // the first that has all of its values continues the key
  Others others = Others::as_rest_says;
  bool heartbeat = false;  // the message only says that the device is alive, so a metered link may skip it
};

struct TimeRule {
  std::vector<std::string> fields;                  // joined by a space
  std::vector<std::vector<std::string>> or_fields;  // tried in turn where one of `fields` is absent
  TimeFormat format = TimeFormat::any;
  std::optional<TimePattern> pattern;      // instead of `format`
  std::shared_ptr<const TimeZone> zone;    // of times that name none; null: unknown
  WallMillis earliest{1'420'070'400'000};  // 2015
};

struct TopicRule {
  TopicPattern pattern;
  bool ignore = false;
  Template device;
  std::vector<Template> or_device;  // tried in turn where `device` lacks a value
  Template confirm;                 // MQTT topic on which a ring source is answered
  Template bare;           // not empty: for payloads that are no object; the name of the field that they become
  bool sparkplug = false;  // the payload is Sparkplug B's, not JSON
  bool binary = false;     // the payload is any bytes; it becomes {"bytes":N,"base64":"..."}
  bool xml = false;        // the payload may be XML as well as JSON
  std::vector<std::string> columns;  // not empty: the payload is these fields, separated by commas
  std::string each;                  // this list of the payload holds the messages
  std::string inside;                // events are made of this object of the payload
  std::string split, split_raw;      // each object there is a message of its own; the field for its name, and in quotes
  std::vector<std::string> common;   // fields that each of them gets
  std::vector<EventRule> events;
  std::optional<TimeRule> time;      // instead of the mapping's, whose `zone` and `earliest` still count
  std::vector<std::string> filters;  // to which an input subscribes for it, unless the input lists its own
  bool spans_levels = true;          // its {device} may have several levels: device_levels.h

  bool takes_lists() const { return !each.empty() || !split.empty(); }
};

struct SourceRule {
  SourceKind kind = SourceKind::plain;
  bool optional = false;            // a payload without the number is plain, not refused
  std::string number, incarnation;  // fields; incarnation may be empty
  std::string previous;             // field with the number that was sent before, for devices that skip some by design
  Template name;                    // of who counts, where that is not the device
  std::int64_t modulus = 0;         // 0: the number never wraps
  std::string confirmed, lost;      // fields of a ring's own notices
};

// Says which fields tell a message from all others of its device, so that a second copy is recognised.
struct IdentityRule {
  std::vector<std::string> has, any;  // the rule applies if all of the first are there, and one of the second
  std::vector<std::string> fields;    // these count too, where they are present
  bool toggles = false;               // the message is a state, which may return within one tick of the device's clock

  bool operator==(const IdentityRule&) const = default;
};

// What a device says about its ring instead of an event: confirmed to it up to the first number, and lost
// behind that up to the second.
struct RingNotice {
  std::int64_t confirmed_through = 0, lost_through = 0;
};

// States that a bridge keeps, and publishes again when it starts: agent/republished.h.
struct RepublishRule {
  std::string topic;                       // where the bridge says {"state": "online"}; empty: there is no bridge
  std::string seen;                        // field: when the device was heard last
  std::vector<std::string> fresh;          // fields that are never kept: a message with one is new
  std::vector<std::string> by_the_bridge;  // fields that may change without the device
};

// Where the model of a device is found: in its message, or else in a bridge's list (device_models.h).
struct ModelsRule {
  std::string field;                  // of the payload
  std::string list_topic;             // empty: there is no list
  std::string list_name, list_model;  // fields of each of its elements
  std::string or_field = {};          // where `field` is absent
};

// The program through which the devices speak: hub_watch.h.
struct HubRule {
  std::string name, topic, stream;  // `topic` is where it says whether it is online; empty: there is no hub
  bool retained = true;             // false: a subscriber may miss its `online`
};

// The base topics of Home Assistant's two languages: entities.h. Each may be empty.
struct EntitiesRule {
  std::string discovery, statestream;
  std::vector<std::string> detectors = {}, not_detectors = {};  // patterns of keys: what the installer has decided
  std::vector<std::string> counters = {}, returned = {};  // patterns of keys: counters all the same; fed-back energy
  std::string temperature_unit = {};                      // of thermostats that name none

  bool used() const { return !discovery.empty() || !statestream.empty(); }
};

struct SourceMark {
  SourceKind kind = SourceKind::plain;
  std::int64_t number = 0;
  std::string incarnation;               // decimal; empty: none
  std::string name;                      // empty: the device's
  std::optional<std::int64_t> previous;  // the number that the device says it sent before
};

struct MappedEvent {
  std::string stream, key, value;
};

// What one delivery became. Reused from call to call, so that strings keep their memory.
struct Mapped {
  enum class Verdict : unsigned char { events, notice, ignored, refused } verdict = Verdict::ignored;
  std::string_view reason;  // of a refusal; static text
  std::string detail;       // the field or topic that it is about
  std::string device;
  std::string key;      // site/device; the key of an event may go on with its sensor
  std::string confirm;  // topic for a ring's confirmation
  SourceMark source;
  bool numbered = false;                    // `source` was read, also where the rest was refused
  std::optional<std::uint64_t> identity;    // a hash of the device and the fields of its IdentityRule
  bool toggles = false, heartbeat = false;  // as the rules that applied say
  DeviceTime time;
  RingNotice notice;
  std::vector<MappedEvent> events;  // the first `count` are valid
  std::size_t count = 0;

  void refuse(std::string_view why, std::string about = {});
};

class Mapping {
 public:
  std::string name;
  std::string extends;  // the shipped mapping to which its file adds; empty: none
  std::vector<TopicRule> topics;
  std::vector<std::string> asked_secrets;   // common secrets that its rules name, by name and by path
  std::vector<std::string> device_endings;  // patterns of the levels that follow a device's name: device_levels.h
  SourceRule source;
  std::vector<IdentityRule> identities;  // the first that applies counts
  TimeRule time;
  RepublishRule republished;
  ModelsRule models;
  HubRule hub;
  EntitiesRule entities;
  bool snapshots = false;            // retained deliveries are events too
  bool ignore_empty = false;         // an empty payload only clears a retained message
  std::vector<std::string> secrets;  // names of fields and topic levels that are never stored: mapping_secrets.h
  std::string charset;               // of payloads; empty: see payload_charset.h
  std::string advice;                // added to the reason when a payload is refused
  bool device_classes = false;       // discovery messages tell which sensors are detectors: device_classes.h
  RetiredSetting retired;            // by which it was named or written

  std::vector<std::size_t> positions;                              // in lists, that rules name: JsonObject::positions
  std::vector<std::pair<std::string, std::string>> needed_fields;  // that a trial must not lose: fleet::Bundle

  // The first rule whose pattern fits, or nothing. `bare`: also one for payloads that are no JSON object.
  const TopicRule* match(std::string_view topic, Captures& captures, bool bare = false) const;
  // Device and key, as far as the topic alone tells: for what is refused before its payload is read.
  void name_device(const TopicRule& rule, const Template::Inputs& inputs, Mapped& out) const;
  void apply(const TopicRule& rule, const Template::Inputs& inputs, WallMillis now, Mapped& out) const;
  std::vector<std::string> filters() const;  // the MQTT filters of all rules that are not ignored

 private:
  bool read_source(const Template::Inputs& inputs, Mapped& out) const;
  void read_identity(const JsonObject& payload, Mapped& out) const;
  bool is_notice(const JsonObject& payload) const;
  void read_notice(const JsonObject& payload, Mapped& out) const;
  // Returns the fields that the time came from.
  const std::vector<std::string>& read_time(const TimeRule& rule, const Template::Inputs& inputs, WallMillis now,
                                            Mapped& out) const;
};

// Longest names that become part of a record: a device's, and so a source's.
inline constexpr std::size_t device_name_max = 256;

inline bool present(const JsonObject& payload, std::string_view name) {
  const JsonField* field = payload.find(name);
  return field != nullptr && field->kind != JsonKind::null;
}

inline bool listed(const std::vector<std::string>& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

}  // namespace edgelog::agent
