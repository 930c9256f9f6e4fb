#pragma once
// Which agent serves which site, from the records `serves/AGENT/SITE` of edgelog.watch (docs/internals/formats.md,
// "Watch"). No record is ever removed, because an event belongs to its site long after its agent has left.
//
// The register is lost if it is missing although something else shows that it has existed. No report counts then,
// because nobody knows who has served which site.
//
// A copy can be changed to see what would happen. changes() then has the records that make it so.
#include <set>

#include "common/base/result.h"
#include "ops/model/building.h"
#include "ops/model/meters.h"

namespace edgelog::ops {

class SiteRegister {
 public:
  static constexpr std::size_t assignments_max = 4 * Fleet::agents_max;
  using Records = std::vector<std::pair<std::string, std::string>>;
  // Its record in edgelog.watch begins the register, and a copy in edgelog.alerts shows that there has been one.
  static constexpr std::string_view mark_key = "serves", mark_value = R"({"v":1})";
  enum class Trace : std::uint8_t { none, copied_mark, viewer };  // A viewer of sites is only added to a register.

  static bool has_key(std::string_view key);
  // Ignores the other records of edgelog.watch.
  void add(json::Reader& reader, const EventView& record);
  // Labels are stored by agent, and describe the site that it serves. Null removes them.
  void set_labels(const std::string& agent, std::shared_ptr<const fleet::Labels> labels);
  void set_trace(Trace trace) { trace_ = trace; }

  // Gives each agent without a site the one that it reports, unless somebody else has served that. The first call ever
  // takes over all reports. The register and the agents must have been read to their ends.
  void take_reports(const std::vector<Agent>& agents, std::int64_t now_ms);
  // Begins a lost register again from the reports, as the upgrade does.
  void rebuild(const std::vector<Agent>& agents, std::int64_t now_ms);
  // Lists a site whose former agents a rebuild cannot know. That shows it to no viewer.
  void keep_listed(const std::string& site);
  // An agent that leaves a site leaves its labels there.
  void assign(const std::string& agent, const std::string& site, std::int64_t now_ms);
  void release(const Agent& agent, std::int64_t now_ms);
  // The records that the log lacks, in the order in which they must be written.
  const Records& changes() const { return changes_; }
  // The present assignments of the agents that leave, with their labels. Write these before the labels are removed, so
  // that each site keeps its labels even if changes() are never written.
  const Records& label_copies() const { return label_copies_; }

  bool has_begun() const { return taken_over_; }
  bool is_lost() const { return !taken_over_ && trace_ != Trace::none; }
  bool needs_copied_mark() const { return (taken_over_ || is_lost()) && trace_ != Trace::copied_mark; }
  // Null unless the agent serves a site now.
  const Assignment* present(std::string_view agent) const;
  bool knows(std::string_view agent) const { return by_agent_.contains(agent); }
  const std::map<std::string, std::shared_ptr<const fleet::Labels>, std::less<>>& labels() const { return labels_; }
  // By name.
  std::vector<Building> buildings() const;
  // The sites for which `edgelog import` has recorded a history. No agent need ever have served them.
  const std::set<std::string>& imported_sites() const { return imported_sites_; }
  // By id, without those that are undone.
  const std::map<std::string, std::shared_ptr<const ImportSummary>>& imports() const { return imports_; }

 private:
  void add_import(const std::string& id, const Object& told);
  void put(Assignment assignment);
  void change(Assignment assignment);
  void end_assignments(const std::string& agent, std::optional<std::int64_t> report_ms, std::int64_t now_ms);
  bool may_take_report(const Agent& agent) const;

  std::map<std::string, std::vector<Assignment>, std::less<>> by_agent_;
  std::map<std::string, std::shared_ptr<const fleet::Labels>, std::less<>> labels_;  // by agent
  std::set<std::string> imported_sites_, listed_sites_;
  std::map<std::string, std::shared_ptr<const ImportSummary>> imports_;
  std::size_t size_ = 0;
  bool taken_over_ = false;
  Trace trace_ = Trace::none;
  Records changes_, label_copies_;
};

// Code::invalid unless an agent can have this as its setting `site`.
Status check_site_name(std::string_view site);

}  // namespace edgelog::ops
