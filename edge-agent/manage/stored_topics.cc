#include "edge-agent/manage/stored_topics.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/fleet/json_fields.h"
#include "common/json/writer.h"
#include "common/text/strings.h"
#include "edge-agent/adapters/site_inputs.h"

namespace edgelog::agent {
namespace {

const InputConfig* input_named(const Plan& plan, const std::string& name) {
  const auto found = std::ranges::find(plan.inputs, name, &InputConfig::name);
  return found == plan.inputs.end() ? nullptr : &*found;
}

bool subscribes_to(const InputConfig& input, std::string_view topic) {
  const auto meets = [&](const std::string& filter) { return filters_meet(filter, topic); };
  return !input.kind->subscribes || std::ranges::any_of(filters_of(input), meets);
}

enum class Handling : std::uint8_t { dropped, ignored, read };

Handling handling_of(const InputConfig* input, std::string_view topic) {
  Captures captures;
  const TopicRule* const rule = input == nullptr ? nullptr : input->mapping.match(topic, captures, true);
  if (rule == nullptr) return Handling::dropped;
  if (rule->ignore) return Handling::ignored;
  return subscribes_to(*input, topic) ? Handling::read : Handling::dropped;
}

bool has_rule_within(const InputConfig* input, const std::string& filter) {
  return input != nullptr && std::ranges::any_of(input->mapping.topics, [&](const TopicRule& rule) {
           return filters_meet(rule.pattern.filter(), filter) && (rule.ignore || subscribes_to(*input, filter));
         });
}

// The filter of the messages that this rule puts into `stream`, or nothing if it puts none there.
std::string filter_feeding(const TopicRule& rule, const EventRule& event, const std::string& stream) {
  if (event.stream.needs_payload()) return rule.pattern.filter();
  const auto gives_stream = [&](const Captures& captures) {
    std::string rendered;
    return event.stream.render({"", "", &captures, nullptr}, rendered) && rendered == stream;
  };
  if (gives_stream({})) return rule.pattern.filter();
  std::string pattern = rule.pattern.text();
  for (std::size_t open = 0; (open = pattern.find('{', open)) != std::string::npos; ++open) {
    const std::string name = pattern.substr(open + 1, pattern.find('}', open) - open - 1);
    if (!gives_stream({{{name, stream}}})) continue;
    const auto narrowed = TopicPattern::parse(pattern.replace(open, name.size() + 2, stream));
    return narrowed ? narrowed->filter() : "";
  }
  return "";
}

}  // namespace

StoredTopics StoredTopics::decode(std::string_view text) {
  StoredTopics topics;
  while (!text.empty())
    if (const auto line = json::Object::parse(text::take_until(text, '\n')); line && !line->text("topic").empty())
      topics.add(line->text("input"), line->text("topic"));
  return topics;
}

std::string StoredTopics::encode() const {
  std::string text = "{\"v\":1}\n";
  for (const auto& [input, topics] : by_input_)
    for (const std::string& topic : topics)
      text += fmt::format("{{\"input\":{},\"topic\":{}}}\n", json::quoted(input), json::quoted(topic));
  return text;
}

bool StoredTopics::add(const std::string& input, const std::string& topic) {
  std::set<std::string>& topics = by_input_[input];
  return topics.size() < RecentMessages::topics_max && topics.insert(topic).second;
}

void StoredTopics::keep_read_by(const Plan& plan) {
  for (auto& [name, topics] : by_input_) {
    const InputConfig* const input = input_named(plan, name);
    std::erase_if(topics, [&](const std::string& topic) { return handling_of(input, topic) != Handling::read; });
  }
}

bool StoredTopics::has_topic_in(const std::string& input, const std::string& filter) const {
  const auto found = by_input_.find(input);
  return found != by_input_.end() &&
         std::ranges::any_of(found->second, [&](const std::string& topic) { return filters_meet(filter, topic); });
}

bool StoredTopics::explains(const Plan& plan, const std::string& stream) const {
  for (const InputConfig& input : plan.inputs)
    for (const TopicRule& rule : input.mapping.topics)
      for (const EventRule& event : rule.events)
        if (const std::string filter = filter_feeding(rule, event, stream);
            !filter.empty() && has_topic_in(input.name, filter))
          return true;
  return false;
}

// A stream may be older than this list. It is lost if none of the rules that could have fed it has a successor.
std::string StoredTopics::dropped_filter(const Plan& running, const Plan& next, const std::string& stream) const {
  std::string first;
  for (const InputConfig& input : running.inputs)
    for (const TopicRule& rule : input.mapping.topics)
      for (const EventRule& event : rule.events) {
        const std::string filter = filter_feeding(rule, event, stream);
        if (filter.empty() || !subscribes_to(input, filter)) continue;
        if (has_rule_within(input_named(next, input.name), filter) || has_topic_in(input.name, filter)) return "";
        if (first.empty()) first = filter;
      }
  return first;
}

std::vector<std::string> StoredTopics::dropped(const Plan& running, const Plan& next,
                                               const std::vector<std::string>& streams) const {
  std::set<std::string> lost;
  for (const auto& [name, topics] : by_input_) {
    const InputConfig *const before = input_named(running, name), *const after = input_named(next, name);
    for (const std::string& topic : topics)
      if (handling_of(after, topic) == Handling::dropped && handling_of(before, topic) == Handling::read)
        lost.insert(topic);
  }
  // A trial of `next` may have begun a stream.
  for (const std::string& stream : streams)
    if (!stream.starts_with("edgelog.") && !explains(next, stream)) lost.insert(dropped_filter(running, next, stream));
  lost.erase("");
  return {lost.begin(), lost.end()};
}

std::string topic_list_text(const std::vector<std::string>& topics) {
  constexpr std::size_t bytes_max = 200;
  std::string text;
  std::size_t named = 0;
  for (; named < topics.size() && (named == 0 || text.size() + topics[named].size() < bytes_max); ++named)
    text += (named == 0 ? "" : ", ") + std::string(fleet::cut_to(topics[named], bytes_max));
  return named == topics.size() ? text : fmt::format("{} and {} more", text, topics.size() - named);
}

}  // namespace edgelog::agent
