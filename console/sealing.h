#pragma once
// Offsets count the events of all sites. So a viewer gets encrypted cursors, and keyed hashes in place of offsets.
#include <optional>
#include <string>
#include <string_view>

#include "ops/model/event.h"

namespace edgelog::ops::console {

struct Seal {
  std::string key, topic;

  // The result differs at each call, needs no escaping in a URL, and reveals only the text's length.
  std::string close(std::string text) const;
  // Nothing unless close() has made it with the same key and topic.
  std::optional<std::string> open(std::string_view sealed) const;

  // 32 hexadecimal digits. It covers the event's content too, because a restored log uses offsets a second time.
  std::string id_of(const Event& event) const;
  // Replaces partition and offset by as much of the id as JavaScript's numbers hold.
  void hide_place(Event& event) const;
};

}  // namespace edgelog::ops::console
