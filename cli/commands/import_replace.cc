// `edgelog import --replace`: an import, and then a request for the events whose place it takes. A kill between the two
// leaves both versions, and the same command finishes the work.
#include <fmt/core.h>

#include "cli/commands/erase_command.h"
#include "cli/commands/import.h"
#include "cli/import/preview.h"
#include "cli/import/replacement.h"
#include "ops/kafka/coverage.h"

namespace edgelog::ops::cli {
namespace {

Status check_replace_flags(const Call& call) {
  if (call.words.size() > 1) return Error{Code::invalid, "--replace takes one file at a time"};
  for (const char* flag : {"undo", "overlap", "again"})
    if (call.has(flag)) return Error{Code::invalid, fmt::format("--replace cannot be combined with --{}", flag)};
  return Ok{};
}

// Events that are still on their way would stand beside the new ones. An agent that has never said how far it is
// complete, as one that only drains its input, has passed the period if an event of that arrived after its end.
Status check_delivered(Call& call, importing::Period period, const importing::PastFigures& stored) {
  const auto fleet = TAKE(call.survey({.fleet = true, .history = true, .losses = false}));
  if (!fleet.unreadable.empty()) return Error{Code::io, "cannot tell whether the site has delivered this period"};
  const Building* const site = find_named(fleet.buildings, call.text("site"));
  if (site == nullptr) return Ok{};
  const auto coverage = TAKE(read_coverage(call.cluster(), *site, {period.first_ms, period.last_ms + 1}));
  if (coverage.complete_until_ms == unknown && stored.arrivals.last_ms > period.last_ms) return Ok{};
  const auto pending = std::ranges::find(coverage.periods, Covered::pending, &CoveredPeriod::state);
  if (pending == coverage.periods.end()) return Ok{};
  return Error{Code::io,
               fmt::format("the site may still deliver events from {} on, which would stand beside the file's. Wait "
                           "until `edgelog losses --site {}` shows it complete, or end the file earlier with --to",
                           local_time_text(pending->span.from_ms).substr(0, 19), site->name)};
}

Status preview_replacement(Call& call, std::deque<importing::Import>& files, const importing::ReplacedEvents& events,
                           const importing::ReplacementPlan& plan) {
  TRY(check_keeps_fields(plan, events.file.options()));
  TRY(check_delivered(call, events.file.findings().period, plan.stored));
  TRY(check_replaces_events(plan, events));
  files[0].replace_as(plan.id);
  TRY(files[0].look_at_log(call.cluster(), files));
  for (const auto& lines :
       {describe_replacement(plan, events), describe_target(files[0].target(), events.topic, io::wall_now().value())})
    for (const std::string& line : lines) show_import_preview(call, line);
  return Ok{};
}

// Returns the last moment before the import. Nothing is erased without proof that readers show the new events.
Result<WallMillis> write_replacement(Call& call, importing::Import& import, const importing::ReplacedEvents& events,
                                     const importing::ReplacementPlan& plan) {
  if (!call.has("yes"))
    TRY(confirm(printable(fmt::format("This replaces {} of {} in {}. That cannot be undone.",
                                      plural(plan.stored.events, "event"), events.site, events.topic)),
                events.site));
  TRY(import.write(call.cluster()));
  const auto past = TAKE(read_stored_past(call.cluster(), events, plan.id));
  if (past.own.events == 0 || (past.own.events < plan.in_file.events && !call.has("anyway")))
    return Error{Code::io, fmt::format("readers show only {} of the file's {}, so nothing was replaced; run `edgelog "
                                       "import --undo {}`, and then this command",
                                       count_text(past.own.events), plural(plan.in_file.events, "event"), plan.id)};
  return WallMillis{past.own.arrivals.first_ms - 1};
}

Status remove_replaced_events(Call& call, const erasing::Replacement& replacement, const std::string& sentence) {
  Lakes lakes(call.cluster());
  erasing::Act act{call.cluster(), lakes, call.has("timeout") ? call.cluster().options().timeout : seconds(600)};
  TRY(lakes.find(std::min<Duration>(act.timeout, seconds(10))));
  TRY(request_replacement(act, replacement));
  erasing::Run run = run_of(call, act);
  TRY(run.store_requests());
  return finish_run(call, act, run, {.done = {sentence}});
}

Status carry_out_replacement(Call& call, importing::Import& import, const importing::ReplacedEvents& events,
                             const importing::ReplacementPlan& plan) {
  const auto made = TAKE(plan.made ? Result<WallMillis>(*plan.made) : write_replacement(call, import, events, plan));
  call.concerned = "replacement of " + plural(plan.stored.events, "event");
  erasing::Replacement replacement{.topic = events.topic, .past = {plan.id, {}}, .made = made};
  for (const auto& [name, device] : events.file.findings().devices) {
    replacement.keys.push_back(events.site + '/' + name);
    replacement.past.periods.emplace_back(WallMillis{device.period.first_ms}, WallMillis{device.period.last_ms + 1});
  }
  TRY(remove_replaced_events(call, replacement,
                             plan.made
                                 ? "An earlier run has imported this file, so there was nothing left to import."
                                 : fmt::format("Imported {} in the place of {}.", plural(plan.in_file.events, "event"),
                                               count_text(plan.stored.events))));
  const auto past = TAKE(read_stored_past(call.cluster(), events, plan.id));
  if (past.others.events == 0) return Ok{};
  return Error{Code::io,
               fmt::format("the replacement is not complete, so repeat this command: these periods have got {}",
                           plural(past.others.events, "other event"))};
}

// A first look at the file says which events it replaces, and those say what its columns are.
Result<importing::ImportOptions> options_for_stored_fields(Call& call) {
  importing::ImportOptions options = import_options(call, call.words[0]);
  std::vector<std::string> lines;
  importing::Import import(options, [&lines](const std::string& line) { lines.push_back(line); });
  if (const Status looked = import.look_at_file(); !looked) {
    for (const std::string& line : lines) show_import_preview(call, line);
    return looked.error();
  }
  const importing::ReplacedEvents events{call.text("site"), call.text("topic"), import.file()};
  if (const std::size_t devices = events.file.findings().devices.size(); devices > importing::ImportRecord::devices_max)
    return Error{
        Code::invalid,
        fmt::format("--replace takes up to 1,000 devices, but the file has {}; divide it with --where", devices)};
  call.bulk = true;
  TRY(call.connect());
  TRY(call.cluster().topic(events.topic));
  options.file.stored = TAKE(read_stored_kinds(call.cluster(), events));
  return options;
}

}  // namespace

Status import_replace(Call& call) {
  TRY(check_replace_flags(call));
  auto options = TAKE(options_for_stored_fields(call));
  std::deque<importing::Import> files;
  importing::Import& import =
      files.emplace_back(std::move(options), [&call](const std::string& line) { show_import_preview(call, line); });
  TRY(import.look_at_file());
  const importing::ReplacedEvents events{call.text("site"), call.text("topic"), import.file()};
  const auto plan = TAKE(plan_replacement(call.cluster(), events));
  if (!plan.made) TRY(preview_replacement(call, files, events, plan));
  if (!call.has("dry-run")) return carry_out_replacement(call, import, events, plan);
  return call.done(fmt::format("This would replace {}. Nothing was changed.", plural(plan.stored.events, "event")),
                   {{"events", plan.stored.events}});
}

}  // namespace edgelog::ops::cli
