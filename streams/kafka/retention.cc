#include "streams/kafka/retention.h"

#include <charconv>

#include "common/io/loop.h"
#include "common/rdkafka/topics.h"

namespace edgelog::streams {

Result<Millis> Retention::complete_from(const Engine& engine, Duration age_max) {
  if (reader_ && io::boottime_now() - checked_ < age_max) return complete_from_;
  if (!reader_) {
    auto reader = open_reader(task_.environment.kafka, task_.query);
    if (!reader) return reader.error();
    reader_ = std::move(*reader);
  }
  const auto starts = offsets_from(*reader_, task_.inputs, no_time);
  if (!starts) return starts.error();
  for (std::size_t i = 0; i < task_.inputs.size(); ++i) {
    const Place& place = task_.inputs[i];
    const std::int64_t start = starts->at(place);
    const Checkpoint checkpoint = engine.checkpoint(i);
    if (start <= checkpoint.origin || std::exchange(log_starts_[place], start) == start) continue;
    const auto newest = newest_deleted(place, start, checkpoint);
    if (!newest) return newest.error();
    complete_from_ = std::max(complete_from_, *newest + 1);
  }
  checked_ = io::boottime_now();
  return complete_from_;
}

// Kafka does not say what it has deleted. retention.ms is a bound if records were deleted by age alone. The timeline
// always gives one, but a coarse one where many records were late.
Result<Millis> Retention::newest_deleted(const Place& place, std::int64_t log_start, const Checkpoint& checkpoint) {
  auto scan = Scan::between(*reader_, {{place, log_start}}, {{place, checkpoint.offset}});
  if (!scan) return scan.error();
  std::optional<Millis> oldest;
  Timeline::Bounds deleted;
  const auto note_first = [&](const Record& record) -> Status {
    if (oldest) return Ok{};
    oldest = std::clamp<Millis>(record.at_ms, 0, end_of_time);
    deleted = checkpoint.timeline.newest_before(record.offset, *oldest);
    return Ok{};
  };
  while (!oldest && !scan->done()) TRY(scan->step(note_first, milliseconds(100)));
  TRY(reader_->read_from({}));

  auto settings = rdkafka::topic_settings(reader_->handle(), place.topic, task_.environment.kafka.request_ms);
  if (!settings) return settings.error();
  const std::string& text = (*settings)["retention.ms"];
  Millis retention = -1;
  std::from_chars(text.data(), text.data() + text.size(), retention);
  const Millis expired = retention < 0 ? no_time : io::wall_now().value() - retention;
  const bool by_age = retention >= 0 && (*settings)["retention.bytes"] == "-1" && deleted.at_least <= expired;
  const Millis bound = std::max({oldest.value_or(end_of_time), expired, by_age ? no_time : deleted.at_most});
  return std::min(checkpoint.newest, bound + checkpoint.ahead);
}

}  // namespace edgelog::streams
