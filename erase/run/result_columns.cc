#include "erase/run/result_columns.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/json/object.h"
#include "common/text/strings.h"
#include "erase/log/finder.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/groups.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

using ColumnNames = std::set<std::string>;
using ColumnsByTopic = std::map<std::string, ColumnNames>;

struct ColumnOrigin {
  std::string column, topic, field;  // The column * stands for unknown ones. The field may be empty.
  auto operator<=>(const ColumnOrigin&) const = default;
};
using QueryOrigins = std::set<ColumnOrigin>;
using WritersByTopic = std::map<std::string, std::vector<QueryOrigins>>;

Result<QueryOrigins> read_origins(Cluster& cluster, const std::string& query) {
  const auto texts = TAKE(read_offset_metadata(cluster, std::string(cli::query_group_prefix) + query));
  QueryOrigins origins;
  for (const auto& [topic, metadata] : texts)
    if (const auto stored = json::Object::parse(metadata))
      for (const std::string& entry : text::split(stored->text("origins", json::Object::no_limit), ','))
        origins.insert({entry.substr(0, entry.find('=')), topic, entry.substr(entry.find('=') + 1)});
  if (origins.empty()) origins.insert({"*", "", ""});
  return origins;
}

bool is_within(const std::string& path, const std::string& field) {
  return path == field || path.starts_with(field + '.');
}

// A column that carries an object also carries the paths within it. A request separates its columns by commas.
ColumnNames columns_passed_on(const QueryOrigins& origins, ColumnsByTopic& known) {
  ColumnNames columns;
  for (const auto& [column, topic, field] : origins)
    for (const std::string& name : known[topic])
      if (!field.empty() && is_within(name, field) && name.find(',') == std::string::npos)
        columns.insert(column + name.substr(field.size()));
  return columns;
}

// Two topics that have a field of one name are taken to mean the same by it.
bool may_hold_something_else(const QueryOrigins& writer, const std::string& column, const std::string& field) {
  const auto is_namesake = [&](const ColumnOrigin& one) { return one.column == column && one.field == field; };
  const auto has_column = [&](const ColumnOrigin& one) { return one.column == "*" || is_within(column, one.column); };
  return std::ranges::any_of(writer, has_column) && std::ranges::none_of(writer, is_namesake);
}

ColumnNames columns_of_all_writers(const std::vector<QueryOrigins>& writers, const std::string& field,
                                   ColumnsByTopic& known) {
  ColumnNames columns;
  for (const QueryOrigins& writer : writers) columns.merge(columns_passed_on(writer, known));
  for (const QueryOrigins& writer : writers) {
    const ColumnNames own = columns_passed_on(writer, known);
    std::erase_if(columns, [&](const std::string& column) {
      return !own.contains(column) && may_hold_something_else(writer, column, field);
    });
  }
  return columns;
}

// Each round follows the field by at least one query.
ColumnsByTopic follow_field(const WritersByTopic& writers, const std::vector<std::string>& topics,
                            const std::string& field) {
  ColumnsByTopic known;
  for (const std::string& topic : topics) known[topic] = {field};
  for (std::size_t round = 0; round < writers.size(); ++round)
    for (const auto& [topic, of_topic] : writers) known[topic].merge(columns_of_all_writers(of_topic, field, known));
  return known;
}

// The newest result of each batch names its query. Markers of transactions may follow it.
Result<bool> ends_with_results(Cluster& cluster, const std::string& topic) {
  constexpr std::int64_t last_offsets = 16;
  auto ranges = TAKE(whole_log(cluster, topic));
  Reader reader(cluster, Reader::Isolation::uncommitted);
  reader.share(TakenBack());
  bool has_result = false;
  const Reader::Visit visit = [&](const EventView& record) {
    has_result |= !record.header("edgelog.query").empty() || !record.header("edgelog.writer").empty();
    return true;
  };
  for (Range& range : ranges)
    for (range.from = std::max(range.from, range.to - last_offsets); range.size() > 0 && !has_result;)
      TRY(reader.read_retrying(topic, range, visit));
  return has_result;
}

}  // namespace

Result<CarryingColumns> follow_fields(Cluster& cluster, const std::vector<cli::QueryLink>& queries,
                                      const std::vector<std::string>& topics, const std::vector<std::string>& fields) {
  const std::vector<std::string> downstream = cli::topics_downstream(queries, topics);
  WritersByTopic writers;
  for (const cli::QueryLink& query : queries) {
    if (std::ranges::count(downstream, query.to) == 0) continue;
    auto origins = TAKE(read_origins(cluster, query.name));
    writers[query.to].push_back(std::move(origins));
  }
  CarryingColumns columns;
  for (const std::string& field : fields) {
    ColumnsByTopic known = follow_field(writers, topics, text::lower_case(field));
    for (const std::string& topic : downstream) columns[topic][field] = std::move(known[topic]);
  }
  return columns;
}

std::vector<std::string> sentences_on_columns(const CarryingColumns& columns) {
  std::vector<std::string> sentences;
  for (const auto& [topic, by_field] : columns)
    for (const auto& [field, names] : by_field)
      if (names.empty())
        sentences.push_back(fmt::format(
            "No column of the results in {} is known to carry {}, so those that keep the value will be listed.", topic,
            field));
      else
        sentences.push_back(fmt::format("The results in {} carry {} in the {} {}.", topic, field,
                                        names.size() == 1 ? "column" : "columns",
                                        joined({names.begin(), names.end()})));
  return sentences;
}

Remainders remainders_of_former_queries(Cluster& cluster, const std::vector<cli::QueryLink>& queries,
                                        const std::vector<std::string>& erased_topics) {
  Remainders remainders;
  for (const Topic& topic : std::vector(cluster.topics())) {
    if (topic.internal() || std::ranges::count(erased_topics, topic.name) > 0 ||
        std::ranges::count(queries, topic.name, &cli::QueryLink::to) > 0)
      continue;
    show_progress("Looking for results of former queries in " + topic.name);
    const auto has_results = ends_with_results(cluster, topic.name);
    if (has_results && !*has_results) continue;
    remainders.push_back({fmt::format("Any such results in {}, {}", topic.name,
                                      has_results ? "of a query that no longer writes there"
                                                  : "which could not be read (" + has_results.error().what + ")"),
                          Remainder::End::by_step, step_for_results(topic.name)});
  }
  return remainders;
}

}  // namespace edgelog::ops::erasing
