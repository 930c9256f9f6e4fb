#include "edge-agent/agent/alarm_changes.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/hash.h"
#include "common/fleet/dangers.h"
#include "common/fleet/flag_values.h"

namespace edgelog::agent {
namespace {

using flag_values::Meaning;
using flag_values::meaning_of;

constexpr std::size_t alarm_fields_max = 10'000;
constexpr std::size_t possible_ends_max = 500;  // Each takes one event's room from the reserve.

// Takes the next letter off a name, which a quote may end, and returns it in lower case; 0 if there is none.
char take_letter(std::string_view& name) {
  while (!name.empty() && name.front() != '"') {
    const char lower = static_cast<char>(name.front() | 0x20);
    name.remove_prefix(1);
    if (lower >= 'a' && lower <= 'z') return lower;
  }
  return 0;
}

bool has_same_letters(std::string_view one, std::string_view other) {
  for (char letter = take_letter(one); letter == take_letter(other); letter = take_letter(one))
    if (letter == 0) return true;
  return false;
}

// In any spelling, and with a channel's number: "waterLeak", "smoke_2". Null: the name is no alarm's.
const AlarmKind* alarm_named(std::string_view name) {
  const char first = take_letter(name);
  for (const AlarmKind& kind : alarm_kinds)
    if (kind.field.front() == first && has_same_letters(name, kind.field.substr(1))) return &kind;
  return nullptr;
}

bool is_danger_name(std::string_view name) {
  const AlarmKind* const kind = alarm_named(name);
  return kind != nullptr && is_danger(*kind);
}

// Whether any of its strings might be the name of a danger.
bool mentions_danger(std::string_view json) {
  for (std::size_t quote = json.find('"'); quote != std::string_view::npos; quote = json.find('"', quote + 1))
    if (is_danger_name(json.substr(quote + 1))) return true;
  return false;
}

std::uint64_t hash_of_field(std::string_view key, const json::Field& field) {
  return 31 * fnv1a(key) + fnv1a(field.name);
}

bool is_alarm_event(const json::Field& field) {
  return field.name == "event" && std::ranges::count(alarm_events, field.value.text) > 0;
}

// A gas meter's readings have an alarm's name.
bool is_alarm_field(const json::Field& field) {
  return field.value.kind != json::Kind::nested && alarm_named(field.name) != nullptr &&
         meaning_of(field.value) != Meaning::amount;
}

}  // namespace

bool tells_of_door(std::string_view value) {
  constexpr std::array fields{R"("open")", R"("contact")", R"("door")", R"("locked")", R"("lock_state")", R"("event")"};
  return std::ranges::any_of(fields, [&](const char* field) { return value.find(field) != std::string_view::npos; });
}

bool AlarmChanges::parse(std::string_view value) {
  fields_.clear();
  reader_.clear(value.size(), 1);
  return static_cast<bool>(reader_.read(value, fields_));
}

bool AlarmChanges::begins_danger(std::string_view key, std::string_view value) {
  if (!mentions_danger(value) || !parse(value)) return false;
  const bool pulse = std::ranges::any_of(
      fields_, [](const json::Field& field) { return says_momentary(field.name, field.value.text); });
  bool begins = false;
  for (const json::Field& field : fields_) {
    if (is_alarm_event(field) && is_danger_name(field.value.text)) begins = true;
    if (is_danger_name(field.name) && turns_on(key, field, pulse)) begins = true;
  }
  return begins;
}

// As for the watch, 1 is a reading in a field that has held another amount, such as carbon monoxide in ppm.
bool AlarmChanges::turns_on(std::string_view key, const json::Field& field, bool pulse) {
  const Meaning meaning = meaning_of(field.value);
  const std::uint64_t name = hash_of_field(key, field);
  if (meaning == Meaning::amount && amounts_.size() < alarm_fields_max) amounts_.insert(name);
  if (meaning != Meaning::on && meaning != Meaning::off) return false;
  if (amounts_.contains(name) && flag_values::is_number(field.value)) return false;
  return (changes(key, field, Question::stored) || pulse) && meaning == Meaning::on;
}

bool AlarmChanges::read(std::string_view key, std::string_view value, Question question) {
  if (!parse(value)) return false;
  bool changed = false, has_alarm_field = false, pulse = false;
  for (const json::Field& field : fields_) {
    if (is_alarm_event(field)) changed = true;
    pulse = pulse || says_momentary(field.name, field.value.text);
    if (!is_alarm_field(field)) continue;
    has_alarm_field = true;
    if (changes(key, field, question)) changed = true;
  }
  return changed || (pulse && has_alarm_field);
}

bool AlarmChanges::changes(std::string_view key, const json::Field& field, Question question) {
  const Meaning meaning = meaning_of(field.value);
  if (meaning == Meaning::nothing) return false;
  const std::uint64_t name = hash_of_field(key, field), value = fnv1a(field.value.text);
  const bool is_false = meaning == Meaning::off;
  const bool is_new = seen_.size() < possible_ends_max && !seen_.contains(name);
  if (question == Question::possible && is_new) return true;
  if (question != Question::stored) return not_false_.contains(name) ? not_false_.at(name) != value : !is_false;
  if (is_new) seen_.insert(name);
  if (is_false) return not_false_.erase(name) > 0;
  if (not_false_.size() >= alarm_fields_max && !not_false_.contains(name)) not_false_.erase(not_false_.begin());
  return std::exchange(not_false_[name], value) != value;
}

}  // namespace edgelog::agent
