// An edit changes no past result, and neither does a rollback. The plan says so, with the command that does.
#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/job_effects.h"
#include "cli/pipeline/table_lines.h"

namespace edgelog::ops::applying {
namespace {

// The names of the tables that the query had before, and whose files have other rows now.
std::vector<std::string> changed_tables(const streams::Query& old, const pipeline::Files& old_files,
                                        const streams::Query& now, const pipeline::Files& files) {
  std::vector<std::string> names;
  for (const streams::TableSpec& table : now.tables) {
    const auto earlier = std::ranges::find(old.tables, table.name, &streams::TableSpec::name);
    if (table.file.empty() || earlier == old.tables.end()) continue;
    const auto rows = old_files.find(earlier->file);
    if (rows == old_files.end() ||
        lines_of_table(*earlier, rows->second) != lines_of_table(table, files.at(table.file)))
      names.push_back(table.name);
  }
  return names;
}

std::vector<std::string> sentences_on_past(const std::string& query, bool has_other_select,
                                           const std::vector<std::string>& tables) {
  const std::string command = fmt::format("edgelog recompute {} --from DATE", query);
  std::vector<std::string> sentences;
  if (has_other_select)
    sentences.push_back(
        "past results keep the earlier SELECT, unless a late event corrects their window; to apply this one to "
        "them, run afterwards: " +
        command);
  for (const std::string& table : tables)
    sentences.push_back(
        fmt::format("past windows keep the rows that the table {0} had at their end; to give them these rows, run "
                    "afterwards: {1} --table {0}[=KEY]",
                    table, command));
  return sentences;
}

}  // namespace

void note_past_results(const Planning& planning, const JobHistory& history, const pipeline::Files& files, Plan& plan) {
  for (const JobFlow& job : history.after) {
    const JobFlow* const old = find_flow(history.past, job.title);
    Change* const change = change_of_job(plan, job.title);
    if (!job.query || old == nullptr || change == nullptr) continue;
    const streams::Query& query = *job.query;
    if (old->query->to != query.to || !planning.installation.cluster.topic(query.to)) continue;
    const bool has_other_select = old->query->sql != query.sql;
    const auto tables = changed_tables(*old->query, files, query, planning.folder.definition.files);
    if (query.windows && !planning.folder.selects.at(query.name).uses_previous)
      std::ranges::move(sentences_on_past(query.name, has_other_select, tables), std::back_inserter(change->details));
    else if (has_other_select || !tables.empty())
      change->details.emplace_back(
          "past results stay as they are; `edgelog recompute` needs windows and no previous(), so to compute them "
          "again, give the query a new name and a new topic in `to`");
  }
}

}  // namespace edgelog::ops::applying
