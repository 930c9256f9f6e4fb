#include "cloud-broker/partition/start_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "cloud-broker/log/sealed.h"

namespace edgelog::broker {
namespace {

constexpr std::string_view started_file = "started", new_started_file = "started.new";
constexpr std::string_view started_heading = "edgelog start 1", no_birthmark = "restored";

}  // namespace

std::optional<StartRecord> read_start_record(port::Disk& disk) {
  const auto bytes = disklog::read_file(disk, started_file, 4096);
  if (!bytes && bytes.error().code == Code::not_found) return std::nullopt;
  std::istringstream lines{bytes ? std::string(as_text(*bytes)) : std::string()};
  std::string heading, birthmark;
  std::int64_t at = 0;
  if (!std::getline(lines, heading) || heading != started_heading || !(lines >> at >> birthmark) || at < 0)
    return StartRecord{WallMillis{0}, std::string(no_birthmark), std::nullopt};
  StartRecord record{WallMillis{at}, birthmark, std::nullopt};
  if (std::int32_t epoch = 0; lines >> at >> epoch) record.last_restore = Restore{WallMillis{at}, LeaderEpoch{epoch}};
  return record;
}

Status write_start_record(port::Disk& disk, const StartRecord& record) {
  std::string text = fmt::format("{}\n{} {}\n", started_heading, record.at.value(), record.birthmark);
  if (const auto& restore = record.last_restore)
    text += fmt::format("{} {}\n", restore->at.value(), restore->epoch.value());
  auto file = disklog::write_file(disk, new_started_file, as_bytes(text));
  if (!file) return std::move(file).error();
  auto synced = disk.sync_now(*file);
  disk.close(*file);
  TRY(std::move(synced));
  TRY(disk.rename(new_started_file, started_file));
  return disk.sync_directory("");
}

Status mark_as_restored(port::Disk& disk, WallMillis in_use_until) {
  StartRecord record = read_start_record(disk).value_or(StartRecord{});
  record.at = std::max(record.at, in_use_until);
  record.birthmark = no_birthmark;
  return write_start_record(disk, record);
}

}  // namespace edgelog::broker
