#pragma once
// Lists in payloads: fields of an element that a rule names, and lists whose elements are messages. Pure.
#include <deque>
#include <string>
#include <vector>

#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

// The payload's fields that this topic's rule looks for: first those of device, time, number and list, then those of
// its events. Names may repeat or be empty.
std::vector<std::string> message_fields(const Mapping& mapping, const TopicRule& rule);
std::vector<std::string> event_fields(const TopicRule& rule);

// The list positions in all field names of the mapping: 0 for "gateways[0].rssi".
std::vector<std::size_t> named_positions(const Mapping& mapping);

// The list whose elements `rule` takes for messages; null if the payload has none.
const JsonField* list_of_messages(const TopicRule& rule, const JsonObject& payload);

// The payload's JSON up to the first element of that list, and from behind the last one.
struct AroundList {
  std::string before, after;
};
AroundList around_list(const JsonObject& payload, const JsonField& list);

// A copy of such a list and of the fields around it, which stays valid while the parser reads the elements.
class Envelope {
 public:
  Envelope(const TopicRule& rule, const JsonObject& payload, const JsonField& list);
  Envelope(const Envelope&) = delete;
  Envelope& operator=(const Envelope&) = delete;

  std::string_view list() const { return list_; }
  // Gives a parsed element its position, the common fields, and the other fields as `outer`.
  void add_envelope_fields(JsonObject& element, std::size_t position);

 private:
  std::string_view keep(std::string_view text) { return texts_.emplace_back(text); }

  const TopicRule& rule_;
  std::string list_, position_;
  std::deque<std::string> texts_;
  JsonObject around_;
};

}  // namespace edgelog::agent
