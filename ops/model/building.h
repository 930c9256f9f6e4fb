#pragma once
// A site is a building, and its name begins the keys of its events. An agent serves one site at a time, and a site may
// have several agents.
#include "ops/model/fleet.h"

namespace edgelog::ops {

// Returns the part of a producer id that is derived from its agent's name.
constexpr std::int64_t sender_of(ProducerId producer) { return producer.value() >> 32; }
std::int64_t sender_named(std::string_view agent);

// Returns whether this is the site's name, or a key that begins with it.
constexpr bool is_key_of(std::string_view site, std::string_view key) {
  return key.starts_with(site) && (key.size() == site.size() || key[site.size()] == '/');
}

// Says that an agent serves a site, or has served it.
struct Assignment {
  // In order of authority. Assumed: the agent is too old to report its site, so its name stands for it.
  enum class Origin : std::uint8_t { assumed, report, upgrade, command };

  std::string agent, site;
  Origin origin = Origin::report;
  std::int64_t since_ms = unknown;
  bool ended = false;
  bool apart = false;                // It shared the site at the upgrade, when a label showed only its own agents.
  std::int64_t report_ms = unknown;  // of the report that the agent had when it was forgotten
  std::shared_ptr<const fleet::Labels> labels = {};  // the agent's, or those that it had at the end
  std::int64_t labels_ms = unknown;                  // when it left them
  std::vector<std::string> other_sites = {};         // that the agent serves or has served; not stored
  bool rebuilt = false;  // The register was lost, so nobody knows which site the agent served before `since_ms`.
};

struct Building {
  std::string name;
  std::vector<Assignment> agents;  // by name
  // Those of its first agent that has any. If none has, it keeps those of the last agent that left.
  std::shared_ptr<const fleet::Labels> labels = {};

  std::vector<std::string> agent_names(bool ended) const;
};

// Returns the label that should name a site's time zone, or nothing.
std::string zone_of(const fleet::Labels& labels);

}  // namespace edgelog::ops
