#include "cli/backup/series.h"

#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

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

Series::Series(Path folder, const std::string& cluster_id, WallMillis now)
    : folder_(std::move(folder)),
      prefix_(fmt::format("edgelog-{:08x}-", record::crc32c(as_bytes(cluster_id)))),
      now_(now) {}

Path Series::next_name(bool encrypted) const {
  std::string stamp = text::format_iso8601(now_).substr(0, std::string_view("2026-01-01T02:00:00").size());
  std::erase(stamp, ':');  // scp and Windows shares take no colons
  return folder_ / fmt::format("{}{}Z.backup{}", prefix_, stamp, encrypted ? ".age" : "");
}

Result<std::vector<Path>> Series::oldest_first() const {
  const auto names = content_of(folder_);
  TRY(names);
  std::vector<Path> files;
  for (const std::string& name : *names)
    if (name.starts_with(prefix_) && is_dated_name(name.substr(prefix_.size()))) files.push_back(folder_ / name);
  std::ranges::sort(files);
  // Files from a clock that was ahead would otherwise stay for ever, and push the true ones out.
  std::ranges::rotate(files, std::ranges::upper_bound(files, next_name(true)));
  return files;
}

Status Series::make_room(RoomNeeded needed) {
  auto files = oldest_first();
  TRY(files);
  // If it is today's clock that is wrong, the latest name is the newest file after all.
  if (const auto latest = std::ranges::max_element(*files); latest != files->end())
    std::rotate(latest, latest + 1, files->end());
  std::int64_t missing = missing_room(folder_, needed);
  std::size_t count = 0;
  for (; missing > 0 && count + files_spared < files->size(); ++count) {
    std::error_code failure;
    const std::uintmax_t bytes = std::filesystem::file_size((*files)[count], failure);
    if (!failure) missing -= static_cast<std::int64_t>(bytes);
  }
  if (missing > 0) return check_room_for(folder_, needed);
  for (std::size_t i = 0; i < count; ++i) TRY(remove((*files)[i]));
  return Ok{};
}

Status Series::keep(std::int64_t count, const Path& newest) {
  auto others = oldest_first();
  TRY(others);
  std::erase(*others, newest);
  for (auto file = others->begin(); others->end() - file >= count; ++file) TRY(remove(*file));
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
