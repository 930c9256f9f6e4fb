#pragma once
// Keeps a lake in a folder from filling a disk that it may share with the log. One thread.
#include <string>

#include "lake/settings/settings.h"

namespace edgelog::lake {

class DiskGuard {
 public:
  // `url` is the store's. A bucket always has room.
  DiskGuard(const Settings& settings, std::string url) : settings_(settings), url_(std::move(url)) {}

  // Reads the disk's free space and updates shortage(). Returns true if the lake now has to pause, or may resume.
  bool poll();
  // Why the lake takes no events, or nothing.
  const std::string& shortage() const { return shortage_; }

 private:
  const Settings& settings_;
  const std::string url_;
  std::string shortage_;
};

}  // namespace edgelog::lake
