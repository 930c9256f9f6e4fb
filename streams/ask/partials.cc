#include "streams/ask/partials.h"

#include "common/text/event_columns.h"
#include "streams/query/cells.h"

namespace edgelog::streams {
namespace {

std::string_view place_name(std::string_view key, Shortcut::Place place) {
  if (place == Shortcut::Place::key) return key;
  const auto site = place == Shortcut::Place::site ? text::event_place(key).site : std::nullopt;
  return site ? key.substr(0, site->size() + 1) : "";  // With its slash, an empty site differs from none.
}

}  // namespace

// GCC would keep `sum` and `lost` in one vector register, so that each addition waits for the compensation of the last.
void NumberSummary::add(std::span<const double> values, std::size_t step) {
  double total = sum, newly_lost = 0, low = HUGE_VAL, high = -HUGE_VAL;
  std::int64_t added = 0;
  for (std::size_t i = 0; i < values.size(); i += step) {
    const double value = values[i], after = total + value;
    if (std::isnan(value)) continue;
    newly_lost += lost_in_addition(total, value, after);
    total = after;
    low = std::min(low, value);
    high = std::max(high, value);
    ++added;
  }
  sum = total;
  lost += newly_lost;
  least = std::min(least, low);
  greatest = std::max(greatest, high);
  count += added;
}

std::size_t Partials::Hash::operator()(const Identity& identity) const {
  constexpr std::uint64_t odd = 0x9e3779b97f4a7c15;
  return (static_cast<std::uint64_t>(identity.period) * odd + identity.band) * odd + identity.place;
}

std::size_t Partials::place_of(std::string_view key) {
  const std::string_view name = place_name(key, fold_.place);
  if (const auto found = place_numbers_.find(name); found != place_numbers_.end()) return found->second;
  key_bytes_ += 2 * key.size();
  places_.push_back({std::string(key)});
  return place_numbers_.emplace(name, places_.size() - 1).first->second;
}

// A number is NULL, equals a constant, or lies between two neighbouring ones.
std::uint32_t Partials::band_of(const double* values) const {
  std::size_t band = 0;
  for (std::size_t i = 0; i < width_; ++i) {
    const std::vector<double>& cuts = fold_.numbers[i].cuts;
    if (cuts.empty()) continue;
    band *= 2 * cuts.size() + 2;
    if (std::isnan(values[i])) continue;
    const auto next = std::ranges::lower_bound(cuts, values[i]);
    band += 2 * static_cast<std::size_t>(next - cuts.begin()) + (next != cuts.end() && *next == values[i] ? 2 : 1);
  }
  return static_cast<std::uint32_t>(band);
}

Range Partials::period_of(Millis time) {
  if (const auto known = periods_.upper_bound(time); known != periods_.end() && known->second.from <= time)
    return known->second;
  const Range period = fold_.grain.period_of(time);
  return periods_[period.to] = period;
}

std::size_t Partials::find_row(std::size_t place, Millis time, std::uint32_t band, const double* values) {
  Place& last = places_[place];
  if (time < last.period.from || time >= last.period.to) last.period = period_of(time);
  last.band = band;
  const auto [found, is_new] =
      rows_.try_emplace({last.period.from, static_cast<std::uint32_t>(place), band}, heads_.size());
  if (is_new) {
    heads_.push_back({place, time});
    for (std::size_t i = 0; i < width_; ++i) summaries_.push_back({values[i]});
  }
  return last.row = found->second;
}

void Partials::add_to(std::size_t row, std::size_t events, const double* values) {
  heads_[row].events += static_cast<std::int64_t>(events);
  for (std::size_t number = 0; number < width_; ++number)
    if (fold_.numbers[number].is_aggregated)
      summaries_[row * width_ + number].add(std::span(values, events * width_).subspan(number), width_);
}

void Partials::add(const Partial& partial) {
  samples_.clear();
  for (const NumberSummary& number : partial.numbers) samples_.push_back(number.sample);
  const std::size_t row = row_for(place_of(partial.key), partial.time, samples_.data());
  heads_[row].events += partial.events;
  for (std::size_t i = 0; i < width_; ++i) summaries_[row * width_ + i].merge(partial.numbers[i]);
}

std::size_t Partials::bytes() const {
  constexpr std::size_t node_bytes = 64;
  return heads_.size() * (sizeof(Head) + node_bytes + width_ * sizeof(NumberSummary)) +
         places_.size() * (sizeof(Place) + node_bytes) + key_bytes_ + periods_.size() * node_bytes;
}

Status Partials::read(const TakePartial& take) const {
  for (std::size_t row = 0; row < heads_.size(); ++row) {
    const Head& head = heads_[row];
    TRY(take({places_[head.place].key, head.time, head.events, std::span(summaries_).subspan(row * width_, width_)}));
  }
  return Ok{};
}

Status Partials::drain(const TakePartial& take) {
  TRY(read(take));
  places_.clear();
  place_numbers_.clear();
  key_bytes_ = 0;
  periods_.clear();
  rows_.clear();
  heads_.clear();
  summaries_.clear();
  return Ok{};
}

Status PartialStore::add(const Partials& later) {
  constexpr std::size_t chunk_bytes = 256 << 10;
  const TakePartial close = [&](const Partial& partial) -> Status {
    pack_text(closed_.tail, partial.key);
    pack(closed_.tail, std::array{partial.time, partial.events});
    for (const NumberSummary& number : partial.numbers) pack(closed_.tail, number);
    return closed_.tail.size() < chunk_bytes ? Ok{} : scratch_.spill(closed_);
  };
  return later.read([&](const Partial& partial) -> Status {
    ++added_;
    open_.add(partial);
    return open_.bytes() <= bytes_max_ ? Ok{} : open_.drain(close);
  });
}

Status PartialStore::read(const TakePartial& take) const {
  std::vector<NumberSummary> numbers(width_);
  TRY(closed_.read([&](std::string_view& rest) {
    const Partial partial{unpack_text(rest), unpack<Millis>(rest), unpack<std::int64_t>(rest), numbers};
    for (NumberSummary& number : numbers) number = unpack<NumberSummary>(rest);
    return take(partial);
  }));
  return open_.read(take);
}

}  // namespace edgelog::streams
