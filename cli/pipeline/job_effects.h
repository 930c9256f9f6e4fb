#pragma once
// What a change of the jobs does to the data: who would write it twice, who would get no more, and what is dropped.
#include "cli/pipeline/job_flow.h"
#include "cli/pipeline/plan.h"
#include "cli/pipeline/selects.h"

namespace edgelog::ops::applying {

struct JobHistory {
  JobFlows after;                  // of the folder
  JobFlows before;                 // They run now.
  JobFlows past;                   // those of `before`, and then the former jobs that the last version remembers
  std::set<std::string> webhooks;  // the connections of `before` that take all topics at one address
};
JobHistory history_of(const Jobs& after, const Jobs& before, const pipeline::Memory& memory, const Workers& workers);

// Both need the changes of the jobs in the plan. They add losses to those, or obstacles.
// For edits after which a worker would refuse a query, or let it wait without end.
Status check_queries(const Planning& planning, const JobHistory& history, const LabelsBySite& sites, Plan& plan);
// For all that the workers would do without complaint. It also notes the former jobs in the plan's definition.
Status add_job_effects(const Planning& planning, const JobHistory& history, Plan& plan);

// For edits that leave a running job without a topic or a field that it reads.
void check_inputs_of_edits(const Planning& planning, const JobHistory& history, Plan& plan);

// For topics on which a worker would not run a query, with the settings that they have after this plan.
Status check_topics_of_queries(const Planning& planning, const pipeline::Definition& before, Plan& plan);

// Says what an edit of a SELECT or of a table's file does to past results. `files` are those of the running jobs.
void note_past_results(const Planning& planning, const JobHistory& history, const pipeline::Files& files, Plan& plan);

// Null if the job stays as it is.
Change* change_of_job(Plan& plan, const std::string& title);
// Whether the topic has a record with this time or a later one.
Result<bool> has_record_since(Cluster& cluster, const std::string& topic, std::int64_t time_ms);

}  // namespace edgelog::ops::applying
