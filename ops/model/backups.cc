#include "ops/model/backups.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>

#include "common/json/builder.h"
#include "common/json/object.h"
#include "ops/model/format.h"

namespace edgelog::ops {

void Backups::add(std::string_view key, std::string_view value) {
  if (!key.starts_with("backup/")) return;
  constexpr std::size_t reason_bytes_max = 600;
  const json::Object fields = json::Object::parse(value).value_or(json::Object());
  const auto number = [&fields](std::string_view name, std::int64_t absent) {
    return fields.has(name) ? std::clamp<std::int64_t>(fields.integer(name), 0, INT64_MAX / 4) : absent;
  };
  if (key == newest_key) {
    newest_ms = number("at_ms", -1);
    bytes = number("bytes", -1);
    unscheduled_since_ms = number("unscheduled_since_ms", -1);
  } else if (key == beside_log_key) {
    beside_log = fields.text("file", reason_bytes_max);
  } else if (key == failure_key) {
    failed_ms = number("at_ms", -1);
    failure = fields.text("reason", reason_bytes_max);
  } else if (key == period_key) {
    period_ms = number("period_ms", Backups().period_ms);
  }
}

std::string Backups::encode(std::string_view key) const {
  json::Builder out;
  out.integer("v", 1);
  if (key == newest_key) out.integer("at_ms", newest_ms).integer("bytes", bytes);
  if (key == newest_key && unscheduled_since_ms >= 0) out.integer("unscheduled_since_ms", unscheduled_since_ms);
  if (key == beside_log_key) out.text("file", beside_log);
  if (key == failure_key) out.integer("at_ms", failed_ms).text("reason", failure);
  if (key == period_key) out.integer("period_ms", period_ms);
  return out.json();
}

// A time far in the future is from a wrong clock, and must not silence the alert until then.
bool Backups::is_overdue(std::int64_t now_ms) const {
  if (unscheduled_since_ms >= 0) return false;
  return newest_ms >= 0 && period_ms > 0 && std::abs(now_ms - newest_ms) > period_ms + period_ms / 2;
}

std::int64_t Backups::unscheduled_since_after(std::int64_t next_ms) const {
  constexpr std::int64_t hour_ms = 3'600'000, pause_max_ms = 36 * hour_ms, habit_ms = 46 * hour_ms;
  if (newest_ms >= 0 && unscheduled_since_ms < 0) return -1;
  if (newest_ms < 0 || next_ms - newest_ms > pause_max_ms) return next_ms;
  return next_ms - unscheduled_since_ms >= habit_ms ? -1 : unscheduled_since_ms;
}

std::string Backups::text(std::int64_t now_ms) const {
  if (newest_ms < 0) return "none recorded";
  return fmt::format("{} old, {}", duration_text(std::max<std::int64_t>(0, now_ms - newest_ms)), size_text(bytes));
}

}  // namespace edgelog::ops
