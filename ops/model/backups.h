#pragma once
// What `edgelog backup` has recorded of itself in edgelog.sites (docs/internals/formats.md, "Backup"). Pure.
#include <cstdint>
#include <string>
#include <string_view>

namespace edgelog::ops {

struct Backups {
  static constexpr std::string_view newest_key = "backup/newest", failure_key = "backup/failure",
                                    period_key = "backup/period";

  std::int64_t newest_ms = -1, bytes = -1;  // of the newest complete one; -1: none is recorded
  std::int64_t failed_ms = -1;              // of the latest attempt, if that has failed
  std::string failure = {};
  std::int64_t period_ms = 86'400'000;  // 0: none is expected

  // Ignores records with other keys.
  void add(std::string_view key, std::string_view value);
  // The value of one of the three keys.
  std::string encode(std::string_view key) const;
  // Half a period is allowed for the backup itself, and for changes of the clock.
  bool is_overdue(std::int64_t now_ms) const;
  // For `edgelog status`.
  std::string text(std::int64_t now_ms) const;
};

}  // namespace edgelog::ops
