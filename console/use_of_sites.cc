// The list of buildings with their totals of last month and this one. A request reads for about half a second, and says
// how many buildings are left for the next.
#include <fmt/format.h>

#include "common/meter/fields.h"
#include "common/text/strings.h"
#include "console/meters.h"
#include "console/missing.h"
#include "console/site_names.h"
#include "ops/model/listing.h"
#include "ops/model/site_summary.h"
#include "ops/use/calendar.h"

namespace edgelog::ops::console {
namespace {

struct SiteUse {
  const SiteSummary* site;
  SiteMeters known = {};
  std::map<TotalId, std::vector<use::MeterUse>> totals = {};
  std::string last_month = {};  // such as 2026-01
  std::string cache_key = {};
  std::optional<use::Months> months = {};

  std::int64_t read_ms() const { return months ? months->read_ms : 0; }
  bool is_unread() const { return !totals.empty() && !months; }
  std::optional<double> energy_last_month() const {
    if (!months) return std::nullopt;
    const auto found = months->totals.find({"energy_wh", ""});
    return found == months->totals.end() ? std::nullopt : found->second.last.used;
  }
};

std::string marks_text(const use::MeterUse& one) {
  const Membership& member = one.membership;
  return MeterMark{one.site, one.meter, true, {}, member}.record_value("") + document([&](Document& out) {
           out.put("added_ms", member.added_ms);
           out.put("decided_ms", member.decided_ms);
           out.put_rows("replaced", one.replaced,
                        [&out](const meter::Replacement& told) { put_replacement(out, told); });
         });
}

void plan_site_use(SiteUse& row, SiteMeters known) {
  row.totals = known.totals();
  if (row.totals.empty()) return;
  const text::Date today = use::date_in_zone(io::wall_now().value(), known.zone);
  const auto months =
      use::calendar_of(use::Unit::month, use::month_after(today, -1), today, moments_in_zone_or_offset(known.zone));
  row.last_month = months->labels[0];
  std::string depends_on = fmt::format("{} {}", known.zone, row.last_month);
  for (auto& [id, members] : row.totals)
    for (use::MeterUse& one : members) {
      one.spans = months->spans;
      depends_on += marks_text(one);
    }
  row.cache_key = fmt::format("{} {} {}", known.version, uplink::sha256_prefix(depends_on), known.site);
  row.known = std::move(known);
}

// All meters share the passes over their topic.
Status read_months(Visit& visit, Cluster& cluster, std::span<SiteUse* const> rows) {
  std::vector<PlannedTotal> totals;
  for (SiteUse* row : rows)
    for (auto& [id, members] : row->totals) totals.push_back({&row->known, members});
  use::Unread missing;
  TRY(plan_totals(visit, cluster, totals, missing));
  std::vector<use::MeterUse> all;
  for (const PlannedTotal& total : totals) all.insert(all.end(), total.members.begin(), total.members.end());
  TRY(read_use(cluster, all, missing));
  std::size_t next = 0;
  for (SiteUse* row : rows) {
    use::Months& months = row->months.emplace(use::Months{{}, io::wall_now().value(), missing.sentence});
    for (const auto& [id, members] : row->totals) {
      const auto own = std::span(all).subspan(std::exchange(next, next + members.size()), members.size());
      check_total(own);
      months.totals[id] = {total_of(own, 0), total_of(own, 1)};
    }
    visit.console.meters.months.put(row->cache_key, months);
  }
  return Ok{};
}

// Those without figures come first, and then those with the oldest.
Status read_due_months(Visit& visit, std::vector<SiteUse*> due) {
  constexpr std::size_t sites_at_once = 50;
  const Instant deadline = io::boottime_now() + milliseconds(500);
  std::ranges::stable_sort(due, {}, &SiteUse::read_ms);
  return visit.with_cluster("", [&](Cluster& cluster) -> Status {
    std::span<SiteUse* const> rest = due;
    do {
      const std::size_t count = std::min(rest.size(), sites_at_once);
      TRY(read_months(visit, cluster, rest.first(count)));
      rest = rest.subspan(count);
    } while (!rest.empty() && io::boottime_now() < deadline);
    return Ok{};
  });
}

Status add_months(Visit& visit, std::span<SiteUse> rows, std::string_view zone) {
  constexpr std::int64_t fresh_ms = 60'000;
  const MeterDirectory directory(visit, zone);
  std::vector<SiteUse*> due;
  for (SiteUse& row : rows) {
    plan_site_use(row, directory.of_site(*row.site->building));
    if (row.totals.empty()) continue;
    for (const auto& [id, members] : row.totals)
      for (const use::MeterUse& one : members) visit.topics_read.insert(one.meter.topic);
    row.months = visit.console.meters.months.find(row.cache_key);
    if (io::wall_now().value() - row.read_ms() > fresh_ms) due.push_back(&row);
  }
  visit.entry.fields = "monthly use";
  return due.empty() ? Ok{} : read_due_months(visit, std::move(due));
}

void describe_site_use(Document& out, const SiteUse& row) {
  const use::Months months = row.months.value_or(use::Months{{}, unknown, ""});
  describe(out, *row.site);
  out.put("has_total", !row.totals.empty());
  out.put("month", row.last_month);
  out.put("read_ms", months.read_ms);
  out.put("missing", months.missing);
  out.put_rows("totals", months.totals, [&out](const auto& entry) {
    out.put("field", entry.first.field);
    out.put("medium", entry.first.medium);
    out.put("unit", meter::quantity_of(entry.first.field)->unit);
    put_total(out, "last_month", entry.second.last);
    put_total(out, "this_month", entry.second.present);
  });
}

// A building without a figure comes last in both directions.
void sort_by_use(std::vector<SiteUse>& rows, double sign) {
  std::ranges::stable_sort(rows, {}, [sign](const SiteUse& row) {
    const auto used = row.energy_last_month();
    return std::pair(!used, sign * used.value_or(0));
  });
}

// The sites that the request's filters leave. `rows` point into `all`.
struct ListedUse {
  std::vector<SiteSummary> all;
  std::vector<SiteUse> rows = {};
  std::vector<std::pair<std::string_view, std::int64_t>> counts = {};
  double sign = 0;  // of the order by use; 0 for any other
};

Result<ListedUse> list_site_use(Visit& visit) {
  const auto given = [&](std::string_view name) { return std::string(visit.request.parameter(name)); };
  const std::string only = given("site"), sort = given("sort");
  ListedUse listed{summarize_sites(visit.snapshot)};
  if (sort == "use" || sort == "-use") listed.sign = sort == "use" ? 1 : -1;
  std::erase_if(listed.all, [&only](const SiteSummary& site) { return !only.empty() && site.name != only; });
  visit.note_site(only);
  const bool sorted = sort_by_display_name(visit.request, listed.all);
  const auto listing = TAKE(list(listed.all, {given("show"), given("text"), listed.sign != 0 ? "name" : sort,
                                              text::split(given("label"), ','), sorted}));
  listed.counts.assign(listing.counts.begin(), listing.counts.end());
  listed.rows.reserve(listing.rows.size());
  for (const std::size_t index : listing.rows) listed.rows.push_back({&listed.all[index]});
  return listed;
}

std::string column_title(const TotalId& id) {
  const std::string_view name = id.field == "energy_wh" ? "energy" : "returned energy";
  return fmt::format("{} in {}", id.medium.empty() ? name : id.medium, meter::quantity_of(id.field)->unit);
}

// Each kind of total has two columns.
std::string ranking_sheet(std::span<const SiteUse> rows, char separator) {
  std::vector<TotalId> columns{{"energy_wh", ""}};
  for (const SiteUse& row : rows)
    for (const auto& [id, members] : row.totals)
      if (std::ranges::count(columns, id) == 0) columns.push_back(id);
  csv::Writer sheet(separator);
  sheet.text("site").text("name").text("month");
  for (const TotalId& id : columns) sheet.text(column_title(id)).text("remark");
  sheet.end_row();
  for (const SiteUse& row : rows) {
    auto totals = row.months.value_or(use::Months{}).totals;
    sheet.text(row.site->name).text(display_name(*row.site->building)).text(row.last_month);
    for (const TotalId& id : columns) write_total_cells(sheet, totals[id].last);
    sheet.end_row();
  }
  return csv::byte_order_mark + sheet.take();
}

}  // namespace

Status write_use_of_sites(Document& out, Visit& visit) {
  auto listed = TAKE(list_site_use(visit));
  std::vector<SiteUse>& rows = listed.rows;
  std::int64_t begin = 0, limit = 100;
  TRY(read_parameter(visit.request, "cursor", begin, INT32_MAX));
  TRY(read_parameter(visit.request, "limit", limit, 500));

  const std::int64_t end = std::min<std::int64_t>(std::ssize(rows), begin + limit);
  const std::span page(rows.begin() + std::min(begin, end), rows.begin() + end);
  TRY(add_months(visit, listed.sign != 0 ? std::span(rows) : page, visit.request.parameter("zone")));
  if (listed.sign != 0) sort_by_use(rows, listed.sign);
  double most = 0;
  for (const SiteUse& row : rows) most = std::max(most, row.energy_last_month().value_or(0));

  out.put_object("counts", [&] {
    for (const auto& [filter, count] : listed.counts) out.put(filter, count);
  });
  out.put("matching", std::ssize(rows));
  out.put("next", end < std::ssize(rows) ? end : unknown);
  out.put("remaining", std::ranges::count_if(rows, &SiteUse::is_unread));
  put_amount(out, "most", most);
  out.put_rows("sites", page, [&out](const SiteUse& row) { describe_site_use(out, row); });
  return Ok{};
}

Status write_use_of_sites_csv(Document& out, Visit& visit) {
  auto listed = TAKE(list_site_use(visit));
  std::vector<SiteUse>& rows = listed.rows;
  TRY(add_months(visit, rows, ""));
  if (listed.sign != 0) sort_by_use(rows, listed.sign);
  const auto incomplete =
      std::ranges::find_if(rows, [](const SiteUse& row) { return row.months && !row.months->missing.empty(); });
  if (incomplete != rows.end() && !accepts_partial_file(visit)) return Error{Code::io, incomplete->months->missing};
  if (incomplete != rows.end()) out.put("missing", incomplete->months->missing);
  const std::int64_t remaining = std::ranges::count_if(rows, &SiteUse::is_unread);
  out.put("remaining", remaining);
  out.put("csv", remaining > 0 ? "" : ranking_sheet(rows, separator_of(visit.request)));
  return Ok{};
}

}  // namespace edgelog::ops::console
