#include "cloud-broker/cluster/clock_file.h"

#include <fmt/format.h>

#include <cstdint>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include "cloud-broker/log/sealed.h"
#include "common/base/log.h"

namespace edgelog::broker::cluster {

namespace {

constexpr std::string_view clock_name = "clock", new_clock_name = "clock.new", clock_heading = "edgelog clock 1";
constexpr std::uint64_t clock_bytes_max = 64 << 10;

std::string clock_text(const ClockHistory& history) {
  std::string text = fmt::format("{}\n{}\n", clock_heading, history.last.value());
  for (const ClockJump& jump : history.jumps.skipped)
    if (jump.to <= history.last) text += fmt::format("{} {}\n", jump.from.value(), jump.to.value());
  return text;
}

std::optional<ClockHistory> parse_clock(std::string_view text) {
  std::istringstream lines{std::string(text)};
  std::string heading;
  std::int64_t last = 0, from = 0, to = 0;
  if (!std::getline(lines, heading) || heading != clock_heading || !(lines >> last) || last < 0) return std::nullopt;
  ClockHistory history{WallMillis{last}, {}};
  while (!(lines >> std::ws).eof()) {
    const std::int64_t previous = to;
    if (!(lines >> from >> to) || from < previous || to < from || to > last) return std::nullopt;
    history.jumps.skipped.push_back({WallMillis{from}, WallMillis{to}});
  }
  return history;
}

}  // namespace

Result<std::optional<ClockHistory>> ClockFile::load() {
  const auto bytes = disklog::read_file(disk_, clock_name, clock_bytes_max);
  if (!bytes && bytes.error().code == Code::not_found) return std::optional<ClockHistory>();
  if (!bytes) return bytes.error();
  if (auto history = parse_clock(as_text(*bytes))) return history;
  return Error{Code::corrupt, fmt::format("{}: damaged, or written by a newer version", clock_name)};
}

void ClockFile::store(const ClockHistory& history) {
  next_ = history;
  write_next();
}

Status ClockFile::store_now(const ClockHistory& history) {
  auto file = TAKE(disklog::write_file(disk_, new_clock_name, as_bytes(clock_text(history))));
  auto synced = disk_.sync_now(file);
  disk_.close(file);
  TRY(std::move(synced));
  TRY(disk_.rename(new_clock_name, clock_name));
  return disk_.sync_directory("");
}

void ClockFile::write_next() {
  if (writing_ || !next_) return;
  writing_ = true;
  const std::string text = clock_text(*next_);
  next_.reset();
  const auto file = disk_.open(new_clock_name, port::OpenMode::fresh);
  if (!file) return finish(file.error());
  const Bytes all = as_bytes(text);
  if (const Status written = disk_.write(*file, 0, {&all, 1}); !written) {
    disk_.close(*file);
    return finish(written);
  }
  disk_.sync({*file}, {}, port::Urgency::background, [this, alive = std::weak_ptr<bool>(alive_)](const Status& synced) {
    if (alive.expired()) return;
    const Status renamed = synced ? disk_.rename(new_clock_name, clock_name) : synced;
    if (!renamed) return finish(renamed);
    disk_.sync({}, {""}, port::Urgency::background, [this, alive](const Status& named) {
      if (!alive.expired()) finish(named);
    });
  });
  disk_.close(*file);
}

void ClockFile::finish(const Status& written) {
  if (!written && !failing_) LOG(warning, "cannot store the time of day; retrying later: {}", written.error().what);
  failing_ = !written;
  writing_ = false;
  write_next();
}

}  // namespace edgelog::broker::cluster
