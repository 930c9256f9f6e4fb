#include "ops/model/meter_marks.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "common/meter/fields.h"
#include "common/text/numbers.h"
#include "ops/model/building.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view meter_mark_prefix = "/meter/";

void apply_replacement(meter::Replacements& all, const meter::Replacement& told, bool is_set) {
  std::erase_if(all, [&told](const meter::Replacement& one) { return one.at_ms == told.at_ms; });
  if (is_set && all.size() < MeterMarks::replacements_max)
    all.insert(std::ranges::upper_bound(all, told.at_ms, {}, &meter::Replacement::at_ms), told);
}

void add_imported_member(TotalMembers& members, const Meter& one, const ImportSummary& import,
                         const MeterMarks::OfMeter& marked) {
  if (marked.makes_total == false && marked.membership.added_ms >= import.total_ms) return;
  const std::int64_t added_ms = std::max<std::int64_t>(0, import.total_ms < 0 ? import.imported_ms : import.total_ms);
  Membership& member = members.try_emplace(one, Membership{.added_ms = added_ms}).first->second;
  member.added_ms = std::min(member.added_ms, added_ms);
  if (!import.is_decided || import.total_ms <= member.decided_ms) return;
  member.decided_ms = import.total_ms;
  member.replaces = import.replaces;
}

}  // namespace

TotalId Membership::total_of(const Meter& meter) const {
  if (meter.field != "volume_m3") return {meter.field, ""};
  return {meter.field, medium.empty() ? meter.topic : medium};
}

// A site's name may have slashes, so its length says where it ends.
std::string MeterMark::record_key() const {
  return fmt::format("{}{}/{}/{}/{}/{}", meter_mark_prefix, replacement ? std::to_string(replacement->at_ms) : "total",
                     meter.topic, meter.field, site.size(), meter.key);
}

std::string MeterMark::record_value(std::string_view by) const {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("site", site);
    put_meter(out, meter);
    out.put("set", is_set);
    out.put("by", by);
    if (replacement) return put_replacement(out, *replacement);
    out.put("first_day", membership.first_day);
    out.put("last_day", membership.last_day);
    out.put("medium", membership.medium);
    out.put("decided", is_decided);
    out.put_rows("replaces", membership.replaces, [&out](const Meter& one) { put_meter(out, one); });
  });
}

meter::Replacement replacement_in(const json::Object& told) {
  const auto reading = [&told](std::string_view name) {
    const auto number = text::to_number<double>(told.value(name).raw);
    return number && std::isfinite(*number) ? number : std::nullopt;
  };
  return {told.integer("replaced_ms"), reading("old_last"), reading("new_first")};
}

void put_replacement(Document& out, const meter::Replacement& replacement) {
  out.put("replaced_ms", replacement.at_ms);
  if (replacement.old_last) out.put_json("old_last", fmt::format("{}", *replacement.old_last));
  if (replacement.new_first) out.put_json("new_first", fmt::format("{}", *replacement.new_first));
}

bool MeterMarks::read(json::Reader& reader, const EventView& record) {
  if (!record.key().starts_with(meter_mark_prefix)) return false;
  const Object told = Object::parse(reader, record.value());
  const std::string site = told.text("site");
  const Meter marked = meter_in(told);
  if (!meter::quantity_of(marked.field) || !is_key_of(site, marked.key)) return false;
  if (by_site_.size() >= sites_max && !by_site_.contains(site)) return false;
  OfSite& meters = by_site_[site];
  if (meters.size() >= site_meters_max && !meters.contains(marked)) return false;
  OfMeter& marks = meters[marked];
  if (told.has("replaced_ms")) {
    apply_replacement(marks.replaced, replacement_in(told), told.is_true("set"));
    return true;
  }
  marks.makes_total = told.is_true("set");
  marks.membership = {.first_day = told.text("first_day"),
                      .last_day = told.text("last_day"),
                      .medium = told.text("medium"),
                      .replaces = replaced_meters_in(told),
                      .added_ms = record.time_ms,
                      .decided_ms = told.is_true("decided") ? record.time_ms : unknown};
  return false;
}

MeterMarks::OfSite MeterMarks::of_site(const std::string& site) const {
  const auto found = by_site_.find(site);
  return found == by_site_.end() ? OfSite{} : found->second;
}

TotalMembers members_of(std::span<const ImportSummary* const> imports, const MeterMarks::OfSite& marks) {
  TotalMembers members;
  for (const auto& [one, marked] : marks)
    if (marked.makes_total == true) members.emplace(one, marked.membership);
  for (const ImportSummary* import : imports) {
    if (!import->makes_total || !import->meters) continue;
    for (const Meter& one : *import->meters)
      add_imported_member(members, one, *import, marks.contains(one) ? marks.at(one) : MeterMarks::OfMeter{});
  }
  return members;
}

}  // namespace edgelog::ops
