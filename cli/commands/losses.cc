#include "cli/commands/losses.h"

#include <fmt/core.h>

#include "cli/commands/site_period.h"
#include "common/fleet/coverage_page.h"
#include "common/uplink/names.h"
#include "ops/kafka/coverage.h"
#include "ops/kafka/refusals.h"
#include "ops/kafka/topics.h"
#include "ops/kafka/writer.h"
#include "ops/model/silences.h"

namespace edgelog::ops::cli {
namespace {

std::string second_text(std::int64_t ms) { return local_time_text(ms).substr(0, 19); }

Result<TimeSpan> asked_span(Call& call) {
  const std::int64_t now_ms = io::wall_now().value();
  const auto resolved = [&](std::int64_t ms) { return ms == at_end ? now_ms : std::max<std::int64_t>(ms, 0); };
  std::int64_t from_ms = at_start, to_ms = at_end;
  TRY(read_site_period(call, {call.text("site")}, from_ms, to_ms));
  if (!call.has("from")) from_ms = resolved(to_ms) - 30 * 86'400'000LL;
  if (resolved(from_ms) >= resolved(to_ms))
    return Error{Code::invalid, "--from must be before --to, which defaults to now"};
  return TimeSpan{resolved(from_ms), resolved(to_ms)};
}

std::string_view summary_of(Covered state) {
  switch (state) {
    case Covered::complete: return "Yes.";
    case Covered::pending: return "Not yet: nothing is known to be missing, but the site may still deliver events.";
    case Covered::unrecorded: return "Unknown: a part of this period is not on record.";
    case Covered::unheard: return "Perhaps not: no loss is known, but the site could not hear at times.";
    case Covered::lost: break;
  }
  return "No: events were lost.";
}

std::string lost_count_text(const CoveredPeriod& period) {
  if (period.events_max > 0) return "up to " + count_text(period.events_max);
  return period.events > 0 ? count_text(period.events) : period.state == Covered::lost ? "Unknown" : "-";
}

void print_site_losses(const Coverage& coverage) {
  print_table(
      {{"Site", coverage.site},
       {"Period", second_text(coverage.asked.from_ms) + " to " + second_text(coverage.asked.to_ms)},
       {"Complete until", coverage.complete_until_ms < 0 ? "Not known yet" : second_text(coverage.complete_until_ms)},
       {"All there?", std::string(summary_of(coverage.state()))}});
  if (coverage.periods.empty()) return;
  std::vector<Cells> table{{"FROM", "FOR", "KIND", "EVENTS", "AGENT", "WHERE", "REASON"}};
  for (const CoveredPeriod& period : coverage.periods)
    table.push_back({second_text(period.span.from_ms), duration_text(period.span.to_ms - period.span.from_ms),
                     label(name_of(period.state)), lost_count_text(period), period.agent.empty() ? "-" : period.agent,
                     period.subject.empty() ? "-" : period.subject, period.explanation});
  print_line("");
  print_table(std::move(table));
}

}  // namespace

Status site_losses(Call& call) {
  if (!call.has("site")) return Error{Code::invalid, "--from and --to need --site; `edgelog site list` shows all"};
  for (const char* flag : {"show", "sort", "text", "names"})
    if (call.has(flag))
      return Error{Code::invalid, fmt::format("--{} is for the list of all losses; leave it or --site out", flag)};
  const auto asked = TAKE(asked_span(call));
  const auto snapshot = TAKE(call.survey({.fleet = true, .history = true, .losses = false}));
  if (!snapshot.site_register) return Error{Code::io, "cannot read which agents serve the site; try again"};
  const Building* const site = find_named(snapshot.buildings, call.text("site"));
  if (!site)
    return Error{Code::not_found,
                 fmt::format("there is no site \"{}\"; `edgelog site list` shows all", call.text("site"))};
  const auto recorded = TAKE(read_coverage(call.cluster(), *site, asked));
  Coverage coverage = with_silences(recorded, snapshot.notices);
  TRY(add_dead_letters(call.cluster(), coverage));
  if (call.has("json")) return print_json([&](Document& out) { describe(out, coverage); });
  print_site_losses(coverage);
  return Ok{};
}

Status record_abandoned_backlog(Call& call, const Snapshot& snapshot, const Agent& agent) {
  const Report& last = *agent.report;
  if (last.backlog <= 0 || !call.cluster().topic(uplink::gaps_topic)) return Ok{};
  const std::string gap = fleet::encode(
      fleet::ReplacedBox{agent.name, WallMillis{last.oldest_ms}, WallMillis{snapshot.at_ms}, last.backlog});
  Writer writer(call.cluster(), std::string(uplink::gaps_topic));
  TRY(writer.add(PartitionIndex{0}, as_bytes(agent.name), as_bytes(gap)));
  return writer.flush();
}

}  // namespace edgelog::ops::cli
