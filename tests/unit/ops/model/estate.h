#pragma once
// A fleet's compacted topics in memory, and the steps by which agents, `edgelog watch` and commands change them.
#include "common/uplink/names.h"
#include "ops/model/health.h"
#include "ops/model/site_effects.h"

namespace edgelog::ops {

class Estate {
 public:
  // An empty site stands for an agent of 0.3, which sends no report.
  void connect(const std::string& agent, const std::string& site) {
    now_ms += 1000;
    reports_[agent] = std::make_shared<const Report>(
        Report{.online = true, .seen_ms = now_ms, .pulse_ms = site.empty() ? 0 : 900'000});
    if (site.empty()) return;
    sites_["report/" + agent] = fleet::encode_report_record(fleet::encode({.site = site, .run = "1"}), now_ms, false);
  }
  void disconnect(const std::string& agent) { offline_.insert(agent); }
  void label(const std::string& agent, const std::string& region) {
    sites_["labels/" + agent] = fleet::encode_labels({{"region", region}});
  }

  Snapshot survey(bool complete = true) const {
    Snapshot snapshot{.at_ms = now_ms};
    for (const auto& [name, report] : reports_)
      snapshot.agents.push_back({name, report, offline_.contains(name) ? AgentState::offline : AgentState::online});
    Healths healths;
    SiteRegister sites;
    json::Reader reader;
    for (const auto& [key, value] : sites_) healths.add({.record = {.key = as_bytes(key), .value = as_bytes(value)}});
    for (const auto& [key, value] : watched)
      if (complete) sites.add(reader, {.record = {.key = as_bytes(key), .value = as_bytes(value)}});
    sites.set_trace(trace_);
    healths.attach(snapshot.agents);
    healths.attach(sites);
    attribute_buildings(snapshot, std::move(sites), complete);
    return snapshot;
  }

  // What `edgelog watch` does after each survey.
  void watch() { store(*survey().site_register); }
  void move(const std::string& agent, const std::string& site) {
    SiteRegister sites = *survey().site_register;
    sites.assign(agent, site, now_ms += 1000);
    store(sites);
  }
  // The command fails after it has removed the agent's labels.
  void interrupt_move(const std::string& agent, const std::string& site) {
    SiteRegister sites = *survey().site_register;
    sites.assign(agent, site, now_ms += 1000);
    remove_labels(sites);
  }
  void rebuild() {
    const Snapshot before = survey();
    SiteRegister sites = *before.site_register;
    sites.rebuild(before.agents, now_ms += 1000);
    store(sites);
  }
  // Without `removed`, surveys still see the agent's last report.
  void forget(const std::string& agent, bool removed = true) {
    const Snapshot before = survey();
    SiteRegister sites = *before.site_register;
    sites.release(*find_named(before.agents, agent), now_ms += 1000);
    store(sites);
    if (!removed) return;
    reports_.erase(agent);
    offline_.erase(agent);
    sites_.erase("report/" + agent);
  }

  static ProducerId producer(const std::string& agent) { return uplink::make_producer_id(agent, 7); }
  // The scope that `edgelog user add --sites` stores, and the one that it stored in 0.5.
  static Scope scope(const std::string& word) { return {{word}, {"*"}, {word}}; }
  static Scope released_scope(const std::string& word) { return {{word}, {"*"}}; }
  bool sees(const Scope& viewer, const std::string& agent, const std::string& key) const {
    return view_of(survey(), viewer).has_event(key, producer(agent));
  }

  std::int64_t now_ms = 1'800'000'000'000;
  std::map<std::string, std::string> watched;  // edgelog.watch

 private:
  void store(const SiteRegister& sites) {
    remove_labels(sites);
    for (const auto& [key, value] : sites.changes()) watched[key] = value;
    if (sites.needs_copied_mark()) trace_ = SiteRegister::Trace::copied_mark;
  }
  void remove_labels(const SiteRegister& sites) {
    for (const auto& [key, value] : sites.label_copies()) watched[key] = value;
    std::erase_if(sites_, [&](const auto& record) {
      return record.first.starts_with("labels/") && !sites.labels().contains(record.first.substr(7));
    });
  }

  std::map<std::string, std::shared_ptr<const Report>> reports_;
  std::set<std::string> offline_;
  SiteRegister::Trace trace_ = SiteRegister::Trace::none;
  std::map<std::string, std::string> sites_;  // edgelog.sites
};

}  // namespace edgelog::ops
