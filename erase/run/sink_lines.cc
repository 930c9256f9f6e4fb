#include "erase/run/sink_lines.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>

#include "common/text/replayed.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

// Each worker searches the whole table, so they count the same rows that stay, but delete different ones.
ObeyedRequest total_of(const std::vector<SinkReport>& reports, const std::vector<lake::Request>& requests) {
  ObeyedRequest total;
  for (const SinkReport& report : reports)
    for (const ObeyedRequest& obeyed : report.obeyed) {
      if (std::ranges::count(requests, obeyed.id, &lake::Request::id) == 0) continue;
      total.rows += obeyed.rows;
      total.undated = std::max(total.undated, obeyed.undated);
      total.shared = std::max(total.shared, obeyed.shared);
      total.lacks = std::max(total.lacks, obeyed.lacks);
      total.vanished = std::max(total.vanished, obeyed.vanished);
      total.left = std::max(total.left, obeyed.left);
    }
  return total;
}

void add_own_table_lines(const SinkReport& report, const ObeyedRequest& total, bool is_undo, Outcome& outcome) {
  std::vector<std::string> names = report.former_tables;
  if (report.target == SinkReport::Target::own_table && !report.table.empty())
    names.insert(names.begin(), report.table);
  if (names.empty()) return;
  const bool are_several = names.size() > 1;
  const std::string table =
      fmt::format("table{} {} of the sink {}", are_several ? "s" : "", joined(names), report.sink);
  outcome.rows += total.rows;
  if (total.rows > 0) outcome.done.push_back(fmt::format("Erased {} from {}.", plural(total.rows, "row"), table));
  if (total.undated > 0)
    outcome.add_step(
        fmt::format("{} in {} with the value, but a time after the request", plural(total.undated, "row"), table),
        "if they are this person's, delete them there");
  if (!total.vanished.empty())
    outcome.add_step(fmt::format("Any such rows in {} from before the column {} vanished", table, total.vanished),
                     "if you have renamed that column, delete them there");
  else if (total.rows == 0 && !total.lacks.empty())
    outcome.add_step(
        fmt::format("Any such rows in {} without the column {}", table, total.lacks),
        is_undo ? "if a version before 0.10 or a sink without add_columns has copied the import, delete them by site "
                  "and event_time"
                : "if you have renamed that column, delete them there");
  if (!is_undo && !report.files_step.empty())
    outcome.add_step(fmt::format("Bytes of deleted rows in the database's files for {}", table),
                     (are_several ? "for each table, " : "") + report.files_step);
}

// An undo stores its request once, so no sink searches for it again.
void add_rows_that_stay(const Act& act, const SinkReport& report, const ObeyedRequest& total, Outcome& outcome) {
  if (!total.left.empty())
    outcome.failures.push_back(
        fmt::format("the sink {} has left {}; if they are these events of {}, delete them there{}", report.sink,
                    total.left, report.topic, act.is_undo() ? ", which repeating this command does not check" : ""));
  if (total.shared > 0)
    outcome.failures.push_back(
        fmt::format("the sink {} has left {} in table {} that may come from {}; name all topics of that table, or "
                    "delete the right rows there",
                    report.sink, plural(total.shared, "row"), report.table, joined(report.other_topics)));
}

// A table of latest rows takes no imports.
bool may_have_both_versions(const SinkReport& report, const ObeyedRequest& total) {
  if (report.is_latest) return false;
  return report.target == SinkReport::Target::owners_table || total.shared + total.undated > 0 ||
         !total.lacks.empty() || !total.vanished.empty() || !total.left.empty();
}

std::string step_for(const SinkReport& report, const lake::Request& request) {
  const bool is_undo = request.version == lake::undo_version;
  switch (report.target) {
    case SinkReport::Target::webhook: return "ask the receiver's owner to erase that";
    case SinkReport::Target::time_series:
      return is_undo ? "delete the points of the import's devices and period in InfluxDB or VictoriaMetrics"
                     : "delete the points in InfluxDB or VictoriaMetrics";
    default:
      return fmt::format("delete the rows in table {}, which the sink has not created{}", report.table,
                         is_undo ? "; if it has the column edgelog_import, that names the import" : "");
  }
}

}  // namespace

bool has_obeyed(const SinkReport& report, const lake::Request& request) {
  return request.made.value() < report.earlier_ms ||
         std::ranges::count(report.obeyed, request.id, &ObeyedRequest::id) > 0;
}

void add_sink_lines(const Act& act, const std::vector<SinkReport>& reports, const std::vector<lake::Request>& requests,
                    Outcome& outcome) {
  const SinkReport& report = reports.front();
  const bool is_undo = requests.front().version == lake::undo_version;
  const bool undoes_replay = std::ranges::any_of(std::views::values(act.imports), text::is_replay_import);
  const auto lines = [&] { return outcome.done.size() + outcome.remainders.size() + outcome.failures.size(); };
  const std::size_t lines_before = lines();
  const ObeyedRequest total = total_of(reports, requests);
  if (requests.front().replaced && may_have_both_versions(report, total)) {
    outcome.rows += total.rows;
    return outcome.doubled.push_back(fmt::format("table {} of the sink {}{}", report.table, report.sink,
                                                 total.left.empty() ? "" : " (" + total.left + ')'));
  }
  add_own_table_lines(report, total, is_undo, outcome);
  add_rows_that_stay(act, report, total, outcome);
  for (const auto& [what, step] : report.copies) outcome.add_step(what, step);
  const bool has_skipped_import = report.target == SinkReport::Target::webhook && is_undo && !undoes_replay;
  if (report.target != SinkReport::Target::own_table && !has_skipped_import)
    outcome.add_step(fmt::format("What the sink {} has copied of {}", report.sink, report.topic),
                     step_for(report, requests.front()));
  if (report.is_of_former_topic() && report.table.empty() && report.copies.empty())
    outcome.add_step(fmt::format("What the sink {} has copied of {}", report.sink, report.topic),
                     "its present database has no table of that topic, so delete the rows in its former one");
  if (lines() == lines_before)
    outcome.checked.push_back(fmt::format("The sink {} has none of these events of {}.", report.sink, report.topic));
}

}  // namespace edgelog::ops::erasing
