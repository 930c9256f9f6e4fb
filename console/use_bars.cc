// The use of one meter or of a building's total, as bars beside those of the year before.
#include <fmt/core.h>

#include "common/csv/writer.h"
#include "common/meter/fields.h"
#include "console/meters.h"
#include "console/missing.h"
#include "ops/use/calendar.h"

namespace edgelog::ops::console {
namespace {

struct UseChart {
  std::string zone;
  const meter::Quantity* quantity = nullptr;
  std::string medium = {};
  use::Calendar calendar = {};
  std::vector<use::MeterUse> meters = {}, year_before = {};
  use::Unread missing = {};
};

Result<use::Calendar> asked_calendar(const http::Request& request, const std::string& zone) {
  const std::map<std::string_view, use::Unit> units{
      {"", use::Unit::month}, {"month", use::Unit::month}, {"day", use::Unit::day}, {"hour", use::Unit::hour}};
  const auto unit = units.find(request.parameter("by"));
  if (unit == units.end()) return Error{Code::invalid, "by: expected hour, day or month."};
  const std::string_view since = request.parameter("since"), until = request.parameter("until");
  const auto last = until.empty() ? use::date_in_zone(io::wall_now().value(), zone) : use::parse_date(until);
  if (!last) return Error{Code::invalid, "until: expected a day such as 2026-01-31."};
  const text::Date usual[] = {*last, text::date_of(days_of(*last) - 29), use::month_after(*last, -11)};
  const auto first = since.empty() ? usual[static_cast<std::size_t>(unit->second)] : use::parse_date(since);
  if (!first) return Error{Code::invalid, "since: expected a day such as 2026-01-01."};
  return use::calendar_of(unit->second, *first, *last, moments_in_zone_or_offset(zone));
}

// Without a medium, it is the first total of the field.
Status choose_meters(const Visit& visit, SiteMeters& known, UseChart& chart) {
  const Meter one{std::string(visit.request.parameter("meter")), std::string(visit.request.parameter("topic")),
                  std::string(chart.quantity->counter)};
  if (!one.key.empty()) {
    TRY(check_meter(visit, known.site, one));
    chart.meters = {{known.site, one, known.meters[one].replaced}};
    return Ok{};
  }
  const std::string_view medium = visit.request.parameter("medium");
  for (auto& [id, members] : known.totals()) {
    if (id.field != one.field || (!medium.empty() && id.medium != medium)) continue;
    chart.medium = id.medium;
    chart.meters = std::move(members);
    break;
  }
  return Ok{};
}

Status read_bars(Visit& visit, Cluster& cluster, const SiteMeters& known, UseChart& chart) {
  const PlannedTotal total[] = {{&known, chart.meters}};
  TRY(plan_totals(visit, cluster, total, chart.missing));
  chart.year_before = chart.meters;
  for (use::MeterUse& one : chart.year_before) one.spans = chart.calendar.year_before;
  for (use::MeterUse& one : chart.meters) {
    one.spans = chart.calendar.spans;
    visit.topics_read.insert(one.meter.topic);
  }
  visit.entry.fields = chart.quantity->counter;
  visit.entry.from_ms = chart.calendar.year_before.front().from_ms;
  visit.entry.to_ms = chart.calendar.spans.back().to_ms;
  for (auto* const members : {&chart.meters, &chart.year_before}) {
    TRY(read_use(cluster, *members, chart.missing));
    check_total(*members);
  }
  return Ok{};
}

Result<UseChart> read_use_chart(Visit& visit) {
  const auto site = TAKE(metered_site(visit, visit.name));
  const MeterDirectory directory(visit, visit.request.parameter("zone"));
  SiteMeters known = directory.of_site(*site);
  const std::string_view field = visit.request.parameter("quantity");
  UseChart chart{known.zone, meter::quantity_of(field.empty() ? "energy_wh" : field)};
  if (!chart.quantity) return Error{Code::invalid, "quantity: expected energy_wh, energy_returned_wh or volume_m3."};
  auto calendar = TAKE(asked_calendar(visit.request, chart.zone));
  chart.calendar = std::move(calendar);
  TRY(choose_meters(visit, known, chart));
  TRY(visit.with_cluster("", [&](Cluster& cluster) { return read_bars(visit, cluster, known, chart); }));
  return chart;
}

void add_doubted_steps(const use::MeterUse& one, std::vector<std::pair<const Meter*, meter::Remark>>& steps) {
  bool was_missing = false;  // One step stands for a run of bars.
  for (const meter::Bar& bar : one.bars) {
    const bool is_missing = !bar.used && !bar.remarks.empty();
    if (std::exchange(was_missing, is_missing) && is_missing) continue;
    for (const meter::Remark& remark : bar.remarks) steps.emplace_back(&one.meter, remark);
  }
}

// The steps in doubt of both years, and each meter's largest ordinary one, which may be a replacement too.
void put_steps(Document& out, const UseChart& chart) {
  constexpr std::size_t steps_max = 50;
  std::vector<std::pair<const Meter*, meter::Remark>> steps;
  for (const use::MeterUse& one : chart.meters) add_doubted_steps(one, steps);
  for (const use::MeterUse& one : chart.year_before) add_doubted_steps(one, steps);
  for (const use::MeterUse& one : chart.meters) {
    const meter::Reading largest =
        std::ranges::max(one.bars, {}, [](const meter::Bar& bar) { return bar.largest_step.value; }).largest_step;
    if (largest.value > 0) steps.emplace_back(&one.meter, meter::Remark{"largest", largest.time_ms, largest.value});
  }
  const auto rank = [](const auto& step) {
    const meter::Remark& remark = step.second;
    const bool needs_decision = remark.kind == "missing" || remark.kind == "undecided";
    return std::tuple(!needs_decision, -std::abs(remark.size), remark.at_ms, std::string_view(step.first->key),
                      remark.kind == "largest" ? "~" : remark.kind);
  };
  const auto is_repeat = [](const auto& a, const auto& b) {
    return a.first->key == b.first->key && a.second.at_ms == b.second.at_ms &&
           (a.second.kind == b.second.kind || b.second.kind == "largest");
  };
  std::ranges::stable_sort(steps, {}, rank);
  steps.erase(std::unique(steps.begin(), steps.end(), is_repeat), steps.end());
  steps.resize(std::min(steps.size(), steps_max));
  out.put_rows("steps", steps, [&](const auto& step) {
    out.put("key", step.first->key);
    out.put("topic", step.first->topic);
    out.put("kind", step.second.kind);
    out.put("at_ms", step.second.at_ms);
    put_amount(out, "size", step.second.size / chart.quantity->per_unit);
  });
}

// Its days are those on which it counts, whoever has set them.
void describe_member(Document& out, const use::MeterUse& one, const std::string& zone) {
  const auto day = [&zone](std::int64_t ms) { return use::date_text(use::date_in_zone(ms, zone)); };
  const meter::Span counted = one.service.counted;
  const std::int64_t from_ms = std::max(counted.from_ms, one.lifetime.value_or(meter::all_time).from_ms);
  const meter::Service& last = one.returns.empty() ? one.service : one.returns.back();
  const std::int64_t to_ms = last.counted.to_ms < meter::all_time.to_ms ? last.counted.to_ms : last.expected.to_ms;
  put_meter(out, one.meter);
  out.put("first_day", from_ms > meter::all_time.from_ms ? day(from_ms) : "");
  out.put("last_day", to_ms < meter::all_time.to_ms ? day(to_ms - 1) : "");
  out.put_rows("replacements", one.replaced, [&out](const meter::Replacement& told) { put_replacement(out, told); });
}

}  // namespace

Status write_use(Document& out, Visit& visit) {
  const auto chart = TAKE(read_use_chart(visit));
  out.put("bars_zone", chart.zone);
  out.put("field", chart.quantity->counter);
  out.put("unit", chart.quantity->unit);
  out.put("missing", chart.missing.sentence);
  std::vector<std::string> keys;
  keys.reserve(chart.meters.size());
  for (const use::MeterUse& one : chart.meters) keys.push_back(one.meter.key);
  out.put_texts("keys", keys);
  out.put("medium", chart.medium);
  out.put_rows("meters", chart.meters, [&](const use::MeterUse& one) { describe_member(out, one, chart.zone); });
  std::size_t index = 0;
  out.put_rows("bars", chart.calendar.spans, [&](const meter::Span& span) {
    out.put("label", chart.calendar.labels[index]);
    out.put("from_ms", span.from_ms);
    out.put("to_ms", span.to_ms);
    // The hour that the clocks repeat is twice as long as that of another year.
    const std::int64_t before_ms = chart.calendar.year_before[index].length_ms();
    out.put("comparable", 8 * std::abs(span.length_ms() - before_ms) <= before_ms);
    put_total(out, "use", total_of(chart.meters, index));
    put_total(out, "year_before", total_of(chart.year_before, index++));
  });
  put_steps(out, chart);
  return visit.request.parameter("meter").empty() ? Ok{} : put_trial(out, visit, chart.meters.at(0), chart.zone);
}

Status write_use_csv(Document& out, Visit& visit) {
  const auto chart = TAKE(read_use_chart(visit));
  if (chart.missing.makes_incomplete && !accepts_partial_file(visit)) return Error{Code::io, chart.missing.sentence};
  if (!chart.missing.sentence.empty()) out.put("missing", chart.missing.sentence);
  csv::Writer sheet(separator_of(visit.request));
  const std::string unit(chart.quantity->unit);
  for (const std::string& title : std::vector<std::string>{"start in " + chart.zone, unit, "remark",
                                                           unit + " a year before", "remark a year before"})
    sheet.text(title);
  sheet.end_row();
  for (std::size_t i = 0; i < chart.calendar.labels.size(); ++i) {
    sheet.text(chart.calendar.labels[i]);
    const bool is_running = chart.calendar.spans[i].to_ms > io::wall_now().value();
    write_total_cells(sheet, total_of(chart.meters, i), is_running ? "so far" : "");
    write_total_cells(sheet, total_of(chart.year_before, i), is_running ? "the whole period" : "");
    sheet.end_row();
  }
  out.put("csv", csv::byte_order_mark + sheet.take());
  return Ok{};
}

}  // namespace edgelog::ops::console
