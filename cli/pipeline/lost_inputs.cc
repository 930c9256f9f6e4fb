// Finds the edits after which a job that runs would lack a topic or a field. Its worker would only wait, or write dead
// letters.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cli/pipeline/job_effects.h"

namespace edgelog::ops::applying {
namespace {

// A query needs all of its topics, and a sink copies those that exist.
bool can_work(const JobFlow& job, const std::function<bool(const std::string&)>& exists) {
  return job.query ? std::ranges::all_of(job.reads, exists) : std::ranges::any_of(job.reads, exists);
}

void check_topics_will_exist(const Planning& planning, const JobFlow& old, const JobFlow& job, Plan& plan) {
  const auto exists = [&](const std::string& topic) {
    return static_cast<bool>(planning.installation.cluster.topic(topic));
  };
  const auto will_exist = [&](const std::string& topic) {
    return exists(topic) || planning.folder.definition.topics.contains(topic);
  };
  if (job.reads.empty() || !can_work(old, exists) || can_work(job, will_exist)) return;
  plan.obstacles.push_back(
      fmt::format("the {} would stop, and wait for the topic {}, which does not exist; correct that name, or add the "
                  "topic to topics.toml",
                  job.title, *std::ranges::find_if_not(job.reads, will_exist)));
}

std::vector<streams::Field> fields_read_from(const streams::Query& reader, const std::string& topic) {
  std::vector<streams::Field> fields;
  for (const streams::Source& source : reader.sources)
    if (source.topic == topic) std::ranges::copy(source.declared, std::back_inserter(fields));
  for (const streams::TableSpec& table : reader.tables)
    if (table.topic == topic) std::ranges::copy(table.fields, std::back_inserter(fields));
  return fields;
}

bool is_field_of_results(const Folder& folder, const std::string& topic, const std::string& field) {
  constexpr std::array added_by_workers{"window_start_ms", "window_end_ms", "final", "retracted"};
  return std::ranges::count(added_by_workers, field) > 0 ||
         std::ranges::any_of(folder.jobs.queries, [&](const auto& entry) {
           return entry.second.to == topic && folder.selects.at(entry.first).columns.contains(field);
         });
}

// No program compiles the earlier SELECT, so an optional field counts as lost only if that one names it.
void warn_of_lost_fields(const Folder& folder, const streams::Query& old, Change& change) {
  for (const auto& [name, reader] : folder.jobs.queries)
    for (const streams::Field& field : fields_read_from(reader, old.to))
      if (!field.hidden && (!field.optional || old.sql.contains(field.name)) &&
          !is_field_of_results(folder, old.to, field.name))
        change.add_loss(fmt::format("leaves the query {} without the field {}", name, field.name));
}

}  // namespace

void check_inputs_of_edits(const Planning& planning, const JobHistory& history, Plan& plan) {
  for (const JobFlow& job : history.after) {
    const JobFlow* const old = find_flow(history.before, job.title);
    Change* const change = change_of_job(plan, job.title);
    if (old == nullptr || change == nullptr) continue;
    if (!old->is_stuck) check_topics_will_exist(planning, *old, job, plan);
    if (job.query && job.query->to == old->query->to) warn_of_lost_fields(planning.folder, *old->query, *change);
  }
}

}  // namespace edgelog::ops::applying
