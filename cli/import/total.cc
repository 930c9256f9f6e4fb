#include "cli/import/total.h"

#include <fmt/format.h>

#include "ops/kafka/follower.h"
#include "ops/model/format.h"
#include "ops/model/watched.h"

namespace edgelog::ops::importing {
namespace {

// As the console reads it.
ImportSummary summary_of(const ImportRecord& record) {
  json::Reader reader;
  const std::string value = record_value(record);
  return import_summary_of(Object::parse(reader, value));
}

std::string device_of(const Meter& meter, const std::string& site) { return meter.key.substr(site.size() + 1); }

// The members that share a total with one of `own`.
std::vector<Meter> others_beside(const std::vector<Meter>& own, const TotalMembers& members) {
  std::set<TotalId> totals;
  for (const Meter& one : own) totals.insert((members.contains(one) ? members.at(one) : Membership{}).total_of(one));
  std::vector<Meter> others;
  for (const auto& [one, member] : members)
    if (totals.contains(member.total_of(one)) && std::ranges::count(own, one) == 0) others.push_back(one);
  return others;
}

std::string names_of(const std::vector<Meter>& meters, const std::string& site) {
  std::set<std::string> names;
  for (const Meter& one : meters) names.insert(fmt::format("\"{}\"", device_of(one, site)));
  return names.empty() ? "no other meter" : joined({names.begin(), names.end()});
}

Error ask_how_it_counts(const Meter& added, const std::vector<Meter>& others, const std::string& site) {
  return {Code::exists,
          fmt::format(R"(the total of {} already has {}. If "{}" measures something else, so that both count, add )"
                      "--beside. If it measures the same, add --takes-over '{}': the newer meter then counts from its "
                      "start{}",
                      site, names_of(others, site), device_of(added, site), device_of(others[0], site),
                      added.field == "volume_m3" ? ". To keep gas and water apart, give each its own --topic" : "")};
}

}  // namespace

Result<TotalMembers> read_total_members(Cluster& cluster, const std::string& site, const Imports& all,
                                        const std::vector<const ImportRecord*>& before) {
  MeterMarks marks;
  json::Reader reader;
  Follower follower(cluster, devices_topic);
  TRY(cluster.retrying([&] {
    return follower.read_on([&](const EventView& record) {
      marks.read(reader, record);
      return true;
    });
  }));
  std::deque<ImportSummary> summaries;
  std::vector<const ImportSummary*> imports;
  for (const auto& [id, other] : all.records)
    if (other.site == site && !other.undone && cluster.topic(other.topic))
      imports.push_back(&summaries.emplace_back(summary_of(other)));
  for (const ImportRecord* other : before) imports.push_back(&summaries.emplace_back(summary_of(*other)));
  return members_of(imports, marks.of_site(site));
}

Status join_total(const ImportOptions& options, const TotalMembers& members, ImportRecord& record) {
  const std::vector<Meter> own = summary_of(record).meters.value_or(std::vector<Meter>());
  const std::vector<Meter> others = others_beside(own, members);
  const auto added = std::ranges::find_if(own, [&members](const Meter& one) { return !members.contains(one); });
  const bool is_told = options.beside || !options.takes_over.empty();
  if (added != own.end() && !others.empty() && !is_told) return ask_how_it_counts(*added, others, record.site);
  if (added == own.end() && !is_told && record.makes_total) return Ok{};
  record.makes_total = true;
  record.total_ms = io::wall_now().value();
  // The columns of one file count side by side.
  record.is_decided = is_told || (added != own.end() && own.size() > 1);
  record.replaces.clear();
  for (const std::string& name : options.takes_over) {
    const auto is_named = [&](const Meter& one) { return one.key == name || device_of(one, record.site) == name; };
    if (std::ranges::none_of(others, is_named))
      return Error{Code::invalid, fmt::format(R"(--takes-over: "{}" is not in this total, which has {})", name,
                                              names_of(others, record.site))};
    std::ranges::copy_if(others, std::back_inserter(record.replaces), is_named);
  }
  return Ok{};
}

}  // namespace edgelog::ops::importing
