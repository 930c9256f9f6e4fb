#pragma once
// An event that was read from a topic, and the filter that selects it.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/record/batch.h"
#include "ops/model/search_text.h"

namespace edgelog::ops {

// Valid while its batch is being read.
struct EventView {
  PartitionIndex partition;
  std::int64_t offset = 0, time_ms = 0;
  record::RecordView record;
  bool from_agent = false;  // a site wrote it, not a query or an application
  ProducerId producer{-1};  // of its batch

  std::string_view key() const { return as_text(record.key.value_or(Bytes{})); }
  std::string_view value() const { return as_text(record.value.value_or(Bytes{})); }
  std::string_view header(std::string_view name) const {
    return as_text(record::find_header(record, name).value_or(Bytes{}));
  }
  bool is_fence() const;
};

struct Event {
  PartitionIndex partition;
  std::int64_t offset = 0, time_ms = 0;
  std::optional<std::string> key, value;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;  // edgelog.origin as "PRODUCER:INDEX"
  std::size_t value_bytes = 0;                                              // before truncation
  std::size_t held_bytes = 0;
  bool truncated = false;
};

// Keeps at most `bytes_max` each of the key, the value and all headers.
Event copy_event(const EventView& view, std::size_t bytes_max);

struct Filter {
  // It names itself and the keys below it: "ams/flat-2" has "ams/flat-2/door", but not "ams/flat-20". With a final '*'
  // it is a prefix, and so it is with a final '/'. Empty: all keys.
  std::string key;
  bool whole_key = false;  // Only exactly that key, whatever it ends with.
  SearchText text = {};    // a part of the key or the value
  std::int64_t from_ms = INT64_MIN, to_ms = INT64_MAX;

  bool has_key(std::string_view other) const;
  bool matches(const EventView& event) const;
  // How each key that matches begins.
  std::string_view key_start() const;
  // Each key that matches is this path or lies below it. It is empty for a prefix such as "ams*", which names no site.
  std::string_view key_path() const;
};

}  // namespace edgelog::ops
