// Reads topics.toml, logins.toml and rules.toml.
#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/folder.h"
#include "common/config/quantity.h"
#include "common/uplink/names.h"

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

// A value, or each one of a list, as it would stand behind a flag.
std::vector<std::string> words_at(const config::Table& table, std::string_view key) {
  std::vector<std::string> words;
  for (const config::Scalar& scalar : table.scalars(key))
    words.push_back(std::visit([](const auto& value) { return fmt::format("{}", value); }, scalar));
  return words;
}

Flags flags_at(const config::Table& table, std::initializer_list<const char*> keys) {
  Flags flags;
  for (const char* key : keys) {
    std::string flag = key;
    std::ranges::replace(flag, '_', '-');
    for (std::string& word : words_at(table, key)) flags.emplace(flag, std::move(word));
  }
  return flags;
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
  }
  return document.finish();
}

Result<Logins> read_logins(const std::string& text) {
  const auto document = TAKE(config::Document::from_text(text, pipeline::logins_file));
  Logins logins;
  for (const std::string& name : document.root().keys()) {
    const config::Table table = document.root().table(name);
    Flags flags = flags_at(table, {"role", "topics", "outputs", "groups", "transactional_ids", "sites"});
    TRY(document.root().is_table(name) ? Ok{} : document.finish());
    const auto rights =
        rights_of({name, words_at(table, "role"), words_at(table, "topics"), words_at(table, "outputs"),
                   words_at(table, "groups"), words_at(table, "transactional_ids"), words_at(table, "sites")});
    if (!rights)
      return Error{Code::invalid, fmt::format("logins.toml: {}: {}", name, in_words_of_files(rights.error().what))};
    if (is_login_of_setup(name) || name.empty() || name == "*" || name == "ANONYMOUS")
      table.refuse("", "the name of a person or a service; setup's logins stay as they are");
    logins[name] = {std::move(flags), *rights};
  }
  TRY(document.finish());
  return logins;
}

Status read_rules(const std::string& text, const Hooks& hooks, Folder& folder) {
  const auto document = TAKE(config::Document::from_text(text, "rules.toml"));
  std::vector<std::pair<config::Table, Flags>> entries;
  for (const config::Table& table : document.root().tables("rule")) {
    table.required_text("devices");
    entries.emplace_back(table, flags_at(table, {"field", "alarm", "when", "above", "below", "for", "open_for",
                                                 "entry_between", "zone"}));
  }
  TRY(document.finish());
  for (const auto& [table, flags] : entries) {
    auto rules = hooks.rules_of(table.text("devices", ""), flags);
    if (!rules)
      return Error{Code::invalid, fmt::format("rules.toml:{}: {}", table.lines("devices").first,
                                              in_words_of_files(rules.error().what))};
    for (DeviceRule& rule : *rules) folder.rules.emplace_back(std::move(rule)).by = author_of_files;
  }
  return Ok{};
}

}  // namespace edgelog::ops::applying
