#include "edge-agent/agent/alarm_changes.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "common/base/hash.h"
#include "common/fleet/alarm_kinds.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t alarm_fields_max = 10'000;
constexpr std::size_t possible_ends_max = 500;  // Each takes one event's room from the reserve.

std::string lower_case_letters(std::string_view name) {
  std::string letters;
  for (const char c : name)
    if (const char lower = static_cast<char>(c | 0x20); lower >= 'a' && lower <= 'z') letters += lower;
  return letters;
}

// In any spelling, and with a channel's number: "waterLeak", "smoke_2".
bool is_alarm_field(std::string_view name) {
  const std::string letters = lower_case_letters(name);
  return std::ranges::any_of(alarm_kinds, [&](const AlarmKind& kind) {
    return letters.starts_with(kind.field.front()) && letters == lower_case_letters(kind.field);
  });
}

// A gas meter's readings have an alarm's name.
bool is_amount(const json::Value& value) {
  const bool number = !value.text.empty() && value.text.find_first_not_of("0123456789.-+eE") == std::string_view::npos;
  return number && value.text != "0" && value.text != "1";
}

}  // namespace

bool tells_of_door(std::string_view value) {
  constexpr std::array fields{R"("open")", R"("contact")", R"("door")", R"("locked")", R"("lock_state")", R"("event")"};
  return std::ranges::any_of(fields, [&](const char* field) { return value.find(field) != std::string_view::npos; });
}

bool AlarmChanges::read(std::string_view key, std::string_view value, Question question) {
  fields_.clear();
  reader_.clear(value.size(), 1);
  if (!reader_.read(value, fields_)) return false;
  bool changed = false, has_alarm_field = false, pulse = false;
  for (const json::Field& field : fields_) {
    if (field.name == "event" && std::ranges::count(alarm_events, field.value.text) > 0) changed = true;
    pulse = pulse || says_momentary(field.name, field.value.text);
    if (field.value.kind == json::Kind::nested || !is_alarm_field(field.name) || is_amount(field.value)) continue;
    has_alarm_field = true;
    if (changes(key, field, question)) changed = true;
  }
  return changed || (pulse && has_alarm_field);
}

bool AlarmChanges::changes(std::string_view key, const json::Field& field, Question question) {
  if (field.value.kind == json::Kind::null) return false;
  const std::uint64_t name = 31 * fnv1a(key) + fnv1a(field.name), value = fnv1a(field.value.text);
  const bool is_false = field.value.text == "false" || field.value.text == "0";
  const bool is_new = seen_.size() < possible_ends_max && !seen_.contains(name);
  if (question == Question::possible && is_new) return true;
  if (question != Question::stored) return not_false_.contains(name) ? not_false_.at(name) != value : !is_false;
  if (is_new) seen_.insert(name);
  if (is_false) return not_false_.erase(name) > 0;
  if (not_false_.size() >= alarm_fields_max && !not_false_.contains(name)) not_false_.erase(not_false_.begin());
  return std::exchange(not_false_[name], value) != value;
}

}  // namespace edgelog::agent
