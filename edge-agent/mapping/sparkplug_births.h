#pragma once
// The names, aliases and types that Sparkplug births announce. Every node and every device has its own (Sparkplug 3.0,
// chapter 6). Data messages leave the type out, and without it -5 reads as 4294967291, so the agent's log keeps them.
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "edge-agent/core/rows.h"
#include "edge-agent/mapping/sparkplug_value.h"

namespace edgelog::agent {

struct SparkplugBirth {
  std::map<std::uint64_t, std::string> names;               // by alias
  std::map<std::string, std::uint32_t, std::less<>> types;  // by name; a template's member: instance, NUL, name
  bool restored = false;                                    // read from the log: the agent may have missed a newer one
  std::size_t bytes = 0;                                    // in memory, roughly

  void add(const SparkplugMetric& metric);
  // Fills in the name and the type where a data message leaves them out.
  void complete(SparkplugMetric& metric) const;
};

class SparkplugBirths {
 public:
  using Owner = std::pair<std::string, std::string>;  // GROUP/NODE, and the device or nothing

  const SparkplugBirth* find(const Owner& owner) const;
  // A node's birth ends those of its devices.
  void learn(const Owner& owner, SparkplugBirth birth);
  void restore(const BirthRow& row);
  // The rows to write since the last call, without `input`.
  std::vector<BirthRow> take_changes() { return std::exchange(changes_, {}); }

 private:
  // Returns how many births it removed.
  std::size_t forget(const Owner& owner);

  std::map<Owner, SparkplugBirth> births_;
  std::size_t bytes_ = 0;
  std::vector<BirthRow> changes_;
};

}  // namespace edgelog::agent
