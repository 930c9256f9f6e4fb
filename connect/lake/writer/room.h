#pragma once
// Keeps a lake in a folder from filling a disk that it may share with the log. One thread.
#include <string>

#include "connect/lake/settings/settings.h"

namespace edgelog::lake {

class Room {
 public:
  // `url` is the store's. A bucket always has room.
  Room(const Settings& settings, std::string url) : settings_(settings), url_(std::move(url)) {}

  // Looks at the disk. Returns whether the lake has to pause or may go on, unlike before.
  bool has_changed();
  // Why the lake takes no events, or nothing.
  const std::string& shortage() const { return shortage_; }

 private:
  const Settings& settings_;
  const std::string url_;
  std::string shortage_;
};

}  // namespace edgelog::lake
