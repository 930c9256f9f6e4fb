#include "ops/model/jobs.h"

#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t job_topics_max = 1000, query_inputs_max = 64;

// A sink or a lake names its topics in one text, separated by commas.
std::vector<std::string> topics_of_connector(const Object& told, std::string_view kind) {
  std::vector<std::string> topics;
  if (kind != "sink" && kind != "lake") return topics;
  for (const std::string& topic : text::split(told.text("from", 64 << 10), ','))
    if (topics.size() < job_topics_max) topics.emplace_back(text::trim(topic));
  return topics;
}

Job parse_job(const Object& told, const std::string& worker) {
  Job job{told.text("name"), worker, told.text("kind"), told.text("state"), told.text("reason", 1024)};
  job.since_ms = told.count("since_ms");
  job.lag = told.count("lag");
  job.late = told.count("late");
  job.dead_letters = told.count("dead_letters");
  job.sql = told.text("sql", 16 << 10);
  job.window = told.text("window");
  const bool query = told.value("output").kind == json::Kind::string;
  job.output = told.text(query ? "output" : "to");
  job.records = told.count(query ? "results" : "records");
  if (!query) job.inputs = {told.text("from")};
  for (const json::Value& input : told.array("inputs", query_inputs_max)) job.inputs.emplace_back(input.text);
  for (const json::Value& table : told.array("tables", query_inputs_max)) job.tables.emplace_back(table.text);
  job.topics = query ? job.inputs : topics_of_connector(told, job.kind);
  return job;
}

}  // namespace

Worker parse_worker(json::Reader& reader, const Object& status, const std::string& worker) {
  Worker parsed{status.text("worker")};
  for (const json::Value& job : status.array("connectors", worker_jobs_max))
    parsed.connectors.push_back(parse_job({reader, job.raw}, worker));
  for (const json::Value& job : status.array("queries", worker_jobs_max))
    parsed.queries.push_back(parse_job({reader, job.raw}, worker));
  if (const json::Object followed = status.object("pipeline"); followed.valid()) {
    parsed.pipeline = FollowedPipeline{followed.text("digest", 64), followed.text("problem", 1024)};
    for (const json::Value& name : followed.array("connections", worker_jobs_max))
      parsed.pipeline->connections.emplace_back(name.text.substr(0, 256));
  }
  return parsed;
}

double per_second(std::int64_t count, std::int64_t before, std::int64_t interval_ms) {
  if (before < 0 || count < before || interval_ms <= 0) return unknown;
  return 1000 * static_cast<double>(count - before) / static_cast<double>(interval_ms);
}

void add_job_rate(Job& job, const std::vector<Job>& before, std::int64_t interval_ms) {
  for (const Job& old : before)
    if (old.name == job.name && old.kind == job.kind && old.worker == job.worker)
      job.records_per_s = per_second(job.records, old.records, interval_ms);
}

}  // namespace edgelog::ops
