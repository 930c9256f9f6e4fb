// What `edgelog erase` and `edgelog import --undo` do once their requests are stored, and the list with which they end.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/backup/remaining_backups.h"
#include "cli/commands/erase_command.h"
#include "cli/commands/recovery.h"
#include "cli/erase/sinks.h"
#include "cli/erase/undated_letters.h"
#include "common/text/replayed.h"
#include "ops/erase/devices.h"
#include "ops/model/losses.h"

namespace edgelog::ops::cli {
namespace {

// Dead letters are hidden without a request for their own topic, so whatever copies that topic keeps them.
std::vector<std::string> letter_topics(Cluster& cluster, const std::vector<std::string>& named) {
  std::vector<std::string> names;
  for (const Topic& topic : cluster.topics())
    if (is_dead_letter_topic(topic.name) && std::ranges::count(named, topic.name) == 0) names.push_back(topic.name);
  return names;
}

// Returns how many lines it has added.
std::int64_t add_remainder_lines(const std::vector<erasing::Remainder>& remainders, erasing::Remainder::End end,
                                 std::vector<std::string>& lines) {
  std::vector<std::string> own;
  for (const erasing::Remainder& remainder : remainders) {
    const std::string line = "  " + remainder.line() + ".";
    if (remainder.end == end && std::ranges::count(own, line) == 0) own.push_back(line);
  }
  if (own.empty()) return 0;
  lines.emplace_back(end == erasing::Remainder::End::by_itself ? "These copies end by themselves:"
                                                               : "These copies need a step from you:");
  lines.insert(lines.end(), own.begin(), own.end());
  return std::ssize(own);
}

}  // namespace

Result<backup::Destination> EraseCommand::store_beside_backups() {
  const auto root = TAKE(folder_flag(call_, "root", "/"));
  return backup::store_beside_backups(call_.cluster(), root);
}

Status EraseCommand::hide_events() { return erasing::hide_events(call_.cluster(), {requests_, starts_}, hidden_); }

Status EraseCommand::forget_devices() {
  const auto devices = TAKE(erasing::find_erased_devices(call_.cluster(), requests_));
  TRY(erasing::forget_devices(call_.cluster(), devices));
  if (!devices.keys.empty()) {
    done_.push_back(fmt::format("Removed {} from the list of devices.", plural(std::ssize(devices.keys), "key")));
    remainders_.push_back({"Their earlier records in edgelog.devices", erasing::Remainder::End::by_itself,
                           "until the broker next compacts that topic"});
  }
  if (!devices.kept.empty())
    remainders_.push_back({fmt::format("{} with other events in the list of devices, such as {}",
                                       plural(std::ssize(devices.kept), "key"), devices.kept.front()),
                           erasing::Remainder::End::by_step, "`edgelog device forget SITE/DEVICE`, if they are gone"});
  return Ok{};
}

Status EraseCommand::await_queries(Lakes& lakes) {
  for (const erasing::Withdrawal& withdrawal : withdrawals_) {
    const auto outcomes = TAKE(erasing::await_queries(call_.cluster(), lakes, withdrawal, timeout_));
    for (const erasing::QueryOutcome& outcome : outcomes) add_outcome(outcome);
  }
  // Their corrections are new records.
  return lakes.queries().empty() ? Ok{} : hide_events();
}

void EraseCommand::add_outcome(const erasing::QueryOutcome& outcome) {
  using State = erasing::QueryOutcome::State;
  using End = erasing::Remainder::End;
  switch (outcome.state) {
    case State::done:
      if (std::ranges::count(checked_, outcome.line() + '.') == 0) checked_.push_back(outcome.line() + '.');
      return;
    case State::ends_by_itself: return remainders_.push_back({outcome.what, End::by_itself, outcome.how});
    case State::needs_step: return remainders_.push_back({outcome.what, End::by_step, outcome.how});
    case State::not_done: return failures_.push_back(outcome.line());
  }
}

void EraseCommand::await_sinks() {
  erasing::SinkSearch search{tables_, {}};
  if (!is_undo_) std::ranges::move(letter_topics(call_.cluster(), tables_), std::back_inserter(search.topics));
  std::ranges::transform(requests_, std::back_inserter(search.ids), &lake::Request::id);
  search.undoes_replay = std::ranges::any_of(withdrawals_, text::is_replay_import, &erasing::Withdrawal::import);
  erasing::SinkOutcomes sinks = erasing::await_sinks(call_.cluster(), search, timeout_);
  erased_rows_ += sinks.rows;
  std::ranges::move(sinks.done, std::back_inserter(sinks.rows > 0 ? done_ : checked_));
  std::ranges::move(sinks.remainders, std::back_inserter(remainders_));
  std::ranges::move(sinks.failures, std::back_inserter(failures_));
}

std::string EraseCommand::loose_step(const std::string& topic) const {
  if (carrying_.contains(topic)) return erasing::step_for_results(topic) + ", or with --anywhere";
  return fmt::format("if they are this person's, repeat the command for {} with --anywhere", topic);
}

// Where the files can be read, the lake's word is not enough.
void EraseCommand::check_lake(Lakes& lakes, const Lakes::Awaited& table) {
  const lake::Reply* const reply = lakes.topic().reply(table.id, table.lake);
  if (reply == nullptr) return;
  const lake::Request& request = request_of(table);
  const lake::Reach covered{.all_rows = is_undo_, .arrived_by = request.made};
  std::int64_t left = 0, loose = 0;
  const auto count_left = [&](const auto&, const lake::Rows& rows, std::size_t row, lake::Eraser::Match match) {
    left += match == lake::Eraser::Match::named && covered.has(rows, row) ? 1 : 0;
    return Status(Ok{});
  };
  const auto store = open_files(lakes, table.lake);
  const bool is_checked = store && search_table(**store, request, count_left);
  erased_rows_ += reply->rows;
  (reply->rows > 0 ? done_ : checked_)
      .push_back(fmt::format("Erased {} of {} from the lake {}{}.", plural(reply->rows, "row"), table.table, table.lake,
                             is_checked ? "" : ", by its own count; its files could not be searched from here"));
  if (left > 0)
    failures_.push_back(fmt::format("the lake {} still has {} of {}", table.lake, plural(left, "row"), table.table));
  for (const auto& [column, rows] : reply->elsewhere) loose += rows;
  if (loose > 0 && !is_undo_)
    remainders_.push_back({fmt::format("{} of {} in the lake {} with the value in another field", plural(loose, "row"),
                                       table.table, table.lake),
                           erasing::Remainder::End::by_step, loose_step(table.table)});
  for (const std::string& url : reply->copies) remainders_.push_back(erasing::remainder_in_lake_copy(url));
}

// Returns when the log loses the last of the events, which may be unknown.
std::int64_t EraseCommand::check_logs() {
  std::int64_t until_ms = io::wall_now().value();
  for (const auto& [topic, events] : hidden_.listed)
    done_.push_back(fmt::format("Erased {} of {} for edgelog's readers.", plural(events, "event"), topic));
  for (const auto& [topic, found] : hidden_.last) {
    if (!found.shown.empty())
      failures_.push_back(fmt::format("readers still show {} of {}", plural(std::ssize(found.shown), "event"), topic));
    if (found.loose > 0 && !is_undo_)
      remainders_.push_back(
          {fmt::format("{} of {} with the value in another field", plural(found.loose, "event"), topic),
           erasing::Remainder::End::by_step, loose_step(topic)});
    if (found.named == 0) continue;
    const std::int64_t own_ms =
        remainders_.emplace_back(erasing::remainder_in_log(call_.cluster(), topic, found.named)).until_ms;
    until_ms = own_ms == unknown || until_ms == unknown ? unknown : std::max(until_ms, own_ms);
  }
  return until_ms;
}

// Of what may be the person's, although no request takes it.
void EraseCommand::check_unreached(const Lakes& lakes) {
  Cluster& cluster = call_.cluster();
  for (const std::string& topic : letter_topics(cluster, tables_))
    for (const std::string& name : lakes.with_table(topic))
      remainders_.push_back({fmt::format("Any such dead letters in the table {} of the lake {}", topic, name),
                             erasing::Remainder::End::by_step, loose_step(topic)});
  std::ranges::move(erasing::remainders_of_former_queries(cluster, lakes.queries(), tables_),
                    std::back_inserter(remainders_));
  if (!from_ && !to_) return;
  auto letters = erasing::remainders_of_spared_letters(cluster, requests_);
  if (letters)
    std::ranges::move(*letters, std::back_inserter(remainders_));
  else
    failures_.push_back(letters.error().what);
}

void EraseCommand::check_everything(Lakes& lakes, const Result<backup::Destination>& nightly) {
  Cluster& cluster = call_.cluster();
  const std::int64_t in_log_until_ms = check_logs();
  for (const Lakes::Awaited& table : awaited_) check_lake(lakes, table);
  if (!is_undo_) check_unreached(lakes);
  for (const erasing::Remainders& more :
       {erasing::remainders_in_buckets(cluster, lakes, tables_),
        is_undo_ ? erasing::Remainders() : erasing::remainders_of_live_events(cluster),
        backup::remainders_in_backups(cluster, nightly, in_log_until_ms)})
    remainders_.insert(remainders_.end(), more.begin(), more.end());
  if (const Status complete = lakes.check_complete(); !complete) failures_.push_back(complete.error().what);
}

Status EraseCommand::print_list(std::int64_t events) const {
  std::vector<std::string> lines = done_;
  if (lines.empty() && failures_.empty()) lines.emplace_back("There was nothing to erase.");
  lines.insert(lines.end(), checked_.begin(), checked_.end());
  add_remainder_lines(remainders_, erasing::Remainder::End::by_itself, lines);
  const std::int64_t steps = add_remainder_lines(remainders_, erasing::Remainder::End::by_step, lines);
  return print_lines(lines, "\n", {{"events", events}, {"rows", erased_rows_}, {"steps", steps}});
}

// A step that fails stops no other.
Status EraseCommand::finish(Lakes& lakes) {
  const auto nightly = store_beside_backups();
  for (const Status& step : {hide_events(), forget_devices(), lakes.await(awaited_, timeout_), await_queries(lakes)})
    if (!step) failures_.push_back(step.error().what);
  await_sinks();
  check_everything(lakes, nightly);
  TRY(print_list(is_undo_ ? undone_events_ : hidden_.events()));
  if (failures_.empty()) return Ok{};
  return Error{Code::io, printable(fmt::format("the {} is not complete, so repeat this command: {}",
                                               is_undo_ ? "undo" : "erasure", fmt::join(failures_, "; ")))};
}

}  // namespace edgelog::ops::cli
