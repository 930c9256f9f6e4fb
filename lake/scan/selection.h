#pragma once
// The rows that a reader wants, and the files and row groups that cannot have one.
#include <string>
#include <vector>

#include "lake/iceberg/manifest.h"
#include "lake/parquet/reader.h"

namespace edgelog::lake {

// A row must meet every part that is given.
struct Selection {
  enum class Clock : unsigned char { event_time, arrival_time };

  std::vector<std::string> within = {};  // Its key is one of these paths, or continues one with a slash.
  std::vector<std::string> keys = {};    // Its key is one of these.
  std::string key_prefix = {};
  std::int64_t from_ms = INT64_MIN, to_ms = INT64_MAX;  // [from, to). A row without a time has -1.
  Clock clock = Clock::event_time;

  bool names_keys() const { return !within.empty() || !keys.empty() || !key_prefix.empty(); }
  bool has_key(std::string_view key) const;
  bool has_time(std::int64_t ms) const { return ms >= from_ms && ms < to_ms; }
  std::size_t time_column() const;

  bool may_be_in(const DataFile& file) const;
  bool may_be_in(const parquet::Group& group) const;
  // Whether the group's bounds prove that each of its rows is in the period.
  bool has_all_times_of(const parquet::Group& group) const;
};

}  // namespace edgelog::lake
