#include "cli/pipeline/test.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cli/pipeline/programs.h"
#include "cli/pipeline/sample_alarms.h"
#include "cli/pipeline/selects.h"
#include "common/io/files.h"
#include "common/json/object.h"
#include "common/text/lines.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "streams/query/alarm.h"

namespace edgelog::ops::applying {
namespace {

using RowsByTopic = std::map<std::string, std::vector<std::string>>;

// Whether a device of this site could match. An agent serves the site of its own name, unless it was moved.
bool may_cover_site(const DeviceRule& rule, const std::string& site) {
  const std::string prefix = site + '/';
  const std::size_t star = rule.devices.find('*');
  if (rule.covers(site) || rule.devices.starts_with(prefix)) return true;
  if (star == std::string::npos) return false;
  return matches_pattern(rule.devices.substr(0, rule.devices.find('/')), site) ||
         (!rule.devices.contains('/') && prefix.starts_with(rule.devices.substr(0, star)));
}

// Which fields the samples of all cases have yielded.
class SeenFields {
 public:
  explicit SeenFields(const Folder& folder) : folder_(folder) {}

  void add(const std::string& topic, const json::Object& row) {
    std::set<std::string> paths;
    add_paths(row, "", paths);
    for (const DeviceRule& rule : folder_.rules) {
      const auto follows = [&](const json::Field& field) { return rule.can_follow(field); };
      if (rule.is_for_doors() ? std::ranges::any_of(row, follows) : has_path(paths, rule.field_in(row.text("key"))))
        fed_rules_.insert(&rule);
    }
    by_topic_[topic].merge(paths);
    const std::string key = row.text("key");
    sample_sites_.insert(key.substr(0, key.find('/')));
  }

  std::vector<std::string> missing() {
    std::vector<std::string> failures;
    for (const auto& [name, query] : folder_.jobs.queries) {
      for (const streams::Source& source : query.sources) add_missing(query, source.topic, source.declared, failures);
      for (const streams::TableSpec& table : query.tables)
        if (!table.topic.empty()) add_missing(query, table.topic, table.fields, failures);
    }
    for (const DeviceRule& rule : folder_.rules) {
      if (!fed_rules_.contains(&rule) && rule.alarm != DeviceRule::no_alarm)
        failures.push_back(
            fmt::format("the rule for {} needs the field {}, which no sample yields", rule.devices, rule.field));
      if (!has_site(rule))
        failures.push_back(
            fmt::format("the rule for {} matches no agent of sites.csv, and no site of a sample", rule.devices));
    }
    return failures;
  }

 private:
  bool has_site(const DeviceRule& rule) const {
    const auto is_covered = [&](const std::string& site) { return may_cover_site(rule, site); };
    return folder_.sites.empty() || std::ranges::any_of(sample_sites_, is_covered) ||
           std::ranges::any_of(folder_.sites, [&](const cli::PlannedSite& site) { return is_covered(site.row.agent); });
  }

  static void add_paths(const json::Object& object, const std::string& prefix, std::set<std::string>& paths) {
    for (const json::Field& field : object) {
      if (field.value.kind == json::Kind::null) continue;
      const std::string path = prefix + std::string(field.name);
      paths.insert(path);
      if (field.value.raw.starts_with('{')) add_paths(object.object(field.name), path + '.', paths);
      if (field.value.raw.starts_with('[')) paths.insert(path + ".*");
    }
  }

  // Any path into a list counts.
  static bool has_path(const std::set<std::string>& paths, std::string_view field) {
    return std::ranges::any_of(paths, [&](std::string_view path) {
      return path == field || (path.ends_with(".*") && field.starts_with(path.substr(0, path.size() - 1)));
    });
  }

  // Only corrections and early results have the last two.
  void add_missing(const streams::Query& query, const std::string& topic, const std::vector<streams::Field>& fields,
                   std::vector<std::string>& failures) {
    for (const streams::Field& field : fields) {
      if (field.hidden || by_topic_[topic].contains(field.name) || field.name == "retracted" || field.name == "final")
        continue;
      std::string failure =
          fmt::format("{} needs the field {} of the topic {}, which no sample yields", query.path, field.name, topic);
      if (std::ranges::count(failures, failure) == 0) failures.push_back(std::move(failure));
    }
  }

  const Folder& folder_;
  std::map<std::string, std::set<std::string>> by_topic_;
  std::set<const DeviceRule*> fed_rules_;
  std::set<std::string> sample_sites_;
};

// Those that are not blank. A file that is absent has none.
Result<std::vector<std::string>> expected_lines(const std::string& path) {
  const auto bytes = TAKE(io::file_exists(path) ? cli::read_given_file(path) : std::string());
  const auto content = TAKE(text::read_whole(bytes, path));
  std::vector<std::string> lines;
  for (const std::string& line : text::split(content, '\n'))
    if (const std::string_view trimmed = text::trim(line); !trimmed.empty()) lines.emplace_back(trimmed);
  return lines;
}

// Each line of expected/dead-letters.txt is a part of an expected dead letter's reason.
Status compare_dead_letters(const std::string& expected, const std::vector<std::string>& letters,
                            TestOutcome& outcome) {
  const auto parts = TAKE(expected_lines(expected + "/dead-letters.txt"));
  const auto has = [](const std::string& letter, const std::string& part) {
    return letter.find(part) != std::string::npos;
  };
  for (const std::string& letter : letters)
    if (std::ranges::none_of(parts, [&](const std::string& part) { return has(letter, part); }))
      outcome.failures.push_back("unexpected dead letter: " + letter);
  for (const std::string& part : parts)
    if (std::ranges::none_of(letters, [&](const std::string& letter) { return has(letter, part); }))
      outcome.failures.push_back("missing dead letter: " + part);
  return Ok{};
}

Status write_expected(const std::string& directory, RowsByTopic rows) {
  const std::string expected = directory + "/expected";
  for (const std::string& topic : names_in(directory + "/given", ".jsonl")) rows.erase(topic);
  for (const std::string& topic : names_in(expected, ".jsonl")) rows.try_emplace(topic);
  TRY(io::make_folder(expected, 0755));
  for (const auto& [topic, lines] : rows) {
    std::string content;
    for (const std::string& line : lines) content += line + '\n';
    TRY(io::replace_file(fmt::format("{}/{}.jsonl", expected, topic), content, 0644));
  }
  return Ok{};
}

// A case must not pass because it expects nothing.
void require_expectations(const Folder& folder, const std::string& expected, const RowsByTopic& rows,
                          TestOutcome& outcome) {
  const std::vector<std::string> topics = names_in(expected, ".jsonl");
  for (const auto& [name, query] : folder.jobs.queries)
    if (rows.contains(query.to) && std::ranges::count(topics, query.to) == 0)
      outcome.failures.push_back(fmt::format(
          "the query {} has results, but there is no {}/{}.jsonl; --update writes it", name, expected, query.to));
  if (outcome.failures.empty() && topics.empty() && !io::file_exists(expected + "/dead-letters.txt") &&
      !io::file_exists(expected + "/alarms.txt"))
    outcome.failures.push_back(fmt::format("there is no {}/TOPIC.jsonl; --update writes them", expected));
}

Status compare_alarms(const std::string& path, const std::set<std::string>& alarms, TestOutcome& outcome) {
  const auto lines = TAKE(expected_lines(path));
  for (const std::string& alarm : alarms)
    if (!std::ranges::contains(lines, alarm)) outcome.failures.push_back("unexpected alarm: " + alarm);
  for (const std::string& line : lines)
    if (!alarms.contains(line)) outcome.failures.push_back("missing alarm: " + line);
  return Ok{};
}

// A case without the file says nothing about alarms.
Status check_alarms(const std::string& expected, const std::set<std::string>& alarms, bool updates,
                    TestOutcome& outcome) {
  const std::string path = expected + "/alarms.txt";
  if (!io::file_exists(path) && (!updates || alarms.empty())) return Ok{};
  if (!updates) return compare_alarms(path, alarms, outcome);
  std::string content;
  for (const std::string& alarm : alarms) content += alarm + '\n';
  return io::replace_file(path, content, 0644);
}

// What `edgelog-streams chain` has printed.
struct ChainOutput {
  RowsByTopic rows;
  std::vector<std::string> letters;
  std::vector<SampleEvent> alarm_results = {};
};

void take_chain_line(const Folder& folder, const std::string& line, SeenFields& seen, ChainOutput& output) {
  const json::Object printed = json::Object::parse(line).value_or(json::Object()), row = printed.object("row");
  const std::string topic = printed.text("topic");
  if (topic == streams::dead_letter_topic)
    return output.letters.push_back(
        fmt::format("query {}: {}: {}", row.text("query"), row.text("key"), row.text("reason")));
  const std::string& text = output.rows[topic].emplace_back(printed.nested("row"));
  seen.add(topic, row);
  if (const auto query = folder.jobs.queries.find(printed.text("query"));
      query != folder.jobs.queries.end() && !query->second.alarm.empty())
    output.alarm_results.push_back({topic, row.text("key"), text, 0, {{streams::alarm_header, query->second.alarm}}});
}

Result<TestOutcome> run_case(const Folder& folder, const std::string& name, bool updates, SeenFields& seen) {
  const std::string directory = fmt::format("{}/tests/{}", folder.path, name), expected = directory + "/expected";
  auto samples = TAKE(read_samples(folder, directory));
  const std::vector<std::string> words{"edgelog-streams", "chain", folder.path + "/queries",
                                       !updates && io::file_exists(expected) ? expected : ""};
  const auto ended = TAKE(run_program(words, samples.records + zone_lines(labels_in(folder))));
  if (ended.code > 1) return Error{Code::invalid, directory + ": correct the mistake above"};
  TestOutcome outcome{name, {}};
  if (ended.code == 1) outcome.failures.emplace_back("the rows differ; if the change is right, run this with --update");
  ChainOutput output{{}, std::move(samples.refusals)};
  for (const std::string& line : text::split(ended.output, '\n')) take_chain_line(folder, line, seen, output);
  TRY(compare_dead_letters(expected, output.letters, outcome));
  if (updates) TRY(write_expected(directory, output.rows));
  const auto alarms = TAKE(alarms_of(folder, samples.events, output.alarm_results));
  TRY(check_alarms(expected, alarms, updates, outcome));
  require_expectations(folder, expected, output.rows, outcome);
  return outcome;
}

}  // namespace

Result<std::vector<TestOutcome>> run_tests(const Folder& folder, bool updates) {
  // Only an installation knows which queries have run, so each counts as new.
  for (const auto& [name, select] : folder.selects)
    if (!select.refusal_if_new.empty()) return Error{Code::invalid, select.refusal_if_new};
  const std::vector<std::string> cases = names_in(folder.path + "/tests", "");
  if (cases.empty())
    return Error{Code::invalid, fmt::format("there is no test; put sample messages into {}/tests/NAME/messages.txt, as "
                                            "`mosquitto_sub -v` prints them",
                                            folder.path)};
  SeenFields seen(folder);
  std::vector<TestOutcome> outcomes;
  for (const std::string& name : cases) {
    auto outcome = TAKE(run_case(folder, name, updates, seen));
    outcomes.push_back(std::move(outcome));
  }
  outcomes.push_back({"fields", seen.missing()});
  return outcomes;
}

}  // namespace edgelog::ops::applying
