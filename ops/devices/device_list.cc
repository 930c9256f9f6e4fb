#include "ops/devices/device_list.h"

#include <fmt/format.h>

#include "common/text/utf8.h"
#include "ops/devices/whole_device.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::array<std::string_view, 8> device_filters{"all",      "attention",   "silent",    "battery",
                                                         "learning", "site_silent", "site_away", detectors_filter};
constexpr std::array<std::string_view, 4> device_figures{"name", "urgency", "seen", "battery"};

template <std::size_t size>
Result<std::size_t> index_among(const std::array<std::string_view, size>& names, std::string_view wanted,
                                std::string_view setting) {
  const auto found = std::ranges::find(names, wanted.empty() ? names[0] : wanted);
  if (found != names.end()) return static_cast<std::size_t>(found - names.begin());
  return Error{Code::invalid,
               fmt::format("{}: expected one of {}, got \"{}\"", setting, fmt::join(names, ", "), wanted)};
}

[[gnu::flatten]] DeviceState device_state(const SiteDevices* site, const WholeDevice& device) {
  if (site && !site->present) return DeviceState::site_away;
  if (device.offline()) return DeviceState::offline;
  if (site && site->silent) return DeviceState::site_silent;
  if (device.silent()) return site ? DeviceState::silent : DeviceState::site_away;
  const Device& newest = device.newest();
  const bool learning = device.interval_ms < 0 && !newest.only_online && newest.rhythm.learning();
  return learning ? DeviceState::learning : DeviceState::ok;
}

std::vector<DetectorRow> detectors_of(const Registry& registry, const std::string& site, const WholeDevice& device) {
  std::set<std::string> keys;
  for (const Device* key : device.keys) keys.emplace(detector_key(*keys.insert(site + '/' + key->name).first));
  std::vector<DetectorRow> rows;
  for (const std::string& key : keys) add_detector_rows(registry.detectors(), key, rows);
  return rows;
}

// A list asks this of a million devices, so it first narrows the search to those of one site.
class SiteDetectors {
 public:
  SiteDetectors() = default;
  SiteDetectors(const DetectorTable& table, const std::string& site) {
    const std::string start = site + '/';
    for (auto at = table.by_key.lower_bound(start); at != table.by_key.end() && at->first.starts_with(start); ++at)
      if (std::ranges::any_of(at->second, &Detector::is_listed))
        names_.push_back(std::string_view(at->first).substr(start.size()));
  }

  bool has_any(const WholeDevice& device) const {
    return !names_.empty() && std::ranges::any_of(device.keys, [this](const Device* key) {
      const std::string_view name = key->name;
      return std::ranges::binary_search(names_, name) ||
             (name.ends_with("/action") && std::ranges::binary_search(names_, name.substr(0, name.rfind('/'))));
    });
  }

 private:
  std::vector<std::string_view> names_;  // sorted, and without the site
};

using AlarmsByKey = std::multimap<std::int64_t, const Notice*>;  // of one site, by alarm_key_hash()

std::map<std::string_view, AlarmsByKey> alarms_by_site(const Notices* alarms) {
  std::map<std::string_view, AlarmsByKey> by_site;
  if (alarms)
    for (const auto& alarm : *alarms)
      if (!alarm->alarm.stranger) by_site[alarm->site].emplace(alarm->alarm.key_hash, alarm.get());
  return by_site;
}

std::vector<DeviceAlarm> alarms_of_device(const AlarmsByKey& of_site, const std::string& site,
                                          const WholeDevice& device) {
  std::set<std::int64_t> hashes;
  for (const Device* key : device.keys) hashes.insert(alarm_key_hash(site + '/' + key->name));
  std::vector<DeviceAlarm> alarms;
  for (const std::int64_t hash : hashes)
    for (auto [at, end] = of_site.equal_range(hash); at != end; ++at)
      alarms.push_back({at->second->cause, at->second->subject});
  std::ranges::stable_sort(alarms, {}, [](const DeviceAlarm& alarm) { return alarm_rank(alarm.title); });
  return alarms;
}

bool is_named_like(const DeviceNames::OfSite& names, std::string_view device, const SearchText& search) {
  const auto given = names.find(device);
  return given != names.end() && (search.is_in(given->second.name) || search.is_in(given->second.room));
}

// Has a bit for each of device_filters that the device passes, the first as the lowest.
std::size_t filters_passed(const WholeDevice& device, DeviceState state, bool has_detectors, bool in_alarm) {
  constexpr std::size_t all = 1, attention = 2, silent = 4, battery = 8, learning = 16, site_silent = 32,
                        site_away = 64, detectors = 128;
  static constexpr std::array<std::size_t, std::size(device_state_names)> by_state{
      0, learning, site_away, attention | site_silent, attention | silent, attention | silent};
  return all | by_state[static_cast<std::size_t>(state)] | (device.low_battery() ? attention | battery : 0) |
         (in_alarm ? attention : 0) | (has_detectors ? detectors : 0);
}

using FilterTally = std::array<std::int64_t, 1U << device_filters.size()>;  // by filters_passed()

std::int64_t count_passing(const FilterTally& tally, std::size_t filter) {
  std::int64_t count = 0;
  for (std::size_t passed = 0; passed < tally.size(); ++passed)
    if ((passed >> filter & 1) != 0) count += tally[passed];
  return count;
}

int urgency_of(const std::vector<DeviceAlarm>& alarms) {
  int urgency = 0;
  for (const DeviceAlarm& alarm : alarms)
    urgency = std::max(urgency, 100 * static_cast<int>(alarm_row(alarm.title).alert_class));
  return urgency;
}

// In the order of device_figures.
std::int64_t figure_of(const WholeDevice& device, DeviceState state, const std::vector<DeviceAlarm>& alarms,
                       std::size_t figure) {
  constexpr int no_battery = 101;
  switch (figure) {
    case 1:
      return urgency_of(alarms) + (state >= DeviceState::site_silent ? 2 * static_cast<int>(state) : 0) +
             (device.low_battery() ? 1 : 0);
    case 2: return -device.newest().last_ms;
    case 3: return device.battery_percent() >= 0 ? device.battery_percent() : device.low_battery() ? 0 : no_battery;
    default: return 0;
  }
}

bool has_key(const WholeDevice& device, std::string_view name) {
  return device.name == name || std::ranges::any_of(device.keys, [&](const Device* key) { return key->name == name; });
}

// Searches "site/device". SearchText allocates for each key, which is too slow for a million, so ASCII goes directly.
class KeySearch {
 public:
  explicit KeySearch(std::string_view typed) : search_(typed) {}

  void enter(std::string_view site) {
    site_bytes_ = 0;
    site_plain_ = copy(std::string(site) + '/');
    site_bytes_ = key_.size();
    whole_site_ = search_.is_in(key_);
  }

  bool finds_any(std::span<const Device* const> keys) {
    return whole_site_ || std::ranges::any_of(keys, [this](const Device* key) { return finds(key->name); });
  }

 private:
  bool finds(std::string_view device) {
    if (!copy(device) || !site_plain_) return search_.is_in(key_);
    return key_.find(search_.folded_text()) != std::string::npos;
  }
  static constexpr auto lowered = [] {
    std::array<char, 256> table{};
    for (std::size_t c = 0; c < table.size(); ++c)
      table[c] = static_cast<char>(c >= 'A' && c <= 'Z' ? c + 'a' - 'A' : c);
    return table;
  }();
  // Puts `text` behind the site, and tells whether it is ASCII.
  bool copy(std::string_view text) {
    if (key_.size() != site_bytes_ + text.size()) key_.resize(site_bytes_ + text.size());
    char* to = key_.data() + site_bytes_;
    unsigned bits = 0;
    for (const unsigned char c : text) {
      bits |= c;
      *to++ = lowered[c];
    }
    return bits < 0x80;
  }

  SearchText search_;
  std::string key_;
  std::size_t site_bytes_ = 0;
  bool site_plain_ = true, whole_site_ = false;
};

// Keeps the `size_max` smallest entries in at most twice that space.
class Shortlist {
 public:
  using Entry = DeviceListing::Entry;
  explicit Shortlist(std::size_t size_max) : size_max_(size_max) {}

  bool wants(std::int64_t rank, std::int64_t order) const {
    if (!cut_) return size_max_ > 0;
    const Entry& last = entries_[size_max_ - 1];
    return rank != last.rank ? rank < last.rank : order < last.order;
  }

  // Only for an entry that it wants, which gets these keys.
  void add(Entry entry, std::span<const Device* const> keys) {
    entry.keys.assign(keys.begin(), keys.end());
    entries_.push_back(std::move(entry));
    if (entries_.size() / 2 < size_max_) return;
    std::ranges::nth_element(entries_, entries_.begin() + static_cast<std::ptrdiff_t>(size_max_ - 1), before);
    entries_.resize(size_max_);
    cut_ = true;
  }

  std::vector<Entry> take() {
    std::ranges::sort(entries_, before);
    entries_.resize(std::min(entries_.size(), size_max_));
    return std::move(entries_);
  }

 private:
  static constexpr auto before = [](const Entry& a, const Entry& b) {
    return a.rank != b.rank ? a.rank < b.rank : a.order < b.order;
  };

  const std::size_t size_max_;
  std::vector<Entry> entries_;
  bool cut_ = false;
};

// A million devices fit in no cache, so a list loads those of the next site while it looks at the present one's.
class Lookahead {
 public:
  Lookahead(const Registry::Sites& sites, Registry::Sites::const_iterator present) {
    if (++present != sites.end()) rest_ = std::as_bytes(std::span(present->second.devices));
  }

  void load_one() {
    constexpr std::size_t cache_line_bytes = 64;
    if (rest_.empty()) return;
    for (std::size_t at = 0; at < sizeof(Device); at += cache_line_bytes) __builtin_prefetch(&rest_[at], 0, 2);
    rest_ = rest_.subspan(sizeof(Device));
  }

 private:
  std::span<const std::byte> rest_;
};

void add_object_readings(std::vector<Reading>& readings, json::Reader& reader, std::string_view text,
                         const Reading& outer) {
  constexpr std::size_t readings_max = 64, text_bytes_max = 256;
  const Object object(reader, text);
  for (const auto& [name, value] : object.fields()) {
    Reading reading = outer;
    reading.name += name.substr(0, text_bytes_max);
    if (value.raw.starts_with('{') && std::ranges::count(outer.name, '.') < 2) {
      reading.name += '.';
      add_object_readings(readings, reader, value.raw, reading);
      continue;
    }
    const bool cut = value.text.size() > text_bytes_max;
    reading.kind = cut ? json::Kind::string : value.kind;
    reading.text = value.text.substr(0, text_bytes_max);
    if (cut) reading.text = reading.text.substr(0, text::valid_utf8(reading.text)) + "…";
    if (const auto old = std::ranges::find(readings, reading.name, &Reading::name); old != readings.end())
      *old = std::move(reading);
    else if (readings.size() < readings_max)
      readings.push_back(std::move(reading));
  }
}

}  // namespace

bool DeviceRow::has_lost(const Reading& reading) const {
  return std::ranges::any_of(detectors, [&](const DetectorRow& one) {
    return one.detector.habit.missing && one.key == reading.key && one.detector.field == reading.field;
  });
}

Result<DeviceListing> list(const Registry& registry, const std::vector<SiteDevices>& sites, const DeviceQuery& query) {
  const bool descending = query.list.sort.starts_with('-');
  const auto filter = TAKE(index_among(device_filters, query.list.show, "show"));
  const auto figure =
      TAKE(index_among(device_figures, std::string_view(query.list.sort).substr(descending ? 1 : 0), "sort"));

  const std::string_view site_of_key = registry.site_of(query.key);
  KeySearch search(query.list.text);
  const SearchText name_search(query.list.text);
  const auto all_alarms = alarms_by_site(query.alarms);
  Shortlist shortlist(query.rows_max);
  FilterTally tally{};
  std::int64_t order = 0;
  const std::size_t shown = filter, sorted_by = figure;
  const bool wants_detectors = device_filters[shown] == detectors_filter;
  const std::int64_t sign = descending ? -1 : 1, order_sign = sorted_by == 0 ? sign : 1;
  for (auto at = registry.sites().begin(); at != registry.sites().end(); ++at) {
    const auto& site = *at;
    if (!query.site.empty() && site.first != query.site) continue;
    if (!query.key.empty() && site.first != site_of_key) continue;
    const SiteDevices* summary = find_named(sites, site.first);
    if (!summary && query.view) continue;
    const auto is_foreign = [&](const Device* key) {
      return key->sender != 0 && !query.view->has(site.first, key->sender);
    };
    search.enter(site.first);
    const SiteDetectors detectors = wants_detectors ? SiteDetectors(registry.detectors(), site.first) : SiteDetectors();
    const DeviceNames::OfSite& names = registry.names().of_site(site.first);
    const auto site_alarms = all_alarms.find(site.first);
    std::vector<DeviceAlarm> alarms;
    Lookahead lookahead(registry.sites(), at);
    for_each_device(site.second, [&](const WholeDevice& device) {
      lookahead.load_one();
      if (!query.key.empty() && !has_key(device, std::string_view(query.key).substr(site_of_key.size() + 1))) return;
      if (!search.finds_any(device.keys) && !is_named_like(names, device.name, name_search)) return;
      if (query.view && std::ranges::any_of(device.keys, is_foreign)) return;
      const DeviceState state = device_state(summary, device);
      if (site_alarms != all_alarms.end()) alarms = alarms_of_device(site_alarms->second, site.first, device);
      const bool in_alarm = !alarms.empty();
      const std::size_t passed = filters_passed(device, state, detectors.has_any(device), in_alarm);
      ++tally[passed];
      if ((passed >> shown & 1) == 0) return;
      order += order_sign;
      const std::int64_t rank = sign * figure_of(device, state, alarms, sorted_by);
      if (shortlist.wants(rank, order))
        shortlist.add({rank, order, &site, device.name, device.interval_ms, {}, alarms}, device.keys);
    });
  }
  DeviceListing listing{shortlist.take(), count_passing(tally, shown)};
  for (std::size_t i = 0; i < device_filters.size(); ++i)
    listing.counts.emplace_back(device_filters[i], count_passing(tally, i));
  if (!wants_detectors) listing.counts.pop_back();
  return listing;
}

DeviceRow row_of(const Registry& registry, const std::vector<SiteDevices>& sites, const DeviceListing::Entry& entry) {
  constexpr std::size_t events_max = 64;
  const SiteDevices* site = find_named(sites, entry.site->first);
  const WholeDevice device{entry.name, entry.keys, entry.interval_ms};
  DeviceRow row{entry.site->first, site ? site->agent : "", device.newest(), device_state(site, device)};
  row.silent_after_ms = device.limit_ms();
  row.interval_ms = device.interval_ms;
  row.device.name = device.name;
  row.device.battery_percent = device.battery_percent();
  row.device.latest.clear();
  row.alarms = entry.alarms;
  const DeviceNames::OfSite& names = registry.names().of_site(row.site);
  if (const auto given = names.find(entry.name); given != names.end()) row.given = given->second;
  row.detectors = detectors_of(registry, row.site, device);
  // The newest key comes last, and is never left out.
  std::vector<const Device*> keys = entry.keys;
  std::ranges::stable_partition(keys, [newest = &device.newest()](const Device* key) { return key != newest; });
  for (const Device* key : keys) {
    row.device.battery_flag = std::max(row.device.battery_flag, key->battery_flag);
    if (key->silent && device.keys.size() > 1 && row.state == DeviceState::silent) row.silent_keys.push_back(key->name);
    if (row.sources.size() >= events_max && key != keys.back()) continue;
    for (const Latest& latest : key->latest) {
      row.device.latest.push_back(latest);
      row.sources.push_back(registry.source(latest.source));
      row.keys.push_back(row.site + '/' + key->name);
    }
  }
  return row;
}

void add_readings(std::vector<Reading>& readings, json::Reader& reader, const Event& event, const std::string& topic) {
  if (!event.value) return;
  // The person of an earlier badge must not seem to have forced the door, so a happening replaces the last one whole.
  const auto earlier = std::ranges::find(readings, "event", &Reading::name);
  if (earlier != readings.end() && !Object::parse(reader, *event.value).value("event").raw.empty())
    std::erase_if(readings, [time_ms = earlier->time_ms](const Reading& one) { return one.time_ms == time_ms; });
  reader.clear(event.value->size(), 1);
  add_object_readings(readings, reader, *event.value,
                      {.topic = topic, .time_ms = event.time_ms, .happened = when_happened(event)});
}

void add_key_readings(DeviceRow& row, const std::string& key, std::vector<Reading> readings) {
  const std::string part = key.substr(std::min(key.size(), row.key().size() + 1));
  for (Reading& reading : readings) {
    reading.key = key;
    reading.field = reading.name;
    if (!part.empty())
      reading.name = part == reading.name || part.ends_with('/' + reading.name) ? part : part + '/' + reading.name;
    row.readings.push_back(std::move(reading));
  }
}

void try_limits(const Rules& rules, DeviceRow& row) {
  for (Reading& reading : row.readings) {
    if (reading.kind != json::Kind::number) continue;
    for (const Rules::Entry* entry : rules.matching(reading.key, reading.topic))
      if (const DeviceRule& rule = entry->rule;
          (!rule.of_caretaker() || rule.site == row.site) && is_beyond(rule, reading))
        reading.beyond = rule.title();
  }
}

bool is_beyond(const DeviceRule& rule, const Reading& reading) {
  const bool is_limit = rule.test == DeviceRule::Test::above || rule.test == DeviceRule::Test::below;
  return is_limit && rule.field_in(reading.key) == reading.field &&
         rule.evaluate(reading.as_field().value) == DeviceRule::RuleMatch::alarming;
}

std::string readings_text(const std::vector<Reading>& readings) {
  std::string text;
  for (const Reading& reading : readings)
    text += fmt::format("{}{}={}", text.empty() ? "" : " ", reading.name, reading.text);
  return text;
}

void describe(Document& out, const DeviceRow& row) {
  const Device& device = row.device;
  out.put("key", row.key());
  out.put("site", row.site);
  out.put("name", device.name);
  out.put("given_name", row.given.name);
  out.put("room", row.given.room);
  out.put_rows("alarms", row.alarms, [&](const DeviceAlarm& alarm) {
    out.put("id", alarm.id);
    out.put("title", alarm.title);
  });
  out.put("agent", row.agent);
  out.put("state", row.state_name());
  out.put("last_ms", device.last_ms);
  out.put("silent_after_ms", row.silent_after_ms);
  out.put("interval_ms", row.interval_ms > 0 ? row.interval_ms : unknown);
  out.put("exempt", row.interval_ms == Site::exempt);
  out.put_texts("silent_keys", row.silent_keys);
  out.put("battery_percent", device.battery_percent);
  out.put("battery_low", device.low_battery());
  out.put("topic", row.sources.empty() ? "" : row.sources.back().topic);
  const std::set<std::string> keys(row.keys.begin(), row.keys.end());
  out.put_texts("keys", {keys.begin(), keys.end()});
  out.put("last_key", row.keys.empty() ? row.key() : row.keys.back());
  out.put("row_ms", device.written_ms);
  out.put_rows("detectors", row.detectors);
  if (row.readings_unreadable) out.put("values_unreadable", true);
  out.put_rows("values", row.readings, [&](const Reading& reading) {
    out.put("name", reading.name);
    if (reading.kind == json::Kind::string)
      out.put("value", reading.text);
    else
      out.put_json("value", reading.text);
    out.put("text", reading.text);
    out.put("key", reading.key);
    out.put("field", reading.field);
    out.put("topic", reading.topic);
    out.put("time_ms", reading.time_ms);
    out.put("event_ms", reading.happened.at_ms);
    if (reading.happened.uncertain) out.put("time_uncertain", true);
    if (!reading.beyond.empty()) out.put("beyond", reading.beyond);
    if (row.has_lost(reading)) out.put("missing", true);
  });
}

}  // namespace edgelog::ops
