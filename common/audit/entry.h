#pragma once
// One entry of the audit trail, and its record in the topic edgelog.audit (docs/internals/formats.md, "Audit trail").
// Pure.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/json/reader.h"

namespace edgelog::audit {

inline constexpr const char* topic = "edgelog.audit";
inline constexpr const char* retention_ms = "34560000000";  // 400 days

// Returns whether this is the trail's topic, or a name under which a deleted trail may be brought back.
constexpr bool is_trail(std::string_view name) { return name == topic || name.starts_with("edgelog.audit."); }

// Our broker replaces the headers of each record by these two. A broker's own entries have a writer such as "Broker:2".
inline constexpr std::string_view writer_header = "edgelog.writer", writer_address_header = "edgelog.writer.address";
inline constexpr std::string_view broker_writer_prefix = "Broker:";

inline constexpr std::size_t detail_bytes_max = 2000;
inline constexpr std::size_t record_bytes_max = 32 << 10;  // No encoded entry is longer.

// An entry holds no content of an event, no value that was searched for or erased, and no secret.
struct Entry {
  std::string id = {};  // An entry that is sent twice has the same id both times.
  std::int64_t time_ms = 0;
  std::string source = {};  // broker, console, catalog or command
  std::string user = {}, address = {};
  std::string action = {};
  std::string topic = {}, site = {}, fields = {};
  std::int64_t from_ms = -1, to_ms = -1;  // The period of the events that were read; -1 leaves that end open.
  std::string detail = {};
  std::int64_t count = 1;  // How many requests this entry stands for.

  bool operator==(const Entry&) const = default;
};

// Returns one line of JSON. Long texts are cut.
std::string encode(const Entry& entry);
// Returns nothing unless `text` is a JSON object with an action. Unknown members are skipped.
std::optional<Entry> decode(json::Reader& reader, std::string_view text);

}  // namespace edgelog::audit
