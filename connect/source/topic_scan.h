#pragma once
// Reads a source's own topic. One thread.
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "connect/port/log.h"
#include "connect/port/report.h"

namespace edgelog::connect {

class TopicScan {
 public:
  using Take = std::function<Status(const Record&)>;
  TopicScan(std::string name, std::string topic, LogReader& reader, Report& report, const std::atomic<bool>& stop)
      : name_(std::move(name)), topic_(std::move(topic)), reader_(reader), report_(report), stop_(stop) {}

  // Starts at the last `tail` offsets of each partition, or at its beginning.
  Status begin(std::optional<std::int64_t> tail = {});
  // Reads up to the high watermark: our records may be behind another producer's open transaction.
  // Unless `wait_forever`, it fails after ten seconds without progress.
  Status catch_up(const Take& take, bool wait_forever = true);
  Status end() { return reader_.read_from({}); }
  bool is_ours(const Record& record) const { return reader_.header(record, source_header) == name_; }
  // Reports long work. Fails if the connector is to stop.
  Status progress(const std::string& state, const std::string& what);

  std::function<Status()> keep_alive = []() -> Status { return Ok{}; };

 private:
  std::string name_, topic_;
  LogReader& reader_;
  Report& report_;
  const std::atomic<bool>& stop_;
  std::uint64_t generation_ = 0;
};

}  // namespace edgelog::connect
