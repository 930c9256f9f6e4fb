#pragma once
// How each site is in its own words, and its labels, from the records of edgelog.sites (docs/internals/formats.md,
// "Sites").
#include "ops/model/backups.h"
#include "ops/model/site_register.h"

namespace edgelog::ops {

class Healths {
 public:
  void add(const EventView& record);
  void clear() { *this = {}; }
  // Gives each agent its report, its labels and its upgrade order.
  void attach(std::vector<Agent>& agents) const;
  // Also gives the labels of agents that have never connected.
  void attach(SiteRegister& sites) const;
  const Backups& backups() const { return backups_; }

 private:
  struct Entry {
    std::shared_ptr<const fleet::ReportRecord> health;
    std::shared_ptr<const fleet::Labels> labels;
    std::shared_ptr<const OrderedUpgrade> upgrade_order;
  };
  std::map<std::string, Entry, std::less<>> entries_;
  Backups backups_;
};

}  // namespace edgelog::ops
