#pragma once
// Decides for each site whether the log still has all its records of a window, although retention has deleted those of
// other sites. An agent delivers each stream in order, so whatever a site has lost is no newer than the first record
// that it has left. docs/internals/decisions/sites-in-queries.md has the reasons. One thread.

#include <map>
#include <set>
#include "streams/engine/late_sites.h"
#include "streams/engine/stored_row.h"

namespace edgelog::streams {

// What retention and edits have done to a task's topics.
struct Expiry {
  Millis complete_from = no_time;                    // Windows from here on lack no record of any site.
  Millis fixed_until = no_time;                      // Earlier windows cannot be computed again for any site.
  std::map<std::string, Millis> deleted_until = {};  // by input topic; no deleted record has this time or a later one
  Millis results_from = no_time;                     // The result topic still has all results from here on.
  Millis ahead = 0;                                  // as in Checkpoint
};

// What a record's headers tell about its way into the log.
struct Delivery {
  bool by_agent = false;
  bool in_order = true;
  Millis received = 0;
};

class SiteHistories {
 public:
  struct WritePlan {
    bool writes = true;            // Otherwise the site keeps its earlier results.
    Millis doubt_until = no_time;  // The site's results are in doubt from this window until that time.
  };

  SiteHistories(const Query& query, Expiry expiry) : query_(query), expiry_(std::move(expiry)) {}
  const Expiry& expiry() const { return expiry_; }

  // Takes every record that the log has left, in the order of each partition.
  void note(std::string_view site, const Event& event, const Delivery& delivery);
  // Takes the rows of a source with counters.
  void note_readings(const StoredRow& row);
  // Call it after the last record. Gives the windows in which some counter's earlier reading may have been deleted.
  std::set<Millis> finish();

  // Identifies the oldest records that the site has left. A result that was computed with the same basis has lost none.
  std::uint32_t basis_of(std::string_view site) const;
  // `has_other_results`: the window has results of the site with another basis, or with none. `plainly` is as in
  // Locality.
  WritePlan plan_write(std::string_view site, Millis window, bool has_other_results, bool plainly) const;

 private:
  struct First {
    std::int64_t offset = 0;
    Millis received = end_of_time;
    bool by_agent = false;
  };
  struct Site {
    std::map<std::pair<std::size_t, std::int32_t>, First> firsts;  // by source and partition
    std::set<Millis> unbridged;                                    // see finish()
  };
  Site* site_named(std::string_view name);  // null if there are too many
  Millis whole_from(const Site& site, bool only_by_agents) const;

  const Query& query_;
  const Expiry expiry_;
  std::map<std::string, Site, std::less<>> sites_;
  std::map<std::pair<std::size_t, std::size_t>, std::map<std::string, Millis, std::less<>>>
      first_readings_;  // by source, field and key
};

}  // namespace edgelog::streams
