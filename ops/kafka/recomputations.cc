#include "ops/kafka/recomputations.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/numbers.h"

namespace edgelog::ops {
namespace {

std::string period_json(RecomputeAnswer::Period period) {
  return json::Builder().integer("from_ms", period.from_ms).integer("to_ms", period.to_ms).json();
}

RecomputeAnswer::Period period_in(const json::Object& told) { return {told.integer("from_ms"), told.integer("to_ms")}; }

std::string example_json(const RecomputeAnswer::Example& example) {
  json::Builder value;
  value.integer("window_ms", example.window_ms).text("key", example.key);
  return value.text("before", example.before).text("after", example.after).json();
}

}  // namespace

std::string encode(const RecomputeRequest& request) {
  std::vector<std::string> tables;
  std::ranges::transform(request.tables, std::back_inserter(tables), json::quoted);
  json::Builder value;
  value.integer("v", 1).integer("id", request.id).integer("from_ms", request.from_ms).integer("to_ms", request.to_ms);
  return value.array("tables", tables).integer("expires_ms", request.expires_ms).text("seal", request.seal).json();
}

std::optional<RecomputeRequest> parse_recompute_request(std::string_view value) {
  constexpr std::int64_t time_max_ms = std::int64_t{1} << 48;
  const auto told = json::Object::parse(value);
  if (!told || told->integer("v") != 1) return std::nullopt;
  const auto time = [&](std::string_view name) {
    return std::clamp<std::int64_t>(told->integer(name), 0, time_max_ms);
  };
  RecomputeRequest request{told->integer("id"), time("from_ms"),   time("to_ms"), {},
                           time("expires_ms"),  told->text("seal")};
  for (const json::Value& table : told->array("tables")) request.tables.emplace_back(table.text);
  return request;
}

std::string encode(const RecomputeAnswer& answer) {
  std::vector<std::string> examples, staying;
  std::ranges::transform(answer.examples, std::back_inserter(examples), example_json);
  std::ranges::transform(answer.staying, std::back_inserter(staying), period_json);
  json::Builder sums, value;
  for (const auto& [column, sum] : answer.sums)
    if (std::isfinite(sum)) sums.raw(column, fmt::format("{}", sum));
  value.integer("v", 1).integer("id", answer.id).text("refusal", answer.refusal).text("seal", answer.seal);
  value.integer("changed", answer.changed).integer("added", answer.added).integer("retracted", answer.retracted);
  value.raw("windows", period_json(answer.windows)).raw("sums", sums.json());
  return value.array("examples", examples).array("staying", staying).json();
}

std::optional<RecomputeAnswer> parse_recompute_answer(std::string_view value) {
  const auto told = json::Object::parse(value);
  if (!told || told->integer("v") != 1 || !told->has("id")) return std::nullopt;
  RecomputeAnswer answer{
      told->integer("id"),      told->text("refusal"),  told->text("seal"),        period_in(told->object("windows")),
      told->integer("changed"), told->integer("added"), told->integer("retracted")};
  for (const json::Field& sum : told->object("sums"))
    answer.sums.emplace(sum.name, text::number_in<double>(sum.value.raw));
  for (const json::Object& one : told->objects("examples"))
    answer.examples.push_back({one.integer("window_ms"), one.text("key"), one.text("before"), one.text("after")});
  std::ranges::transform(told->objects("staying"), std::back_inserter(answer.staying), period_in);
  return answer;
}

}  // namespace edgelog::ops
