// edgelog erase
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/backup/remaining_backups.h"
#include "cli/commands/commands.h"
#include "cli/commands/erase_command.h"
#include "cli/commands/recovery.h"
#include "cli/commands/site_period.h"
#include "common/config/quantity.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "erase/request/followed_field.h"
#include "erase/run/lakes.h"

namespace edgelog::ops::cli {
namespace {

struct EraseFlags {
  erasing::Selection selection = {};
  std::vector<std::string> topics = {};
  std::optional<WallMillis> from = {}, to = {};
  Duration timeout{};
};

Status read_erase_conditions(const Call& call, std::vector<erasing::Where>& conditions) {
  for (const std::string& given : call.texts("where")) {
    auto where = TAKE(erasing::parse_where(given));
    conditions.push_back(std::move(where));
  }
  const std::string field = call.text("field"), path = call.text("values-file");
  if (call.has("field") != call.has("values-file") || (call.has("field") && field.empty()))
    return Error{Code::invalid,
                 "expected --field and --values-file together, such as --field card --values-file cards.txt"};
  if (field.contains('='))
    return Error{Code::invalid, "--field: expected a field's name without =, since the file has the values"};
  if (call.has("values-file")) {
    const auto bytes = TAKE(io::read_file(path));
    auto listed = TAKE(erasing::parse_values_file(field, bytes, path));
    conditions.push_back(std::move(listed));
  }
  return erasing::check_conditions(conditions);
}

Status read_erase_period(Call& call, EraseFlags& flags) {
  std::int64_t from = at_start, to = at_end;
  TRY(read_site_period(call, erasing::named_sites(flags.selection.conditions), from, to));
  if (from == at_end || to == at_start || (to != at_end && std::max<std::int64_t>(from, 0) >= to))
    return Error{Code::invalid,
                 "expected --from before --to; for all of 1 March, give --from 2026-03-01 --to 2026-03-02"};
  if (from > io::wall_now().value())
    return Error{Code::invalid, "--from: expected a time in the past, since later events are never erased"};
  if (from != at_start) flags.from = WallMillis{from};
  if (to != at_end) flags.to = WallMillis{to};
  return Ok{};
}

Result<EraseFlags> read_erase_flags(Call& call) {
  EraseFlags flags{{.anywhere = call.has("anywhere"), .takes_only_named = call.has("csv")}};
  TRY(read_erase_conditions(call, flags.selection.conditions));
  for (const std::string& word : call.words)
    for (const std::string& topic : text::split(word, ','))
      if (!std::ranges::contains(flags.topics, topic)) flags.topics.push_back(topic);
  if (flags.topics.empty()) return Error{Code::invalid, "expected the name of a topic, or '*' for all"};
  const bool takes_all = flags.selection.takes_all_topics = std::ranges::contains(flags.topics, "*");
  if (call.has("csv") && (!call.has("dry-run") || call.has("json") || flags.topics.size() > 1 || takes_all))
    return Error{Code::invalid, "--csv needs --dry-run and one topic, and cannot be combined with --json"};
  const auto timeout = config::parse_duration(call.text("wait", "10m"));
  if (!timeout) return Error{Code::invalid, "--wait: " + timeout.error().what};
  flags.timeout = *timeout;
  TRY(read_erase_period(call, flags));
  return flags;
}

std::string erase_question(const erasing::Act& act, const erasing::Selection& selection) {
  std::vector<std::string> phrases;
  for (const auto& [field, values, origins] : selection.conditions) {
    const std::string value =
        values.size() == 1 ? '"' + values[0] + '"' : "one of " + plural(std::ssize(values), "value");
    phrases.push_back(selection.anywhere ? fmt::format("that has the word {} anywhere", value)
                                         : fmt::format("whose {} is {}{}", field, value,
                                                       lake::is_path_field(field) ? " or lies below" : ""));
  }
  return fmt::format("This erases every event of {}{} {}. That cannot be undone.", joined(act.topics),
                     period_phrase(act), fmt::join(phrases, " and "));
}

Status print_erase_lines(const Call& call, const std::vector<std::string>& lines,
                         std::initializer_list<std::pair<const char*, std::int64_t>> figures) {
  if (call.has("json")) return call.done(fmt::format("{}", fmt::join(lines, "\n")), figures);
  for (const std::string& line : lines) print_line(printable(line));
  return Ok{};
}

Status preview_and_erase(Call& call, erasing::Act& act, const erasing::Selection& selection,
                         const std::vector<std::string>& notes) {
  erasing::Run run = run_of(call, act);
  erasing::Preview preview;
  TRY(run.preview(preview));
  TRY(check_fields(act, selection, preview));
  erasing::Outcome outcome{.checked = notes_on_unmet_values(act, selection, preview)};
  preview.lines.append_range(notes);
  preview.lines.append_range(outcome.checked);
  if (call.has("dry-run")) {
    if (preview.has_unread_store) call.exit_code = 1;
    TRY(print_erase_lines(call, preview.lines,
                          {{"events", preview.events}, {"rows", preview.rows}, {"elsewhere", preview.loose_rows}}));
    return act.lakes.check_complete();
  }
  if (!call.has("yes"))
    for (const std::string& line : preview.lines) tell(printable(line));
  TRY(call.confirmed(erase_question(act, selection)));
  TRY(run.store_requests());
  outcome.checked.append_range(erasing::notes_on_copies(act));
  return finish_run(call, act, run, std::move(outcome));
}

}  // namespace

erasing::Run run_of(Call& call, erasing::Act& act) {
  return {act, backup::store_of_backups(call.cluster(), folder_flag(call, "root", "/"))};
}

Status finish_run(Call& call, const erasing::Act& act, erasing::Run& run, erasing::Outcome outcome,
                  std::optional<std::int64_t> events) {
  run.finish(outcome);
  const erasing::ClosingList list = closing_list(outcome);
  TRY(print_erase_lines(call, list.lines,
                        {{"events", events.value_or(outcome.events)},
                         {"rows", outcome.rows},
                         {"steps", list.steps},
                         {"elsewhere", outcome.loose_rows},
                         {"in_log_until_ms", outcome.in_log_until_ms}}));
  return verdict_on(act, outcome);
}

Status erase_events(Call& call) {
  const auto flags = TAKE(read_erase_flags(call));
  TRY(call.connect());
  Lakes lakes(call.cluster());
  TRY(lakes.find(flags.timeout));
  erasing::Act act{call.cluster(), lakes, flags.timeout, flags.topics, {}, flags.from, flags.to};
  if (call.has("lake")) act.chosen_lakes = text::split(call.text("lake"), ',');
  if (call.has("worker-config")) act.worker_config = call.text("worker-config");
  const auto notes = TAKE(request_erasure(act, flags.selection));
  if (flags.selection.takes_all_topics) call.words = act.named;  // for the audit trail
  return call.has("csv") ? list_lake_rows(act) : preview_and_erase(call, act, flags.selection, notes);
}

Status lake_erase(Call& call) { return erase_events(call); }

}  // namespace edgelog::ops::cli
