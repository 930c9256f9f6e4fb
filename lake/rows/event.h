#pragma once
// A record of the log, as views into the memory of its reader.
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace edgelog::lake {

struct EventHeader {
  std::string_view name;
  std::optional<std::string_view> value;
};

struct Event {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int64_t at_ms = -1;  // The record's timestamp; -1 is none.
  std::optional<std::string_view> key, value;
  std::span<const EventHeader> headers = {};
  std::optional<std::int64_t> producer = {};  // Of its batch. Only a lake with union read records it.
};

}  // namespace edgelog::lake
