#pragma once
// Which alerts are open, and what each destination has yet to be told (docs/formats.md, "Watch").
//
// Changes that come together get one id. A destination remembers the last id that it was sent, and its next message
// is made of all later changes. So there is no queue: one that was down for a day gets one message.
#include <functional>
#include <map>
#include <optional>

#include "cli/model/alerts.h"

namespace edgelog::cli {

struct Observation {
  std::vector<Finding> findings;
  // Whether a finding's absence means nothing, such as a wrong clock at a site that is offline.
  std::function<bool(const Finding&)> unknown = [](const Finding&) { return false; };
};

// Applies the rules of `edgelog status`, but tells a cause without its consequences. Valid as long as the snapshot.
Observation observe(const Snapshot& snapshot);

struct News {
  std::int64_t id = 0;  // 0: there is none
  std::vector<Finding> opened, resolved;
};

class Ledger {
 public:
  using Write = std::function<void(const std::string& key, const std::optional<std::string>& value)>;
  struct Now {
    std::int64_t steady_ms;  // by a clock that never jumps
    std::int64_t wall_ms;
  };
  static constexpr std::size_t alerts_max = 200'000;

  // An alert opens or resolves once it has been so for `wait_ms`. Changed records of edgelog.alerts go to `write`.
  Ledger(std::int64_t wait_ms, Write write) : wait_ms_(wait_ms), write_(std::move(write)) {}

  void load(const EventView& record);
  void update(const Observation& observation, Now now);

  News news_for(const std::string& destination) const;
  // The last id that a destination was sent, or 0.
  std::int64_t sent(const std::string& destination) const;
  void mark_sent(const std::string& destination, std::int64_t id);
  // Drops the resolved alerts that all these destinations have been told, and those that are a week old.
  void forget_resolved(const std::vector<std::string>& destinations, std::int64_t wall_ms);

 private:
  struct Entry {
    Finding finding;
    bool open = false, found = false;
    std::int64_t id = 0;                     // of its last change; 0: it has never opened
    std::optional<std::int64_t> differs_ms;  // since when it has been found otherwise
  };
  bool is_time_to_tell(std::int64_t steady_ms) const;
  void change(const std::string& key, Entry& entry, Now now);

  const std::int64_t wait_ms_;
  const Write write_;
  std::map<std::string, Entry, std::less<>> entries_;  // by the record's key
  std::map<std::string, std::int64_t, std::less<>> sent_;
  std::int64_t last_id_ = 0;
  std::optional<std::int64_t> told_ms_;
  json::Reader reader_;
};

}  // namespace edgelog::cli
