// edgelog erase.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/commands/commands.h"
#include "cli/commands/erase_command.h"
#include "cli/erase/rights.h"
#include "common/text/strings.h"
#include "ops/erase/devices.h"
#include "ops/model/losses.h"

namespace edgelog::ops::cli {
namespace {

std::string loose_step(const std::string& topic) {
  return fmt::format("if they are this person's, repeat the command for {} with --anywhere", topic);
}

}  // namespace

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
      if (earlier.topic == topic) fields.insert(text::lower_case(condition.field));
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

// Requests that are not sent yet cover all that is there.
Result<EraseCommand::FoundByTopic> EraseCommand::search_logs(bool are_sent) const {
  Cluster& cluster = call_.cluster();
  FoundByTopic found;
  for (const Topic& topic : std::vector(cluster.topics())) {
    const auto requests = erasing::requests_for(topic.name, requests_);
    if (requests.empty() || !may_have_erased_events(topic.name)) continue;
    auto erasures = erasing::with_reach_in_log(cluster, topic.name, requests);
    auto ranges = erasing::whole_log(cluster, topic.name);
    TRY(erasures);
    TRY(ranges);
    for (lake::Erasure& erasure : *erasures) erasure.reach.all_rows = !are_sent;
    erasing::Finder finder(cluster.options(), topic.name, *erasures);
    TRY(finder.search_log(cluster, *ranges, [&] {
      show_progress(fmt::format("Searched {} of {}", plural(finder.found().searched, "event"), topic.name));
      return true;
    }));
    found[topic.name] = finder.found();
  }
  return found;
}

Result<std::vector<std::string>> EraseCommand::preview_everywhere(Lakes& lakes, const std::vector<std::string>& named) {
  auto found = search_logs(false);
  TRY(found);
  std::vector<std::string> lines;
  for (const auto& [topic, in_log] : *found) {
    previewed_events_ += std::ssize(in_log.shown);
    if (in_log.shown.empty() && std::ranges::count(named, topic) == 0) continue;
    lines.push_back(fmt::format("Readers would lose {} of {} in the log of {}{}{}.",
                                count_text(std::ssize(in_log.shown)), plural(in_log.searched, "event"), topic,
                                in_log.keys.empty() ? "" : ", with keys such as ", joined(in_log.keys)));
  }
  std::ranges::move(preview(lakes), std::back_inserter(lines));
  for (const std::string& topic : named) TRY(check_fields(lakes, topic, (*found)[topic]));
  return lines;
}

// It ends with a search that finds nothing more, since a site may be delivering earlier events right now.
Status EraseCommand::hide_events() {
  constexpr int searches_max = 4;
  Cluster& cluster = call_.cluster();
  for (int search = 1;; ++search) {
    TRY(cluster.retrying([&cluster] { return cluster.refresh(); }));
    auto found = search_logs(true);
    TRY(found);
    last_found_ = std::move(*found);
    const auto is_hidden = [](const auto& entry) { return entry.second.shown.empty(); };
    if (search == searches_max || std::ranges::all_of(last_found_, is_hidden)) return Ok{};
    for (const auto& [topic, in_log] : last_found_) {
      if (in_log.shown.empty()) continue;
      TRY(list_erased_places(cluster, topic, in_log.shown));
      hidden_events_ += std::ssize(in_log.shown);
      done_.push_back(
          fmt::format("Erased {} of {} for edgelog's readers.", plural(std::ssize(in_log.shown), "event"), topic));
    }
    cluster.pause(PlaceList::age_max);
  }
}

Status EraseCommand::forget_devices() {
  const auto devices = erasing::find_erased_devices(call_.cluster(), requests_);
  TRY(devices);
  TRY(erasing::forget_devices(call_.cluster(), *devices));
  if (!devices->keys.empty()) {
    done_.push_back(fmt::format("Removed {} from the list of devices.", plural(std::ssize(devices->keys), "key")));
    remainders_.push_back({"Their earlier records in edgelog.devices", erasing::Remainder::End::by_itself,
                           "until the broker next compacts that topic"});
  }
  if (!devices->kept.empty())
    remainders_.push_back({fmt::format("{} with other events in the list of devices, such as {}",
                                       plural(std::ssize(devices->kept), "key"), devices->kept.front()),
                           erasing::Remainder::End::by_step, "`edgelog device forget SITE/DEVICE`, if they are gone"});
  return Ok{};
}

// Where the files can be read, the lake's word is not enough.
void EraseCommand::check_lake(Lakes& lakes, const Lakes::Awaited& table) {
  const lake::Reply* const reply = lakes.topic().reply(table.id, table.lake);
  if (reply == nullptr) return;
  const lake::Request& request = request_of(table);
  const lake::Reach covered{.arrived_by = request.made};
  std::int64_t left = 0, loose = 0;
  const auto count_left = [&](const auto&, const lake::Rows& rows, std::size_t row, lake::Eraser::Match match) {
    left += match == lake::Eraser::Match::named && covered.has(rows, row) ? 1 : 0;
    return Status(Ok{});
  };
  const auto store = open_files(lakes, table.lake);
  const bool is_checked = store && search_table(**store, request, count_left);
  erased_rows_ += reply->rows;
  done_.push_back(fmt::format("Erased {} of {} from the lake {}{}.", plural(reply->rows, "row"), table.table,
                              table.lake,
                              is_checked ? "" : ", by its own count; its files could not be searched from here"));
  if (left > 0)
    failures_.push_back(fmt::format("the lake {} still has {} of {}", table.lake, plural(left, "row"), table.table));
  for (const auto& [column, rows] : reply->elsewhere) loose += rows;
  if (loose > 0)
    remainders_.push_back({fmt::format("{} of {} in the lake {} with the value in another field", plural(loose, "row"),
                                       table.table, table.lake),
                           erasing::Remainder::End::by_step, loose_step(table.table)});
  for (const std::string& url : reply->copies) remainders_.push_back(erasing::remainder_in_lake_copy(url));
}

void EraseCommand::check_logs() {
  for (const auto& [topic, found] : last_found_) {
    if (!found.shown.empty())
      failures_.push_back(fmt::format("readers still show {} of {}", plural(std::ssize(found.shown), "event"), topic));
    if (found.named > 0) remainders_.push_back(erasing::remainder_in_log(call_.cluster(), topic, found.named));
    if (found.loose > 0)
      remainders_.push_back(
          {fmt::format("{} of {} with the value in another field", plural(found.loose, "event"), topic),
           erasing::Remainder::End::by_step, loose_step(topic)});
  }
}

namespace {
// Returns how many lines it has added.
std::int64_t add_remainder_lines(const std::vector<erasing::Remainder>& remainders, erasing::Remainder::End end,
                                 std::vector<std::string>& lines) {
  const std::int64_t before = std::ssize(lines);
  for (const erasing::Remainder& remainder : remainders) {
    const std::string line = "  " + remainder.line() + ".";
    if (remainder.end == end && std::ranges::count(lines, line) == 0) lines.push_back(line);
  }
  return std::ssize(lines) - before;
}
}  // namespace

Status EraseCommand::report_everywhere(Lakes& lakes) {
  check_logs();
  for (const Lakes::Awaited& table : awaited_) check_lake(lakes, table);
  std::ranges::move(erasing::remainders_of_readers(call_.cluster(), lakes, tables_), std::back_inserter(remainders_));
  std::ranges::move(erasing::remainders_elsewhere(call_.cluster()), std::back_inserter(remainders_));
  if (const Status complete = lakes.check_complete(); !complete) failures_.push_back(complete.error().what);
  std::vector<std::string> lines = done_.empty() ? std::vector<std::string>{"There was nothing to erase."} : done_;
  lines.emplace_back("These copies end by themselves:");
  add_remainder_lines(remainders_, erasing::Remainder::End::by_itself, lines);
  lines.emplace_back("These copies need a step from you:");
  const std::int64_t steps = add_remainder_lines(remainders_, erasing::Remainder::End::by_step, lines);
  if (call_.has("json"))
    TRY(call_.done(fmt::format("{}", fmt::join(lines, "\n")),
                   {{"events", hidden_events_}, {"rows", erased_rows_}, {"steps", steps}}));
  else
    for (const std::string& line : lines) print_line(printable(line));
  if (failures_.empty()) return Ok{};
  return Error{Code::io, printable(fmt::format("the erasure is not complete, so repeat this command: {}",
                                               fmt::join(failures_, "; ")))};
}

// Once the requests are stored, a step that fails stops no other.
Status EraseCommand::erase_everywhere() {
  is_everywhere_ = true;
  TRY(read_flags());
  TRY(call_.connect());
  Lakes lakes(call_.cluster());
  TRY(lakes.find(timeout_));
  TRY(check_topics(lakes));
  const std::vector<std::string> named = tables_;
  std::ranges::move(topics_downstream(lakes.queries(), named), std::back_inserter(tables_));
  TRY(make_requests(lakes));
  const auto lines = preview_everywhere(lakes, named);
  TRY(lines);
  if (call_.has("dry-run") && call_.has("json"))
    TRY(call_.done(fmt::format("{}", fmt::join(*lines, "\n")),
                   {{"events", previewed_events_}, {"rows", previewed_.named}}));
  else if (call_.has("dry-run") || !call_.has("yes"))
    for (const std::string& line : *lines) (call_.has("dry-run") ? print_line : tell)(printable(line));
  if (call_.has("dry-run")) return lakes.check_complete();
  TRY(call_.confirmed(question("event")));
  TRY(erasing::prepare_logins(call_.cluster()));
  TRY(send_requests(lakes));
  for (const Status& step : {hide_events(), forget_devices(), lakes.await(awaited_, timeout_)})
    if (!step) failures_.push_back(step.error().what);
  return report_everywhere(lakes);
}

Status erase_events(Call& call) { return EraseCommand(call).erase_everywhere(); }

}  // namespace edgelog::ops::cli
