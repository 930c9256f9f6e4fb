#pragma once
// Which agent serves which site, from the records `serves/AGENT/SITE` of edgelog.watch (docs/internals/formats.md,
// "Watch"). No record is ever removed, because an event belongs to its site long after its agent has left.
//
// A copy can be changed to see what would happen. changes() then has the records that make it so.
#include "cli/model/building.h"
#include "common/base/result.h"

namespace edgelog::cli {

class SiteRegister {
 public:
  static constexpr std::size_t assignments_max = 4 * Fleet::agents_max;
  using Records = std::vector<std::pair<std::string, std::string>>;

  // Ignores the other records of edgelog.watch.
  void add(json::Reader& reader, const EventView& record);
  // Labels are stored by agent, and describe the site that it serves. Null removes them.
  void set_labels(const std::string& agent, std::shared_ptr<const fleet::Labels> labels);

  // Gives each agent without a site the one that it reports, unless somebody else has served that. The first call ever
  // takes over all reports. The register and the agents must have been read to their ends.
  void take_reports(const std::vector<Agent>& agents, std::int64_t now_ms);
  // An agent that leaves a site leaves its labels there.
  void assign(const std::string& agent, const std::string& site, std::int64_t now_ms);
  void release(const Agent& agent, std::int64_t now_ms);
  // The records that the log lacks, in the order in which they must be written.
  const Records& changes() const { return changes_; }

  // Null unless the agent serves a site now.
  const Assignment* present(std::string_view agent) const;
  bool knows(std::string_view agent) const { return by_agent_.contains(agent); }
  const std::map<std::string, std::shared_ptr<const fleet::Labels>, std::less<>>& labels() const { return labels_; }
  // By name.
  std::vector<Building> buildings() const;

 private:
  void put(Assignment assignment);
  void change(Assignment assignment);
  void end_assignments(const std::string& agent, std::optional<std::int64_t> report_ms, std::int64_t now_ms);
  bool may_take_report(const Agent& agent) const;

  std::map<std::string, std::vector<Assignment>, std::less<>> by_agent_;
  std::map<std::string, std::shared_ptr<const fleet::Labels>, std::less<>> labels_;  // by agent
  std::size_t size_ = 0;
  bool taken_over_ = false;
  Records changes_;
};

// Code::invalid unless an agent can have this as its setting `site`.
Status check_site_name(std::string_view site);

}  // namespace edgelog::cli
