// One key may have events in several partitions, which are read in any order. An event that a later one has overtaken
// says nothing about the present, so it leaves its detector's state alone. Its onset is told all the same.
#include "watch/alerts/sensing.h"

namespace edgelog::ops::watch {
namespace {

// Whether an alarming reading of this time is part of the detector's present wait or alarm.
bool is_part_of_present(const Detector& detector, std::int64_t at_ms) {
  if (at_ms < detector.quiet_ms) return false;
  return detector.state == Detector::State::waiting ||
         (detector.state == Detector::State::on && detector.quiet_ms <= detector.went_off_ms);
}

// The detector keeps only its last long time without an all-clear, so in doubt an earlier reading has lasted.
bool may_have_lasted(const Detector& detector, const OtherPartition::Onset& onset, std::int64_t ended_ms) {
  const std::int64_t until_ms = onset.at_ms >= detector.quiet_ms ? detector.last_ms : detector.unquiet_until_ms;
  return onset.for_ms == 0 || std::min(until_ms, ended_ms) - onset.at_ms >= onset.for_ms;
}

void begin_wait_at(Detector& detector, std::int64_t at_ms) {
  Stopwatch& stopwatch = detector.stopwatch;
  stopwatch.began_ms = stopwatch.began_arrival_ms = std::min(at_ms + stopwatch.behind_ms, detector.last_ms);
  stopwatch.held_ms = 0;
}

void emit_onset(std::string_view key, const Detector& detector, const OtherPartition::Onset& onset, std::int64_t place,
                const Sensing::Emit& emit, bool overtaken = true) {
  const EventView cause{PartitionIndex{static_cast<std::int32_t>(onset.partition)},
                        onset.offset,
                        onset.event_ms,
                        {.key = as_bytes(key), .value = Bytes{}},
                        true,
                        ProducerId{onset.sender > 0 ? onset.sender << 32 : -1}};
  Signal signal = signal_of(key, detector, Signal::Says::happened);
  signal.since_ms = onset.at_ms;
  signal.overtaken = overtaken;
  emit(cause, {onset.topic, place}, signal);
}

// Without an all-clear in its own partition, `ended_ms` is INT64_MAX.
void settle_onset(std::string_view key, Detector& detector, OtherPartition& other, std::int64_t ended_ms,
                  const Sensing::Emit& emit) {
  const bool is_opening = awaits_release(detector);
  const OtherPartition::Onset onset = std::exchange(other.onset, {});
  if (onset.at_ms < 0) return;
  if (is_opening) {
    detector.went_off_ms = std::max(detector.went_off_ms, onset.at_ms);
    return emit_onset(key, detector, onset, other.place, emit, false);
  }
  if (ended_ms == INT64_MAX && is_part_of_present(detector, onset.at_ms)) {
    if (onset.at_ms + detector.stopwatch.behind_ms < detector.stopwatch.began_ms) begin_wait_at(detector, onset.at_ms);
    return;
  }
  if (may_have_lasted(detector, onset, ended_ms)) emit_onset(key, detector, onset, other.place, emit);
}

void remember_quiet(Detector& detector, std::int64_t at_ms, std::int64_t for_ms) {
  if (for_ms > 0 && at_ms - detector.quiet_ms >= for_ms) detector.unquiet_until_ms = at_ms;
  detector.quiet_ms = at_ms;
}

}  // namespace

OtherPartition::Onset onset_in(const EventView& event, const Origin& origin, Now now, std::int64_t for_ms) {
  const std::int64_t at_ms = reading_time_of(event, now.wall_ms).at_ms;
  const std::int64_t sender = std::max<std::int64_t>(0, event.producer.value() >> 32);
  return {at_ms, for_ms, event.partition.value(), event.offset, event.time_ms, sender, origin.topic};
}

OtherPartition& other_partition(Detector& detector, std::int64_t place) {
  std::vector<OtherPartition>& all = detector.others;
  if (const auto known = std::ranges::find(all, place, &OtherPartition::place); known != all.end()) return *known;
  if (all.size() >= Detector::others_max) all.erase(std::ranges::min_element(all, {}, &OtherPartition::last_ms));
  all.push_back({place});
  return all.back();
}

Novelty note_event(Detector& detector, const EventView& event, const Origin& origin, Now now) {
  detector.effect = AlarmOrder::Effect::applies;
  const std::int64_t time_ms = std::min(event.time_ms, now.wall_ms);
  const bool is_elsewhere = detector.last_offset >= 0 && origin.place != detector.last_place;
  for (const OtherPartition& other : detector.others)
    if (is_elsewhere && other.place == origin.place &&
        was_seen(event, origin, {other.place, other.last_offset, other.last_ms}))
      return Novelty::seen;
  if (was_seen(event, origin, {detector.last_place, detector.last_offset, detector.last_ms})) {
    if (!is_elsewhere || event.time_ms == detector.last_ms) return Novelty::seen;
    OtherPartition& own = other_partition(detector, origin.place);
    own.last_offset = event.offset;
    own.last_ms = time_ms;
    return Novelty::overtaken;
  }
  if (is_elsewhere) {
    OtherPartition& left = other_partition(detector, detector.last_place);
    left.last_offset = detector.last_offset;
    left.last_ms = detector.last_ms;
    left.repeat = {};
    left.alarming_until_ms = detector.state >= Detector::State::waiting || detector.open ? time_ms : unknown;
  }
  detector.last_place = origin.place;
  detector.last_offset = event.offset;
  detector.last_ms = time_ms;
  return Novelty::newest;
}

void Sensing::note_all_clear(const Sighting& seen, Detector& detector, std::int64_t for_ms) {
  for (OtherPartition& other : detector.others)
    if (detector.state == Detector::State::on && is_part_of_present(detector, other.onset.at_ms)) other.onset = {};
  remember_quiet(detector, reading_time_of(seen.event, seen.now.wall_ms).at_ms, for_ms);
}

void Sensing::note_alarming(const Sighting& seen, std::string_view key, Detector& detector) {
  if (detector.state != Detector::State::on || detector.effect == AlarmOrder::Effect::new_onset ||
      detector.effect == AlarmOrder::Effect::older_onset)
    return;
  for (OtherPartition& other : detector.others) {
    if (other.place == seen.origin.place || other.alarming_until_ms < detector.since_ms || other.repeat.at_ms >= 0)
      continue;
    other.repeat = onset_in(seen.event, seen.origin, seen.now, 0);
    note_change(key, detector);
  }
}

void Sensing::follow_overtaken(const Sighting& seen, Detector& detector, Signal signal, std::int64_t for_ms) {
  if (seen.origin.old) return;
  const EventView& event = seen.event;
  const std::int64_t at_ms = reading_time_of(event, seen.now.wall_ms).at_ms;
  OtherPartition& own = other_partition(detector, seen.origin.place);
  signal.overtaken = true;
  if (signal.says == Signal::Says::off) {
    const bool changes = own.onset.at_ms >= 0 || own.alarming_until_ms >= 0 || at_ms > detector.quiet_ms;
    own.alarming_until_ms = unknown;
    settle_onset(signal.key, detector, own, at_ms, seen.emit);
    if (at_ms > detector.quiet_ms) remember_quiet(detector, at_ms, for_ms);
    if (detector.state == Detector::State::waiting &&
        at_ms + detector.stopwatch.behind_ms > detector.stopwatch.began_ms)
      begin_wait_at(detector, detector.last_ms);
    seen.emit(event, seen.origin, signal);
    if (event.time_ms < own.repeat.event_ms)
      emit_onset(signal.key, detector, std::exchange(own.repeat, {}), own.place, seen.emit);
    if (changes) note_change(signal.key, detector);
    return;
  }
  const bool is_state = signal.says == Signal::Says::on;
  if (is_state && event.time_ms <= own.alarming_until_ms) return;
  if (own.onset.at_ms < detector.quiet_ms && at_ms >= detector.quiet_ms)
    settle_onset(signal.key, detector, own, INT64_MAX, seen.emit);
  if (!is_state || (for_ms == 0 && !is_part_of_present(detector, at_ms))) {
    seen.emit(event, seen.origin, signal);
    detector.went_off_ms =
        detector.state == Detector::State::on ? detector.went_off_ms : std::max(detector.went_off_ms, at_ms);
  } else if (own.onset.at_ms < 0) {
    own.onset = onset_in(event, seen.origin, seen.now, for_ms);
  }
  note_change(signal.key, detector);
}

void Sensing::settle_overtaken(const std::string& key, Detector& detector, const Emit& emit) {
  if (!detector.has_overtaken_wait()) return;
  for (OtherPartition& other : detector.others) settle_onset(key, detector, other, INT64_MAX, emit);
  note_change(key);
}

}  // namespace edgelog::ops::watch
