#include "cloud-broker/partition/start_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <utility>

#include "cloud-broker/log/sealed.h"

namespace edgelog::broker {
namespace {

constexpr std::string_view started_file = "started", new_started_file = "started.new";
constexpr std::string_view started_heading = "edgelog start 1", no_birthmark = "restored";
constexpr std::string_view rewind_word = "\nrewind ";

// Readers take 4 KiB of this file. Without the names, every uploaded topic counts as one that may have gone back.
std::string rewind_text(const Rewind& rewind) {
  constexpr std::size_t names_bytes_max = 3'000;
  std::string names;
  for (const std::string& name : rewind.kept_as_in_file) names += ' ' + name;
  const bool fits = names.size() <= names_bytes_max;
  return fmt::format("{}{} {}{}", rewind_word, rewind.moment.value(), rewind.aborted_torn_transactions && fits ? 1 : 0,
                     fits ? names : "");
}

std::optional<Rewind> rewind_in(const std::string& text) {
  const std::size_t begin = text.find(rewind_word);
  if (begin == std::string::npos) return std::nullopt;
  std::istringstream words{text.substr(begin + rewind_word.size())};
  std::int64_t moment = 0;
  bool aborted = false;
  if (!(words >> moment >> aborted)) return std::nullopt;
  Rewind rewind{WallMillis{moment}, aborted};
  for (std::string name; words >> name;) rewind.kept_as_in_file.insert(name);
  return rewind;
}

}  // namespace

bool StartRecord::is_marked_as_restored() const { return birthmark == no_birthmark; }

std::optional<StartRecord> read_start_record(port::Disk& disk) {
  const auto bytes = disklog::read_file(disk, started_file, 4096);
  if (!bytes && bytes.error().code == Code::not_found) return std::nullopt;
  std::istringstream lines{bytes ? std::string(as_text(*bytes)) : std::string()};
  std::string heading, birthmark;
  std::int64_t at = 0;
  if (!std::getline(lines, heading) || heading != started_heading || !(lines >> at >> birthmark) || at < 0)
    return StartRecord{WallMillis{0}, std::string(no_birthmark), std::nullopt};
  StartRecord record{WallMillis{at}, birthmark, std::nullopt, rewind_in(lines.str())};
  if (std::int32_t epoch = 0; lines >> at >> epoch) record.last_restore = Restore{WallMillis{at}, LeaderEpoch{epoch}};
  return record;
}

Status write_start_record(port::Disk& disk, const StartRecord& record) {
  std::string text = fmt::format("{}\n{} {}", started_heading, record.at.value(), record.birthmark);
  if (const auto& restore = record.last_restore)
    text += fmt::format("\n{} {}", restore->at.value(), restore->epoch.value());
  text += record.rewind ? rewind_text(*record.rewind) + '\n' : "\n";
  auto file = TAKE(disklog::write_file(disk, new_started_file, as_bytes(text)));
  auto synced = disk.sync_now(file);
  disk.close(file);
  TRY(std::move(synced));
  TRY(disk.rename(new_started_file, started_file));
  return disk.sync_directory("");
}

Status mark_as_restored(port::Disk& disk, WallMillis in_use_until, std::optional<Rewind> rewind) {
  StartRecord record = read_start_record(disk).value_or(StartRecord{});
  record.at = std::max(record.at, in_use_until);
  record.birthmark = no_birthmark;
  record.rewind = std::move(rewind);
  return write_start_record(disk, record);
}

}  // namespace edgelog::broker
