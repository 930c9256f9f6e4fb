#include "ops/use/use.h"

#include "common/meter/fields.h"
#include "common/meter/placement.h"
#include "common/meter/running_counter.h"
#include "ops/model/building.h"

namespace edgelog::ops::use {
namespace {

// Most meters have enough readings this close to a period. Only the others cost a pass over all time.
constexpr std::int64_t margin_ms = 2 * 86'400'000;
constexpr std::size_t held_readings_max = 4'000'000;  // a month at one a second

// Some of the bars of one meter.
struct Part {
  MeterUse* use;
  std::span<const meter::Span> spans;

  meter::Span period() const { return {spans.front().from_ms, spans.back().to_ms}; }
};

std::vector<meter::Bar> bars_of(const Part& part, meter::Readings readings) {
  const MeterUse& use = *part.use;
  const auto charting = [&use](const meter::Service& service) {
    return meter::Charting{use.meter.field, use.replaced, service, io::wall_now().value()};
  };
  std::vector<meter::Bar> bars(part.spans.size());
  const auto add = [&bars](const std::vector<meter::Bar>& more) {
    for (std::size_t i = 0; i < bars.size(); ++i) bars[i].add(more[i]);
  };
  for (const meter::Service& service : use.returns) add(meter::Readings(readings).bars(part.spans, charting(service)));
  add(std::move(readings).bars(part.spans, charting(use.service)));
  return bars;
}

// Reads for parts of one topic.
class Collector {
 public:
  Collector(Cluster& cluster, std::span<const Part> parts, Unread& missing) : cluster_(cluster), missing_(missing) {
    for (const Part& part : parts) {
      slots_.push_back({part, meter::quantity_of(part.use->meter.field), meter::Readings(part.period())});
      ASSERT(slots_.back().quantity);
      shown_ = {std::min(shown_.from_ms, part.period().from_ms), std::max(shown_.to_ms, part.period().to_ms)};
    }
    near_ = {shown_.from_ms - margin_ms, shown_.to_ms + margin_ms};
  }

  // Returns false if the readings are too many.
  Result<bool> collect() {
    TRY(pass(near_, [](const meter::Readings&) { return true; }));
    if (held_ > held_readings_max) return false;
    TRY(pass({near_.to_ms, io::wall_now().value()}, &meter::Readings::wants_later));
    TRY(pass({0, near_.from_ms}, &meter::Readings::wants_earlier));
    return true;
  }

  // Call one of these once, after collect().
  void append_bars() {
    for (Slot& slot : slots_)
      std::ranges::move(bars_of(slot.part, std::move(slot.readings)), std::back_inserter(slot.part.use->bars));
  }
  std::vector<meter::Reading> take_counter() { return slots_.at(0).readings.take_counter(); }

 private:
  struct Slot {
    Part part;
    const meter::Quantity* quantity;
    meter::Readings readings;
  };

  Status pass(meter::Span period, const std::function<bool(const meter::Readings&)>& wants) {
    std::multimap<std::string_view, Slot*> by_key;
    std::set<std::string> sites, keys, fields;
    for (Slot& slot : slots_) {
      if (!wants(slot.readings)) continue;
      by_key.emplace(slot.part.use->meter.key, &slot);
      sites.insert(slot.part.use->site);
      keys.insert(slot.part.use->meter.key);
      fields.emplace(slot.quantity->counter);
      if (is_near(period.from_ms) || slot.readings.wants_intervals()) fields.emplace(slot.quantity->interval);
    }
    if (by_key.empty() || period.from_ms >= period.to_ms) return Ok{};
    const TakeNumber take = [&](std::string_view key, std::string_view field, meter::Reading reading) {
      for (auto [at, end] = by_key.equal_range(key); at != end; ++at) add(*at->second, field, reading);
    };
    const NumberSearch search{slots_[0].part.use->meter.topic,
                              {sites.begin(), sites.end()},
                              {keys.begin(), keys.end()},
                              {fields.begin(), fields.end()},
                              period,
                              shown_};
    return read_numbers(cluster_, search, take, missing_);
  }

  void add(Slot& slot, std::string_view field, meter::Reading reading) {
    if (is_near(reading.time_ms) && ++held_ > held_readings_max) return;
    if (field == slot.quantity->counter)
      slot.readings.add_counter(reading);
    else if (field == slot.quantity->interval)
      slot.readings.add_interval(reading);
  }

  bool is_near(std::int64_t ms) const { return ms >= near_.from_ms && ms < near_.to_ms; }

  Cluster& cluster_;
  Unread& missing_;
  std::vector<Slot> slots_;
  meter::Span shown_{INT64_MAX, INT64_MIN}, near_;
  std::size_t held_ = 0;
};

// Returns false instead if the readings are too many.
Result<bool> append_bars(Cluster& cluster, std::span<const Part> parts, Unread& missing) {
  Collector collector(cluster, parts, missing);
  const auto fits = TAKE(collector.collect());
  if (fits) collector.append_bars();
  return fits;
}

// What does not fit is halved: first the meters, then a meter's bars.
Status read_parts(Cluster& cluster, std::span<const Part> parts, Unread& missing) {
  const auto fits = TAKE(append_bars(cluster, parts, missing));
  if (fits) return Ok{};
  std::vector<Part> all(parts.begin(), parts.end());
  if (parts.size() == 1) {
    const auto [use, spans] = parts[0];
    if (spans.size() == 1)
      return Error{Code::invalid, "One bar would have more than four million readings. Choose shorter bars."};
    all = {{use, spans.first(spans.size() / 2)}, {use, spans.subspan(spans.size() / 2)}};
  }
  TRY(read_parts(cluster, std::span(all).first(all.size() / 2), missing));
  return read_parts(cluster, std::span(all).subspan(all.size() / 2), missing);
}

}  // namespace

Status read_use(Cluster& cluster, std::span<MeterUse> meters, Unread& missing) {
  std::map<std::string, std::vector<Part>> by_topic;
  for (MeterUse& use : meters) {
    ASSERT(!use.spans.empty() && use.bars.empty());
    by_topic[use.meter.topic].push_back({&use, use.spans});
  }
  for (const auto& [topic, parts] : by_topic) TRY(read_parts(cluster, parts, missing));
  return Ok{};
}

// A meter that reports every second has too many readings for the whole reach.
Result<meter::Replacement> place_replacement(Cluster& cluster, MeterUse meter, const meter::Replacement& told) {
  for (const std::int64_t reach_ms : {meter::replacement_reach_ms, meter::vague_replacement_reach_ms}) {
    meter.spans = {{std::max(margin_ms, told.at_ms - reach_ms), std::max(margin_ms, told.at_ms + reach_ms)}};
    const Part part{&meter, meter.spans};
    Unread missing;
    Collector collector(cluster, {&part, 1}, missing);
    const bool fits = TAKE(collector.collect());
    if (!fits) continue;
    auto placed = meter::place_replacement(told, collector.take_counter(), meter.meter.field, meter.replaced);
    if (!placed && missing.makes_incomplete) return Error{Code::io, missing.sentence};
    return placed;
  }
  return Error{Code::invalid, "This meter has more than four million readings within four days of that time."};
}

Result<std::vector<Meter>> find_meters(Cluster& cluster, const ImportSummary& import) {
  constexpr std::size_t found_max = 1'000;
  NumberSearch search{import.topic, {import.site}, {}, {}, {import.last_ms - 20 * margin_ms, import.last_ms + 1}};
  for (const meter::Quantity& quantity : meter::quantities) search.fields.emplace_back(quantity.counter);
  std::set<Meter> found;
  const TakeNumber take = [&](std::string_view key, std::string_view field, meter::Reading) {
    if (found.size() < found_max && is_key_of(import.site, key))
      found.insert({std::string(key), import.topic, std::string(field)});
  };
  search.shown = {INT64_MIN, INT64_MIN};  // Waiting brings back no events that are lost for good.
  Unread missing;
  TRY(read_numbers(cluster, search, take, missing));
  if (missing.makes_incomplete) return Error{Code::io, missing.sentence};
  return std::vector<Meter>(found.begin(), found.end());
}

}  // namespace edgelog::ops::use
