#pragma once
// Decides what a gateway keeps in edgelog.sites, so that readers can tell later what a site has missed: the pages of
// its coverage record, and until when it was complete. It also notices a replaced box
// (docs/internals/decisions/losses.md). Pure; it remembers only hashes of the pages.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/fleet/completeness.h"
#include "common/fleet/coverage_page.h"
#include "common/fleet/records.h"
#include "gateway/core/stamps.h"

namespace edgelog::gateway {

class SiteArchive {
 public:
  // An agent may fill this many keys, and one more each week.
  static constexpr std::size_t pages_at_once = 16;

  struct Record {
    std::string key, value;
  };
  struct Filing {
    std::optional<std::string> gap;  // The log must have it before the report.
    std::optional<Record> page;      // It goes into one batch with the report.
  };

  // Each record of edgelog.sites.
  void logged(std::string_view key, std::optional<std::string_view> value);
  Filing file(const std::string& agent, const fleet::Report& report, WallMillis now) const;
  // A further report that comes before the log shows the page must not repeat the gap.
  void gap_written(const std::string& agent) { agents_[agent].has_box = false; }
  // Each record that this gateway writes to edgelog.fleet. Returns the claim to store, if one is due.
  std::optional<Record> claim(const std::string& agent, std::string_view fleet_record, const Sender& sender);
  bool keeps_record(const std::string& agent) const;

 private:
  struct Known {
    std::vector<std::uint64_t> pages, boxes;
    WallMillis first_page_at = fleet::still_open;
    std::string page;               // of its report; empty if that has none, or it is not kept
    bool has_box = false;           // Some box has run under this name.
    std::string reported_box;       // of its report's page, even if that is not kept
    fleet::PageRecord delivered{};  // the newest
    WallMillis box_since{};
    // Readers trust no heartbeat from before the end of an input's outage, so only a stored claim outlasts it.
    bool has_new_problem = false;

    bool knows_box(const std::string& box) const;
  };
  Known* find_or_add(const std::string& agent);

  std::map<std::string, Known> agents_;
  fleet::Completeness completeness_{std::vector<std::string>()};
  json::Reader reader_;
};

}  // namespace edgelog::gateway
