// edgelog erase, and the requests of edgelog import --undo and --replace.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "cli/commands/commands.h"
#include "cli/commands/erase_command.h"
#include "cli/erase/queries_windows.h"
#include "cli/erase/rights.h"
#include "cli/erase/sinks.h"
#include "cli/import/replacement.h"
#include "cli/import/undo.h"
#include "common/json/object.h"
#include "common/text/strings.h"
#include "lake/requests/followed_field.h"
#include "lake/requests/versions.h"
#include "ops/kafka/groups.h"
#include "ops/model/losses.h"

namespace edgelog::ops::cli {
namespace {

// The newest result of each batch says by which time its query goes. Markers of transactions may follow it.
Result<bool> ends_with_arrival_times(Cluster& cluster, const std::string& topic) {
  constexpr std::int64_t last_offsets = 16;
  bool goes_by_arrival = false;
  const Reader::Visit visit = [&](const EventView& record) {
    const std::string_view rules = record.header("edgelog.rules");
    goes_by_arrival |= rules.starts_with("arrival,") || rules.starts_with("record,");
    return true;
  };
  auto ranges = TAKE(erasing::whole_log(cluster, topic));
  Reader reader(cluster, Reader::Isolation::uncommitted);
  reader.share(TakenBack());
  for (Range& range : ranges)
    for (range.from = std::max(range.from, range.to - last_offsets); range.size() > 0;)
      TRY(reader.read_retrying(topic, range, visit));
  return goes_by_arrival;
}

// Whether each result of the query has the event_time of the event that made it.
Result<bool> keeps_times_of_events(Cluster& cluster, const QueryLink& query) {
  const auto checkpoints = TAKE(read_offset_metadata(cluster, std::string(query_group_prefix) + query.name));
  const auto lacks_windows = [](const OffsetMetadata& checkpoint) {
    return json::Object::parse(checkpoint.text).value_or(json::Object()).text("windows") == "none";
  };
  if (std::ranges::none_of(checkpoints, lacks_windows) || !cluster.topic(query.to)) return false;
  const auto goes_by_arrival = TAKE(ends_with_arrival_times(cluster, query.to));
  return !goes_by_arrival;
}

}  // namespace

// The results of queries follow from their inputs, with their own rules.
void EraseCommand::choose_all_topics(const Lakes& lakes) {
  std::set<std::string> all = lakes.tables();
  for (const Topic& topic : call_.cluster().topics()) all.insert(topic.name);
  std::erase_if(all, std::not_fn(may_have_erased_events));
  tables_.clear();
  for (const std::string& topic : all)
    if (!std::ranges::contains(lakes.queries(), topic, &QueryLink::to)) tables_.push_back(topic);
  const std::vector<std::string> results = topics_downstream(lakes.queries(), tables_);
  for (const std::string& topic : all)
    if (!std::ranges::contains(tables_, topic) && !std::ranges::contains(results, topic)) tables_.push_back(topic);
  call_.words = tables_;  // for the audit trail
}

Status EraseCommand::check_topics(const Lakes& lakes) const {
  if (tables_.empty()) return Error{Code::not_found, "neither the log nor a lake has a topic of events"};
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
  if (fields.empty() || in_log.named > 0 || call_.has("anywhere") || is_dead_letter_topic(topic) || takes_all_topics_)
    return Ok{};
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
  auto lines = TAKE(erasing::spare_shared_windows(call_.cluster(), lakes, named, requests_));
  auto found = TAKE(erasing::preview_logs(call_.cluster(), {requests_}));
  for (const auto& [topic, in_log] : found) {
    previewed_events_ += std::ssize(in_log.shown);
    previewed_.hashes.insert(in_log.hashes.begin(), in_log.hashes.end());
    letters_.insert(in_log.letters.begin(), in_log.letters.end());
    if (in_log.shown.empty() && std::ranges::count(named, topic) == 0) continue;
    lines.push_back(fmt::format("Readers would lose {} of {} in the log of {}{}{}.",
                                count_text(std::ssize(in_log.shown)), plural(in_log.searched, "event"), topic,
                                in_log.keys.empty() ? "" : ", with keys such as ", joined(in_log.keys)));
  }
  std::ranges::move(erasing::sentences_on_columns(carrying_), std::back_inserter(lines));
  lines.append_range(preview_lakes(lakes));
  if (!letters_.empty())
    lines.push_back(fmt::format("A replay has made some of these events. Their {} would go too.",
                                plural(std::ssize(letters_), "dead letter")));
  lines.append_range(notes_on_copies(lakes));
  lines.append_range(notes_on_results(lakes));
  const auto of_sinks = erasing::preview_sinks(call_.cluster(), tables_);
  if (of_sinks)
    lines.insert(lines.end(), of_sinks->begin(), of_sinks->end());
  else
    lines.push_back("Sinks would delete these events too, and could not be listed: " + of_sinks.error().what);
  // A login that may not manage users can still see the preview.
  if (const auto of_logins = erasing::preview_logins(call_.cluster())) lines.append_range(*of_logins);
  for (const std::string& topic : named) TRY(check_fields(lakes, topic, found[topic]));
  lines.append_range(notes_on_unmet_values());
  return lines;
}

Status EraseCommand::show_preview(const std::vector<std::string>& lines) const {
  if (call_.has("dry-run"))
    return print_lines(lines,
                       {{"events", previewed_events_}, {"rows", previewed_.named}, {"elsewhere", previewed_.loose}});
  if (!call_.has("yes"))
    for (const std::string& line : lines) tell(printable(line));
  return Ok{};
}

Status EraseCommand::store_requests(Lakes& lakes) {
  TRY(erasing::prepare_logins(call_.cluster()));
  TRY(erasing::list_lake_periods(call_.cluster(), lakes, requests_));
  withdrawals_ = {{tables_, from_ ? from_->value() : 0, to_ ? to_->value() : INT64_MAX}};
  return send_requests(lakes);
}

Status EraseCommand::erase() {
  TRY(read_flags());
  TRY(call_.connect());
  Lakes lakes(call_.cluster());
  TRY(lakes.find(timeout_));
  if (takes_all_topics_) choose_all_topics(lakes);
  TRY(check_topics(lakes));
  const std::vector<std::string> named = tables_;
  if (!call_.has("csv")) TRY(follow_into_results(lakes));
  make_requests(lakes);
  if (call_.has("csv")) return list_rows(lakes);
  const auto lines = TAKE(preview_everywhere(lakes, named));
  TRY(show_preview(lines));
  if (call_.has("dry-run")) return lakes.check_complete();
  TRY(call_.confirmed(question()));
  TRY(store_requests(lakes));
  checked_ = notes_on_unmet_values();
  checked_.append_range(notes_on_copies(lakes));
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
  act_ = Act::undo;
  timeout_ = undo.timeout;
  undone_events_ = undo.events;
  done_.push_back(undo.sentence);
  Lakes lakes(call_.cluster());
  TRY(lakes.find(std::min<Duration>(timeout_, seconds(10))));
  for (const importing::ImportRecord& record : records) TRY(add_undo_requests(lakes, record));
  starts_ = importing::starts_of(call_.cluster(), records);
  return finish(lakes);
}

// A query with windows computes them again. One without has made a result of each old event, with that event's time.
// Where a column carries the key, the same request finds exactly those.
Status EraseCommand::follow_into_copied_rows(const Lakes& lakes) {
  auto columns = TAKE(erasing::follow_fields(call_.cluster(), lakes.queries(), tables_, {"key"}));
  carrying_ = std::move(columns);
  std::set<std::string> computed;
  for (const QueryLink& query : lakes.queries()) {
    if (!carrying_.contains(query.to)) continue;
    const auto copies = TAKE(keeps_times_of_events(call_.cluster(), query));
    if (!copies || !std::ranges::all_of(query.from, [&](const std::string& topic) {
          return topic == tables_.front() || carrying_.contains(topic);
        }))
      computed.insert(query.to);
  }
  computed.insert_range(topics_downstream(lakes.queries(), {computed.begin(), computed.end()}));
  for (const auto& [topic, by_field] : carrying_)
    if (!computed.contains(topic) && !by_field.at("key").empty()) tables_.push_back(topic);
  return Ok{};
}

lake::Request EraseCommand::replacement_request(const Lakes& lakes, const Replacement& replacement,
                                                const std::string& topic) const {
  lake::Request request{
      importing::replacement_request_id(replacement.past.import, topic), topic, salt_for(lakes, topic), {}};
  request.version = lake::everywhere_version;
  request.made = replacement.made;
  request.from = from_;
  request.to = to_;
  request.results = span_of_results(lakes.queries(), topic);
  request.replaced = replacement.past;
  for (const std::string& key : replacement.keys)
    request.conditions.push_back({field_in(lakes, topic, "key"), lake::digests_of(request.salt, key)});
  return request;
}

Status EraseCommand::replace_past(const Replacement& replacement) {
  act_ = Act::replacement;
  timeout_ = replacement.timeout;
  done_.push_back(replacement.sentence);
  tables_ = {replacement.topic};
  from_ = std::ranges::min(std::views::keys(replacement.past.periods));
  to_ = std::ranges::max(std::views::values(replacement.past.periods));
  Lakes lakes(call_.cluster());
  TRY(lakes.find(std::min<Duration>(timeout_, seconds(10))));
  TRY(follow_into_copied_rows(lakes));
  std::vector<lake::Request> earlier;
  for (const std::string& topic : tables_) {
    lake::Request request = replacement_request(lakes, replacement, topic);
    for (const std::string& name : lakes.with_table(topic)) awaited_.push_back({request.id, topic, name});
    if (const auto stored = lakes.topic().requests().find(request.id); stored != lakes.topic().requests().end())
      earlier.push_back(stored->second);
    else
      requests_.push_back(std::move(request));
  }
  TRY(store_requests(lakes));
  requests_.append_range(earlier);
  return finish(lakes);
}

Status erase_events(Call& call) { return EraseCommand(call).erase(); }
Status lake_erase(Call& call) { return erase_events(call); }

}  // namespace edgelog::ops::cli
