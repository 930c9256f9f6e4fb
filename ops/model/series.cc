#include "ops/model/series.h"

#include "common/text/event_columns.h"
#include "common/text/numbers.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t buckets_max = 500, fields_max = 200, field_name_max = 200;

std::optional<double> number_of(const json::Value& value) {
  if (value.kind == json::Kind::boolean) return value.raw == "true" ? 1 : 0;
  return value.kind == json::Kind::number ? text::to_number<double>(value.raw) : std::nullopt;
}

}  // namespace

void Series::add(const EventView& event, std::int64_t from_ms, std::int64_t to_ms) {
  text::TimeHeaders given;
  record::HeaderReader headers(event.record);
  for (record::HeaderView header; headers.next(header);)
    given.note(header.key, as_text(header.value.value_or(Bytes{})));
  const std::int64_t happened_ms = text::event_times(event.time_ms, given).event_time.value_or(-1);
  if (happened_ms < 0 || happened_ms < from_ms || happened_ms >= to_ms) return;
  add_fields(Object::parse(reader_, event.value()), "", happened_ms);
  while (buckets_.size() > buckets_max) {
    step_ms_ *= 2;
    for (const auto& [time_ms, bucket] : std::exchange(buckets_, {})) merge(time_ms, bucket);
  }
}

void Series::add_fields(const Object& object, const std::string& prefix, std::int64_t time_ms) {
  for (const json::Field& field : object.fields()) {
    const std::string name = prefix + std::string(field.name);
    if (name.empty() || name.size() > field_name_max) continue;
    if (field.value.raw.starts_with('{')) add_fields({reader_, field.value.raw}, name + ".", time_ms);
    const auto number = number_of(field.value);
    if (!number) continue;
    if (fields_.size() < fields_max) fields_.insert(name);
    if (field_.empty()) field_ = name;
    if (name == field_) merge(time_ms, {1, *number, *number, *number});
  }
}

void Series::merge(std::int64_t time_ms, const Bucket& more) {
  const auto [place, fresh] = buckets_.try_emplace(time_ms - time_ms % step_ms_, more);
  if (fresh) return;
  Bucket& bucket = place->second;
  bucket.count += more.count;
  const double weight = static_cast<double>(more.count) / static_cast<double>(bucket.count);
  bucket.mean = bucket.mean * (1 - weight) + more.mean * weight;
  bucket.min = std::min(bucket.min, more.min);
  bucket.max = std::max(bucket.max, more.max);
}

}  // namespace edgelog::ops
