// Reads topics.toml, logins.toml and rules.toml.
#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/folder.h"
#include "cli/pipeline/rule_request.h"
#include "common/config/quantity.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"
#include "ops/devices/rule_changes.h"

namespace edgelog::ops::applying {
namespace {

std::optional<std::int64_t> retention_at(const config::Table& table, std::string_view key) {
  if (!table.has(key)) return std::nullopt;
  const std::string word = table.text(key, "");
  if (word == "unlimited") return 0;
  const auto age = config::parse_duration(word);
  if (age && *age >= seconds(1)) return to_millis(*age);
  table.refuse(key, R"(an age such as "12h" or "90d", or "unlimited")");
  return std::nullopt;
}

std::string word_of(const config::Scalar& scalar) {
  return std::visit([](const auto& value) { return fmt::format("{}", value); }, scalar);
}

RuleRequest::Word word_at(const config::Table& table, std::string_view key) {
  return table.scalar(key).transform(word_of);
}

// A value, or each one of a list.
std::vector<std::string> words_at(const config::Table& table, std::string_view key) {
  std::vector<std::string> words;
  for (const config::Scalar& scalar : table.scalars(key)) words.push_back(word_of(scalar));
  return words;
}

// As behind a flag of `edgelog user add`, commas separate names too.
std::vector<std::string> names_at(const config::Table& table, std::string_view key) {
  std::vector<std::string> names;
  for (const std::string& word : words_at(table, key)) {
    const std::vector<std::string> parts = word.empty() ? std::vector{word} : text::split(word, ',');
    names.insert(names.end(), parts.begin(), parts.end());
  }
  return names;
}

RuleRequest request_in(const config::Table& table) {
  return {.devices = table.required_text("devices"),
          .by = author_of_files,
          .field = word_at(table, "field"),
          .alarm = word_at(table, "alarm"),
          .above = word_at(table, "above"),
          .below = word_at(table, "below"),
          .time = word_at(table, "for"),
          .when = words_at(table, "when"),
          .open_for = word_at(table, "open_for"),
          .entry_between = word_at(table, "entry_between"),
          .zone = word_at(table, "zone")};
}

// The store keeps only the later of two such rules, so each apply would swap them.
Status check_agrees(const DeviceRule& rule, const std::vector<DeviceRule>& earlier, const std::string& place) {
  if (std::ranges::none_of(earlier, [&](const DeviceRule& other) { return is_opposed(other, rule); })) return Ok{};
  return Error{
      Code::invalid,
      fmt::format(
          "{}: one rule makes the field {} of {} an alarm, and another has alarm = \"none\"; remove one of them", place,
          rule.field, rule.devices)};
}

void note_stated(const std::string& name, const TopicEntry& topic, std::set<std::string>& stated) {
  stated.insert(stated_topic + name);
  if (topic.retention_ms) stated.insert(stated_retention + name);
  if (topic.partitions) stated.insert(stated_partitions + name);
}

// The commands' messages name flags.
std::string in_words_of_files(std::string message) {
  for (std::size_t at = message.find("--"); at != std::string::npos; at = message.find("--", at + 1)) {
    message.erase(at, 2);
    for (; at < message.size() && (message[at] == '-' || (message[at] >= 'a' && message[at] <= 'z')); ++at)
      if (message[at] == '-') message[at] = '_';
  }
  return message;
}

}  // namespace

std::string retention_word(std::int64_t ms) { return ms <= 0 ? "unlimited" : config::write_duration(milliseconds(ms)); }

bool is_login_of_setup(std::string_view name) {
  constexpr std::string_view programs[] = {"admin", "gateway", "console", "watch", "connect", "streams", "lake"};
  const std::size_t dash = name.find('-');
  const bool is_numbered = dash == std::string_view::npos || config::parse_integer(name.substr(dash + 1));
  return is_numbered && std::ranges::count(programs, name.substr(0, dash)) > 0;
}

Status read_topics(const std::string& text, Folder& folder) {
  const auto document = TAKE(config::Document::from_text(text, "topics.toml"));
  for (const std::string& name : document.root().keys()) {
    const config::Table table = document.root().table(name);
    if (!uplink::valid_event_topic(name)) table.refuse("", "the name of a topic of your own");
    TopicEntry& topic = folder.topics[name] = {retention_at(table, "retention"), std::nullopt};
    if (const auto in_lake = retention_at(table, "lake")) folder.definition.lake[name] = *in_lake;
    if (table.has("partitions")) topic.partitions = table.integer("partitions", 1, {1, 100'000});
    if (topic.partitions && folder.jobs.creates(name))
      table.refuse("partitions", "no such key: the query or source that writes this topic decides that");
    note_stated(name, topic, folder.definition.memory.stated);
  }
  return document.finish();
}

Result<Logins> read_logins(const std::string& text) {
  const auto document = TAKE(config::Document::from_text(text, pipeline::logins_file));
  Logins logins;
  for (const std::string& name : document.root().keys()) {
    const config::Table table = document.root().table(name);
    Grant grant{name,
                names_at(table, "role"),
                names_at(table, "topics"),
                names_at(table, "outputs"),
                names_at(table, "groups"),
                names_at(table, "transactional_ids"),
                names_at(table, "sites")};
    TRY(document.root().is_table(name) ? Ok{} : document.finish());
    const auto rights = rights_of(grant);
    if (!rights)
      return Error{Code::invalid, fmt::format("logins.toml: {}: {}", name, in_words_of_files(rights.error().what))};
    if (is_login_of_setup(name) || name.empty() || name == "*" || name == "ANONYMOUS")
      table.refuse("", "the name of a person or a service; setup's logins stay as they are");
    logins[name] = {std::move(grant), *rights};
  }
  TRY(document.finish());
  return logins;
}

Status read_rules(const std::string& text, const std::string& path, Folder& folder) {
  const auto document = TAKE(config::Document::from_text(text, path));
  std::vector<std::pair<std::size_t, RuleRequest>> requests;  // with their lines
  for (const config::Table& table : document.root().tables("rule"))
    requests.emplace_back(table.lines("devices").first, request_in(table));
  TRY(document.finish());
  for (const auto& [line, request] : requests) {
    const auto rules = rules_of(request);
    if (!rules)
      return Error{Code::invalid, fmt::format("{}:{}: {}", path, line, in_words_of_files(rules.error().what))};
    for (const DeviceRule& rule : *rules)
      if (!rule.alarm.empty()) TRY(check_agrees(rule, folder.rules, fmt::format("{}:{}", path, line)));
    folder.rules.insert(folder.rules.end(), rules->begin(), rules->end());
  }
  return Ok{};
}

}  // namespace edgelog::ops::applying
