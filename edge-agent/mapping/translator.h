#pragma once
// Turns deliveries into messages: finds the mapping's rule, decodes the payload, takes lists apart, and applies the
// rule. It stores nothing, so the inputs and `edgelog-agent try` share it. One thread.
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "edge-agent/mapping/device_classes.h"
#include "edge-agent/mapping/device_models.h"
#include "edge-agent/mapping/hubs/entities.h"
#include "edge-agent/mapping/mapping.h"
#include "edge-agent/mapping/mapping_lists.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/sparkplug.h"

namespace edgelog::agent {

// Parses a JSON object: the reason for its refusal, or an empty view. json_parser.h in the adapters.
using ParseJson = std::function<std::string_view(Bytes, JsonObject&)>;

inline constexpr std::string_view line_topic = "line";  // of messages from stdin or a socket
inline constexpr std::size_t messages_per_delivery_max = 10'000;
// A list, and the events made of it, may exceed the limit for one message by this much.
inline constexpr std::size_t list_growth_bytes_max = 4 << 20;

// Reasons that a protocol has a code of its own for.
inline constexpr std::string_view reason_too_large = "too large";
inline constexpr std::string_view reason_no_rule = "no rule for this topic";

struct Payload {
  Bytes bytes;
  std::size_t whole_bytes = 0;  // the true size, where `bytes` is only the beginning
  bool json = false;            // it claims to be JSON, so plain text is a fault and not a bare value
  std::string_view fault = {};  // why its input could not read it; it becomes a dead letter
  bool converted = false;       // its input has turned it into UTF-8, so `charset` does not apply again
  std::size_t position = 0;     // of the first element of its list, which in a dead letter is the only one
};

// One message: a payload, or one element of its list.
struct Translated : Mapped {
  Payload payload;
  std::string element;                       // of a list: the beginning of its text, instead of payload.bytes
  std::shared_ptr<const AroundList> around;  // of such an element; may be null
  std::size_t position = 0;                  // in that list
  bool snapshot = false;                     // ignored because it repeats a state
  bool restarts = false;                     // as in Taken
  bool follows = false;                      // it is a repeat if the message before it is one
  bool detector = false;                     // its device is one, and has a hub
  std::string hub;                           // through which its device speaks; empty: none

  Bytes source_bytes() const { return element.empty() ? payload.bytes : as_bytes(element); }
};

class Translator {
 public:
  Translator(Mapping mapping, std::string site, std::size_t message_bytes_max, ParseJson parse);

  // The messages of payloads that came together; at least one for each. Valid until the next call or release().
  std::span<Translated> translate(std::string_view topic, std::span<const Payload> payloads, bool retained,
                                  WallMillis now);
  // For a snapshot that is no news, but shows whether its device is a detector. Only an alarm that is on in a topic's
  // first one makes an event: see standing_alarms.h.
  std::span<Translated> translate_snapshot(std::string_view topic, std::span<const Payload> payloads, bool is_first,
                                           WallMillis now);
  // The messages of events that no delivery has brought.
  std::span<Translated> translate_events(std::span<const EntityEvent> events, WallMillis now);
  // Gives back the memory that a large delivery took.
  void release();

  // `observer` must outlive the translator.
  void observe(MappingObserver& observer) { observer_ = &observer; }

  // Uses `mapping` from the next delivery on, and returns the one before.
  std::shared_ptr<const Mapping> exchange(std::shared_ptr<const Mapping> mapping);
  const std::shared_ptr<const Mapping>& shared_mapping() const { return mapping_; }
  const Mapping& mapping() const { return *mapping_; }
  const JsonObject& last_parsed() const { return object_; }  // only for a mapping with [republished]
  const ParseJson& parser() const { return parse_; }
  Sparkplug& sparkplug() { return sparkplug_; }
  const Sparkplug& sparkplug() const { return sparkplug_; }
  // The caller has it forget a missed alarm once the delivery that has revealed it is taken.
  DeviceClasses& device_classes() { return classes_; }
  const DeviceClasses& device_classes() const { return classes_; }
  DeviceModels& device_models() { return models_; }
  const DeviceModels& device_models() const { return models_; }
  // The caller commits their step once the delivery is taken.
  Entities& entities() { return *entities_; }
  const Entities& entities() const { return *entities_; }
  bool may_make_events(std::string_view topic);
  // What to do about messages that did not fit their encoding. Empty: there was none.
  std::string charset_advice() const;
  std::string secrets_advice() const { return left_out_.advice(*mapping_); }

 private:
  Translated& add_message(const Payload& payload);
  void translate_one(const Payload& payload, bool retained);
  bool drops_bare_secret();
  void translate_entities(const Payload& payload, bool old);
  void add_event(const EntityEvent& event);
  void learn_classes(const Payload& payload);
  void learn_models(const Payload& payload);
  std::string_view model_of(const TopicRule& rule, Translated& message);
  void translate_missed_alarm();
  void translate_list(const TopicRule& rule, const JsonField& list, std::size_t first_position);
  // Applies the rule to object_, for the last message. Events beyond the limit for one message get further ones.
  void apply(const TopicRule& rule);
  std::string size_fault(const TopicRule& rule, const Payload& payload) const;
  void add_advice(Translated& message) const;
  // These parse into object_, and return the reason for a refusal or an empty view. `rule` may become another, or null.
  std::string_view decode_within_limit(const TopicRule*& rule, const Payload& payload);
  std::string_view decode(const TopicRule*& rule, const Payload& payload);
  std::string_view decode_json(const TopicRule*& rule, std::string_view text);
  std::string_view decode_bare(const TopicRule& rule, std::string_view text, std::string_view reason);
  std::string_view text_of(const Payload& payload);
  bool overflows() const;
  void release_parsed();

  std::shared_ptr<const Mapping> mapping_;
  std::string site_;
  std::size_t message_bytes_max_;
  ParseJson parse_;
  MappingObserver* observer_ = nullptr;
  Sparkplug sparkplug_;
  DeviceClasses classes_;
  DeviceModels models_;
  LeftOutSecrets left_out_;
  std::string misfit_topic_;  // of the first message that did not fit its encoding
  std::unique_ptr<Entities> entities_ = std::make_unique<Entities>();
  // Of the delivery at hand. Kept between deliveries, so that strings keep their memory.
  std::string_view topic_;
  WallMillis now_{0};
  bool first_ = false;
  Captures captures_;
  JsonObject object_;
  std::string decoded_, recoded_, without_secrets_, bare_name_, bare_raw_name_;
  std::vector<Translated> messages_;
  std::size_t count_ = 0, bytes_in_ = 0, bytes_out_ = 0;
};

}  // namespace edgelog::agent
