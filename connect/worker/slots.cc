#include "connect/worker/slots.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "common/base/log.h"
#include "common/io/files.h"
#include "common/worker/wait.h"
#include "connect/worker/removal.h"
#include "ops/pipeline/connectors.h"

namespace edgelog::connect {
namespace {

std::string slot_notes_folder(const ConnectConfig& config) { return config.data + "/pipeline/slots"; }

Status write_slot_note(const std::string& folder, const SourceConfig& source) {
  TRY(io::make_folder(folder));
  return io::replace_file(
      pipeline::connection_path(folder, source.name),
      fmt::format("database = {}\npassword_file = {}\ntable = {}\n", config::write_text(source.database.url),
                  config::write_text(source.database.password_file), config::write_text(source.table)));
}

Status remove_noted_slot(const std::string& name, const std::string& path, Report& report,
                         const std::atomic<bool>& stop) {
  const auto note = TAKE(config::Document::from_file(path));
  const config::Table root = note.root();
  const SourceConfig source{name, {root.text("database", ""), root.text("password_file", "")}, root.text("table", "")};
  for (auto dropped = drop_slot(source); !dropped; dropped = drop_slot(source)) {
    report.state("waiting",
                 fmt::format("the source was removed, but its replication slot is not dropped yet: {}; if the "
                             "database is gone, delete {}",
                             dropped.error().what, path));
    worker::wait_for(seconds(2), stop);
    if (stop) return Ok{};
  }
  LOG(info, "{}: the source was removed; dropped its replication slot", name);
  std::error_code error;
  std::filesystem::remove(path, error);
  if (error) return Error{Code::io, fmt::format("delete {}: {}", path, error.message())};
  while (!stop) worker::wait_for(seconds(1), stop);  // The worker restarts without this connector.
  return Ok{};
}

}  // namespace

Status add_slot_removals(const Applied& applied, http::Readiness& readiness, Connectors& connectors) {
  if (applied.digest.empty()) return Ok{};
  const std::string folder = slot_notes_folder(applied.config);
  std::vector<std::string> removed = pipeline::connections_in(folder);
  for (const StoppedConnector& connector : applied.stopped)
    if (connector.kind == "source") std::erase(removed, connector.name);
  for (const SourceConfig& source : applied.config.sources) {
    if (!source.changes) continue;
    std::erase(removed, source.name);
    TRY(write_slot_note(folder, source));
  }
  for (const std::string& name : removed) {
    const auto remove = [name, path = pipeline::connection_path(folder, name)](Report& report,
                                                                               const std::atomic<bool>& stop) {
      return remove_noted_slot(name, path, report, stop);
    };
    connectors.push_back(std::make_unique<Connector>("source", name + ".slot", "", "", remove, readiness));
  }
  return Ok{};
}

std::string noted_slots(const ConnectConfig& config) {
  return fmt::format("{}", fmt::join(pipeline::connections_in(slot_notes_folder(config)), ","));
}

}  // namespace edgelog::connect
