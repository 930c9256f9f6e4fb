#include "ops/adapters/paused_logbooks.h"

namespace edgelog::ops {

std::unique_ptr<LogbookReading> PausedLogbooks::take(const std::string& name) {
  const std::lock_guard lock(mutex_);
  auto found = paused_.extract(name);
  std::erase_if(paused_, [now = io::boottime_now()](const auto& one) { return one.second.expires < now; });
  return found ? std::move(found.mapped().reading) : nullptr;
}

Status PausedLogbooks::keep(const std::string& name, std::unique_ptr<LogbookReading> reading) {
  constexpr std::size_t readings_max = 64;
  const std::lock_guard lock(mutex_);
  std::size_t bytes = reading->book().held_bytes();
  for (const auto& other : paused_) bytes += other.second.reading->book().held_bytes();
  if (paused_.size() >= readings_max || bytes > 2 * LogbookReading::bytes_max)
    return Error{Code::full, "The console is busy with other logbooks; try again."};
  paused_[name] = {std::move(reading), io::boottime_now() + seconds(20)};
  return Ok{};
}

}  // namespace edgelog::ops
