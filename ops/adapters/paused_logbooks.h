#pragma once
// The logbooks that wait for their next request to the console. Any thread.
#include <memory>
#include <mutex>

#include "lake/reader/logbook_reading.h"

namespace edgelog::ops {

class PausedLogbooks {
 public:
  // Returns null if there is none under this name, such as after a restart. The caller then begins again.
  std::unique_ptr<LogbookReading> take(const std::string& name);
  // Code::full: the others take up all the room.
  Status keep(const std::string& name, std::unique_ptr<LogbookReading> reading);

 private:
  struct Paused {
    std::unique_ptr<LogbookReading> reading;
    Instant expires;
  };
  std::mutex mutex_;
  std::map<std::string, Paused> paused_;
};

}  // namespace edgelog::ops
