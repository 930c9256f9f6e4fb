#include "ops/devices/rules.h"

#include <fmt/format.h>

#include <cmath>

#include "common/base/hash.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "ops/devices/door_event.h"
#include "ops/devices/flags.h"
#include "ops/model/alert_kinds.h"
#include "ops/model/format.h"
#include "ops/model/object.h"
#include "ops/model/scope.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view test_names[] = {"when", "above", "below", "entry"};
constexpr std::size_t devices_bytes_max = 512, rule_text_bytes_max = 128, rule_words_max = 32, rule_topics_max = 1000;

bool is_pattern(const DeviceRule& rule) { return rule.devices.find('*') != std::string::npos; }
json::Value typed_value(std::string_view text) { return {json::Kind::string, text, text}; }

bool is_word(const json::Value& value, const std::string& word) {
  const json::Value wanted = typed_value(word);
  const Meaning meaning = meaning_of(wanted);
  if (meaning == Meaning::on || meaning == Meaning::off) return meaning_of(value) == meaning;
  if (meaning == Meaning::amount) return number_of(value) == number_of(wanted);
  return matches_pattern(text::lower_case(word), text::lower_case(text::trim(value.text)));
}

// One bit for each pair of neighbouring bytes. A key that lacks a bit of a pattern cannot match it.
std::uint64_t pairs_in(std::string_view text) {
  std::uint64_t pairs = 0;
  for (std::size_t i = 1; i < text.size(); ++i) {
    const unsigned first = static_cast<unsigned char>(text[i - 1]), second = static_cast<unsigned char>(text[i]);
    if (first != '*' && second != '*') pairs |= std::uint64_t{1} << ((first << 8 | second) * 2654435761U >> 26);
  }
  return pairs;
}

constexpr std::size_t bucket_bits = 12, bucket_of_short_patterns = std::size_t{1} << bucket_bits;

// A bucket for each four neighbouring bytes without a star.
void each_bucket_of(std::string_view text, auto use) {
  std::uint32_t window = 0;
  std::size_t run = 0;
  for (const char c : text) {
    window = window << 8 | static_cast<unsigned char>(c);
    run = c == '*' ? 0 : run + 1;
    if (run >= sizeof window) use(std::size_t{window * 2654435761U >> (32 - bucket_bits)});
  }
}

auto specificity(const DeviceRule& rule) {
  return std::tuple(!is_pattern(rule), std::ssize(rule.devices) - std::ranges::count(rule.devices, '*'),
                    std::string_view(rule.devices));
}

bool overrides(const DeviceRule& rule, const DeviceRule& other, std::string_view key) {
  if (rule.of_caretaker() || other.of_caretaker() || rule.field_in(key) != other.field_in(key)) return false;
  return (rule.alarm == DeviceRule::no_alarm || (rule.test == other.test && rule.alarm == other.alarm)) &&
         specificity(rule) > specificity(other);
}

DeviceRule decode_rule(const Object& told) {
  DeviceRule rule{told.text("devices", devices_bytes_max), told.text("field")};
  const auto* const test = std::ranges::find(test_names, told.value("test").text);
  if (test == std::end(test_names)) return {};
  rule.test = static_cast<DeviceRule::Test>(test - test_names);
  rule.limit = told.text("limit");
  for (const json::Value& word : told.array("words", rule_words_max)) rule.words.emplace_back(word.text);
  rule.for_ms = told.count("for_ms");
  rule.alarm = told.text("alarm");
  rule.by = told.text("by");
  rule.site = told.text("site");
  rule.zone = told.text("zone");
  rule.further = told.is_true("further");
  for (const json::Value& topic : told.array("topics", rule_topics_max)) rule.topics.emplace_back(topic.text);
  return rule;
}

std::int64_t rule_id(DeviceRule rule) {
  rule.by.clear();
  rule.further = false;
  return static_cast<std::int64_t>(fnv1a(encode(rule)) % ((std::uint64_t{1} << 47) - 1)) + 1;
}

bool is_short_text(std::string_view text, std::size_t bytes_max = rule_text_bytes_max) {
  return !text.empty() && text.size() <= bytes_max && text::valid_utf8(text) == text.size();
}

}  // namespace

std::string_view DeviceRule::test_name() const { return test_names[static_cast<std::size_t>(test)]; }

bool DeviceRule::can_follow(const json::Field& latest) const {
  const DoorEvent event = read_door_event({&latest, 1});
  if (test == Test::entry) return event.proves_door();
  return event.open || event.kind == DoorEvent::Kind::forced || event.kind == DoorEvent::Kind::held_open;
}

bool DeviceRule::covers(std::string_view key) const {
  for (std::size_t end = key.size(); end != std::string_view::npos && end > 0; end = key.rfind('/', end - 1))
    if (matches_pattern(devices, key.substr(0, end))) return true;
  return false;
}

// The list of devices puts the end of a key before its fields, and does not repeat a field that ends the key.
std::string_view DeviceRule::field_in(std::string_view key) const {
  const std::string_view whole = field;
  const std::size_t slash = whole.rfind('/');
  if (slash == std::string_view::npos) return whole;
  const auto ends_key = [&](std::string_view part) {
    return key.size() > part.size() && key.ends_with(part) && key[key.size() - part.size() - 1] == '/';
  };
  return ends_key(whole) || ends_key(whole.substr(0, slash)) ? whole.substr(slash + 1) : whole;
}

DeviceRule::RuleMatch DeviceRule::evaluate(const json::Value& value) const {
  if (std::ranges::any_of(words, [&](const std::string& word) { return is_word(value, word); }))
    return RuleMatch::alarming;
  const Meaning meaning = meaning_of(value);
  if (meaning == Meaning::nothing) return RuleMatch::nothing;
  if (!words.empty()) return RuleMatch::clear;
  if (test == Test::when)
    return meaning == Meaning::on    ? RuleMatch::alarming
           : meaning == Meaning::off ? RuleMatch::clear
                                     : RuleMatch::unusable;
  const auto number = number_of(value), edge = number_of(typed_value(limit));
  if (!number || !edge) return RuleMatch::unusable;
  const double excess = test == Test::above ? *number - *edge : *edge - *number;
  if (excess > 0) return RuleMatch::alarming;
  return -excess < std::max(1.0, std::abs(*edge) / 20) ? RuleMatch::near : RuleMatch::clear;
}

std::string DeviceRule::title() const {
  if (const AlarmKind* kind = find_alarm_kind(alarm)) return std::string(kind->title);
  if (test == Test::entry) return "Entry " + hours().phrase();
  if (is_open_too_long()) return "Open for more than " + duration_text(for_ms);
  if (test != Test::when) return fmt::format("{} {} {}", field, test_name(), limit);
  return fmt::format("{} is {}", field, words.empty() ? "on" : words.front());
}

std::string DeviceRule::condition() const {
  if (alarm == no_alarm) return field + " is no alarm";
  if (test == Test::entry) return "any entry " + hours().phrase();
  if (is_open_too_long()) return "open for more than " + duration_text(for_ms);
  const std::string time = for_ms > 0 ? " for " + duration_text(for_ms) : "";
  if (test != Test::when) return fmt::format("{} {} {}{}", field, test_name(), limit, time);
  return words.empty() ? fmt::format("{} is on{}", field, time)
                       : fmt::format("{} is {}{}", field, fmt::join(words, " or "), time);
}

Status check(const DeviceRule& rule) {
  const auto wrong = [](std::string_view flag, std::string_view expected, std::string_view given) {
    return Error{Code::invalid, fmt::format("{}expected {}, got \"{}\"", flag, expected, given)};
  };
  if (!is_short_text(rule.devices, devices_bytes_max) || rule.devices.starts_with('/') || rule.devices.ends_with('/') ||
      rule.devices.find_first_of("/*") == std::string::npos)
    return wrong("", "SITE/DEVICE, in which * stands for any text", rule.devices);
  if (rule.of_caretaker() && (is_pattern(rule) || !rule.devices.starts_with(rule.site + '/')))
    return wrong("", "one device of " + rule.site, rule.devices);
  if (!is_short_text(rule.field)) return wrong("--field: ", "a name as `edgelog device list` shows it", rule.field);
  if (!rule.alarm.empty() && rule.alarm != DeviceRule::no_alarm && !find_alarm_kind(rule.alarm))
    return wrong("--alarm: ", "smoke, gas, carbon_monoxide, heat_alarm, water_leak, tamper, duress or none",
                 rule.alarm);
  const bool is_limit = rule.test != DeviceRule::Test::when;
  const bool is_entry = rule.test == DeviceRule::Test::entry;
  if (is_entry && (!is_short_text(rule.limit) || !Hours::parse(rule.limit)))
    return wrong("--entry-between: ", "two different times, such as 22:00-06:00", rule.limit);
  if (is_limit && !is_entry && (!is_short_text(rule.limit, 32) || !is_number(typed_value(rule.limit))))
    return wrong(fmt::format("--{}: ", rule.test_name()), "a number without a unit, such as -15 or 2.5", rule.limit);
  if (is_limit && !rule.words.empty()) return Error{Code::invalid, "expected either --when or a limit, not both"};
  if (rule.words.size() > rule_words_max || rule.topics.size() > rule_topics_max)
    return Error{Code::invalid, "expected at most 32 values for --when, and 1,000 topics"};
  for (const std::string& word : rule.words)
    if (!is_short_text(word)) return wrong("--when: ", "a value of up to 128 bytes", word);
  if (rule.for_ms < 0 || rule.for_ms > 30 * 86'400'000LL)
    return wrong("--for: ", "at most 30d", duration_text(rule.for_ms));
  if (rule.alarm == DeviceRule::no_alarm && (is_limit || !rule.words.empty() || rule.for_ms > 0 || rule.of_caretaker()))
    return Error{Code::invalid, "--alarm none takes only --field"};
  return Ok{};
}

std::string rule_key(const DeviceRule& rule) {
  std::vector<std::string> parts{rule.devices, rule.field, std::string(rule.test_name()), rule.alarm};
  if (rule.further) {
    parts.insert(parts.end(), {rule.limit, std::to_string(rule.for_ms)});
    parts.insert(parts.end(), rule.words.begin(), rule.words.end());
  }
  const std::string identity = document([&](Document& out) { out.put_texts("", parts); });
  return fmt::format("{}{}{:016x}", rule_prefix, rule.of_caretaker() ? rule.site + '/' : "", fnv1a(identity));
}

void describe(Document& out, const DeviceRule& rule) {
  out.put("devices", rule.devices);
  out.put("field", rule.field);
  out.put("test", rule.test_name());
  out.put("limit", rule.limit);
  out.put_texts("words", rule.words);
  out.put("for_ms", rule.for_ms);
  out.put("alarm", rule.alarm);
  out.put("by", rule.by);
  out.put("site", rule.site);
  out.put_texts("topics", rule.topics);
  // A rule's id is a hash of this text, so a further member would end the alarms of all older rules.
  if (!rule.zone.empty()) out.put("zone", rule.zone);
  if (rule.further) out.put("further", true);
}

std::string encode(const DeviceRule& rule) {
  return document([&](Document& out) {
    out.put("v", 1);
    describe(out, rule);
  });
}

bool Rules::has_room_for(const DeviceRule& rule) const {
  if (by_key_.contains(rule_key(rule))) return true;
  if (!rule.of_caretaker()) return by_key_.size() < rules_max && (!is_pattern(rule) || pattern_count_ < patterns_max);
  const auto found = site_rules_.find(rule.site);
  return by_key_.size() < rules_max / 2 && (found == site_rules_.end() || found->second < site_rules_max);
}

// The emptiest bucket spreads patterns that differ in only a few bytes.
void Rules::add_pattern(const Entry& entry) {
  buckets_.resize(bucket_of_short_patterns + 1);
  std::size_t chosen = bucket_of_short_patterns;
  each_bucket_of(entry.rule.devices, [&](std::size_t bucket) {
    if (chosen == bucket_of_short_patterns || buckets_[bucket].size() < buckets_[chosen].size()) chosen = bucket;
  });
  buckets_[chosen].push_back({pairs_in(entry.rule.devices), &entry});
  ++pattern_count_;
}

void Rules::add_patterns_for(std::string_view key, std::vector<const Entry*>& found) const {
  if (pattern_count_ == 0) return;
  const std::uint64_t missing = ~pairs_in(key);
  const auto search = [&](std::size_t bucket) {
    for (const auto& [pairs, entry] : buckets_[bucket])
      if ((pairs & missing) == 0 && entry->rule.covers(key) && std::ranges::count(found, entry) == 0)
        found.push_back(entry);
  };
  search(bucket_of_short_patterns);
  each_bucket_of(key, search);
}

void Rules::erase(ByKey::iterator at) {
  const Entry* const entry = &at->second;
  if (is_pattern(entry->rule)) {
    const auto erase_in = [&](std::size_t bucket) {
      pattern_count_ -= std::erase_if(buckets_[bucket], [&](const Pattern& one) { return one.entry == entry; });
    };
    erase_in(bucket_of_short_patterns);
    each_bucket_of(entry->rule.devices, erase_in);
  } else {
    auto named = by_device_.lower_bound(entry->rule.devices);
    while (named->second != entry) ++named;
    by_device_.erase(named);
  }
  if (--site_rules_[entry->rule.site] == 0) site_rules_.erase(entry->rule.site);
  by_key_.erase(at);
}

bool Rules::has_caretakers_rule_above(std::string_view key) const {
  for (std::size_t end = key.rfind('/'); end != std::string_view::npos && end > 0; end = key.rfind('/', end - 1))
    for (auto [at, last] = by_device_.equal_range(key.substr(0, end)); at != last; ++at)
      if (at->second->rule.of_caretaker()) return true;
  return false;
}

std::string Rules::read(json::Reader& reader, const EventView& record) {
  if (std::string device = owners_.read(reader, record); has_caretakers_rule_above(device)) return device;
  if (!record.key().starts_with(rule_prefix)) return "";
  std::string devices;
  if (const auto old = by_key_.find(record.key()); old != by_key_.end()) {
    devices = old->second.rule.devices;
    erase(old);
  }
  const DeviceRule rule = decode_rule(Object::parse(reader, record.value()));
  if (!check(rule) || rule_key(rule) != record.key() || !has_room_for(rule)) return devices;
  const Entry& entry = by_key_[rule_key(rule)] = {rule, rule_id(rule)};
  ++site_rules_[rule.site];
  if (is_pattern(rule))
    add_pattern(entry);
  else
    by_device_.emplace(entry.rule.devices, &entry);
  return rule.devices;
}

std::vector<const Rules::Entry*> Rules::matching(std::string_view key, std::string_view topic) const {
  std::vector<const Entry*> all;
  if (by_key_.empty()) return all;
  const auto takes_topic = [&](const DeviceRule& rule) {
    return rule.topics.empty() ||
           std::ranges::any_of(rule.topics, [&](const std::string& one) { return matches_pattern(one, topic); });
  };
  for (std::size_t end = key.size(); end != std::string_view::npos && end > 0; end = key.rfind('/', end - 1))
    for (auto [at, last] = by_device_.equal_range(key.substr(0, end)); at != last; ++at) all.push_back(at->second);
  add_patterns_for(key, all);
  std::erase_if(all, [&](const Entry* entry) {
    const DeviceRule& rule = entry->rule;
    return !takes_topic(rule) || (rule.of_caretaker() && owners_.is_foreign(rule.site, rule.devices, key));
  });
  if (all.size() < 2) return all;
  std::vector<const Entry*> applying;
  for (const Entry* entry : all)
    if (std::ranges::none_of(all, [&](const Entry* other) { return overrides(other->rule, entry->rule, key); }))
      applying.push_back(entry);
  return applying;
}

// A rule for the field `event` quiets none of them: operators set it against a warning about some other value.
bool Rules::quiet(std::string_view key, std::string_view topic, std::string_view title) const {
  const std::string_view own_field = alarm_row(title).quiet_field;
  return !own_field.empty() && std::ranges::any_of(matching(key, topic), [&](const Entry* entry) {
    return entry->rule.alarm == DeviceRule::no_alarm && entry->rule.field_in(key) == own_field;
  });
}

}  // namespace edgelog::ops
