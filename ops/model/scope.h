#pragma once
// The sites and topics that a viewer may see. Only what the server has recorded counts: which agent serves which site,
// and the labels. What an agent reports of itself never widens a scope.
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ops/model/snapshot.h"

namespace edgelog::ops {

// Its words are names, patterns with *, or labels as NAME=VALUE.
struct Scope {
  using Words = std::set<std::string, std::less<>>;
  Words agents;  // Each shows only its own events at its present site. Scopes from 0.5 have no `sites`.
  Words topics;  // without labels
  Words sites = {};
  bool acts = false;  // The viewer is a caretaker.

  auto operator<=>(const Scope&) const = default;
  // No scope has the internal topics, which hold the records of all sites.
  bool has_topic(std::string_view topic) const;
};

// Returns whether `name` matches a pattern in which * stands for any text.
bool matches_pattern(std::string_view pattern, std::string_view name);

// Decides whose events at which site a scope shows. The scope must outlive it.
class Sight {
 public:
  explicit Sight(const Scope& scope) : agents_(scope.agents), sites_(scope.sites) {}
  bool sees(const Building& building, const Assignment& agent) const;

 private:
  // A scope may have thousands of names, so only its patterns and labels are tried in turn.
  struct Matcher {
    explicit Matcher(const Scope::Words& words);
    bool has_name(std::string_view name) const;
    bool has_labels(const std::shared_ptr<const fleet::Labels>& its_labels) const;

    const Scope::Words& names;
    std::vector<std::string_view> labels, patterns;
  };
  bool names_agent(const Assignment& agent) const;

  Matcher agents_, sites_;
};

// What a viewer may see at one moment.
struct View {
  // It is built from an empty snapshot, so whatever is added to Snapshot stays hidden until view_of() copies it.
  Snapshot snapshot;
  // The sites of which it has every present agent. Only their devices, faults and mutes are shown, since these are
  // counted by site.
  Scope::Words whole_sites;
  // By sender_of(): each site that the agent has served or claims, and whether its events there are in the view.
  std::map<std::int64_t, std::map<std::string, bool, std::less<>>> senders;

  bool has_sender(ProducerId producer) const { return senders.contains(sender_of(producer)); }
  bool has(std::string_view site, std::int64_t sender) const;
  bool has_event(std::string_view key, ProducerId producer) const;
};

View view_of(const Snapshot& all, const Scope& scope);

}  // namespace edgelog::ops
