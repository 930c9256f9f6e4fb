#include "streams/ask/question.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/config/flags.h"
#include "common/config/kafka.h"
#include "common/io/loop.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/ask/topic_table.h"

namespace edgelog::streams {
namespace {

std::string path_of(const Question& question) { return question.save.empty() ? "query.toml" : question.save; }

std::string toml_key(const std::string& name) { return is_name(name, "_-") ? name : config::write_text(name); }

// A literal string keeps the SELECT readable, but cannot hold every character.
std::string toml_sql(const std::string& sql) {
  const auto is_control = [](unsigned char c) { return (c < ' ' && c != '\n' && c != '\t') || c == 0x7f; };
  const std::string quotes(3, '\'');
  if (sql.find(quotes) != std::string::npos || std::ranges::any_of(sql, is_control)) return config::write_text(sql);
  return fmt::format("{0}\n{1}\n{0}", quotes, sql);
}

std::string toml_fields(const std::vector<Field>& fields) {
  std::string list;
  for (const Field& field : fields)
    list += fmt::format(R"({} {} = "{}?")", list.empty() ? "" : ",", toml_key(field.name), name_of(field.type));
  return fmt::format("{{{}}}", list.empty() ? "" : list + ' ');
}

Status add_table(const std::string& given, Question& question) {
  const std::size_t sign = given.find('=');
  if (sign == std::string::npos && is_name(given, "._-")) {
    question.joined_topics.push_back({given});
    return Ok{};
  }
  if (sign == 0 || sign == std::string::npos || sign + 1 == given.size())
    return Error{Code::invalid, "--table: expected a topic, or NAME=FILE such as rooms=rooms.csv, got " + given};
  std::error_code ignored;
  question.tables.emplace_back(given.substr(0, sign), std::filesystem::absolute(given.substr(sign + 1), ignored));
  return Ok{};
}

Status take_flag(const std::string& name, const std::string& value, Question& question) {
  if (name == "kafka-config") return config::read_kafka_file(value, question.properties);
  if (name == "table") return add_table(value, question);
  if (name == "brokers") question.brokers = value;
  if (name == "from-ms") question.from = text::number_in<Millis>(value);
  if (name == "to-ms") question.to = text::number_in<Millis>(value);
  if (name == "timeout-ms") question.timeout_ms = text::number_in(value, question.timeout_ms);
  if (name == "sql") question.sql = value;
  if (name == "period") question.period = value;
  if (name == "window") question.window = value;
  if (name == "zone") question.zone = value;
  if (name == "memory") question.memory = value;
  if (name == "scratch") question.scratch = value;
  if (name == "save") question.save = value;
  if (name == "events") question.event_topics.push_back(text::lower_case(value));
  if (name == "missing") question.accepts_partial = value == "accept";
  if (name == "time") question.by_arrival = value == "arrival";
  if (name == "format" && value == "json") question.format = AnswerFormat::json;
  if (name == "format" && value == "csv") question.format = AnswerFormat::csv;
  if (name == "format" && value == "semicolons") question.format = AnswerFormat::csv_with_semicolons;
  return Ok{};
}

Status check_save(const std::filesystem::path& path) {
  if (path.extension() != ".toml" || !is_name(path.stem().string(), "_-"))
    return Error{Code::invalid, "--save: expected a file NAME.toml, whose name has only letters, digits, '_' and '-'"};
  if (std::error_code ignored; std::filesystem::exists(path, ignored))
    return Error{Code::invalid, fmt::format("--save: {} exists; remove it, or choose another name", path.string())};
  if (std::error_code ignored; path.has_parent_path() && !std::filesystem::is_directory(path.parent_path(), ignored))
    return Error{Code::invalid, fmt::format("--save: there is no folder {}", path.parent_path().string())};
  return Ok{};
}

}  // namespace

Result<Question> read_question(int argc, const char* const* argv) {
  std::vector<config::FlagSpec> specs;
  for (const std::string name :
       {"sql", "brokers", "kafka-config", "from-ms", "to-ms", "period", "window", "zone", "memory", "scratch", "table",
        "format", "save", "time", "timeout-ms", "events", "missing"})
    specs.push_back({name, "--" + name, false, name == "table" || name == "events"});
  const auto flags = TAKE(config::parse_flags(specs, argc, argv));
  Question question;
  question.asked_at = io::wall_now().value();
  for (const auto& [name, value] : flags.each) TRY(take_flag(name, value, question));
  if (question.sql.empty() || question.brokers.empty())
    return Error{Code::invalid, "`edgelog-streams ask` works for `edgelog query`; see edgelog query --help"};
  if (!question.save.empty()) TRY(check_save(question.save));
  return question;
}

std::string query_file_text(const Question& question, const std::vector<TopicFields>& topics,
                            const std::string& window) {
  std::string text = fmt::format("sql = {}\n", toml_sql(question.sql));
  const auto add = [&](const std::string& key, const std::string& value) {
    if (!value.empty()) text += fmt::format("{} = {}\n", key, config::write_text(value));
  };
  add("to", question.result_topic);
  add("time", question.by_arrival ? "arrival" : "event");
  if (text::lower_case(question.sql).find("order") != std::string::npos) add("nulls", "last");
  text += "strict = true\n";
  add("window", window);
  add("zone", question.zone);
  add("memory", question.memory);
  add("scratch", question.scratch);
  for (const auto& [name, file] : question.tables) add("tables." + toml_key(name), file);
  for (const auto& [topic, rows] : question.joined_topics)
    text += fmt::format("tables.{} = {{ topic = {}, fields = {} }}\n", toml_key(topic), config::write_text(topic),
                        toml_fields(rows ? rows->fields() : std::vector<Field>()));
  for (const TopicFields& input : topics)
    text += fmt::format("from.{} = {}\n", toml_key(input.topic), toml_fields(input.fields));
  return text;
}

Result<Query> query_of(const Question& question, const std::vector<TopicFields>& topics, const std::string& window) {
  const auto document = config::Document::from_text(query_file_text(question, topics, window), path_of(question));
  if (!document) return Error{Code::invalid, document.error().what};
  auto query = read_query(*document, path_of(question));
  if (!query) return Error{Code::invalid, query.error().what};
  query->timeout = seconds(86'400);  // Whoever asks can press Ctrl-C.
  query->resident_share = 8;
  query->asked_at = question.asked_at;
  return query;
}

// An error about a file has the form "FILE:LINE: KEY: what", and the key says which flag it concerns.
std::string without_file(const Question& question, std::string message) {
  if (!message.starts_with(path_of(question) + ':')) return message;
  message.erase(0, message.find(": ", path_of(question).size()) + 2);
  constexpr std::pair<std::string_view, std::string_view> flags_of_keys[]{
      {"sql", ""},
      {"window", "--window: "},
      {"zone", "--zone: "},
      {"memory", "--memory: "},
      {"scratch", "--scratch: "},
      {"to", "--save: the file's name becomes the result topic; "}};
  const std::string named = message.substr(0, message.find(": "));
  for (const auto& [key, flag] : flags_of_keys)
    if (key == named) return message.replace(0, key.size() + 2, flag);
  return message;
}

}  // namespace edgelog::streams
