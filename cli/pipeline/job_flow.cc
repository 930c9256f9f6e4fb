#include "cli/pipeline/job_flow.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/strings.h"

namespace edgelog::ops::applying {
namespace {

// The spellings that may name the same table.
std::string plain_table(std::string_view name) {
  constexpr std::string_view usual_schema = "public.";
  const std::string lowered = text::lower_case(name);
  return lowered.substr(lowered.starts_with(usual_schema) ? usual_schema.size() : 0);
}

JobFlow flow_of_query(const streams::Query& query) {
  JobFlow flow{"query " + query.name,
               {fmt::format("{}{}.toml", pipeline::queries_prefix, query.name), query.text},
               query.topics(),
               {},
               query};
  for (const std::string& topic : flow.reads) flow.routes.push_back({topic, query.to, ""});
  for (const streams::TableSpec& table : query.tables)
    if (!table.topic.empty()) flow.reads.push_back(table.topic);
  return flow;
}

JobFlow flow_of_connector(const pipeline::ConnectorText& connector) {
  const config::Table& table = connector.table;
  JobFlow flow{connector.title(), {pipeline::connect_file, text_of(connector)}, table.texts("topics", {}), {}};
  for (const std::string& topic : flow.reads)
    flow.routes.push_back({topic, plain_table(table.text("table", topic)), connector.connection});
  if (connector.kind == "sink") return flow;
  flow.routes.push_back({"", table.text("topic", connector.name), ""});
  flow.copied_table = fmt::format("{} {} {}", connector.connection, table.text("table", ""), table.text("key", ""));
  flow.read_table = {connector.connection, plain_table(table.text("table", ""))};
  if (table.text("mode", "") == "changes") flow.slot_connection = connector.connection;
  return flow;
}

}  // namespace

JobFlows flows_of(const Jobs& jobs) {
  JobFlows flows;
  for (const auto& [name, query] : jobs.queries) flows.push_back(flow_of_query(query));
  for (const pipeline::ConnectorText& connector : jobs.connectors) flows.push_back(flow_of_connector(connector));
  return flows;
}

JobFlows flows_of(const std::vector<pipeline::JobFile>& files) {
  JobFlows flows;
  for (const pipeline::JobFile& file : files)
    if (const auto jobs = read_jobs({{file.path, file.text}}))
      for (JobFlow& flow : flows_of(*jobs)) flows.push_back(std::move(flow));
  return flows;
}

const JobFlow* find_flow(const JobFlows& flows, const std::string& title) {
  const auto found = std::ranges::find(flows, title, &JobFlow::title);
  return found == flows.end() ? nullptr : &*found;
}

}  // namespace edgelog::ops::applying
