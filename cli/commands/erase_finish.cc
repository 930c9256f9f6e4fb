// What an erasure, an undo and a replacement do once their requests are stored, and the list with which they end.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/backup/remaining_backups.h"
#include "cli/commands/erase_command.h"
#include "cli/commands/recovery.h"
#include "cli/erase/sinks.h"
#include "cli/erase/undated_letters.h"
#include "common/text/replayed.h"
#include "common/text/strings.h"
#include "lake/requests/followed_field.h"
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

// Their number, and where they have the value.
std::pair<std::int64_t, std::string> loose_rows_in(const lake::Reply& reply) {
  std::int64_t sum = 0;
  std::vector<std::string> parts;
  for (const auto& [column, rows] : reply.elsewhere) {
    sum += rows;
    parts.push_back(
        fmt::format("{} in {}", count_text(rows), column == lake::column_names ? "a field's name" : column));
  }
  return {sum, joined(parts)};
}

erasing::Remainder remainder_of_foreign_letters(const std::string& topic, std::int64_t letters) {
  return {fmt::format("{} in {} with the value, from devices without events in these topics",
                      plural(letters, "refused message"), topic),
          erasing::Remainder::End::by_step,
          fmt::format("if `edgelog consume {0}` shows that they are this person's, repeat the command for {0}", topic)};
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

Status EraseCommand::hide_events() {
  return erasing::hide_events(call_.cluster(), {requests_, starts_, letters_}, hidden_);
}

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
    for (const erasing::QueryOutcome& outcome : outcomes) add_outcome(lakes, outcome);
  }
  // Their corrections are new records.
  return lakes.queries().empty() ? Ok{} : hide_events();
}

void EraseCommand::add_outcome(const Lakes& lakes, const erasing::QueryOutcome& outcome) {
  using State = erasing::QueryOutcome::State;
  using End = erasing::Remainder::End;
  // A replacement has a request for such results. Those that share an old event's time and key are the new ones.
  const auto query = std::ranges::find(lakes.queries(), outcome.query, &QueryLink::name);
  const bool has_request = query != lakes.queries().end() && std::ranges::contains(tables_, query->to);
  if (act_ == Act::replacement && has_request && outcome.state != State::not_done) return;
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
  if (act_ == Act::erasure)
    std::ranges::move(letter_topics(call_.cluster(), tables_), std::back_inserter(search.topics));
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
  const lake::Reach covered{.all_rows = act_ == Act::undo, .arrived_by = request.made};
  std::int64_t left = 0;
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
  if (const auto [loose, columns] = loose_rows_in(*reply); loose > 0 && act_ == Act::erasure) {
    loose_rows_ += loose;
    remainders_.push_back({fmt::format("{} of {} in the lake {} with the value in another field ({})",
                                       plural(loose, "row"), table.table, table.lake, columns),
                           erasing::Remainder::End::by_step, loose_step(table.table)});
  }
  for (const std::string& url : reply->copies) remainders_.push_back(erasing::remainder_in_lake_copy(url));
}

void EraseCommand::check_logs() {
  in_log_until_ms_ = io::wall_now().value();
  for (const auto& [topic, events] : hidden_.listed)
    done_.push_back(fmt::format("Erased {} of {} for edgelog's readers.", plural(events, "event"), topic));
  for (const auto& [topic, found] : hidden_.last) {
    if (!found.shown.empty())
      failures_.push_back(fmt::format("readers still show {} of {}", plural(std::ssize(found.shown), "event"), topic));
    if (found.foreign > 0) remainders_.push_back(remainder_of_foreign_letters(topic, found.foreign));
    if (found.loose > 0 && act_ == Act::erasure)
      remainders_.push_back(
          {fmt::format("{} of {} with the value in another field", plural(found.loose, "event"), topic),
           erasing::Remainder::End::by_step, loose_step(topic)});
    if (found.named == 0) continue;
    const std::int64_t own_ms =
        remainders_.emplace_back(erasing::remainder_in_log(call_.cluster(), topic, found.named)).until_ms;
    in_log_until_ms_ = std::min(own_ms, in_log_until_ms_) == unknown ? unknown : std::max(in_log_until_ms_, own_ms);
  }
}

void EraseCommand::check_other_tables(const Lakes& lakes) {
  using enum erasing::Remainder::End;
  for (const std::string& table : tables_)
    for (const std::string& name : lakes.with_table(table))
      if (!std::ranges::contains(awaited_, name, &Lakes::Awaited::lake))
        remainders_.push_back({fmt::format("The rows of {} in the lake {}, which --lake has left out", table, name),
                               by_step, "start it, and it obeys, or else delete its files"});
  const auto names_site = [](const Where& where) { return text::lower_case(where.field) == "site"; };
  if (std::ranges::any_of(conditions_, names_site))
    remainders_.push_back({"The site's name, labels and losses", by_step,
                           "`edgelog agent forget` closes the site; its name and the record of its losses stay"});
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
  check_other_tables(lakes);
  const bool names_devices = std::ranges::all_of(requests_.front().conditions, lake::is_met_in_key);
  remainders_.append_range(erasing::remainders_in_files(cluster, lakes, names_devices));
  if (!from_ && !to_) return;
  const auto letters = erasing::find_spared_letters(cluster, requests_);
  if (!letters) return failures_.push_back(letters.error().what);
  remainders_.append_range(letters->remainders);
  failures_.append_range(letters->failures);
}

void EraseCommand::check_everything(Lakes& lakes, const Result<backup::Destination>& nightly) {
  Cluster& cluster = call_.cluster();
  check_logs();
  for (const Lakes::Awaited& table : awaited_) check_lake(lakes, table);
  if (act_ == Act::erasure) check_unreached(lakes);
  for (const erasing::Remainders& more :
       {erasing::remainders_in_buckets(cluster, lakes, tables_),
        act_ != Act::erasure ? erasing::Remainders() : erasing::remainders_of_live_events(cluster),
        backup::remainders_in_backups(cluster, nightly, in_log_until_ms_)})
    remainders_.insert(remainders_.end(), more.begin(), more.end());
  if (const Status complete = lakes.check_complete(); !complete) failures_.push_back(complete.error().what);
}

Status EraseCommand::print_list(std::int64_t events) const {
  std::vector<std::string> lines = done_;
  if (lines.empty() && failures_.empty()) lines.emplace_back("There was nothing to erase.");
  lines.insert(lines.end(), checked_.begin(), checked_.end());
  add_remainder_lines(remainders_, erasing::Remainder::End::by_itself, lines);
  const std::int64_t steps = add_remainder_lines(remainders_, erasing::Remainder::End::by_step, lines);
  return print_lines(lines, {{"events", events},
                             {"rows", erased_rows_},
                             {"steps", steps},
                             {"elsewhere", loose_rows_},
                             {"in_log_until_ms", in_log_until_ms_}});
}

// A step that fails stops no other.
Status EraseCommand::finish(Lakes& lakes) {
  const auto nightly = store_beside_backups();
  for (const Status& step : {hide_events(), forget_devices(), lakes.await(awaited_, timeout_), await_queries(lakes)})
    if (!step) failures_.push_back(step.error().what);
  await_sinks();
  check_everything(lakes, nightly);
  TRY(print_list(act_ == Act::undo ? undone_events_ : hidden_.events()));
  if (failures_.empty()) return Ok{};
  constexpr std::array names{"erasure", "undo", "replacement"};
  return Error{Code::io, printable(fmt::format("the {} is not complete, so repeat this command: {}",
                                               names.at(std::to_underlying(act_)), fmt::join(failures_, "; ")))};
}

}  // namespace edgelog::ops::cli
