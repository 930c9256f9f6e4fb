// What Sensing remembers. The files sensing_*.cc read the events.
#include "watch/alerts/sensing.h"

#include <fmt/core.h>

#include "common/base/hash.h"
#include "common/json/repeats.h"
#include "ops/model/format.h"

namespace edgelog::ops::watch {
namespace {

// A door's rule also follows the keys of its reader and its button.
bool is_of_other_device(const DeviceRule& rule, const KeyOwners& owners, std::string_view key, std::string_view topic,
                        std::span<const json::Field> fields) {
  return !rule.is_for_doors() && owners.device_of(rule.site, key, topic, fields).size() > rule.devices.size();
}

}  // namespace

bool has_rule_for(const RuleMatches& rules, std::string_view key, std::string_view field) {
  return std::ranges::any_of(rules, [&](const Rules::Entry* entry) {
    return !entry->rule.of_caretaker() && entry->rule.field_in(key) == field;
  });
}

bool is_superseded(const RuleMatches& rules, std::string_view key, const Detector& detector) {
  if (detector.rule != 0) return std::ranges::count(rules, detector.rule, &Rules::Entry::id) == 0;
  // Without a rule, nothing would see the door close.
  if (detector.open) return std::ranges::none_of(rules, is_for_entries);
  return std::ranges::any_of(rules, [&](const Rules::Entry* entry) {
    const DeviceRule& rule = entry->rule;
    if (rule.of_caretaker() || rule.field_in(key) != detector.field) return false;
    return rule.alarm == DeviceRule::no_alarm || (!rule.alarm.empty() && rule.title() == detector.title);
  });
}

Signal signal_of(std::string_view key, const Detector& detector, Signal::Says says) {
  Signal signal{detector.title, says, says != Signal::Says::happened};
  signal.key = key;
  signal.effect = detector.effect;
  signal.was_on = detector.state == Detector::State::on;
  const bool plain = detector.rule == 0 && find_alarm_kind(detector.field);
  signal.channel =
      plain ? 0 : static_cast<std::int64_t>(fnv1a(fmt::format("{}/{}", detector.rule, detector.field)) >> 17);
  return signal;
}

void Sensing::load(const EventView& record) {
  stale_ = {""};
  if (!record.key().starts_with(detectors_prefix)) return follow(record);
  table_.read(reader_, record);
  index(std::string(record.key().substr(detectors_prefix.size())));
}

void Sensing::follow(const EventView& record) {
  if (const std::string devices = table_.rules.read(reader_, record); !devices.empty())
    stale_.insert(devices.substr(0, devices.find('*')));
  if (record.record.value) return;
  const std::string key(detector_key(record.key()));
  for (const std::string& forgotten : {key, std::string(record.key())})
    if (table_.by_key.erase(forgotten) > 0) note_change(forgotten);
  const auto door = table_.by_key.find(door_key_of(record.key()));
  if (door != table_.by_key.end() && door->second.size() == 1 && door->second[0].field == Detector::door_field)
    note_change(table_.by_key.extract(door).key());
}

void Sensing::apply_changed_rules(const Retired& retired) {
  std::optional<std::string> done;
  for (const std::string& start : std::exchange(stale_, {})) {
    if (done && start.starts_with(*done)) continue;
    done = start;
    for (auto at = table_.by_key.lower_bound(start); at != table_.by_key.end() && at->first.starts_with(start);) {
      const std::string& key = at->first;
      bool changed = false;
      std::erase_if(at->second, [&](Detector& detector) {
        const RuleMatches rules = table_.rules.matching(key, detector.topic);
        if (detector.rule == 0 && detector.unusable && has_rule_for(rules, key, detector.field))
          changed = std::exchange(detector.unusable, false);
        if (!is_superseded(rules, key, detector)) return false;
        retired(key, signal_of(key, detector, Signal::Says::off));
        return changed = true;
      });
      if (changed) note_change(key);
      at = at->second.empty() ? table_.by_key.erase(at) : std::next(at);
    }
  }
}

bool Sensing::read_fields(const EventView& event, std::string_view topic, const Presences& sites, RuleMatches& rules) {
  fields_.clear();
  reader_.clear(event.value().size(), 1);
  if (!reader_.read(event.value(), fields_)) return false;
  json::take_repeated(fields_);
  // A site's name may begin with that of another.
  std::erase_if(rules, [&](const Rules::Entry* entry) {
    const DeviceRule& rule = entry->rule;
    return rule.of_caretaker() && (rule.site != attribution_of(sites, event).site ||
                                   is_of_other_device(rule, table_.rules.owners(), event.key(), topic, fields_));
  });
  return true;
}

void Sensing::read(const EventView& event, const Origin& read_from, const Presences& sites, Now now, const Emit& emit) {
  RuleMatches rules = table_.rules.matching(event.key(), read_from.topic);
  const bool named = may_name_an_alarm(event.value()) || may_name_an_alarm(event.key());
  // A reader or an exit button may release a door whose rule does not cover its key.
  const bool may_release = !table_.rules.all().empty() && door_key_of(event.key()) != event.key();
  if (rules.empty() && !named && !may_release) return;
  if (!read_fields(event, read_from.topic, sites, rules)) return;
  const Origin origin = origin_of(event, read_from, sites);
  const Sighting seen{event, origin, now, emit};
  if (named) read_names(seen, rules);
  for (const Rules::Entry* entry : rules)
    if (!is_for_entries(entry)) apply(seen, *entry);
  if (!rules.empty() || may_release) apply_entry_rules(seen, rules, sites);
}

void Sensing::try_new_limits(const EventView& event, const Origin& read_from, const Presences& sites, Now now,
                             const Emit& emit) {
  RuleMatches rules = table_.rules.matching(event.key(), read_from.topic);
  const auto known = table_.by_key.find(event.key());
  std::erase_if(rules, [&](const Rules::Entry* entry) {
    const auto has_judged = [entry](const Detector& one) {
      return one.rule == entry->id && one.state != Detector::State::none;
    };
    const DeviceRule::Test test = entry->rule.test;
    return (test != DeviceRule::Test::above && test != DeviceRule::Test::below) ||
           (known != table_.by_key.end() && std::ranges::any_of(known->second, has_judged));
  });
  if (!event.from_agent || !read_fields(event, read_from.topic, sites, rules)) return;
  const Origin origin = origin_of(event, read_from, sites);
  for (const Rules::Entry* entry : rules) apply({event, origin, now, emit}, *entry);
}

// Without room, a detector still raises and ends alarms, as far as one event can tell.
Detector& Sensing::detector_of(const Sighting& seen, std::string_view key, const Detector& fresh) {
  if (seen.origin.stranger || seen.origin.possible_repeat) return unremembered_ = fresh;
  auto at = table_.by_key.find(key);
  if (at == table_.by_key.end() && table_.by_key.size() < DetectorTable::keys_max &&
      key.size() <= DetectorTable::key_bytes_max)
    at = table_.by_key.try_emplace(std::string(key)).first;
  if (at != table_.by_key.end()) {
    for (Detector& known : at->second)
      if (known.rule == fresh.rule && known.field == fresh.field) return known;
    if (at->second.size() < DetectorTable::key_detectors_max) {
      changed_.emplace(key);
      at->second.reserve(at->second.size() + 1);
      at->second.push_back(fresh);
      at->second.back().topic = seen.origin.topic;
      return at->second.back();
    }
  }
  overfull_ = true;
  return unremembered_ = fresh;
}

void Sensing::change_state(const Sighting& seen, std::string_view key, Detector& detector, Detector::State state) {
  if (std::exchange(detector.state, state) == state) return;
  detector.topic = seen.origin.topic;
  detector.place = seen.origin.place;
  detector.since_ms = detector.last_ms;
  detector.partition = seen.event.partition.value();
  detector.offset = seen.event.offset;
  detector.event_ms = seen.event.time_ms;
  detector.sender = std::max<std::int64_t>(0, seen.event.producer.value() >> 32);
  detector.near_ms = unknown;
  note_change(key, detector);
}

bool Sensing::put_in_order(const Sighting& seen, std::string_view key, Detector& detector, bool alarming) {
  const ReadingTime time = reading_time_of(seen.event, seen.now.wall_ms);
  const bool is_on = detector.state >= Detector::State::waiting;
  detector.effect = detector.order.take(time, alarming, is_on);
  if (is_on && (time.is_own || detector.effect != AlarmOrder::Effect::applies)) note_change(key, detector);
  return alarming || detector.effect != AlarmOrder::Effect::stale;
}

void Sensing::note_change(std::string_view key, const Detector& detector) {
  if (&detector != &unremembered_) note_change(key);
}

void Sensing::note_change(std::string_view key) { index(*changed_.emplace(key).first); }

void Sensing::index(const std::string& key) {
  const auto found = table_.by_key.find(key);
  const auto any = [&](auto test) { return found != table_.by_key.end() && std::ranges::any_of(found->second, test); };
  if (any(&Detector::unusable))
    unusable_.insert(key);
  else
    unusable_.erase(key);
  if (any([](const Detector& one) { return one.habit.missing; }))
    missing_.insert(key);
  else
    missing_.erase(key);
  if (any([](const Detector& one) { return one.state == Detector::State::waiting || one.has_overtaken_wait(); }))
    waiting_.try_emplace(key);
  else
    waiting_.erase(key);
}

void Sensing::write_changes(const Journal::Write& write) {
  for (const std::string& key : std::exchange(changed_, {})) {
    const auto found = table_.by_key.find(key);
    write(std::string(detectors_prefix) + key,
          found == table_.by_key.end() ? std::nullopt : std::optional(detectors_row(found->second)));
  }
}

std::vector<Sensing::Warning> Sensing::warnings(const Presences& sites) const {
  constexpr std::size_t warnings_max = 2000;
  std::vector<Warning> all;
  for (auto key = unusable_.begin(); key != unusable_.end() && all.size() < warnings_max; ++key) {
    const std::string_view known = known_site_of(sites, *key);
    const std::string site = known.empty() ? key->substr(0, key->find('/')) : std::string(known);
    for (const Detector& detector : table_.by_key.at(*key))
      if (detector.unusable)
        all.push_back({{std::string(unusable_kind), site, "field " + detector.field, unknown,
                        warning_cause(*key, detector), site, detector.topic},
                       *key});
  }
  return all;
}

std::string Sensing::problem() const {
  if (!overfull_) return "";
  return fmt::format(
      "there are more than {} keys with detectors, or {} detectors on one key; further ones are not listed, and their "
      "rules with --for raise nothing; narrow the rules, and restart `edgelog watch`",
      count_text(DetectorTable::keys_max), DetectorTable::key_detectors_max);
}

}  // namespace edgelog::ops::watch
