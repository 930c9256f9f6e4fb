#include "edge-agent/adapters/log/log_floor.h"

#include <fmt/core.h>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::agent {
namespace {

// An empty version if no upgrade has taken the log over.
Result<fleet::Version> read_floor(Database& database) {
  auto select = TAKE(database.prepare("SELECT value FROM about WHERE name = 'program'"));
  const auto row = TAKE(select.step());
  std::string_view rest = row ? select.text(0) : "";
  const std::string number(text::take_until(rest, ' '));
  return fleet::Version{number, text::number_in<std::int64_t>(rest)};
}

Status write_floor(Database& database, const fleet::Version& program) {
  auto put = TAKE(database.prepare("INSERT OR REPLACE INTO about VALUES ('program', ?1)"));
  const std::string value = fmt::format("{} {}", program.number, program.built);
  return put.bind(1, std::string_view(value)).run();
}

}  // namespace

Status check_floor(LogStore& store) {
  const auto floor = TAKE(read_floor(store.database()));
  const LogOptions& options = store.options();
  if (fleet::compare(options.program, floor) >= 0) return Ok{};
  return Error{
      Code::unsupported,
      fmt::format("{0}: an upgrade has given this log to version {1}, and this program ({2}) is older; install "
                  "{1} or a later version, or run `sudo edgelog-agent upgrades on --key FILE` if the site's "
                  "consent was deleted",
                  options.path, floor.number, options.program.number)};
}

Status hold_floor(LogStore& store) {
  const fleet::Version& former = store.options().came_from;
  if (former.number.empty()) return Ok{};
  const auto floor = TAKE(read_floor(store.database()));
  if (fleet::compare(former, floor) <= 0) return Ok{};
  Status written = write_floor(store.database(), former);
  return !written && written.error().code == Code::full ? Status(Ok{}) : written;
}

Status raise_floor(LogStore& store) {
  Database& database = store.database();
  const fleet::Version& program = store.options().program;
  const auto floor = TAKE(read_floor(database));
  if (floor == program) return Ok{};
  TRY(database.execute("BEGIN IMMEDIATE"));
  TRY(write_floor(database, program));
  TRY(database.execute(fmt::format("PRAGMA user_version = {}", log_schema_version_max)));
  return database.execute("COMMIT");
}

}  // namespace edgelog::agent
