#include "streams/trial/chain.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <list>

#include "common/config/settings.h"
#include "common/json/object.h"
#include "common/json/writer.h"
#include "streams/runtime/catalog.h"
#include "streams/runtime/defaults.h"
#include "streams/trial/expectation.h"
#include "streams/trial/trial.h"

namespace edgelog::streams {
namespace {

const std::atomic<bool> chain_stop{false};
constexpr std::size_t chain_records_max = 1'000'000;  // They are all in memory.

constexpr const char* zones_topic = "edgelog.sites";

using Topics = std::map<std::string, std::vector<LineRecord>>;

std::string chain_directory() { return std::filesystem::temp_directory_path(); }

bool has_hidden_name(const std::filesystem::path& path) { return path.filename().string().starts_with('.'); }

Status add_query_files_below(const std::string& directory, std::vector<std::string>& files) {
  const auto own = TAKE(query_files(directory));
  files.insert(files.end(), own.begin(), own.end());
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error))
    if (!has_hidden_name(entry->path()) && entry->is_directory(error)) TRY(add_query_files_below(entry->path(), files));
  if (error) return Error{Code::io, fmt::format("read {}: {}", directory, error.message())};
  return Ok{};
}

Result<std::list<Query>> checked_queries(const std::string& directory) {
  std::vector<std::string> files;
  if (std::error_code ignored; std::filesystem::exists(directory, ignored))
    TRY(add_query_files_below(directory, files));
  Links links;
  std::list<Query> queries;
  std::vector<std::string> errors;
  for (Result<Query>& query : read_queries(files, {}, links)) {
    if (!query)
      errors.push_back(query.error().what);
    else if (const auto select = open_select(queries.emplace_back(std::move(*query)), "", chain_stop); !select)
      errors.push_back(select.error().what);
  }
  if (errors.empty()) return queries;
  return Error{Code::invalid, fmt::format("{}", fmt::join(errors, "\n"))};
}

// Takes the lines that name the sites' zones out of `topics`.
std::shared_ptr<const ZoneLabels> take_zone_labels(Topics& topics) {
  const auto labels = std::make_shared<ZoneLabels>();
  for (const LineRecord& line : topics[zones_topic])
    (*labels)[line.key] = json::Object::parse(line.value.value_or("")).value_or(json::Object()).text("zone");
  topics.erase(zones_topic);
  return labels;
}

// Days follow a writer of days that has one zone for all sites, so that one must have had its turn. If it was refused,
// it either never runs, or has run and keeps a zone that only its worker knows.
Status give_zone(Query& query, const std::list<Query>& queries, const std::shared_ptr<const ZoneLabels>& labels) {
  if (!query.lacks_zone()) return Ok{};
  const auto writer = std::ranges::find_if(queries, [&](const Query& each) {
    return &each != &query && query.has_days() && each.has_days() && !each.sites &&
           std::ranges::contains(query.topics(), each.to);
  });
  if (writer != queries.end()) return writer->zone ? query.take_zone(writer->zone_name) : Ok{};
  const auto select = TAKE(open_select(query, "", chain_stop));
  return give_new_zone(query, keeps_to_sites(query, *select), labels);
}

// The tables come first, since a join uses their current rows.
std::vector<std::string> inputs_of(const Query& query) {
  std::vector<std::string> topics;
  const auto add = [&](const std::string& topic) {
    if (!topic.empty() && std::ranges::count(topics, topic) == 0) topics.push_back(topic);
  };
  for (const TableSpec& table : query.tables) add(table.topic);
  for (const std::string& topic : query.topics()) add(topic);
  return topics;
}

Status run_link(const Query& query, Topics& topics) {
  const auto select = TAKE(open_select(query, chain_directory(), chain_stop));
  std::vector<LineRecord>& results = topics[query.to];
  Trial trial(query, *select, chain_directory(), [&](const Output& result) -> Status {
    if (results.size() == chain_records_max) return Error{Code::full, query.path + ": more than 1,000,000 results"};
    results.push_back({.topic = query.to,
                       .offset = std::ssize(results),
                       .timestamp = result.time,
                       .key = result.key,
                       .value = result.value,
                       .task = query.name,
                       .row = result.row == 0 ? "" : std::to_string(result.row),
                       .wrapped = true});
    return Ok{};
  });
  for (const std::string& topic : inputs_of(query))
    for (std::size_t i = 0, count = topics[topic].size(); i < count; ++i) TRY(trial.take(LineRecord(topics[topic][i])));
  TRY(trial.finish());
  for (const std::string& letter : trial.dead_letters())
    fmt::print("{{\"topic\":\"{}\",\"row\":{}}}\n", dead_letter_topic, letter);
  return Ok{};
}

// Each comes after those whose results it reads. Queries that feed each other in a circle keep their order.
std::list<Query> in_running_order(std::list<Query> waiting) {
  const auto is_ready = [&](const Query& query) {
    const std::vector<std::string> inputs = inputs_of(query);
    return std::ranges::none_of(waiting, [&](const Query& other) { return std::ranges::count(inputs, other.to) > 0; });
  };
  std::list<Query> ordered;
  while (!waiting.empty()) {
    const auto ready = std::ranges::find_if(waiting, is_ready);
    ordered.splice(ordered.end(), waiting, ready == waiting.end() ? waiting.begin() : ready);
  }
  return ordered;
}

Result<Topics> read_topics() {
  Topics topics;
  std::size_t count = 0;
  JsonLines lines;
  TRY(lines.open());
  TRY(lines.read("-", [&](const LineRecord& record) -> Status {
    if (++count > chain_records_max) return Error{Code::full, "expected at most 1,000,000 records"};
    topics[record.topic].push_back(record);
    return Ok{};
  }));
  return topics;
}

Output output_of(const LineRecord& record) { return {record.key, record.value.value_or("{}"), record.timestamp}; }

// Expectation's message names a flag of `try`.
Error naming_file(const std::string& path, Error error) {
  constexpr std::string_view flag = "--expect";
  if (error.what.starts_with(flag)) error.what.replace(0, flag.size(), path);
  return error;
}

Result<bool> meets_expectations(const std::string& directory, Topics& topics) {
  bool meets = true;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->path().extension() != ".jsonl" || has_hidden_name(entry->path())) continue;
    Expectation expectation;
    if (const Status read = expectation.read(entry->path()); !read) return naming_file(entry->path(), read.error());
    for (const LineRecord& record : topics[entry->path().stem()]) TRY(expectation.check(output_of(record)));
    if (expectation.is_met()) continue;
    fmt::print(stderr, "{}:\n", entry->path().string());
    meets = expectation.report() && meets;
  }
  if (error) return Error{Code::io, fmt::format("read {}: {}", directory, error.message())};
  return meets;
}

// What only the SELECT tells, and a plan needs to judge the query.
Result<bool> describe_queries(std::list<Query>& queries, const std::shared_ptr<const ZoneLabels>& labels) {
  for (Query& query : queries) {
    const Status zoned = give_zone(query, queries, labels);
    const auto select = TAKE(open_select(query, "", chain_stop));
    const Status as_new = zoned ? select->check_as_new() : zoned;
    std::vector<std::string> columns;
    for (const ResultField& column : select->columns()) columns.push_back(json::quoted(column.name));
    fmt::print("{{\"query\":{},\"uses_previous\":{},\"refusal_if_new\":{},\"columns\":[{}]}}\n",
               json::quoted(query.name), select->uses_previous(), json::quoted(as_new ? "" : as_new.error().what),
               fmt::join(columns, ","));
  }
  return true;
}

Result<bool> chain(int argc, const char* const* argv) {
  if (argc < 2 || argc > 3) return Error{Code::invalid, "expected: edgelog-streams chain QUERIES [EXPECTED]"};
  auto checked = TAKE(checked_queries(argv[1]));
  auto queries = in_running_order(std::move(checked));
  auto topics = TAKE(read_topics());
  const auto labels = take_zone_labels(topics);
  if (argc == 2) return describe_queries(queries, labels);
  for (Query& query : queries) TRY(give_zone(query, queries, labels));
  for (const Query& query : queries) TRY(run_link(query, topics));
  for (const auto& [topic, records] : topics)
    for (const LineRecord& record : records)
      fmt::print("{{\"topic\":{},\"query\":{},\"row\":{}}}\n", json::quoted(topic), json::quoted(record.task),
                 flat_json(output_of(record)));
  return *argv[2] == '\0' ? true : meets_expectations(argv[2], topics);
}

}  // namespace

int chain_command(int argc, const char* const* argv) {
  const auto meets = chain(argc, argv);
  if (meets) return *meets ? EXIT_SUCCESS : EXIT_FAILURE;
  fmt::print(stderr, "{}\n", meets.error().what);
  return config::exit_bad_config;
}

}  // namespace edgelog::streams
