#include "cli/commands/replay.h"

#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/site_period.h"
#include "cli/import/admin_login.h"
#include "cli/replay/run.h"
#include "common/config/quantity.h"

namespace edgelog::ops::cli {
namespace {

Result<replaying::Selection> selected_letters(Call& call) {
  replaying::Selection selection{call.text("site"), call.text("input"), call.text("query"), call.text("sink"),
                                 call.has("mapping") || call.has("input") || call.has("time-zone")};
  if (static_cast<int>(selection.only_mappings) + static_cast<int>(call.has("query")) +
          static_cast<int>(call.has("sink")) >
      1)
    return Error{Code::invalid, "expected only one of --query, --sink, and the flags for mappings"};
  for (const char* flag : {"site", "input", "query", "sink", "mapping"})
    if (call.has(flag) && call.text(flag).empty()) return Error{Code::invalid, fmt::format("--{} is empty", flag)};
  std::int64_t from_ms = at_start, to_ms = at_end;
  TRY(read_site_period(call, call.texts("site"), from_ms, to_ms));
  selection.from_ms = from_ms == at_end ? io::wall_now().value() : std::max<std::int64_t>(from_ms, 0);
  selection.to_ms = to_ms == at_end ? INT64_MAX : to_ms;
  if (selection.from_ms >= selection.to_ms) return Error{Code::invalid, "--from must be before --to"};
  return selection;
}

// With --json, standard output has only the result.
void say_of_replay(const Call& call, const std::string& line) {
  call.has("json") ? tell(printable(line)) : print_line(printable(line));
}

void show_replayed_events(const Call& call, const std::vector<replaying::ReplayedEvent>& events) {
  for (const replaying::ReplayedEvent& event : events)
    say_of_replay(call, fmt::format("  {}  {}  {}  {:.300}", local_time_text(event.time_ms).substr(0, 19), event.topic,
                                    event.key, event.value));
}

void show_replay_obstacles(const Call& call, const replaying::Obstacles& obstacles) {
  if (obstacles.all().empty()) return;
  say_of_replay(call, fmt::format("{} cannot be replayed:", plural(obstacles.letters(), "dead letter")));
  for (const auto& [cause, letters] : obstacles.all())
    say_of_replay(call, fmt::format("  {} of the {}: {}", count_text(letters), cause.first, cause.second));
}

void show_replay_plan(const Call& call, const replaying::Plan& plan) {
  for (const auto& [reader, of_reader] : plan.readers) {
    std::vector<std::string> parts;
    for (const auto& [topic, events] : of_reader.events) parts.push_back(plural(events, "event") + " in " + topic);
    say_of_replay(call,
                  fmt::format("The {} has {} to replay{}{}.", replaying::owner_text(reader),
                              plural(of_reader.letters(), "dead letter"), parts.empty() ? "" : ", as ", joined(parts)));
  }
  show_replayed_events(call, plan.samples);
  if (plan.ignored > 0)
    say_of_replay(call, fmt::format("The mapping ignores {}. They count as replayed, until another mapping takes them.",
                                    plural(plan.ignored, "message")));
  if (plan.erased > 0)
    say_of_replay(call, fmt::format("An erasure covers {}, which stay out.", plural(plan.erased, "event")));
  if (plan.alarm_count > 0)
    say_of_replay(call, fmt::format("{} will not be raised:", plural(plan.alarm_count, "old alarm")));
  show_replayed_events(call, plan.alarms);
  if (const std::int64_t more = plan.alarm_count - std::ssize(plan.alarms); more > 0)
    say_of_replay(call, fmt::format("  and {} more; --site, --from and --to show fewer at a time", count_text(more)));
}

std::string replay_summary(const Call& call, const replaying::Plan& plan, const replaying::Replayed& replayed) {
  if (plan.letters == 0)
    return replayed.obstacles.all().empty() ? "There is nothing to replay." : "Nothing was replayed.";
  if (call.has("dry-run"))
    return fmt::format("This would replay {}. Nothing was changed.", plural(plan.letters, "dead letter"));
  std::string summary = "Replayed " + plural(replayed.letters, "dead letter");
  if (replayed.events > 0) summary += ", and stored " + plural(replayed.events, "event");
  if (replayed.muted_alarms == 0) return summary + '.';
  return fmt::format("{}. Queries found {}, and raised none.", summary, plural(replayed.muted_alarms, "old alarm"));
}

Status report_replay(Call& call, const replaying::Plan& plan, const replaying::Replayed& replayed) {
  const std::int64_t stuck = replayed.obstacles.letters();
  if (stuck > 0) call.exit_code = 1;
  call.concerned = fmt::format("{} replayed, {} left", plural(replayed.letters, "dead letter"), count_text(stuck));
  show_replay_obstacles(call, replayed.obstacles);
  if (!call.has("json")) return call.done(replay_summary(call, plan, replayed));
  return print_json([&](Document& out) {
    out.put("letters", plan.letters + plan.obstacles.letters());
    out.put("replayed", replayed.letters);
    out.put("events", replayed.events);
    out.put("ignored", plan.ignored);
    out.put("erased", plan.erased);
    out.put("alarms", plan.alarm_count + replayed.muted_alarms);
    out.put("stuck", stuck);
    out.put_rows("reasons", replayed.obstacles.all(), [&](const auto& entry) {
      out.put("of", entry.first.first);
      out.put("reason", entry.first.second);
      out.put("letters", entry.second);
    });
  });
}

Status agree_to_replay(Call& call, const replaying::Plan& plan) {
  for (const auto& [reader, of_reader] : plan.readers)
    if (reader.kind == ReplayReader::Kind::mapping) call.concerned_sites.push_back(reader.name);
  if (call.has("yes")) return Ok{};
  show_replay_obstacles(call, plan.obstacles);
  return confirm(fmt::format("This replays {}.", plural(plan.letters, "dead letter")), "replay");
}

// One mapping would ignore or misread the messages of another input, and their letters would be gone from the list.
Status check_one_input(const Call& call, const replaying::Plan& plan) {
  if (!call.has("mapping") || plan.inputs.size() < 2) return Ok{};
  return Error{Code::invalid,
               fmt::format("--mapping fits the dead letters of several inputs ({}); name one with --input",
                           joined({plan.inputs.begin(), plan.inputs.end()}))};
}

// A login is not shown the topics that it may not read, so they would pass for empty.
Status check_may_replay(Cluster& cluster) {
  const auto is_admin = TAKE(importing::sees_all_topics(cluster));
  if (is_admin) return Ok{};
  return Error{Code::denied, "a replay needs a login with the role admin"};
}

Result<replaying::SiteMappings> mappings_for_replay(Call& call) {
  call.bulk = true;
  TRY(call.connect());
  TRY(check_may_replay(call.cluster()));
  const auto fleet = TAKE(call.survey({.fleet = true, .losses = false}));
  return replaying::SiteMappings::read(call.cluster(), fleet, {call.text("mapping"), call.text("time-zone")});
}

Status preview_and_replay(Call& call, const replaying::Selection& selection, replaying::Remapper& remapper,
                          Duration wait) {
  ReplayLedger ledger(call.cluster());
  TRY(replaying::read_ledger(call.cluster(), ledger));
  const auto plan = TAKE(make_plan(call.cluster(), selection, ledger, remapper));
  TRY(check_one_input(call, plan));
  show_replay_plan(call, plan);
  if (call.has("dry-run") || plan.letters == 0) return report_replay(call, plan, {.obstacles = plan.obstacles});
  TRY(agree_to_replay(call, plan));
  const auto replayed = carry_out(call.cluster(), plan, ledger, remapper, wait);
  if (!replayed) return Error{Code::io, replayed.error().what + ". The same command continues the replay"};
  return report_replay(call, plan, *replayed);
}

Status replay_command(Call& call) {
  const auto selection = TAKE(selected_letters(call));
  const auto wait = config::parse_duration(call.text("wait", "1m"));
  if (!wait || *wait > seconds(86'400))
    return Error{Code::invalid,
                 fmt::format(R"(--wait: expected a duration of at most 1d, got "{}")", call.text("wait"))};
  auto mappings = TAKE(mappings_for_replay(call));
  replaying::Remapper remapper(call.cluster(), std::move(mappings));
  return preview_and_replay(call, selection, remapper, *wait);
}

}  // namespace

// clang-format off
std::vector<Command> replay_commands() {
  return {
    {"replay", "", "Process dead letters again, once their cause is fixed; exit code 1 if any is left", replay_command,
     {{"site", "SITE", "only those of this site"}, {"input", "NAME", "only the messages that this input has refused"},
      {"mapping", "FILE|NAME", "reads the refused messages; default: the mapping in each site's bundle"},
      {"time-zone", "ZONE", "of devices that send local times; default: as in the bundle or the mapping"},
      {"query", "NAME", "only the records that this query has rejected"}, {"sink", "NAME", "likewise for a sink"},
      {"from", "TIME", "only dead letters since then: an age (7d) or a time"}, {"to", "TIME", "only those before then"},
      {"wait", "DURATION", "how long to wait for a query or a sink; default: 1m"},
      {"dry-run", "", "only tell what would happen"}, {"yes", "", "do not ask"}},
     {"--dry-run", "--site ams --input doors --mapping gate.toml", "--sink warehouse --from 2d"}},
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
