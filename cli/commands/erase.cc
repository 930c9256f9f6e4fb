// edgelog erase, and the requests of edgelog import --undo.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/commands/commands.h"
#include "cli/commands/erase_command.h"
#include "cli/erase/rights.h"
#include "cli/erase/sinks.h"
#include "cli/import/undo.h"
#include "common/text/strings.h"
#include "lake/requests/followed_field.h"
#include "ops/model/losses.h"

namespace edgelog::ops::cli {

Status EraseCommand::check_topics(const Lakes& lakes) const {
  for (const std::string& topic : tables_) {
    if (!may_have_erased_events(topic))
      return Error{Code::invalid, fmt::format("expected a topic of events, but {} holds edgelog's own state", topic)};
    if (!call_.cluster().topic(topic) && lakes.with_table(topic).empty() && !call_.has("lake"))
      return Error{Code::not_found, fmt::format("neither the log nor a lake has a topic {}", topic)};
  }
  return Ok{};
}

// A mistyped field would find nothing, and pass for a complete erasure. Only a search of every store can tell.
Status EraseCommand::check_fields(const Lakes& lakes, const std::string& topic, const erasing::Found& in_log) const {
  std::set<std::string> fields = in_log.fields;
  if (const auto table = lake_fields_.find(topic); table != lake_fields_.end()) {
    if (!table->second) return Ok{};
    fields.insert(table->second->begin(), table->second->end());
  }
  if (fields.empty() || in_log.named > 0 || call_.has("anywhere") || is_dead_letter_topic(topic)) return Ok{};
  for (const auto& [id, earlier] : lakes.topic().requests())  // It may have taken the only events with the field.
    for (const lake::Condition& condition : earlier.conditions)
      if (earlier.topic == topic)
        std::ranges::move(lake::names_in_field(condition.field), std::inserter(fields, fields.end()));
  fields.insert({"key", "kafka_headers"});
  for (const Where& where : conditions_)
    if (const std::string path = text::lower_case(where.field);
        !fields.contains(path) && !fields.contains(path.substr(0, path.find('.'))))
      return Error{Code::invalid,
                   fmt::format("no event of {0} has the field {1}, so nothing was erased; `edgelog consume {0} --last "
                               "5` shows its fields",
                               topic, where.field)};
  return Ok{};
}

// --anywhere goes by no name.
Status EraseCommand::follow_into_results(const Lakes& lakes) {
  std::vector<std::string> fields;
  std::ranges::transform(conditions_, std::back_inserter(fields), &Where::field);
  auto columns = TAKE(erasing::follow_fields(call_.cluster(), lakes.queries(), tables_, fields));
  if (!call_.has("anywhere")) carrying_ = std::move(columns);
  std::ranges::move(topics_downstream(lakes.queries(), tables_), std::back_inserter(tables_));
  return Ok{};
}

Result<std::vector<std::string>> EraseCommand::preview_everywhere(Lakes& lakes, const std::vector<std::string>& named) {
  auto found = TAKE(erasing::preview_logs(call_.cluster(), {requests_}));
  std::vector<std::string> lines;
  for (const auto& [topic, in_log] : found) {
    previewed_events_ += std::ssize(in_log.shown);
    if (in_log.shown.empty() && std::ranges::count(named, topic) == 0) continue;
    lines.push_back(fmt::format("Readers would lose {} of {} in the log of {}{}{}.",
                                count_text(std::ssize(in_log.shown)), plural(in_log.searched, "event"), topic,
                                in_log.keys.empty() ? "" : ", with keys such as ", joined(in_log.keys)));
  }
  std::ranges::move(erasing::sentences_on_columns(carrying_), std::back_inserter(lines));
  std::ranges::move(preview(lakes), std::back_inserter(lines));
  const auto of_sinks = erasing::preview_sinks(call_.cluster(), tables_);
  if (of_sinks)
    lines.insert(lines.end(), of_sinks->begin(), of_sinks->end());
  else
    lines.push_back("Sinks would delete these events too, and could not be listed: " + of_sinks.error().what);
  for (const std::string& topic : named) TRY(check_fields(lakes, topic, found[topic]));
  return lines;
}

Status EraseCommand::show_preview(const std::vector<std::string>& lines) const {
  if (call_.has("dry-run"))
    return print_lines(lines, "\n", {{"events", previewed_events_}, {"rows", previewed_.named}});
  if (!call_.has("yes"))
    for (const std::string& line : lines) tell(printable(line));
  return Ok{};
}

Status EraseCommand::erase_everywhere() {
  is_everywhere_ = true;
  TRY(read_flags());
  TRY(call_.connect());
  Lakes lakes(call_.cluster());
  TRY(lakes.find(timeout_));
  TRY(check_topics(lakes));
  const std::vector<std::string> named = tables_;
  TRY(follow_into_results(lakes));
  TRY(make_requests(lakes));
  const auto lines = TAKE(preview_everywhere(lakes, named));
  TRY(show_preview(lines));
  if (call_.has("dry-run")) return lakes.check_complete();
  TRY(call_.confirmed(question("event")));
  TRY(erasing::prepare_logins(call_.cluster()));
  TRY(erasing::list_lake_periods(call_.cluster(), lakes, requests_));
  TRY(send_requests(lakes));
  withdrawals_ = {{tables_, from_ ? from_->value() : 0, to_ ? to_->value() : INT64_MAX}};
  return finish(lakes);
}

// Queries without windows pass an import's header on, and so does a copy of its topic.
Status EraseCommand::add_undo_requests(Lakes& lakes, const importing::ImportRecord& record) {
  std::vector<std::string> topics{record.topic};
  withdrawals_.push_back({.topics = topics, .import = record.id, .imported_ms = record.imported_ms});
  std::ranges::move(topics_downstream(lakes.queries(), topics), std::back_inserter(topics));
  std::ranges::move(copies_of(call_.cluster(), lakes.topic(), topics).names, std::back_inserter(topics));
  for (const std::string& topic : topics) {
    auto request = TAKE(importing::store_undo_request(call_.cluster(), lakes.topic(), record, topic));
    for (const std::string& name : lakes.with_table(topic)) awaited_.push_back({request.id, topic, name});
    if (std::ranges::count(tables_, topic) == 0) tables_.push_back(topic);
    requests_.push_back(std::move(request));
  }
  return Ok{};
}

Status EraseCommand::undo_imports(const std::vector<importing::ImportRecord>& records, const Undo& undo) {
  is_everywhere_ = is_undo_ = true;
  timeout_ = undo.timeout;
  undone_events_ = undo.events;
  done_.push_back(undo.sentence);
  Lakes lakes(call_.cluster());
  TRY(lakes.find(std::min<Duration>(timeout_, seconds(10))));
  for (const importing::ImportRecord& record : records) TRY(add_undo_requests(lakes, record));
  starts_ = importing::starts_of(call_.cluster(), records);
  return finish(lakes);
}

Status erase_events(Call& call) { return EraseCommand(call).erase_everywhere(); }

}  // namespace edgelog::ops::cli
