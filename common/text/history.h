#pragma once
// Tells an event of `edgelog import` from a live one. docs/internals/formats.md, "Imports", has the format.
#include <cstdint>

namespace edgelog::text {

inline constexpr const char* import_header = "edgelog.import";
// The timestamp of a record with that header is a multiple of this, which spares most records the search.
inline constexpr std::int64_t import_timestamp_step = 10;

// For the readers and records of common/rdkafka.
bool is_history(const auto& reader, const auto& record) {
  return record.at_ms % import_timestamp_step == 0 && record.owner && !reader.header(record, import_header).empty();
}

}  // namespace edgelog::text
