#include "streams/runtime/summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/io/loop.h"
#include "common/json/writer.h"
#include "common/text/job_warning.h"
#include "streams/query/used_fields.h"

namespace edgelog::streams {
namespace {

struct Summary : Progress {
  worker::JobStatus status;
  std::int64_t lag = 0;
};

void add_task(Summary& sum, const TaskJob& task, bool first) {
  const Progress part = task.progress();
  if (sum.status.state == "assigned" || sum.status.state == "running") sum.status = task.status();
  if (!part.guarantee.empty()) sum.guarantee = part.guarantee;
  if (!part.grid.empty()) sum.grid = part.grid;
  if (!part.last_error.empty()) sum.last_error = part.last_error;
  if (!part.warning.empty()) sum.warning = part.warning;
  for (const Progress::Input& input : part.inputs) sum.lag += sum.inputs.emplace_back(input).lag;
  sum.event_time = first ? part.event_time : std::min(sum.event_time, part.event_time);
  sum.rows += part.rows;
  sum.scratch_bytes += part.scratch_bytes;
  sum.dirty_windows += part.dirty_windows;
  sum.select_time = std::max(sum.select_time, part.select_time);
  if (sum.last_results.size() < 20)
    sum.last_results.insert(sum.last_results.end(), part.last_results.begin(), part.last_results.end());
}

// Whatever makes /readyz fail has to show in the state too, which the console and the metric `ready` go by.
void add_other_problem(worker::JobStatus& status, const Catalog::Entry& entry) {
  if (const worker::JobStatus keeper = entry.job->keeper_status(); keeper.state == "waiting")
    status = {keeper.state, "keep: " + keeper.reason, keeper.since};
  if (!entry.error.empty()) status = {"waiting", entry.error + "; the previous version keeps running", status.since};
}

Summary summarise(const Catalog::Entry& entry) {
  Summary sum;
  sum.status = entry.job ? entry.job->status() : worker::JobStatus{"stopped", entry.error, {}};
  bool first = true;
  if (entry.job)
    for (const auto& [number, task] : entry.job->tasks()) add_task(sum, *task, std::exchange(first, false));
  if (sum.status.state == "running" || sum.status.state == "standby") add_other_problem(sum.status, entry);
  if (sum.status.state == "running" && !sum.warning.empty())
    sum.status.reason = std::string(text::job_warning) + sum.warning;
  if (!entry.error.empty()) sum.last_error = entry.error;
  if (sum.last_error.empty() && sum.status.state == "waiting") sum.last_error = sum.status.reason;
  return sum;
}

template <class Items, class Show>
std::string json_array(const Items& items, Show show) {
  std::vector<std::string> shown;
  for (const auto& item : items) shown.push_back(show(item));
  return fmt::format("[{}]", fmt::join(shown, ","));
}

std::string details_json(const QueryJob& job, const Summary& sum) {
  const auto task = [](const auto& entry) {
    return fmt::format(R"({{"name":"{}","state":"{}"}})", entry.second->name(), entry.second->status().state);
  };
  const auto offset = [](const Progress::Input& input) {
    return fmt::format(R"({{"topic":"{}","partition":{},"committed":{},"lag":{}}})", input.place.topic,
                       input.place.partition, input.offset, input.lag);
  };
  return fmt::format(R"(,"tasks":{},"offsets":{},"last_results":{})", json_array(job.tasks(), task),
                     json_array(sum.inputs, offset), json_array(sum.last_results, flat_json));
}

}  // namespace

std::string query_json(const std::string& name, const Catalog::Entry& entry, bool detailed) {
  const Summary sum = summarise(entry);
  std::string text = fmt::format(R"({{"name":{},"state":"{}","reason":{},"since_ms":{},"last_error":{})",
                                 json::quoted(name), sum.status.state, json::quoted(sum.status.reason),
                                 sum.status.since.value(), json::quoted(sum.last_error));
  if (!entry.error.empty()) text += R"(,"file_error":)" + json::quoted(entry.error);
  if (!entry.job) return text + '}';
  const Query& query = entry.job->query();
  const Totals& totals = entry.job->totals();
  const auto topic = [](const std::string& each) { return json::quoted(each); };
  text += fmt::format(R"(,"guarantee":"{}","sql":{},"inputs":{},"output":"{}")", sum.guarantee, json::quoted(query.sql),
                      json_array(query.topics(), topic), query.to);
  text += R"(,"fields":)" + json_array(used_fields(query), [&topic](const auto& input) {
            return fmt::format(R"({{"topic":"{}","names":{}}})", input.first, json_array(input.second, topic));
          });
  std::vector<std::string> tables;
  for (const TableSpec& table : query.tables)
    if (!table.topic.empty()) tables.push_back(table.topic);
  const std::string& grid = sum.grid.empty() ? query.grid : sum.grid;
  text +=
      fmt::format(R"(,"tables":{},"window":{})", json_array(tables, topic), json::quoted(grid == "none" ? "" : grid));
  text += fmt::format(R"(,"lag":{},"event_time_ms":{},"dirty_windows":{})", sum.lag,
                      sum.event_time == no_time ? "null" : std::to_string(sum.event_time), sum.dirty_windows);
  text += fmt::format(R"(,"records":{},"results":{},"late":{},"dead_letters":{})", totals.records.load(),
                      totals.results.load(), totals.late.load(), totals.dead_letters.load());
  return text + (detailed ? details_json(*entry.job, sum) : "") + '}';
}

std::string status_json(const Catalog& catalog, const std::string& worker) {
  std::vector<std::string> queries;
  for (const auto& [name, entry] : catalog.entries()) queries.push_back(query_json(name, entry, false));
  return fmt::format("{{\"queries\":[{}],\"worker\":{}}}\n", fmt::join(queries, ",\n"), json::quoted(worker));
}

void list_metrics(const std::string& name, const Catalog::Entry& entry, MetricList& list) {
  const auto add = [&](const std::string& metric, const char* help, auto value) {
    list.add({"edgelog_streams_" + metric, help, {{"query", name}}, metric.ends_with("_total"), [value] {
                return static_cast<double>(value);
              }});
  };
  const Summary sum = summarise(entry);
  add("ready", "1 if the query runs here or stands by.",
      sum.status.state == "running" || sum.status.state == "standby");
  if (!entry.job) return;
  const Totals& totals = entry.job->totals();
  add("records_total", "Input records that were processed.", totals.records.load());
  add("results_total", "Results that were committed, including corrections.", totals.results.load());
  add("dead_letters_total", "Dead letters that were committed.", totals.dead_letters.load());
  add("late_records_total", "Records that arrived after their window had closed.", totals.late.load());
  if (sum.guarantee.empty()) return;
  add("exactly_once", "1 with transactions, 0 if results may repeat.", sum.guarantee == "exactly once");
  add("warning", "1 if the query runs with a likely mistake, which /queries names.", !sum.warning.empty());
  add("lag_records", "Input records that are not processed yet.", sum.lag);
  add("dirty_windows", "Closed windows that wait for their correction.", sum.dirty_windows);
  add("rows", "Rows of live windows, in memory or in scratch files.", sum.rows);
  add("scratch_bytes", "Size of the scratch files of live windows.", sum.scratch_bytes);
  add("select_seconds", "How long the last window took to compute.",
      static_cast<double>(sum.select_time.value()) / 1e9);
  if (sum.event_time != no_time)
    add("behind_seconds", "How far event time is behind the clock.",
        static_cast<double>(io::wall_now().value() - sum.event_time) / 1e3);
}

}  // namespace edgelog::streams
