#include "edge-agent/adapters/agent_config_checks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/text/host.h"
#include "common/uplink/names.h"
#include "edge-agent/adapters/inputs/line_feed.h"
#include "edge-agent/adapters/inputs/session_notes.h"
#include "edge-agent/adapters/site_inputs.h"
#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

bool takes_lines(const Mapping& mapping) {
  Captures captures;
  const TopicRule* rule = mapping.match(line_topic, captures);
  return rule != nullptr && !rule->ignore;
}

// A topic that fits the filter, and has none of another filter's words where this one has wildcards.
std::string example_topic(std::string filter) {
  if (filter.ends_with('#')) filter.replace(filter.size() - 1, 1, "+/+");
  std::ranges::replace(filter, '+', '?');
  return filter;
}

// The filters of two FullTopics, such as tele/# and +/tele/+, meet only at a device that is called `tele`.
bool share_topics(const std::string& one, const std::string& other, bool have_one_base) {
  if (have_one_base) return filters_meet(one, other);
  return one == other || filter_covers(one, example_topic(other)) || filter_covers(other, example_topic(one));
}

bool store_the_same(const InputConfig& one, const InputConfig& other) {
  if (!one.kind->subscribes || !other.kind->subscribes || server_name_of(one) != server_name_of(other) ||
      one.mapping.name != other.mapping.name)
    return false;
  for (const std::string& ours : filters_of(one))
    for (const std::string& theirs : filters_of(other))
      if (share_topics(ours, theirs, one.mapping_options.base_topic == other.mapping_options.base_topic)) return true;
  return false;
}

bool needs_leading_slash(const Mapping& mapping) {
  return std::ranges::all_of(mapping.filters(), [](const std::string& filter) { return filter.starts_with('/'); });
}

// Also what an input reads only with `filters` of its own.
std::vector<std::string> readable_filters(const Mapping& mapping) {
  std::vector<std::string> all = mapping.filters();
  for (const TopicRule& rule : mapping.topics) {
    if (rule.ignore) continue;
    all.push_back(rule.pattern.filter());
    if (const auto before = rule.pattern.text_before_device();
        before && rule.spans_levels && !mapping.device_endings.empty())
      all.push_back(fmt::format("{}#", *before));
  }
  return without_covered(all);
}

}  // namespace

std::vector<std::string> doubled_inputs(const std::vector<InputConfig>& inputs) {
  std::vector<std::string> sentences;
  for (auto input = inputs.begin(); input != inputs.end(); ++input) {
    const auto first =
        std::find_if(inputs.begin(), input, [&](const auto& one) { return store_the_same(one, *input); });
    if (first != input)
      sentences.push_back(
          fmt::format("{} and {} subscribe to the same topics with the same mapping, so those messages "
                      "are stored twice; remove one, or give them separate `filters`",
                      first->name, input->name));
  }
  return sentences;
}

std::vector<Objection> objections(const InputConfig& input, const std::vector<InputConfig>& others) {
  std::vector<Objection> all;
  if (input.kind->ends && std::ranges::any_of(others, [](const InputConfig& other) { return other.kind->ends; }))
    all.push_back({"kind", "one input at most that reads stdin"});
  for (const InputConfig& other : others) {
    if (input.kind->listens && input.listen.port != 0 && input.listen.port == other.listen.port &&
        input.listen.host == other.listen.host)
      all.push_back({"listen", fmt::format("another address than that of the input '{}'", other.name)});
    if (input.kind == &socket_kind && other.kind == input.kind && other.path == input.path)
      all.push_back({"path", fmt::format("another path than that of the input '{}'", other.name)});
  }
  if (input.kind->reads_lines) {
    if (!takes_lines(input.mapping))
      all.push_back({"mapping", fmt::format("one with a rule for the topic '{}', as json has, for a kind that "
                                            "reads lines; '{}' has none",
                                            line_topic, input.mapping.name)});
    return all;
  }
  if (input.host.empty()) all.push_back({"host", "the host of the site's MQTT server"});
  if (input.kind == &http_kind && needs_leading_slash(input.mapping))
    all.push_back({"mapping",
                   "patterns and a base_topic without a slash at the front, since an HTTP input reads the path /a/b as "
                   "the topic a/b"});
  const std::vector<std::string> useful = readable_filters(input.mapping);
  const auto fits = [&](const std::string& filter) {
    return std::any_of(useful.begin(), useful.end(), [&](const auto& other) { return filters_meet(filter, other); });
  };
  for (const std::string& filter : input.filters)
    if (!fits(filter))
      all.push_back({"filters", fmt::format("filters for topics that the mapping '{}' has rules for ({}), not '{}'",
                                            input.mapping.name, fmt::join(useful, ", "), filter)});
  return all;
}

Status check_logins(const AgentConfig& config) {
  for (const InputConfig& input : config.inputs) {
    const HttpInputOptions& http = input.http;
    const bool has_login = !http.login.password.empty() || !http.login.token.empty();
    if (http.host.empty() || has_login || http.anonymous || text::is_loopback(http.host)) continue;
    if (SessionNotes(config.data + "/mqtt-sessions.json").knows_address(input.kind->address(input))) continue;
    return Error{Code::invalid,
                 fmt::format("input {}: anyone who reaches {}:{} could post events; set token_file, or user and "
                             "password_file. If its devices cannot log in, set anonymous = true",
                             input.name, http.host, http.port)};
  }
  return Ok{};
}

std::string impossible_stream(const Mapping& mapping, const std::string& site) {
  const Captures none;
  for (const TopicRule& topic : mapping.topics)
    for (const EventRule& event : topic.events) {
      std::string stream;
      if (event.stream.render({site, "", &none, nullptr}, stream) && !uplink::valid_event_topic(stream)) return stream;
    }
  return {};
}

}  // namespace edgelog::agent
