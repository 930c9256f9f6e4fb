#pragma once
// When `edgelog topic delete` has deleted which topic, from edgelog.sites (docs/internals/formats.md, "Sites"). To an
// agent, a new topic of the same name looks like a log that has lost its events. Pure.
#include <map>
#include <string>

#include "common/json/reader.h"
#include "ops/model/event.h"

namespace edgelog::ops {

class DeletedTopics {
 public:
  // The topic's name follows, and the value is the time in decimal milliseconds.
  static constexpr std::string_view key_prefix = "deleted/";

  // Ignores the other records of edgelog.sites.
  void add(const EventView& record);
  // Whether this record of edgelog.gaps names only events that went with their topic.
  bool explains(json::Reader& reader, const EventView& record) const;

 private:
  std::map<std::string, std::int64_t> deleted_ms_;
};

}  // namespace edgelog::ops
