// Which meters a building has, and which of them make its totals.
#include "console/meters.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cmath>

#include "common/meter/fields.h"
#include "common/uplink/imported.h"
#include "ops/adapters/local_times.h"
#include "ops/use/calendar.h"

namespace edgelog::ops::console {
namespace {

bool sees_imports_of(const Visit& visit, const std::string& site) {
  return !visit.is_viewer() || visit.view()->has(site, sender_of(uplink::import_producer_id(site, 0)));
}

// Viewers share figures only if they see exactly the same events.
std::string sight_digest(const Visit& visit) {
  if (!visit.is_viewer()) return "all";
  return std::to_string(uplink::sha256_prefix(fmt::format("{}", visit.view()->senders)));
}

Status add_unlisted_meters(Visit& visit, Cluster& cluster, SiteMeters& found) {
  std::map<std::string, const ImportSummary*> newest;  // of each topic
  std::ranges::sort(found.unlisted, {}, &ImportSummary::last_ms);
  for (const ImportSummary* import : found.unlisted) newest[import->topic] = import;
  for (const auto& [topic, import] : newest) {
    const auto meters = TAKE(use::find_meters(cluster, *import));
    visit.topics_read.insert(topic);
    for (const Meter& one : meters) found.meters[one].imported_until_ms = import->last_ms;
  }
  return Ok{};
}

bool is_in_total(const ImportSummary& import, const SiteMeters& found) {
  return import.meters && std::ranges::any_of(*import.meters, [&](const Meter& one) {
           return found.meters.at(one).membership.has_value();
         });
}

// An offset has many spellings, and people and browsers read this one.
std::string usual_name_of(const std::string& zone) {
  const auto minutes = fixed_offset_minutes(zone);
  if (!minutes) return zone;
  return fmt::format("UTC{}{:02}:{:02}", *minutes < 0 ? '-' : '+', std::abs(*minutes) / 60, std::abs(*minutes) % 60);
}

void describe_meter(Document& out, const Meter& one, const SiteMeters::Known& known, const std::string& zone) {
  const auto day = [&zone](std::int64_t ms) {
    return ms == unknown ? "" : use::date_text(use::date_in_zone(ms, zone));
  };
  const Membership member = known.membership.value_or(Membership{});
  put_meter(out, one);
  out.put("makes_total", known.membership.has_value());
  out.put("imported_until", day(known.imported_until_ms));
  out.put("archived_until", day(known.archived_until_ms));
  out.put("medium", member.total_of(one).medium);
  out.put("first_day", member.first_day);
  out.put("last_day", member.last_day);
  out.put("decided", member.decided_ms != unknown);
  out.put_rows("replaces", member.replaces, [&out](const Meter& other) { put_meter(out, other); });
}

}  // namespace

bool sees_marks_of(const Visit& visit, const std::string& site) {
  return sees_imports_of(visit, site) || visit.view()->whole_sites.contains(site);
}

bool sees_meter_topic(const Visit& visit, const std::string& topic) {
  return uplink::valid_event_topic(topic) && find_named(visit.snapshot.topics, topic);
}

std::map<TotalId, std::vector<use::MeterUse>> SiteMeters::totals() const {
  std::map<TotalId, std::vector<use::MeterUse>> all;
  for (const auto& [one, known] : meters)
    if (known.membership)
      all[known.membership->total_of(one)].push_back({.site = site,
                                                      .meter = one,
                                                      .replaced = known.replaced,
                                                      .membership = *known.membership,
                                                      .is_listed = known.is_listed});
  return all;
}

MeterDirectory::MeterDirectory(const Visit& visit, std::string_view zone)
    : visit_(visit), zone_(zone), sight_(sight_digest(visit)), all_(visit.console.watcher.snapshot()) {
  if (!all_->site_register) return;
  for (const auto& [id, import] : all_->site_register->imports()) imports_.insert({import->site, {id, import.get()}});
}

std::vector<const ImportSummary*> MeterDirectory::add_imports(SiteMeters& found) const {
  std::vector<const ImportSummary*> added;
  std::string version;
  for (auto [at, end] = imports_.equal_range(found.site); at != end; ++at) {
    const auto [id, import] = at->second;
    if (!find_named(all_->topics, import->topic)) continue;
    added.push_back(import);
    version += fmt::format("{} {} ", id, import->events);
    if (!import->meters && sees_meter_topic(visit_, import->topic)) found.unlisted.push_back(import);
    for (const Meter& one : import->meters.value_or(std::vector<Meter>())) {
      SiteMeters::Known& known = found.meters[one];
      known.imported_until_ms = std::max(known.imported_until_ms, import->last_ms);
    }
  }
  found.version += fmt::format(" {}", uplink::sha256_prefix(version));
  return added;
}

// A bill is dated at midnight, so another zone can move it into the month before. A later import must not do that.
std::string MeterDirectory::zone_of_imports(const SiteMeters& found) const {
  const auto rank = [&](const ImportSummary& one) { return std::pair(!is_in_total(one, found), one.imported_ms); };
  const ImportSummary* best = nullptr;
  for (auto [at, end] = imports_.equal_range(found.site); at != end; ++at) {
    const ImportSummary& import = *at->second.second;
    if (!find_named(all_->topics, import.topic) || !moments_in_zone_or_offset(import.zone)) continue;
    if (!best || rank(import) < rank(*best)) best = &import;
  }
  return best ? usual_name_of(best->zone) : "";
}

std::string MeterDirectory::zone_of_site(const Building& site, const SiteMeters& found) const {
  if (site.labels && moments_in_zone(zone_of(*site.labels))) return zone_of(*site.labels);
  if (std::string zone = sees_imports_of(visit_, site.name) ? zone_of_imports(found) : ""; !zone.empty()) return zone;
  return moments_in_zone(zone_) ? zone_ : "UTC";
}

void MeterDirectory::note_unlisted(SiteMeters& found) const {
  if (found.meters.size() < 2 || !found.unlisted.empty() || !sees_imports_of(visit_, found.site)) return;
  visit_.console.devices.read([&found](const Registry& all) {
    const auto site = all.sites().find(found.site);
    for (auto& [one, known] : found.meters) {
      const std::string_view name = std::string_view(one.key).substr(found.site.size() + 1);
      known.is_listed =
          known.imported_until_ms != unknown || (site != all.sites().end() && find_named(site->second.devices, name));
    }
  });
}

// A part of a total must not pass for the whole.
void MeterDirectory::hide_other_topics(SiteMeters& found) const {
  std::set<TotalId> incomplete;
  std::erase_if(found.meters, [&](const auto& entry) {
    const auto& [one, known] = entry;
    if (sees_meter_topic(visit_, one.topic)) return false;
    if (known.membership && find_named(all_->topics, one.topic)) incomplete.insert(known.membership->total_of(one));
    return true;
  });
  for (auto& [one, known] : found.meters) {
    if (known.membership && incomplete.contains(known.membership->total_of(one))) known.membership.reset();
    if (known.membership)
      std::erase_if(known.membership->replaces, [&found](const Meter& other) { return !found.meters.contains(other); });
  }
}

SiteMeters MeterDirectory::of_site(const Building& site) const {
  SiteMeters found{.site = site.name, .zone = "", .version = sight_};
  const auto imports = sees_imports_of(visit_, site.name) ? add_imports(found) : std::vector<const ImportSummary*>();
  const auto marks =
      sees_marks_of(visit_, site.name) ? visit_.console.devices.meter_marks(site.name) : MeterMarks::OfSite();
  for (const auto& [one, marked] : marks)
    if (!marked.replaced.empty()) found.meters[one].replaced = marked.replaced;
  for (auto& [one, membership] : members_of(imports, marks)) found.meters[one].membership = std::move(membership);
  found.zone = zone_of_site(site, found);
  hide_other_topics(found);
  note_unlisted(found);
  return found;
}

std::map<std::pair<std::string, std::string>, std::int64_t> MeterDirectory::imported_thermometers(
    const std::string& site) const {
  std::map<std::pair<std::string, std::string>, std::int64_t> found;
  if (!sees_imports_of(visit_, site)) return found;
  for (auto [at, end] = imports_.equal_range(site); at != end; ++at) {
    const ImportSummary& import = *at->second.second;
    if (!sees_meter_topic(visit_, import.topic)) continue;
    for (const std::string& key : import.thermometers) {
      std::int64_t& until_ms = found[{key, import.topic}];
      until_ms = std::max(until_ms, import.last_ms);
    }
  }
  return found;
}

Result<const Building*> metered_site(Visit& visit, const std::string& name) {
  const Building* const site = find_named(visit.snapshot.buildings, name);
  if (!site) return Error{Code::not_found, fmt::format("\"{}\" is not among the sites.", name)};
  visit.entry.site = site->name;
  return site;
}

Status check_meter(const Visit& visit, const std::string& site, const Meter& asked) {
  const meter::Quantity* const quantity = meter::quantity_of(asked.field);
  if (!quantity || quantity->counter != asked.field)
    return Error{Code::invalid, "field: expected energy_wh, energy_returned_wh or volume_m3."};
  if (!is_key_of(site, asked.key)) return Error{Code::invalid, fmt::format("Expected a meter such as {}/main.", site)};
  if (sees_meter_topic(visit, asked.topic)) return Ok{};
  return Error{Code::not_found, fmt::format("\"{}\" is not among the topics.", asked.topic)};
}

void put_amount(Document& out, std::string_view name, std::optional<double> amount) {
  out.put_json(name, amount && std::isfinite(*amount) ? fmt::format("{:.12g}", *amount) : "null");
}

void put_total(Document& out, std::string_view name, const use::Total& total) {
  out.put_object(name, [&] {
    put_amount(out, "used", total.used);
    out.put("in_doubt", total.in_doubt);
    out.put("lacks_meter", total.lacks_meter);
    out.put("skips_replaced", total.skips_replaced);
    out.put("undecided", total.is_undecided);
  });
}

void write_total_cells(csv::Writer& sheet, const use::Total& total, std::string_view note) {
  if (total.used)
    sheet.number(fmt::format("{:.12g}", *total.used));
  else
    sheet.text("");
  std::vector<std::string_view> remarks;
  if (total.used && !note.empty()) remarks.push_back(note);
  if (total.is_undecided) remarks.emplace_back("may count twice");
  if (total.lacks_meter) remarks.emplace_back("a meter is missing");
  if (total.skips_replaced) remarks.emplace_back("without the step of a replaced meter");
  if (total.in_doubt && !total.is_undecided && !total.lacks_meter && !total.skips_replaced)
    remarks.emplace_back("in doubt");
  sheet.text(fmt::format("{}", fmt::join(remarks, ", ")));
}

Status write_meters(Document& out, Visit& visit) {
  const auto site = TAKE(metered_site(visit, visit.name));
  const MeterDirectory directory(visit, visit.request.parameter("zone"));
  SiteMeters found = directory.of_site(*site);
  if (!found.unlisted.empty())
    TRY(visit.with_cluster("", [&](Cluster& cluster) { return add_unlisted_meters(visit, cluster, found); }));
  if (!visit.request.parameter("archived").empty())
    TRY(visit.with_cluster("", [&](Cluster& cluster) { return add_archived_meters(visit, cluster, found); }));
  out.put_rows("meters", found.meters,
               [&](const auto& entry) { describe_meter(out, entry.first, entry.second, found.zone); });
  out.put_rows("thermometers", directory.imported_thermometers(found.site), [&](const auto& entry) {
    out.put("key", entry.first.first);
    out.put("topic", entry.first.second);
    out.put("imported_until", use::date_text(use::date_in_zone(entry.second, found.zone)));
  });
  return Ok{};
}

}  // namespace edgelog::ops::console
