#include "cli/backup/later_moves.h"

#include <map>
#include <set>

#include "cli/backup/stored_table.h"
#include "common/fleet/records.h"
#include "common/text/strings.h"
#include "ops/model/format.h"
#include "ops/model/object.h"
#include "ops/model/site_register.h"
#include "ops/model/watched.h"

namespace edgelog::backup {
namespace {

// The key is serves/AGENT/SITE.
std::string agent_of_assignment(std::string_view key) {
  text::take_until(key, '/');
  return std::string(text::take_until(key, '/'));
}

std::set<std::string> moved_agents(const TableRows& present, const TableRows& saved) {
  std::set<std::string> agents;
  json::Reader reader;
  for (const auto& [key, value] : present) {
    const auto old = saved.find(key);
    const bool is_later = old == saved.end() || old->second != value;
    if (is_later && ops::Object::parse(reader, value).text("origin") == "command")
      agents.insert(agent_of_assignment(key));
  }
  return agents;
}

// Labels are stored by agent. Those in the backup describe the site that it has left, and would show its new site to
// the viewers of the old one.
Status copy_labels(const std::set<std::string>& agents, const TableRows& labels, const StoredTable& to, WallMillis at) {
  for (const std::string& agent : agents) {
    const std::string key = fleet::key_of(fleet::Kind::labels, agent);
    const auto row = labels.find(key);
    TRY(to.append(key, row == labels.end() ? std::nullopt : std::optional<std::string_view>(row->second), at));
  }
  return Ok{};
}

}  // namespace

Result<std::vector<std::string>> keep_later_moves(PresentLog* present, broker::Store& store,
                                                  const broker::Controller& controller, WallMillis at) {
  using Lines = std::vector<std::string>;
  const std::string mark(ops::SiteRegister::mark_key), sites(fleet::sites_topic);
  const Lines not_kept{"Agents' sites: as at the backup. Repeat each later `edgelog agent move`."};
  const StoredTable new_register{store, controller, ops::watch_topic};
  const auto saved = new_register.rows(mark);
  if (!saved || !saved->contains(mark)) return Lines{};  // The agents' next reports begin the register.
  if (present == nullptr) return not_kept;
  const broker::Controller& known = present->inventory().controller;
  const auto assignments = StoredTable{present->store(), known, ops::watch_topic}.rows(mark + '/');
  const auto labels = StoredTable{present->store(), known, sites}.rows(fleet::key_of(fleet::Kind::labels, ""));
  if (!assignments || !labels) return not_kept;

  const std::set<std::string> agents = moved_agents(*assignments, *saved);
  if (agents.empty()) return Lines{};
  for (const auto& [key, value] : *assignments)
    if (agents.contains(agent_of_assignment(key))) TRY(new_register.append(key, value, at));
  TRY(copy_labels(agents, *labels, {store, controller, sites}, at));
  return Lines{"Agents' sites: kept the later moves of " + ops::joined(Lines(agents.begin(), agents.end())) + "."};
}

}  // namespace edgelog::backup
