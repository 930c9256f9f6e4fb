#pragma once
// Gives each site of a query the hours, days and months of its own time zone. One engine serves all zones: its windows
// are those of every zone together, and the evaluator runs each over the sites whose zone has it.
//
// A query with days keeps the zone in which it first counted a site, since other windows would overlap those that have
// results. Any other query follows the site's label. It lasts for one run of a task. One thread.
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "streams/query/query.h"

namespace edgelog::streams {

using ZoneLabels = std::map<std::string, std::string, std::less<>>;  // the name of each site's zone

// Query::clock_zone() of such a query begins with this, and SiteClocks::Start::usual follows.
inline constexpr std::string_view zone_of_each_site = "sites:";

std::set<std::string> zones_in(const ZoneLabels& labels);
// UTC if no site has a zone, and empty if they differ.
std::string common_zone_in(const ZoneLabels& labels);
// The refusal of a new query that combines the sites of these zones.
Error lacks_common_zone(const Query& query, const std::set<std::string>& zones);

class SiteClocks {
 public:
  static constexpr std::size_t zones_max = 50, sites_max = 100'000;

  // May give an answer that is up to `age_max` old. The pointer changes only with the labels.
  using ReadLabels = std::function<Result<std::shared_ptr<const ZoneLabels>>(Duration age_max)>;
  struct Start {
    ReadLabels read_labels;
    std::string usual = {};  // the common zone when the query first ran
    ZoneLabels kept = {};
    ZoneLabels former = {};  // kept by an earlier query with this name
  };
  struct Clock {
    std::string name;
    Zone zone;
    Windows windows;
  };

  // Sets the query's `sites`, its zone and its windows.
  static Status give_to(Query& query, Start start);
  explicit SiteClocks(Start start, bool keeps_zones) : start_(std::move(start)), keeps_zones_(keeps_zones) {}

  const std::vector<Clock>& all() const { return clocks_; }
  // For the key of a record or a result. Null if its site has no zone.
  const Clock* of(std::string_view key);
  std::string why_without_zone() const;
  // Query::zone and Query::local_windows() are those of this clock from now on.
  void turn_to(const Clock& clock);
  const Clock& current() const { return *current_; }

  // Call it before each batch of records is fetched.
  void follow_labels();
  // After an error, nothing that was computed may be written.
  const Status& state() const { return state_; }
  // The error is only that a site has a further zone, which the next run will have.
  bool has_new_zone() const { return has_new_zone_; }
  // The zones that are newly kept, to be committed with the results. An empty one is to be deleted.
  ZoneLabels take_unsaved() { return std::exchange(unsaved_, {}); }
  const std::string& usual() const { return start_.usual; }
  // Names a site that keeps another zone than its label says.
  const std::string& warning() const { return warning_; }

 private:
  using Chosen = std::map<std::string, const Clock*, std::less<>>;

  Status set_up(Query& query);
  void take_labels(std::shared_ptr<const ZoneLabels> labels);
  std::set<std::string> wanted_zones() const;
  const Clock* find(const std::string& name) const;
  const Clock* choose(const std::string& site);
  bool is_site(std::string_view name, std::string_view key) const;

  Start start_;
  const bool keeps_zones_;
  std::shared_ptr<const ZoneLabels> labels_;
  std::string without_label_;  // the zone of a site that has no label; empty: none
  bool are_labels_fresh_ = false;
  std::vector<Clock> clocks_;
  const Clock* current_ = nullptr;
  Zone shown_;
  Chosen chosen_;
  const Chosen::value_type* last_ = nullptr;  // A site's records come in runs.
  ZoneLabels unsaved_;
  Status state_ = Ok{};
  bool has_new_zone_ = false;
  std::string warning_;
};

}  // namespace edgelog::streams
