#include "lake/reader/logbook_reading.h"

#include "lake/reader/offers.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

constexpr const char* doors_topic = "doors";

bool is_door_topic(std::string_view topic) { return topic == doors_topic || topic == "locks"; }

DoorEvent door_event_in(const Reading& reading) {
  const json::Field field = reading.as_field();
  return read_door_event({&field, 1});
}

}  // namespace

LogbookReading::Part::Part(Kind its_kind, std::string its_topic, std::vector<Range> in_log)
    : kind(its_kind), topic(std::move(its_topic)), ranges(std::move(in_log)) {
  if (kind == Kind::only_in_lake)
    for (Range& range : ranges) range.to = range.from;
  look_back.widen(ranges);
  if (kind != Kind::only_in_lake) look_back.keep_to_log(ranges);
}

// A contact may also send its battery or a temperature to a large topic, which is not worth reading.
void LogbookReading::learn_device(const DeviceRow& device) {
  for (const std::string& key : device.keys) device_of_key_[key] = device.key();
  const auto proves_door = [](const Reading& reading) { return door_event_in(reading).proves_door(); };
  if (std::ranges::none_of(device.sources, is_door_topic, &Source::topic) &&
      std::ranges::none_of(device.readings, proves_door))
    return;
  Logbook::Door& door = book_.door(device.key());
  door.given_name = device.given.name;
  door.room = device.given.room;
  for (const Source& source : device.sources)
    if (is_door_topic(source.topic)) topics_.insert(source.topic);
  const Reading* state = nullptr;
  for (const Reading& reading : device.readings) {
    const DoorEvent event = door_event_in(reading);
    if (event.kind != DoorEvent::Kind::none || reading.field == "tamper") topics_.insert(reading.topic);
    if (event.open && (!state || reading.happened.at_ms >= state->happened.at_ms)) state = &reading;
  }
  if (state) learn_state(door, *state, *door_event_in(*state).open);
}

// A door that has not moved for weeks has no event within reach, but its latest value still holds.
void LogbookReading::learn_state(Logbook::Door& door, const Reading& latest, bool open) {
  book_.expect_state(door);
  if (latest.time_ms < subject_.from_ms - look_back_ms)
    book_.add(door, {open ? DoorEvent::Kind::opened : DoorEvent::Kind::closed, open}, latest.happened, 0);
}

Status LogbookReading::plan_topic(Cluster& cluster, const std::string& topic) {
  const auto since = [&](std::int64_t ms) { return ranges_since(cluster, topic, ms > 0 ? ms : at_start); };
  auto earlier = TAKE(since(subject_.from_ms - look_back_ms - device_lead_ms_max));
  auto period = TAKE(since(subject_.from_ms - device_lead_ms_max));
  for (std::size_t i = 0; i < std::min(earlier.size(), period.size()); ++i) earlier[i].to = period[i].from;
  parts_.emplace_front(Part::Kind::period, topic, std::move(period));
  parts_.emplace_back(Part::Kind::before_period, topic, earlier);
  parts_.emplace_back(Part::Kind::only_in_lake, topic, std::move(earlier));
  return Ok{};
}

Status LogbookReading::plan(Cluster& cluster, std::span<const DeviceRow> devices, const std::vector<Topic>& readable) {
  for (const DeviceRow& device : devices) learn_device(device);
  std::erase_if(topics_, [&](const std::string& topic) { return !cluster.topic(topic); });
  lacks_rights_ = std::erase_if(topics_, [&](const std::string& topic) { return !find_named(readable, topic); }) > 0;
  // A door that was forgotten, or is not listed yet, has its events there too.
  if (find_named(readable, doors_topic) && cluster.topic(doors_topic)) topics_.insert(doors_topic);
  for (const std::string& topic : topics_) TRY(plan_topic(cluster, topic));
  return note_lakes(cluster);
}

Status LogbookReading::note_lakes(Cluster& cluster) {
  const auto offers = read_offers(cluster);
  if (!offers) return Ok{};  // Reading will name what is missing.
  for (const std::string& topic : topics_) {
    const std::vector<Offer> keeping = offers_of(*offers, topic);
    if (keeping.empty()) continue;
    const KeptTopic& kept = keeping[0].topics.at(topic);
    const std::int64_t expired_ms = kept.retention_ms > 0 ? io::wall_now().value() - kept.retention_ms : 0;
    const std::int64_t hidden_ms = cluster.options().shows ? kept.senders_since_ms : 0;
    in_lake_since_[topic] = std::max({kept.complete_since_ms, expired_ms, hidden_ms});
  }
  return Ok{};
}

void LogbookReading::add(const Event& event, const std::string& topic) {
  if (!event.key || !event.value || !is_key_of(subject_.site, *event.key)) return;
  const auto listed = device_of_key_.find(*event.key);
  const std::string_view door = listed == device_of_key_.end() ? door_key_of(*event.key) : listed->second;
  if (!subject_.door.empty() && door != subject_.door) return;
  if (std::ranges::any_of(subject_.inner_sites, [&](const std::string& site) { return is_key_of(site, door); })) return;
  fields_.clear();
  json_.clear(event.value->size(), 1);
  if (!json_.read(*event.value, fields_)) return;
  const DoorEvent told = read_door_event(fields_);
  if (told.proves_door() || is_door_topic(topic) || book_.has_door(door))
    book_.add(book_.door(door), told, when_happened(event), event.offset);
}

// The period has no end, because a door that was open then may have closed at any later time.
Status LogbookReading::open_part(Cluster& cluster, Part& part, Search& search, LookBack& look_back) {
  if (part.kind != Part::Kind::only_in_lake) {
    const Bookmark behind_lost_rows{.age = Bookmark::Age::earlier_epochs,
                                    .positions = lost_positions({}, 0, {}, &Range::from)};
    return look_back.open(cluster, search, part.ranges, {&behind_lost_rows, 1});
  }
  search.happened.from_ms = subject_.from_ms - look_back_ms;
  TRY(look_back.open(cluster, search, part.ranges));
  // The logbook states the retention of its topics itself.
  for (const MissingPeriod& found : look_back.missing())
    if (found.to_ms > subject_.from_ms && found.kind != MissingPeriod::Kind::expired) add_missing(missing_, found);
  return Ok{};
}

Result<bool> LogbookReading::read_part(Cluster& cluster, Part& part, Instant deadline) {
  const Filter filter{is_key_of(subject_.site, subject_.door) ? subject_.door + '*' : subject_.site + '/'};
  Search search{.topic = part.topic, .filter = filter, .newest_first = true, .within = {subject_.site}};
  LookBack look_back = part.look_back;
  TRY(open_part(cluster, part, search, look_back));
  Scan scan(cluster, std::move(search), part.ranges);
  while (!scan.finished() && !(part.kind == Part::Kind::before_period && book_.knows_start())) {
    if (book_.held_bytes() > bytes_max)
      return Error{Code::invalid, "This period has too many door events for one logbook. Choose fewer days."};
    part.ranges = scan.remaining();
    if (scan.under_way() && io::boottime_now() > deadline) return false;
    TRY(scan.read());
    while (const auto event = scan.take()) add(*event, part.topic);
  }
  return true;
}

Status LogbookReading::read_until(Cluster& cluster, Instant deadline) {
  for (; !parts_.empty(); parts_.pop_front()) {
    const auto is_read = TAKE(read_part(cluster, parts_.front(), deadline));
    if (!is_read) break;
  }
  return Ok{};
}

}  // namespace edgelog::ops
