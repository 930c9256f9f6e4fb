#pragma once
// The sites and topics that a viewer may see. Only what an administrator has decided counts: the name under which an
// agent is enrolled, and its labels. What a site reports of itself never widens a scope.
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/model/snapshot.h"

namespace edgelog::cli {

struct Scope {
  using Words = std::set<std::string, std::less<>>;
  Words sites;   // Names of agents, patterns with *, or labels as NAME=VALUE. An agent needs to match one.
  Words topics;  // Names, or patterns with *.

  auto operator<=>(const Scope&) const = default;
  // No scope has the internal topics, which hold the records of all sites.
  bool has_topic(std::string_view topic) const;
};

// Returns whether `name` matches a pattern in which * stands for any text.
bool matches_pattern(std::string_view pattern, std::string_view name);

// What a viewer may see at one moment.
struct View {
  // It is built from an empty snapshot, so whatever is added to Snapshot stays hidden until view_of() copies it.
  Snapshot snapshot;
  // The result of sender_of() for the batches of these agents.
  std::set<std::int64_t> senders;
};

// Returns the part of a producer id that is derived from its agent's name.
constexpr std::int64_t sender_of(ProducerId producer) { return producer.value() >> 32; }

View view_of(const Snapshot& all, const Scope& scope);

}  // namespace edgelog::cli
