#include "ops/kafka/sink_reports.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/json/builder.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view sink_report_prefix = "obeyed/";
constexpr std::size_t sentence_bytes_max = 1024;
constexpr std::array<std::string_view, 4> sink_target_names{"own_table", "owners_table", "webhook", "time_series"};

ObeyedRequest obeyed_request_of(const Object& told) {
  const auto count = [&](const char* name) { return std::max<std::int64_t>(0, told.count(name)); };
  return {told.text("id"),
          count("rows"),
          count("undated"),
          count("shared"),
          told.text("lacks"),
          told.text("vanished"),
          told.text("left", sentence_bytes_max)};
}

}  // namespace

std::string key_of(const SinkReport& report) {
  return fmt::format("{}{}/{}/{}", sink_report_prefix, report.sink, report.topic, report.partition);
}

std::string encode(const ObeyedRequest& request) {
  json::Builder out;
  out.text("id", request.id);
  for (const auto& [name, count] :
       {std::pair{"rows", request.rows}, std::pair{"undated", request.undated}, std::pair{"shared", request.shared}})
    if (count > 0) out.integer(name, count);
  if (!request.lacks.empty()) out.text("lacks", request.lacks);
  if (!request.vanished.empty()) out.text("vanished", request.vanished);
  if (!request.left.empty()) out.text("left", request.left);
  return out.json();
}

ObeyedRequest decode_obeyed_request(std::string_view text) {
  json::Reader reader;
  return obeyed_request_of(Object::parse(reader, text));
}

std::string encode(const SinkReport& report) {
  std::vector<std::string> topics, obeyed, former_tables, copies;
  for (const std::string& topic : report.other_topics) topics.push_back(json::quoted(topic));
  for (const ObeyedRequest& request : report.obeyed) obeyed.push_back(encode(request));
  for (const std::string& table : report.former_tables) former_tables.push_back(json::quoted(table));
  for (const auto& [what, step] : report.copies)
    copies.push_back(json::Builder().text("what", what).text("step", step).json());
  json::Builder out;
  out.integer("v", 1).text("sink", report.sink).text("topic", report.topic).integer("partition", report.partition);
  out.text("target", sink_target_names.at(static_cast<std::size_t>(report.target))).text("table", report.table);
  out.text("files_step", report.files_step).array("other_topics", topics).array("obeyed", obeyed);
  out.integer("earlier_ms", report.earlier_ms).boolean("busy", report.is_busy).text("problem", report.problem);
  return out.array("former_tables", former_tables).array("copies", copies).boolean("latest", report.is_latest).json();
}

std::optional<SinkReport> sink_report_in(const EventView& record) {
  constexpr std::size_t topics_max = 100, tables_max = 1000;
  if (!record.key().starts_with(sink_report_prefix)) return std::nullopt;
  json::Reader reader;
  const Object told = Object::parse(reader, record.value());
  const auto target = std::ranges::find(sink_target_names, told.text("target"));
  if (told.count("v") != 1 || target == sink_target_names.end()) return std::nullopt;
  static_assert(former_topic_partition == unknown, "count() gives `unknown` for a negative number");
  SinkReport report{told.text("sink"), told.text("topic"), told.count("partition")};
  report.target = static_cast<SinkReport::Target>(target - sink_target_names.begin());
  report.table = told.text("table");
  report.files_step = told.text("files_step", sentence_bytes_max);
  for (const json::Value& topic : told.array("other_topics", topics_max))
    report.other_topics.emplace_back(topic.text.substr(0, 256));
  for (const json::Value& request : told.array("obeyed", reported_requests_max))
    report.obeyed.push_back(obeyed_request_of({reader, request.raw}));
  for (const json::Value& table : told.array("former_tables", tables_max))
    report.former_tables.emplace_back(table.text.substr(0, 256));
  for (const json::Value& value : told.array("copies", tables_max)) {
    const Object copy(reader, value.raw);
    report.copies.push_back({copy.text("what", sentence_bytes_max), copy.text("step", sentence_bytes_max)});
  }
  report.earlier_ms = told.count("earlier_ms");
  report.is_busy = told.is_true("busy");
  report.is_latest = told.is_true("latest");
  report.problem = told.text("problem", sentence_bytes_max);
  return report;
}

}  // namespace edgelog::ops
