#pragma once
// A record that no reader has fetched, such as one that is made of a lake's row. KafkaReader gives its headers too.
#include "common/rdkafka/log.h"

namespace edgelog::rdkafka {

struct MadeRecord {
  std::optional<std::string> key, value;
  std::vector<Header> headers = {};

  static void destroy(void* made) { std::default_delete<MadeRecord>()(static_cast<MadeRecord*>(made)); }
  // Null for a fetched record.
  static const MadeRecord* of(const Record& record) {
    return record.owner.get_deleter() == destroy ? static_cast<const MadeRecord*>(record.owner.get()) : nullptr;
  }
};

// The caller adds the place, the offset and the timestamp.
inline Record record_of(MadeRecord content) {
  auto made = std::make_unique<MadeRecord>(std::move(content));
  Record record{.key = made->key, .value = made->value};
  record.owner = {made.release(), MadeRecord::destroy};
  return record;
}

}  // namespace edgelog::rdkafka
