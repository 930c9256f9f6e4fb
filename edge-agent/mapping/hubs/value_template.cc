#include "edge-agent/mapping/hubs/value_template.h"

#include <fmt/format.h>

#include <cmath>

#include "common/json/object.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

struct Rendered {
  std::string text;
  bool is_text = false;  // Jinja takes the text "0" for true.

  std::optional<double> number() const {
    if (!is_text && (text == "true" || text == "false")) return text == "true" ? 1 : 0;
    return text::to_number<double>(text);
  }
  bool is_true() const { return is_text ? !text.empty() : number() != 0.0; }
};

Rendered rendered_truth(bool truth) { return {truth ? "true" : "false"}; }

std::optional<Rendered> value_at(std::string_view payload, const std::vector<std::string>& path) {
  json::Reader reader;
  const std::string wrapped = fmt::format("[{}]", payload);
  reader.clear(wrapped.size(), 1);
  std::vector<json::Value> list;
  if (!reader.read_array(wrapped, list) || list.size() != 1) return std::nullopt;
  json::Value value = list.front();
  for (const std::string& name : path) {
    if (value.raw.starts_with('{')) {
      value = json::Object(reader, value.raw).value(name);
      continue;
    }
    list.clear();
    const auto index = text::to_number<std::size_t>(name);
    if (!index || !value.raw.starts_with('[') || !reader.read_array(value.raw, list) || *index >= list.size())
      return std::nullopt;
    value = list[*index];
  }
  if (value.kind == json::Kind::null || value.kind == json::Kind::nested) return std::nullopt;
  return Rendered{std::string(value.text), value.kind == json::Kind::string};
}

std::optional<Rendered> calculated(double value, std::string_view step, double operand) {
  if (step.starts_with('<') || step.starts_with('>'))
    return rendered_truth(value == operand ? step.ends_with('=') : (value < operand) == step.starts_with('<'));
  if (step == "/" && operand == 0) return std::nullopt;
  if (step == "*") value *= operand;
  if (step == "/") value /= operand;
  if (step == "+") value += operand;
  if (step == "-") value -= operand;
  if (step == "int") value = std::trunc(value);
  if (step == "abs") value = std::abs(value);
  if (step == "round") value = std::nearbyint(value * std::pow(10, operand)) / std::pow(10, operand);
  if (!std::isfinite(value)) return std::nullopt;
  return Rendered{fmt::format("{:.14g}", value)};
}

std::optional<Rendered> after_step(Rendered value, const ValueTemplate::Step& step) {
  const std::string& name = step.name;
  if (name == "default" || name == "is_defined") return value;
  if (name == "string" || name == "trim") return Rendered{std::string(trim_payload(value.text)), true};
  if (name == "lower") return Rendered{text::lower_case(value.text), true};
  if (name == "upper") return Rendered{text::upper_case(value.text), true};
  if (name == "if" || name == "not") return rendered_truth(value.is_true() == (name == "if"));
  const auto number = value.number(), operand = Rendered{step.operand}.number();
  if (name == "==" || name == "!=")
    return rendered_truth((number && !value.is_text ? number == operand : value.text == step.operand) ==
                          (name == "=="));
  if (!number || (!operand && !step.operand.empty())) return std::nullopt;
  return calculated(*number, name, operand.value_or(0));
}

}  // namespace

std::optional<std::string> ValueTemplate::read(std::string_view payload) const {
  std::optional<Rendered> value = is_json ? value_at(payload, path) : Rendered{std::string(payload), true};
  for (const Step& step : steps)
    if (value) value = after_step(std::move(*value), step);
  if (!value) return std::nullopt;
  const auto word = words.find(value->text);
  return word == words.end() ? other_word.value_or(value->text) : word->second;
}

}  // namespace edgelog::agent
