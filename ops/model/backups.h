#pragma once
// What `edgelog backup` has recorded of itself in edgelog.sites (docs/internals/formats.md, "Backup"). Pure.
#include <cstdint>
#include <string>
#include <string_view>

namespace edgelog::ops {

struct Backups {
  static constexpr std::string_view newest_key = "backup/newest", failure_key = "backup/failure",
                                    period_key = "backup/period", beside_log_key = "backup/beside-log";

  std::int64_t newest_ms = -1, bytes = -1;  // of the newest complete one; -1: none is recorded
  std::int64_t failed_ms = -1;              // of the latest attempt, if that has failed
  std::string failure = {};
  std::int64_t period_ms = 86'400'000;  // 0: none is expected
  // While nothing shows a schedule: when the present run of daily backups began. Otherwise -1.
  std::int64_t unscheduled_since_ms = -1;
  std::string beside_log = {};  // the last good file on the log's own disk, with its size

  // Ignores records with other keys.
  void add(std::string_view key, std::string_view value);
  // The value of one of the keys.
  std::string encode(std::string_view key) const;
  // Half a period is allowed for the backup itself, and for changes of the clock.
  bool is_overdue(std::int64_t now_ms) const;
  // That field for the next backup, if nobody states a schedule. Backups on three days in a row are somebody's job.
  std::int64_t unscheduled_since_after(std::int64_t next_ms) const;
  // For `edgelog status`.
  std::string text(std::int64_t now_ms) const;
};

}  // namespace edgelog::ops
