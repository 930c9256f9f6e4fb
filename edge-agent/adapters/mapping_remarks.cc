#include "edge-agent/adapters/mapping_remarks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

#include "common/http/message.h"

namespace edgelog::agent {
namespace {

std::vector<std::string> unread_entities(const Intake& intake) {
  return intake.mapping().entities.used() ? intake.entities().unread() : std::vector<std::string>();
}

void note_mute_detectors(const Intake& intake, std::vector<std::string>& notes) {
  if (const auto& mute = intake.translator().device_classes().mute(); intake.mapping().device_classes && !mute.empty())
    notes.push_back(
        fmt::format("these detectors raise no alarm, for their class, template or number; the mapping "
                    "homeassistant reads more: {}",
                    fmt::join(mute, ", ")));
  if (const std::string& list = intake.mapping().models.list_topic;
      !list.empty() && intake.translator().device_models().is_cut_off())
    notes.push_back(
        fmt::format("{} is too long or damaged, so a detector that is known only by its model may raise no "
                    "alarm; raise message_bytes_max",
                    list));
}

void note_left_out(const Translator& translator, std::vector<std::string>& notes) {
  for (const std::string& note : {translator.secrets_advice(), translator.sparkplug().unnamed_texts()})
    if (!note.empty()) notes.push_back(note);
}

}  // namespace

std::vector<std::string> mapping_notes(const Intake& intake) {
  constexpr std::size_t named_max = 5;
  std::vector<std::string> notes;
  note_mute_detectors(intake, notes);
  for (const EntityAdvice& advice : intake.entity_advice()) notes.push_back(advice.text(3));
  if (std::string advice = intake.translator().sparkplug().advice(); !advice.empty())
    notes.push_back(std::move(advice));
  if (std::string advice = intake.translator().charset_advice(); !advice.empty()) notes.push_back(std::move(advice));
  note_left_out(intake.translator(), notes);
  if (!intake.follows_all_retained())
    notes.push_back(
        fmt::format("the input follows its limit of {} retained topics; on further ones, it misses a state "
                    "that changes while the agent is away",
                    retained_topics_max));
  if (!intake.options().awaited && !intake.hub_heard().empty())
    notes.push_back(
        fmt::format("the hub {} connects through the agent, and discards its messages, alarms too, while the "
                    "agent restarts; let the agent subscribe instead (docs/connect/hubs.md)",
                    intake.hub_heard()));
  if (const auto unread = unread_entities(intake); !unread.empty())
    notes.push_back(fmt::format("{}these entities are not stored: {}",
                                unread.size() > named_max ? fmt::format("among {} that the agent's status page lists, ",
                                                                        intake.entities().unread_count())
                                                          : "",
                                fmt::join(std::span(unread).first(std::min(unread.size(), named_max)), ", ")));
  const auto topics = intake.unmatched();
  if (topics.empty()) return notes;
  std::string names;
  for (const auto& topic : std::span(topics).first(std::min(topics.size(), named_max)))
    names.append(names.empty() ? "" : ", ").append(topic.name);
  notes.push_back(fmt::format("no rule fits these topics, so their messages are no events: {}{}", names,
                              topics.size() > named_max ? " and others, which the agent's status page lists" : ""));
  return notes;
}

std::string mapping_html(const Intake& intake) {
  const std::string input = http::escape_html(intake.options().input);
  std::string html;
  for (const EntityAdvice& advice : intake.entity_advice())
    html += fmt::format("<p>Input {}: {}.</p>", input, http::escape_html(advice.text(1000)));
  if (const std::string advice = intake.translator().sparkplug().advice(); !advice.empty())
    html += fmt::format("<p>Input {}: {}.</p>", input, http::escape_html(advice));
  std::vector<std::string> left_out;
  note_left_out(intake.translator(), left_out);
  for (const std::string& note : left_out) html += fmt::format("<p>Input {}: {}.</p>", input, http::escape_html(note));
  for (const std::string& entity : unread_entities(intake))
    html += fmt::format("<p>Input {} does not store {}.</p>", input, http::escape_html(entity));
  const auto topics = intake.unmatched();
  if (topics.empty()) return html;
  html += fmt::format("<table><tr><th>topics of input {} without a rule in {}<th>messages</tr>", input,
                      http::escape_html(intake.mapping().name));
  for (const auto& topic : topics)
    html += fmt::format("<tr><td>{}<td>{}</tr>", http::escape_html(topic.name), topic.messages);
  return html + "</table>";
}

}  // namespace edgelog::agent
