#include "watch/stored_alerts.h"

#include <fmt/core.h>

#include "common/base/hash.h"
#include "common/text/uncertain_time.h"
#include "ops/kafka/readings.h"
#include "ops/model/losses.h"
#include "ops/model/object.h"

namespace edgelog::ops::watch {
namespace {

constexpr const char* alarms_since_key = "since";
constexpr Duration places_period = seconds(30), alarms_late_after = seconds(30), calm_min = seconds(30);

// A login may be kept from some topics, which is the operator's choice.
bool hides_alarms(const std::string&, const Error& error) { return error.code != Code::io; }

// See Origin::place.
std::int64_t place_hash(const std::string& topic, const EventFeed::Place& place, PartitionIndex partition) {
  return static_cast<std::int64_t>(fnv1a(fmt::format("{}/{}/{}", topic, place.id, partition.value())) >> 17);
}

}  // namespace

StoredAlerts::StoredAlerts(const WatchConfig& config, Cluster& cluster)
    : config_(config),
      cluster_(cluster),
      audiences_(config.audiences()),
      faults_(Journal::Sort::faults, writer_.putter()),
      alarm_journal_(Journal::Sort::alarms,
                     [this](const std::string& key, const std::optional<std::string>& value) {
                       alarms_changed_ = alarms_changed_ || key.starts_with(alarm_prefix);
                       writer_.put(key, value);
                     }),
      ledger_(faults_, to_millis(config.alert_after)),
      feed_(cluster, {Reader::Isolation::committed, milliseconds(300), hides_alarms, true, true}) {}

Status StoredAlerts::load() {
  TRY(records_.read_on([this](const EventView& record) {
    if (record.key() == alarms_since_key) since_ms_ = Object::parse(json_, record.value()).count("since_ms");
    faults_.load(record);
    alarm_journal_.load(record);
    feed_.load(record);
    take_command(record);
    return true;
  }));
  if (since_ms_ < 0)
    writer_.put(alarms_since_key, fmt::format(R"({{"v":1,"since_ms":{}}})", since_ms_ = io::wall_now().value()));
  for (const Audience& audience : audiences_) {
    faults_.introduce(audience);
    alarm_journal_.introduce(audience);
  }
  alarms_.emplace(alarm_journal_, mutes_, to_millis(std::max(config_.alert_after, calm_min)));
  alarms_->sensing().use_zones(minutes_in_zone);
  fetch_events();
  TRY(load_devices());
  return writer_.flush();
}

// An alarm that has outlived its event takes its key from the list of devices.
Status StoredAlerts::load_devices() {
  std::multimap<std::int64_t, Notice*> unnamed;
  for (auto& [key, alarm] : alarm_journal_.notices())
    if (!alarm.event) unnamed.emplace(alarm.alarm.key_hash, &alarm);
  for (auto& [key, series] : alarm_journal_.repeats().all())
    unnamed.emplace(series.newest.alarm.key_hash, &series.newest);
  return device_records_.read_on([&](const EventView& record) {
    alarms_->sensing().load(record);
    alarms_->read_name(record);
    for (auto [at, end] = unnamed.equal_range(alarm_key_hash(record.key())); at != end; ++at) {
      Event event{};
      event.key = record.key();
      at->second->event = record.record.value ? std::make_shared<const Event>(std::move(event)) : nullptr;
    }
    return true;
  });
}

void StoredAlerts::fetch_events() {
  std::vector<Notice> copies;
  for (const auto& [key, notice] : alarm_journal_.notices()) copies.push_back(notice);
  std::ignore =
      fetch_alarm_events(cluster_, copies, io::boottime_now() + seconds(5), io::boottime_now() + milliseconds(300));
  for (auto copy = copies.begin(); auto& [key, notice] : alarm_journal_.notices()) notice.event = (copy++)->event;
}

void StoredAlerts::take_command(const EventView& record) {
  mutes_.add(json_, record);
  if (!record.key().starts_with(ack_prefix)) return;
  const std::string key(record.key());
  acknowledgements_.erase(key);
  if (record.record.value && acknowledgements_.size() < Journal::notices_max)
    acknowledgements_[key] = decode_acknowledgement(json_, record.value());
}

Status StoredAlerts::read_commands() {
  TRY(records_.read_on([this](const EventView& record) {
    take_command(record);
    return true;
  }));
  TRY(device_records_.read_on([this](const EventView& record) {
    alarms_->sensing().follow(record);
    alarms_->read_name(record);
    return true;
  }));
  alarms_->apply_changed_rules(alerts_now());
  for (const auto& [key, acknowledgement] : std::exchange(acknowledgements_, {})) {
    alarms_->acknowledge(acknowledged_id(key), acknowledgement, alerts_now());
    writer_.put(key, std::nullopt);
  }
  return Ok{};
}

Reader::Visit StoredAlerts::visitor(const EventFeed::Lane& lane, const Presences& sites) {
  const std::int64_t place = place_hash(*lane.topic, *lane.place, lane.range.partition);
  return [this, &sites, place, old_end = lane.old_end(), seen = lane.seen, now = alerts_now(),
          origin = Alarms::Origin{*lane.topic}](const EventView& event) mutable {
    const bool predates = event.offset < old_end && event.time_ms < since_ms_ &&
                          !record::find_header(event.record, text::uncertain_header);
    origin.old = predates || seen.contains(event.offset);
    // Later offsets have overtaken what waited for the bucket, as if they were in another partition.
    origin.place = event.from_agent && event.offset < seen.from ? place ^ 1 : place;
    if (is_dead_letter_topic(origin.topic))
      alarms_->add_dead_letter(event, origin, sites, now);
    else
      alarms_->add(event, origin, sites, now);
    return true;
  };
}

// No alarm waits for these. Where one cannot be read at once, its limit applies from the device's next value.
void StoredAlerts::try_new_limits(const EventPlaces& untried, const Presences& sites) {
  if (untried.empty()) return;
  const Instant deadline = io::boottime_now() + seconds(1);
  Reader reader(cluster_);
  reader.wait_for_bucket_until(io::boottime_now());
  for (const auto& [source, offset] : untried) {
    const auto place = feed_.places().find(source.topic);
    if (place == feed_.places().end() || io::boottime_now() > deadline) continue;
    const Origin origin{source.topic, place_hash(source.topic, place->second, source.partition)};
    Range range{source.partition, offset, offset + 1};
    const Reader::Visit visit = [&](const EventView& event) {
      alarms_->try_new_limits(event, origin, sites, alerts_now());
      return true;
    };
    std::ignore = reader.read_some(source.topic, range, visit, 32 << 10);
  }
}

// The ends are found before the commands are read, so a mute or rule applies to each event that follows it (O14).
Result<bool> StoredAlerts::follow_log(const Presences& sites, const EventPlaces& untried) {
  feed_.find_ends();
  TRY(read_commands());
  const auto current = feed_.read([&](const EventFeed::Lane& lane) { return visitor(lane, sites); });
  feed_error_ = current ? "" : current.error().what;
  try_new_limits(untried, sites);
  if (current && *current) {
    current_at_ = io::boottime_now();
    alarms_->pass_time(sites, alerts_now());
  }
  alarms_->update(
      sites, [this](const std::string& topic) { return feed_.has_read_old_events(topic) || !cluster_.topic(topic); },
      alerts_now());
  return !current || *current;
}

void StoredAlerts::update_faults(Observation observation, const Presences& sites) {
  rule_faults_ = alarms_->sensing().rule_faults(sites);
  const std::vector<Sensing::Warning> warnings = alarms_->sensing().warnings(sites);
  for (const Sensing::Warning& warning : warnings) observation.findings.push_back(warning.finding);
  ledger_.update(observation, {sites, mutes_}, alerts_now());
  for (const Sensing::Warning& warning : warnings) ledger_.name_device(warning.finding, warning.key);
}

void StoredAlerts::tidy() {
  constexpr std::int64_t week_ms = 7 * 86'400'000LL;  // by then, nobody is about to renew the mute
  for (const std::string& key : mutes_.keys_ended_before(io::wall_now().value() - week_ms))
    writer_.put(key, std::nullopt);
  faults_.tidy(audiences_, io::wall_now().value());
  alarm_journal_.tidy(audiences_, io::wall_now().value());
}

// The detectors follow the alarms, and the places follow both, so no crash skips an event whose effect is missing (O8).
Status StoredAlerts::flush() {
  if (alarms_->sensing().has_changes()) {
    TRY(writer_.flush());
    alarms_->sensing().write_changes(detector_writer_.putter());
    TRY(detector_writer_.flush());
  }
  if (std::exchange(alarms_changed_, false) || io::boottime_now() >= places_due_) {
    feed_.save(feed_.places(), writer_.putter());
    places_due_ = io::boottime_now() + places_period;
  }
  return writer_.flush();
}

std::string StoredAlerts::problem() const {
  if (io::boottime_now() - current_at_ < alarms_late_after) return alarms_->problem();
  return "alarms may come late: " + (feed_error_.empty() ? "it is still reading older events" : feed_error_);
}

}  // namespace edgelog::ops::watch
