#include "cli/backup/lost_imports.h"

#include <fmt/core.h>

#include "common/text/replayed.h"
#include "common/uplink/imported.h"
#include "ops/model/object.h"
#include "ops/model/watched.h"

namespace edgelog::backup {
namespace {

// An import has fewer events in the restored record if the backup was made while it ran.
bool is_import_lost(const ops::Object& present, const ops::Object& restored) {
  if (!present.valid() || present.is_true("undone") || restored.is_true("undone")) return false;
  return !restored.valid() || restored.count("events") < present.count("events");
}

std::string lost_import_line(const std::string& id, const ops::Object& record) {
  return fmt::format(
      "The log has LOST the import {0} of {1} in {2}, but lakes and sinks may keep its rows. Run `edgelog import "
      "--undo {0}`, and then repeat its `edgelog {3}`.",
      id, record.text("site"), record.text("topic"), text::is_replay_import(id) ? "replay" : "import");
}

}  // namespace

void LostImports::read_present(PresentLog& present) {
  const StoredTable table{present.store(), present.inventory().controller, ops::watch_topic};
  if (auto records = table.rows(uplink::import_key_prefix)) records_ = std::move(*records);
}

Status LostImports::add_records(broker::Store& store, const broker::Controller& controller,
                                const std::set<std::string>& replacements, WallMillis at) {
  if (records_.empty()) return Ok{};
  const StoredTable table{store, controller, ops::watch_topic};
  auto restored = TAKE(table.rows(uplink::import_key_prefix));
  for (const auto& [key, value] : records_) {
    const std::string id = key.substr(uplink::import_key_prefix.size());
    json::Reader reader, other_reader;
    const ops::Object record = ops::Object::parse(reader, value);
    if (replacements.contains(id) || !is_import_lost(record, ops::Object::parse(other_reader, restored[key]))) continue;
    const std::string marked = record.is_true("lost") ? value : R"({"lost":true,)" + value.substr(value.find('{') + 1);
    TRY(table.append(key, marked, at));
    report_.push_back(lost_import_line(id, record));
  }
  return Ok{};
}

}  // namespace edgelog::backup
