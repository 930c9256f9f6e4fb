#include "ops/model/site_register.h"

#include <fmt/core.h>

#include <set>

#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "common/uplink/imported.h"
#include "common/uplink/names.h"
#include "ops/model/document.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

using Origin = Assignment::Origin;

constexpr std::string_view assignment_prefix = "serves/", listed_prefix = "listed/";
constexpr std::array<std::string_view, 4> origin_names{"assumed", "report", "upgrade", "command"};

std::string encode_assignment(const Assignment& assignment) {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("origin", origin_names.at(static_cast<std::size_t>(assignment.origin)));
    out.put("since_ms", assignment.since_ms);
    out.put("ended", assignment.ended);
    out.put("apart", assignment.apart);
    if (assignment.rebuilt) out.put("rebuilt", true);
    out.put("report_ms", assignment.report_ms);
    if (assignment.labels || assignment.ended) out.put("labels_ms", assignment.labels_ms);
    if (!assignment.labels) return;
    out.put_object("labels", [&] {
      for (const auto& [name, value] : *assignment.labels) out.put(name, value);
    });
  });
}

std::string assignment_key(const Assignment& assignment) {
  return fmt::format("{}{}/{}", assignment_prefix, assignment.agent, assignment.site);
}

// Agents up to 0.3 send no reports, and promise no pulse.
bool predates_reports(const Agent& agent) {
  return !agent.health && agent.report->seen_ms > 0 && agent.report->pulse_ms == 0;
}

// Old agents come first, since they were there before any report. Then the earlier report wins.
std::int64_t turn_of(const Agent* agent) {
  return agent->health ? agent->health->received_ms : predates_reports(*agent) ? INT64_MIN : INT64_MAX;
}

// An agent that has returned keeps what it once left for the site, but not as its own labels.
Building building_of(std::string_view site, std::vector<Assignment> assignments, const auto& labels_by_agent) {
  Building building{std::string(site), std::move(assignments)};
  std::int64_t newest_ms = INT64_MIN;
  for (Assignment& one : building.agents) {
    const auto own = one.ended ? labels_by_agent.end() : labels_by_agent.find(one.agent);
    const bool has_own = own != labels_by_agent.end();
    const std::int64_t labels_ms = has_own ? INT64_MAX : one.labels_ms;
    if (has_own) one.labels = own->second;
    if (one.labels && labels_ms > newest_ms) {
      building.labels = one.labels;
      newest_ms = labels_ms;
    }
    if (!one.ended && !has_own) one.labels = nullptr;
  }
  return building;
}

}  // namespace

bool SiteRegister::has_key(std::string_view key) {
  return key == mark_key || key.starts_with(assignment_prefix) || key.starts_with(listed_prefix) ||
         key.starts_with(uplink::import_key_prefix);
}

void SiteRegister::add_import(const std::string& id, const Object& told) {
  imports_.erase(id);
  if (told.text("site").empty()) return;
  if (imported_sites_.size() < assignments_max) imported_sites_.insert(told.text("site"));
  if (!told.is_true("undone") && imports_.size() < assignments_max)
    imports_[id] = std::make_shared<const ImportSummary>(import_summary_of(told));
}

void SiteRegister::add(json::Reader& reader, const EventView& record) {
  if (record.key() == mark_key) taken_over_ = record.record.value.has_value();
  if (record.key().starts_with(uplink::import_key_prefix))
    add_import(std::string(record.key().substr(uplink::import_key_prefix.size(), 64)),
               Object::parse(reader, record.value()));
  if (record.key().starts_with(listed_prefix) && record.record.value && listed_sites_.size() < assignments_max)
    listed_sites_.emplace(record.key().substr(listed_prefix.size(), 256));
  if (!record.key().starts_with(assignment_prefix)) return;
  std::string_view site = record.key().substr(assignment_prefix.size());
  const std::string_view agent = text::take_until(site, '/');
  const Object told = Object::parse(reader, record.value());
  if (!told.valid() || !uplink::valid_agent_id(agent) || site.empty()) return;
  Assignment assignment{std::string(agent),     std::string(site.substr(0, 256)),
                        Origin::report,         told.count("since_ms"),
                        told.is_true("ended"),  told.is_true("apart"),
                        told.count("report_ms")};
  if (const auto origin = std::ranges::find(origin_names, told.text("origin")); origin != origin_names.end())
    assignment.origin = static_cast<Origin>(origin - origin_names.begin());
  if (!told.value("labels").raw.empty())
    if (auto labels = fleet::decode_labels(record.value()))
      assignment.labels = std::make_shared<const fleet::Labels>(std::move(*labels));
  assignment.labels_ms = told.count("labels_ms");
  assignment.rebuilt = told.is_true("rebuilt");
  put(std::move(assignment));
}

void SiteRegister::put(Assignment assignment) {
  if (const auto known = by_agent_.find(assignment.agent); known != by_agent_.end())
    size_ -= std::erase_if(known->second, [&](const Assignment& old) { return old.site == assignment.site; });
  if (size_ >= assignments_max) return;
  ++size_;
  std::vector<Assignment>& of_agent = by_agent_[assignment.agent];
  of_agent.push_back(std::move(assignment));
}

// An assumption is not stored while it lasts, so that the agent's first report still counts after its upgrade.
// At a shared site it must be stored, because no later survey would make it again.
void SiteRegister::change(Assignment assignment) {
  assignment.rebuilt = assignment.rebuilt || is_lost();
  if (const auto known = by_agent_.find(assignment.agent); known != by_agent_.end() && !assignment.labels)
    for (const Assignment& old : known->second)
      if (old.site == assignment.site)  // The site keeps them if the agent returns.
        std::tie(assignment.labels, assignment.labels_ms) = std::tie(old.labels, old.labels_ms);
  if (assignment.origin != Origin::assumed || assignment.ended || assignment.apart)
    changes_.emplace_back(assignment_key(assignment), encode_assignment(assignment));
  put(std::move(assignment));
}

void SiteRegister::set_labels(const std::string& agent, std::shared_ptr<const fleet::Labels> labels) {
  labels_.erase(agent);
  if (labels) labels_.emplace(agent, std::move(labels));
}

// Two assignments are open if `watch` recorded a first report while a command named another site.
const Assignment* SiteRegister::present(std::string_view agent) const {
  const auto known = by_agent_.find(agent);
  if (known == by_agent_.end()) return nullptr;
  const Assignment* best = nullptr;
  for (const Assignment& one : known->second)
    if (!one.ended && (!best || std::tie(one.origin, one.since_ms) > std::tie(best->origin, best->since_ms)))
      best = &one;
  return best;
}

// A survey may still see the last report of an agent that has just been forgotten.
bool SiteRegister::may_take_report(const Agent& agent) const {
  const auto known = by_agent_.find(agent.name);
  if (known == by_agent_.end()) return true;
  if (present(agent.name)) return false;
  if (!agent.health) return predates_reports(agent);
  return std::ranges::count(known->second, agent.health->received_ms, &Assignment::report_ms) == 0;
}

void SiteRegister::take_reports(const std::vector<Agent>& agents, std::int64_t now_ms) {
  if (!is_lost()) rebuild(agents, now_ms);
}

// On a register that is not lost, this only adds the agents that it lacks.
void SiteRegister::rebuild(const std::vector<Agent>& agents, std::int64_t now_ms) {
  std::vector<const Agent*> waiting;
  for (const Agent& agent : agents)
    if (may_take_report(agent)) waiting.push_back(&agent);
  std::ranges::stable_sort(waiting, {}, turn_of);
  std::map<std::string, std::set<std::string>> served;  // the agents of each site that is reported
  for (const Agent* agent : waiting) {
    std::set<std::string>& names = served[agent->reported_site()];
    if (!taken_over_) names.insert(agent->name);
  }
  for (const auto& [name, assignments] : by_agent_)
    for (const Assignment& one : assignments)
      if (const auto site = served.find(one.site); site != served.end()) site->second.insert(name);

  for (const Agent* agent : waiting) {
    std::set<std::string>& names = served[agent->reported_site()];
    const bool shared = names.size() > names.count(agent->name);
    if (shared && taken_over_) continue;
    names.insert(agent->name);
    const Origin origin = !agent->health ? Origin::assumed : taken_over_ ? Origin::report : Origin::upgrade;
    change({agent->name, agent->reported_site(), origin, now_ms, false, shared});
  }
  if (!std::exchange(taken_over_, true)) changes_.emplace_back(mark_key, mark_value);
}

// It is written before the mark, so that an interrupted rebuild can be repeated.
void SiteRegister::keep_listed(const std::string& site) {
  if (listed_sites_.insert(site).second)
    changes_.emplace(changes_.begin(), std::string(listed_prefix) + site, mark_value);
}

void SiteRegister::end_assignments(const std::string& agent, std::optional<std::int64_t> report_ms,
                                   std::int64_t now_ms) {
  const auto labels = labels_.find(agent);
  std::shared_ptr<const fleet::Labels> left_behind = labels == labels_.end() ? nullptr : labels->second;
  while (const Assignment* open = present(agent)) {
    Assignment ended = *open;
    ended.labels_ms = now_ms;
    ended.labels = std::exchange(left_behind, nullptr);
    if (ended.labels) label_copies_.emplace_back(assignment_key(ended), encode_assignment(ended));  // still open
    ended.ended = true;
    ended.report_ms = report_ms.value_or(unknown);
    change(std::move(ended));
    labels_.erase(agent);
  }
}

void SiteRegister::assign(const std::string& agent, const std::string& site, std::int64_t now_ms) {
  if (const Assignment* before = present(agent); before && before->site == site) {
    if (before->origin != Origin::assumed) return;
  } else {
    end_assignments(agent, std::nullopt, now_ms);
  }
  // An agent is only assumed to serve the site of its own name, which it is about to share.
  if (const Assignment* namesake = present(site); namesake && namesake->origin == Origin::assumed && site != agent)
    changes_.emplace_back(assignment_key(*namesake), encode_assignment(*namesake));
  change({agent, site, Origin::command, now_ms});
}

void SiteRegister::release(const Agent& agent, std::int64_t now_ms) {
  end_assignments(agent.name, agent.health ? std::optional(agent.health->received_ms) : std::nullopt, now_ms);
  labels_.erase(agent.name);
}

std::vector<Building> SiteRegister::buildings() const {
  std::map<std::string_view, std::vector<Assignment>> by_site;
  for (const std::string& site : listed_sites_) by_site.try_emplace(site);
  for (const auto& [agent, assignments] : by_agent_) {
    const Assignment* const now = present(agent);
    for (const Assignment& one : assignments) {
      Assignment& copy = by_site[one.site].emplace_back(one);
      copy.ended = &one != now;
      for (const Assignment& other : assignments)
        if (&other != &one) copy.other_sites.push_back(other.site);
    }
  }
  // A site that was only imported must not take keys from one that an agent serves.
  const auto is_in_served_site = [&by_site](std::string_view name) {
    for (std::size_t slash = 0; (slash = name.find('/', slash)) != name.npos; ++slash)
      if (const auto outer = by_site.find(name.substr(0, slash)); outer != by_site.end() && !outer->second.empty())
        return true;
    return false;
  };
  for (const auto& [id, import] : imports_)
    if (!is_in_served_site(import->site)) by_site.try_emplace(import->site);
  std::vector<Building> all;
  all.reserve(by_site.size());
  for (auto& [site, assignments] : by_site) all.push_back(building_of(site, std::move(assignments), labels_));
  return all;
}

Status check_site_name(std::string_view site) {
  const bool plain = std::ranges::none_of(site, [](unsigned char c) { return c < ' ' || c == 0x7f; });
  if (!site.empty() && site.size() <= 64 && plain && text::is_utf8(site)) return Ok{};
  return Error{Code::invalid, "--site: expected a name of at most 64 bytes of UTF-8, without control characters"};
}

}  // namespace edgelog::ops
