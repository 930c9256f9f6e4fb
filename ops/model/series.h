#pragma once
// One numeric field of events over time, in buckets that keep minimum and maximum, so that a spike stays visible.
#include <map>
#include <set>

#include "ops/model/event.h"
#include "ops/model/object.h"

namespace edgelog::ops {

class Series {
 public:
  struct Bucket {
    std::int64_t count = 0;
    double mean = 0, min = 0, max = 0;
    double last = 0;  // A state keeps this value until the next bucket.
    std::int64_t last_ms = 0;
    std::uint32_t heard = 0;  // A bit for each 32nd of the bucket that has a value, the earliest as the lowest.
  };

  // `field`: nested names joined by dots; empty: the first numeric one. True and false count as 1 and 0.
  Series(std::string field, std::int64_t step_ms) : field_(std::move(field)), step_ms_(step_ms) {}
  // At its event_time, if that is in [from_ms, to_ms).
  void add(const EventView& event, std::int64_t from_ms = 0, std::int64_t to_ms = INT64_MAX);
  // One number of an event. Events may come in any order of time.
  void add_number(std::string_view field, std::int64_t happened_ms, double number, bool is_state);

  const std::string& field() const { return field_; }
  // Returns whether the field has been true or false.
  bool is_state() const { return is_state_; }
  // The numeric fields that were seen.
  const std::set<std::string>& fields() const { return fields_; }
  // By their beginning, a multiple of step_ms(). The step doubles whenever there are too many.
  const std::map<std::int64_t, Bucket>& buckets() const { return buckets_; }
  std::int64_t step_ms() const { return step_ms_; }

 private:
  void add_fields(const Object& object, const std::string& prefix, std::int64_t time_ms);
  void merge(std::int64_t time_ms, const Bucket& more);

  std::string field_;
  std::int64_t step_ms_;
  bool is_state_ = false;
  std::set<std::string> fields_;
  std::map<std::int64_t, Bucket> buckets_;
  json::Reader reader_;
};

}  // namespace edgelog::ops
