#include "cli/backup/series.h"

#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <set>

#include "common/io/files.h"
#include "common/record/crc32c.h"
#include "common/text/iso8601.h"
#include "common/text/strings.h"

namespace edgelog::backup {
namespace {

constexpr std::size_t files_spared = 2;

bool is_dated_name(std::string rest) {
  std::ranges::replace_if(rest, text::is_digit, '0');
  return rest == "0000-00-00T000000Z.backup" || rest == "0000-00-00T000000Z.backup.age";
}

bool was_written_before(const Path& one, const Path& other) {
  struct stat first{}, second{};
  return ::stat(one.c_str(), &first) == 0 && ::stat(other.c_str(), &second) == 0 && first.st_mtime < second.st_mtime;
}

}  // namespace

std::string prefix_of_cluster(const std::string& cluster_id) {
  return fmt::format("edgelog-{:08x}-", record::crc32c(as_bytes(cluster_id)));
}

Series::Series(Path folder, const std::string& cluster_id, WallMillis now)
    : folder_(std::move(folder)), prefix_(prefix_of_cluster(cluster_id)), now_(now) {}

Path Series::next_name(bool encrypted) const { return name_at(now_, encrypted); }

std::string Series::day_of(const Path& file) const {
  return file.filename().string().substr(prefix_.size(), std::string_view("2026-01-01").size());
}

Path Series::name_at(WallMillis at, bool encrypted) const {
  std::string stamp = text::format_iso8601(at).substr(0, std::string_view("2026-01-01T02:00:00").size());
  std::erase(stamp, ':');  // scp and Windows shares take no colons
  return folder_ / fmt::format("{}{}Z.backup{}", prefix_, stamp, encrypted ? ".age" : "");
}

Result<std::vector<Path>> Series::oldest_first() const {
  const auto names = TAKE(content_of(folder_));
  std::vector<Path> files;
  for (const std::string& name : names)
    if (name.starts_with(prefix_) && is_dated_name(name.substr(prefix_.size()))) files.push_back(folder_ / name);
  std::ranges::sort(files);
  // Files from a clock that was ahead would otherwise never expire, and push the true ones out.
  std::ranges::rotate(files, std::ranges::upper_bound(files, next_name(true)));
  return files;
}

// A day's further files go before any day does.
Result<std::vector<Path>> Series::least_needed_first() const {
  auto files = oldest_first();
  if (!files || files->empty()) return files;
  // If it is today's clock that is wrong, the latest name is the newest file after all.
  std::vector<Path> last{written_};
  if (written_.empty()) last = {std::ranges::max(*files), files->back()};
  if (last.front() == last.back()) last.resize(1);
  std::set<std::string> days;
  std::vector<Path> order, firsts;
  for (const Path& file : *files)
    if (std::ranges::find(last, file) == last.end())
      (days.insert(day_of(file)).second ? firsts : order).push_back(file);
  order.insert(order.end(), firsts.begin(), firsts.end());
  order.insert(order.end(), last.begin(), last.end());
  return order;
}

Path Series::last_good() const {
  const auto files = least_needed_first();
  return files && !files->empty() ? files->back() : Path();
}

Status Series::make_room(RoomNeeded needed) {
  std::int64_t missing = missing_room(folder_, needed);
  if (missing == 0) return Ok{};
  const auto files = TAKE(least_needed_first());
  std::size_t count = 0;
  for (; missing > 0 && count + files_spared < files.size(); ++count) missing -= size_of(files[count]);
  if (missing > 0) return check_room_for(folder_, needed);
  for (std::size_t i = 0; i < count; ++i) TRY(remove(files[i]));
  return Ok{};
}

Status Series::give_way(const Path& log, std::int64_t reserve) {
  auto older = TAKE(least_needed_first());
  if (older.empty()) return Ok{};
  older.pop_back();
  // A file from the future may be the last good one, if it is today's clock that is wrong.
  if (written_.empty() && !older.empty() && older.back() > next_name(true)) older.pop_back();
  std::int64_t bytes = 0;
  for (const Path& file : older) bytes += size_of(file);
  // Some file systems show freed room late, so it is counted: each byte becomes free, and no longer needs two.
  // Where only one of the two lacks room, its own quota is the cause, and the log gains nothing.
  const RoomNeeded needed{2 * bytes, reserve};
  std::int64_t missing = std::min(missing_room(log, needed), missing_room(folder_, needed));
  for (auto file = older.begin(); missing > 0 && file != older.end(); ++file) {
    missing -= 3 * size_of(*file);
    TRY(remove(*file));
  }
  return Ok{};
}

Status Series::keep(Kept kept, const Path& newest) {
  constexpr std::int64_t hour_ms = 3'600'000, slack_hours = 2;  // for daylight saving time, and a timer that was late
  written_ = newest;
  auto files = TAKE(oldest_first());
  std::erase(files, newest);
  files.push_back(newest);
  std::set<std::string> days;
  for (const Path& file : files) days.insert(day_of(file));
  // A backup by hand may begin a day before the nightly one is due, and must not end the oldest day early.
  const Path young = name_at(WallMillis{now_.value() - (kept.days * 24 - slack_hours) * hour_ms}, false);
  for (auto file = files.begin(); files.end() - file > kept.files; ++file) {
    const bool begins_day = days.erase(day_of(*file)) > 0;
    const bool is_recent = std::ssize(days) < kept.days || (young < *file && *file < newest);
    if (!begins_day || !is_recent) TRY(remove(*file));
  }
  return Ok{};
}

Status Series::remove(const Path& file) {
  if (was_written_before(incomplete_name(), file) && ::unlink(incomplete_name().c_str()) == 0)
    deleted_.push_back(incomplete_name().filename());
  if (::unlink(file.c_str()) != 0 && errno != ENOENT) return io::system_error("delete", file);
  deleted_.push_back(file.filename());
  return Ok{};
}

}  // namespace edgelog::backup
