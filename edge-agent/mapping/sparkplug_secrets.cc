#include "edge-agent/mapping/sparkplug_secrets.h"

#include <algorithm>

#include "common/text/secrets.h"
#include "edge-agent/mapping/json_text.h"
#include "edge-agent/mapping/mapping.h"
#include "edge-agent/mapping/mapping_secrets.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view metric_start = R"({"name":)", data_set_start = R"({"columns":)";

// The string, list or object with which `json` begins.
std::string_view leading_value(std::string_view json) {
  JsonNesting nesting;
  for (std::size_t at = 0; at < json.size(); ++at) {
    nesting.step(json[at]);
    if (nesting.at_top()) return json.substr(0, at + 1);
  }
  return json;
}

std::string_view between_quotes(std::string_view text) {
  return text.size() >= 2 && text.starts_with('"') ? text.substr(1, text.size() - 2) : std::string_view();
}

bool asks_for_metric(const Mapping& mapping, std::string_view name) {
  for (const TopicRule& topic : mapping.topics)
    for (const EventRule& event : topic.events)
      for (const auto& [field, texts] : event.when)
        if (field == "name" && listed(texts, name)) return true;
  return false;
}

// Its folders count as the levels of a topic do, and the rest as a field.
bool is_secret_metric(const Mapping& mapping, std::string_view name, std::string_view value) {
  const std::string_view last = name.substr(name.rfind('/') + 1);
  if (!mapping.secrets.empty() &&
      (names_a_secret(mapping.secrets, name) || any_is_secret(mapping.secrets, {std::string(last)})))
    return true;
  if (text::is_common_secret(last) && !text::is_gpio_pin(last, value)) return !asks_for_metric(mapping, name);
  if (!text::has_secret_stem(name)) return false;
  std::vector<std::string> common;
  add_common_secrets(common);
  return names_a_secret(common, name) && !asks_for_metric(mapping, name);
}

// `rest` begins with the metric, whose last member is its value.
bool hides_metric(const Mapping& mapping, std::string_view rest, LeftOutSecrets& told) {
  constexpr std::string_view value_start = R"("value":)";
  const std::string_view name = between_quotes(leading_value(rest.substr(metric_start.size()))),
                         last = name.substr(name.rfind('/') + 1);
  std::string_view value;
  if (text::is_pin_name(last)) {
    const std::string_view metric = leading_value(rest);
    const std::size_t at = metric.find(value_start);
    value = at == std::string_view::npos ? metric : metric.substr(0, metric.size() - 1).substr(at + value_start.size());
  }
  if (!is_secret_metric(mapping, name, value)) return false;
  told.add(last);
  return true;
}

bool hides_data_set(const Mapping& mapping, std::string_view rest, LeftOutSecrets& told) {
  if (!rest.starts_with(data_set_start)) return false;
  const std::string_view columns = leading_value(rest.substr(data_set_start.size()));
  if (!columns.starts_with('[')) return false;
  for (const std::string_view column : elements_of(columns, columns.size())) {
    if (!is_secret(mapping, between_quotes(column))) continue;
    told.add(between_quotes(column));
    return true;
  }
  return false;
}

}  // namespace

// A quote inside a string is escaped, so these beginnings are never part of one.
void remove_secret_metrics(const Mapping& mapping, std::string& json, LeftOutSecrets& told) {
  const std::string_view all = json;
  std::string out;
  std::size_t copied = 0;
  for (std::size_t at = all.find('{', 1); at != std::string_view::npos; at = all.find('{', std::max(at + 1, copied))) {
    const std::string_view rest = all.substr(at);
    const bool is_metric = rest.starts_with(metric_start) && all[at - 1] != ':';
    if (!(is_metric ? hides_metric : hides_data_set)(mapping, rest, told)) continue;
    out += all.substr(copied, at - copied);
    copied = at + leading_value(rest).size();
    if (!is_metric)
      out += "null";
    else if (all.substr(copied).starts_with(','))
      ++copied;
    else if (out.ends_with(','))
      out.pop_back();
  }
  if (copied > 0) json = out.append(all.substr(copied));
}

}  // namespace edgelog::agent
