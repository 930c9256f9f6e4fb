#include "ops/model/watched.h"

#include "ops/model/building.h"
#include "ops/model/object.h"

namespace edgelog::ops {

Presences presence_of(const std::vector<Agent>& agents) {
  Presences sites;
  for (const Agent& agent : agents) {
    if (agent.site().empty()) continue;
    Presence& site = sites.try_emplace(agent.site(), Presence{true, agent.report->seen_ms, agent.name}).first->second;
    site.present = site.present && agent.delivers();
    site.seen_ms = std::min(site.seen_ms, agent.report->seen_ms);
    site.unwell = site.unwell || agent.unwell();
    if (!site.labels) site.labels = agent.labels;
  }
  return sites;
}

std::string_view known_site_of(const Presences& sites, std::string_view key) {
  for (std::size_t end = key.size(); end != std::string_view::npos && end > 0; end = key.rfind('/', end - 1))
    if (sites.contains(key.substr(0, end))) return key.substr(0, end);
  return {};
}

Attribution attribution_of(const Presences& sites, const EventView& event) {
  if (!is_agent_producer_id(event.producer)) return {known_site_of(sites, event.key())};
  return attribution_of(sites, event.key(), sender_of(event.producer));
}

// The names of two sites may begin alike, as "campus" and "campus/b" do. The sender's own site comes first.
Attribution attribution_of(const Presences& sites, std::string_view key, std::int64_t sender) {
  Attribution claimed;
  for (std::size_t end = key.size(); end != std::string_view::npos && end > 0; end = key.rfind('/', end - 1)) {
    const auto site = sites.find(key.substr(0, end));
    if (site == sites.end()) continue;
    const std::vector<Presence::Sender>& senders = site->second.senders;
    if (senders.empty() || std::ranges::count(senders, sender, &Presence::Sender::id) > 0) return {key.substr(0, end)};
    if (!claimed.stranger) claimed = {key.substr(0, end), true};
  }
  return claimed;
}

std::string_view site_served_by(const Presences& sites, std::int64_t sender) {
  const auto serves = [sender](const Presence::Sender& one) { return one.id == sender && one.connected; };
  for (const auto& [name, site] : sites)
    if (std::ranges::any_of(site.senders, serves)) return name;
  return {};
}

const fleet::Labels& labels_of(const Presences& sites, std::string_view site) {
  static const fleet::Labels none;
  const auto found = sites.find(site);
  return found == sites.end() || !found->second.labels ? none : *found->second.labels;
}

void Watched::add(const EventView& record) {
  constexpr std::size_t problems_max = 32, problem_bytes_max = 512;
  if (record.key() == watch_state_key) {
    const Object told = Object::parse(reader_, record.value());
    state_ = {told.valid() ? record.time_ms : unknown, told.count("destinations")};
    for (const json::Value& problem : told.array("troubles", problems_max))
      state_.problems.emplace_back(problem.text.substr(0, problem_bytes_max));
    state_.uncovered_count = std::max<std::int64_t>(0, told.count("uncovered_count"));
    for (const json::Value& site : told.array("uncovered", problems_max))
      state_.uncovered.emplace_back(site.text.substr(0, problem_bytes_max));
    state_.pipeline_uncovered = told.is_true("pipeline_uncovered");
    state_.unusable_devices = std::max<std::int64_t>(0, told.count("unusable_devices"));
    state_.refilled_ms = told.count("refilled_ms");
    state_.paused = told.is_true("paused");
    for (const json::Value& one : told.array("rule_faults", RuleFault::listed_max)) {
      const Object fault(reader_, one.raw);
      state_.rule_faults.push_back({fault.text("kind"), fault.text("site"), fault.text("note")});
    }
  }
  if (!record.key().starts_with(watch_site_prefix)) return;
  const std::string name(record.key().substr(watch_site_prefix.size(), 256));
  const Object told = Object::parse(reader_, record.value());
  sites_.erase(name);
  if (!told.valid() || sites_.size() >= sites_max) return;
  const auto count = [&](std::string_view field) { return std::max<std::int64_t>(0, told.count(field)); };
  sites_[name] = {name,
                  count("devices"),
                  count("silent_devices"),
                  count("low_batteries"),
                  told.is_true("silent"),
                  told.is_true("overfull"),
                  told.count("last_ms")};
  sites_[name].dead_hubs = count("dead_hubs");
  sites_[name].silent_with_rule = count("silent_with_rule");
  sites_[name].has_own_rules = told.is_true("own_rules");
}

void Watched::clear() {
  state_ = {};
  sites_.clear();
}

std::vector<SiteDevices> Watched::sites(const std::vector<Agent>& agents) const {
  std::vector<SiteDevices> all;
  if (sites_.empty()) return all;
  const Presences presences = presence_of(agents);
  all.reserve(sites_.size());
  for (const auto& [name, site] : sites_) {
    all.push_back(site);
    const auto found = presences.find(name);
    if (found == presences.end()) continue;
    // If nothing at all comes from a site with a broken input, that input is the cause.
    all.back().present = found->second.present && !(site.silent && found->second.unwell);
    all.back().agent = found->second.agent;
  }
  return all;
}

}  // namespace edgelog::ops
