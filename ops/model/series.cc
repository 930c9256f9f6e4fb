#include "ops/model/series.h"

#include "common/json/repeats.h"
#include "common/text/event_columns.h"
#include "common/text/numbers.h"
#include "ops/model/happened.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t buckets_max = 500, fields_max = 200, field_name_max = 200;

std::optional<double> number_of(const json::Value& value) {
  if (value.kind == json::Kind::boolean) return value.raw == "true" ? 1 : 0;
  return value.kind == json::Kind::number ? text::to_number<double>(value.raw) : std::nullopt;
}

constexpr std::int64_t bucket_slots = 32;

// For a bucket of twice the length, of which this one is a half.
std::uint32_t halved(std::uint32_t heard, bool is_second_half) {
  std::uint32_t half = 0;
  for (unsigned slot = 0; slot < bucket_slots; ++slot) half |= (heard >> slot & 1U) << slot / 2;
  return is_second_half ? half << bucket_slots / 2 : half;
}

}  // namespace

void Series::add(const EventView& event, std::int64_t from_ms, std::int64_t to_ms) {
  const std::int64_t happened_ms = when_happened(event).at_ms;
  if (happened_ms < 0 || !text::is_calendar_time(happened_ms) || happened_ms < from_ms || happened_ms >= to_ms) return;
  add_fields(Object::parse(reader_, event.value()), "", happened_ms);
}

void Series::add_fields(const Object& object, const std::string& prefix, std::int64_t time_ms) {
  std::vector<json::Field> members = object.fields();
  json::take_repeated(members);
  for (const json::Field& field : members) {
    const std::string name = prefix + std::string(field.name);
    if (name.empty() || name.size() > field_name_max) continue;
    if (field.value.raw.starts_with('{')) add_fields({reader_, field.value.raw}, name + ".", time_ms);
    if (const auto number = number_of(field.value))
      add_number(name, time_ms, *number, field.value.kind == json::Kind::boolean);
  }
}

void Series::add_number(std::string_view field, std::int64_t happened_ms, double number, bool is_state) {
  if (happened_ms < 0 || field.empty() || field.size() > field_name_max) return;
  if (fields_.size() < fields_max) fields_.insert(std::string(field));
  if (field_.empty()) field_ = field;
  if (field != field_) return;
  is_state_ = is_state_ || is_state;
  const std::int64_t slot = std::min(happened_ms % step_ms_, INT64_MAX / bucket_slots) * bucket_slots / step_ms_;
  merge(happened_ms, {1, number, number, number, number, happened_ms, std::uint32_t{1} << slot});
  while (buckets_.size() > buckets_max) {
    step_ms_ *= 2;
    for (auto& [time_ms, bucket] : std::exchange(buckets_, {})) {
      bucket.heard = halved(bucket.heard, time_ms % step_ms_ != 0);
      merge(time_ms, bucket);
    }
  }
}

void Series::merge(std::int64_t time_ms, const Bucket& more) {
  const auto [place, fresh] = buckets_.try_emplace(time_ms - time_ms % step_ms_, more);
  if (fresh) return;
  Bucket& bucket = place->second;
  bucket.count += more.count;
  bucket.heard |= more.heard;
  const double weight = static_cast<double>(more.count) / static_cast<double>(bucket.count);
  bucket.mean = bucket.mean * (1 - weight) + more.mean * weight;
  bucket.min = std::min(bucket.min, more.min);
  bucket.max = std::max(bucket.max, more.max);
  if (more.last_ms < bucket.last_ms) return;
  bucket.last = more.last;
  bucket.last_ms = more.last_ms;
}

}  // namespace edgelog::ops
