#pragma once
// The parts of the API about meters and their use. docs/use/energy.md is the manual.
#include "common/csv/writer.h"
#include "console/visit.h"
#include "ops/use/total.h"

namespace edgelog::ops::console {

// The imported and the marked meters of one building, as far as the visitor may see them.
struct SiteMeters {
  struct Known {
    std::optional<Membership> membership;
    meter::Replacements replaced;
    std::int64_t imported_until_ms = unknown, archived_until_ms = unknown;
    bool is_listed = true;  // see use::MeterUse
  };

  std::string site;
  std::string zone;  // its label, else that of an import, else the directory's, else UTC
  std::map<Meter, Known> meters = {};
  std::vector<const ImportSummary*> unlisted = {};  // imports that have not recorded their meters
  std::string version = {};                         // It changes with each import, each undo, and the visitor's rights.

  // A total is left out if the visitor may see only some of its meters.
  std::map<TotalId, std::vector<use::MeterUse>> totals() const;
};

// For one request.
class MeterDirectory {
 public:
  // `zone` is for sites that have none.
  MeterDirectory(const Visit& visit, std::string_view zone);
  SiteMeters of_site(const Building& site) const;
  // The time at which each one's imports end, by key and topic.
  std::map<std::pair<std::string, std::string>, std::int64_t> imported_thermometers(const std::string& site) const;

 private:
  std::vector<const ImportSummary*> add_imports(SiteMeters& found) const;
  std::string zone_of_imports(const SiteMeters& found) const;
  std::string zone_of_site(const Building& site, const SiteMeters& found) const;
  void note_unlisted(SiteMeters& found) const;
  void hide_other_topics(SiteMeters& found) const;

  const Visit& visit_;
  const std::string zone_, sight_;
  const std::shared_ptr<const Snapshot> all_;
  std::multimap<std::string_view, std::pair<std::string_view, const ImportSummary*>>
      imports_;  // by site, with their ids
};

struct PlannedTotal {
  const SiteMeters* known;
  std::span<use::MeterUse> members;
};
// Finds out when each member counts. Call it before read_use().
Status plan_totals(Visit& visit, Cluster& cluster, std::span<const PlannedTotal> totals, use::Unread& missing);
// Adds the meters of which a lake has readings, however long they have been quiet.
Status add_archived_meters(Visit& visit, Cluster& cluster, SiteMeters& found);

// Marks name the meters of all of a site's agents.
bool sees_marks_of(const Visit& visit, const std::string& site);
bool sees_meter_topic(const Visit& visit, const std::string& topic);
// Notes it for the audit trail. Code::not_found unless the visitor sees it.
Result<const Building*> metered_site(Visit& visit, const std::string& name);
// Fails unless it is a meter's field, in one of the visitor's topics, at that site.
Status check_meter(const Visit& visit, const std::string& site, const Meter& asked);
void put_amount(Document& out, std::string_view name, std::optional<double> amount);
void put_total(Document& out, std::string_view name, const use::Total& total);
// Two cells: the figure, and why it is in doubt. `note` stands before that.
void write_total_cells(csv::Writer& sheet, const use::Total& total, std::string_view note = {});

// A replacement as somebody has entered it.
struct ReplacementEntry {
  meter::Replacement told;
  std::int64_t instead_of_ms = unknown;  // the time of a stored one that it corrects
};
// Returns it as it would be stored. Afterwards `meter.replaced` lacks the one that it corrects.
Result<meter::Replacement> place_entry(Cluster& cluster, use::MeterUse& meter, const ReplacementEntry& entry);
// Adds the member `trial` if the request has a replacement: where it would count, and which months it would change.
Status put_trial(Document& out, Visit& visit, const use::MeterUse& meter, const std::string& zone);

Status write_meters(Document& out, Visit& visit);
Status write_use(Document& out, Visit& visit);
Status write_use_csv(Document& out, Visit& visit);
Status write_use_of_sites(Document& out, Visit& visit);
Status write_use_of_sites_csv(Document& out, Visit& visit);
Result<Act> plan_meter_mark(Visit& visit, const Object& form);

}  // namespace edgelog::ops::console
