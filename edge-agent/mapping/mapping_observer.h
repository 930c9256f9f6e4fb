#pragma once
// Is told how a mapping reads messages, for somebody who writes one. A running input has none.
#include <string_view>

#include "edge-agent/mapping/mapping_types.h"

namespace edgelog::agent {

class MappingObserver {
 public:
  virtual ~MappingObserver() = default;

  // A payload of this topic's, or an element of its list.
  virtual void on_message(const TopicRule& rule, const JsonObject& payload) = 0;
  // What the event rules see of it, after `inside` and `split`.
  virtual void on_event_fields(const TopicRule& rule, const JsonObject& fields) = 0;
  // `unit`: what the line's `from` gave.
  virtual void on_value(const ValueRule& line, const JsonField& field, std::string_view unit,
                        const Converted& result) = 0;
  // The value of a line that has `text` instead of a field.
  virtual void on_text(const ValueRule& line, std::string_view json) = 0;
  virtual void on_time(std::string_view text, const DeviceTime& time) = 0;
};

}  // namespace edgelog::agent
