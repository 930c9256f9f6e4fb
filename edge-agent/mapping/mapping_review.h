#pragma once
// Collects what `edgelog-agent try` tells the author of a mapping: fields that no message had, values that could not be
// converted, and results that look wrong. One thread.
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "edge-agent/mapping/mapping_observer.h"

namespace edgelog::agent {

class MappingReview final : public MappingObserver {
 public:
  // `mapping` must be the one that is applied, and outlive the review. `shipped` is the built-in mapping that it is or
  // extends, or an empty one: its rules cover many models, so it is no news that a message lacks their fields.
  MappingReview(const Mapping& mapping, const Mapping& shipped);

  void on_message(const TopicRule& rule, const JsonObject& payload) override;
  void on_event_fields(const TopicRule& rule, const JsonObject& fields) override;
  void on_value(const ValueRule& line, const JsonField& field, std::string_view unit, const Converted& result) override;
  void on_text(const ValueRule& line, std::string_view json) override;
  void on_time(std::string_view text, const DeviceTime& time) override;

  // One sentence for each.
  std::vector<std::string> findings() const;

 private:
  struct Unseen {
    std::set<std::string> message_fields, event_fields;
    bool had_message = false, had_event_fields = false;
  };

  void note(std::string subject, std::string why, std::string_view example);
  void note_unseen(const TopicRule& rule, const Unseen& unseen, std::vector<std::string>& out) const;
  std::string hint_for(const std::string& field) const;

  const Mapping& mapping_;
  std::set<std::string> shipped_patterns_;
  std::set<std::pair<std::string, std::string>> shipped_lines_;  // name and field
  std::map<const TopicRule*, Unseen> unseen_;
  std::set<std::string> seen_names_;
  std::map<std::pair<std::string, std::string>, std::set<std::string>> examples_;  // by subject and reason
};

}  // namespace edgelog::agent
