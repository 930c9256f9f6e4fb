#include "ops/devices/logbook.h"

#include <algorithm>
#include <tuple>

namespace edgelog::ops {
namespace {

// Follows one door's contact through its lines, in order of time.
class ContactHistory {
 public:
  using Opening = Logbook::Opening;

  // Returns whether the line has opened or closed the door.
  bool take(const Logbook::Line& line, std::vector<Opening>& openings) {
    // A controller reports a forced door as "forced" and as "opened", in either order.
    constexpr std::int64_t same_opening_ms = 5000;
    const bool opens = line.kind == DoorEvent::Kind::opened || line.kind == DoorEvent::Kind::forced;
    if (current_ && opens && line.time.at_ms - openings[*current_].began.at_ms > same_opening_ms)
      openings[*std::exchange(current_, std::nullopt)].end = Opening::End::unreported;
    const bool changes = *line.open != current_.has_value();
    if (changes && *line.open) {
      current_ = openings.size();
      openings.push_back({line.door, line.time});
    }
    if (!current_) return false;
    Opening& opening = openings[*current_];
    opening.to_ms = line.time.at_ms;
    opening.began.uncertain = opening.began.uncertain || line.time.uncertain;
    opening.held = opening.held || line.kind == DoorEvent::Kind::held_open;
    if (*line.open) return changes;
    opening.end = Opening::End::closed;
    current_.reset();
    return true;
  }

 private:
  std::optional<std::size_t> current_;
};

bool happened_earlier(const Logbook::Line& a, const Logbook::Line& b) {
  if (a.time.at_ms != b.time.at_ms) return a.time.at_ms < b.time.at_ms;
  return std::tie(a.time.arrival_ms, a.offset) < std::tie(b.time.arrival_ms, b.offset);
}

}  // namespace

Logbook::Door& Logbook::door(std::string_view key) {
  if (const auto known = doors_.find(key); known != doors_.end()) return known->second;
  text_bytes_ += 2 * (sizeof(Door) + key.size());
  return doors_.emplace(key, Door{std::string(key)}).first->second;
}

const Logbook::Wording* Logbook::wording_of(const DoorEvent& event) {
  wording_key_.assign(1, static_cast<char>(event.kind));
  for (const std::string_view part :
       {event.name(), event.result, event.person, event.person_name, event.card, event.method, event.direction})
    wording_key_.append(part).push_back('\xff');  // No UTF-8 has this byte.
  const auto [place, fresh] = wordings_.try_emplace(wording_key_);
  if (!fresh) return &place->second;
  using std::string;
  place->second = {event.sentence(),          string(event.name()), string(event.result), string(event.person),
                   string(event.person_name), string(event.card),   string(event.method), string(event.direction)};
  text_bytes_ += 2 * sizeof(Wording) + 3 * wording_key_.size();
  return &place->second;
}

// Returns whether the line can matter to an opening within the period.
bool Logbook::note_state(const Line& line) {
  State& state = states_[line.door->key];
  // A contact that says "open" may have been open for long, and a late upload may be older than the events before it.
  const bool is_certain = (!*line.open || line.kind == DoorEvent::Kind::opened) &&
                          line.time.arrival_ms - line.time.at_ms <= device_lead_ms_max;
  if (line.time.at_ms < from_ms_ && is_certain && !std::exchange(state.knows_start, true)) ++known_starts_;
  if (line.time.at_ms >= to_ms_ && !*line.open)
    state.closed_after_ms = std::min(state.closed_after_ms, line.time.at_ms);
  return line.time.at_ms <= state.closed_after_ms;
}

void Logbook::add(Door& at, const DoorEvent& event, const Happened& time, std::int64_t offset) {
  if (!event.door_name.empty() && time.at_ms > at.own_name_ms) {
    at.own_name = event.door_name;
    at.own_name_ms = time.at_ms;
  }
  Line line{time, offset, &at, nullptr, event.kind, event.open};
  if (event.kind == DoorEvent::Kind::held_open) line.open = true;
  const bool within = time.at_ms >= from_ms_ && time.at_ms < to_ms_;
  if (event.kind == DoorEvent::Kind::none || !(line.open ? note_state(line) : within)) return;
  if (within) line.wording = wording_of(event);
  lines_.push_back(line);
}

Logbook::Timeline Logbook::timeline(std::int64_t now_ms) {
  using Kind = DoorEvent::Kind;
  std::erase_if(lines_, [this](const Line& line) { return line.time.at_ms >= to_ms_ && !note_state(line); });
  std::sort(lines_.begin(), lines_.end(), happened_earlier);
  Timeline told;
  std::map<std::string_view, ContactHistory> contacts;
  for (const Line& line : lines_) {
    const bool moved = line.open && contacts[line.door->key].take(line, told.openings);
    if (line.open && !told.first_state_ms) told.first_state_ms = line.time.at_ms;
    if (!line.wording) continue;
    if (line.kind != Kind::contact) told.lines.push_back(line);
    if (!moved || line.kind < Kind::contact) continue;
    Line& movement = told.lines.emplace_back(line);
    movement.kind = *line.open ? Kind::opened : Kind::closed;
    movement.wording = wording_of({movement.kind});
  }
  for (Opening& opening : told.openings)
    if (opening.end == Opening::End::pending) opening.to_ms = std::max(opening.to_ms, now_ms);
  std::erase_if(told.openings,
                [this](const Opening& one) { return one.began.at_ms >= to_ms_ || one.to_ms < from_ms_; });
  return told;
}

}  // namespace edgelog::ops
