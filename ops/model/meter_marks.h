#pragma once
// What caretakers have said about meters, and which meters make a building's totals. docs/internals/formats.md,
// "Meters", has the records.
#include <map>
#include <span>

#include "common/meter/replacement.h"
#include "ops/model/document.h"
#include "ops/model/meters.h"

namespace edgelog::ops {

// A building has one total for each field, and for a volume one for each medium.
struct TotalId {
  std::string field, medium;

  auto operator<=>(const TotalId&) const = default;
};

// A meter's place in a total.
struct Membership {
  std::string first_day = {}, last_day = {};  // such as 2026-01-31, in the site's zone; empty: no limit
  std::string medium = {};                    // of a volume; empty: the name of its topic
  std::vector<Meter> replaces = {};           // They measure the same, so of each pair the newer takes over.
  std::int64_t added_ms = 0;
  std::int64_t decided_ms = unknown;  // when somebody said that it counts beside all other members

  TotalId total_of(const Meter& meter) const;
  // Whether somebody has said how the two relate, while both were members.
  bool is_decided_with(const Membership& other) const {
    return decided_ms >= other.added_ms || other.decided_ms >= added_ms;
  }
};

// One record of edgelog.devices. It is about a replacement, or else about the total.
struct MeterMark {
  std::string site;
  Meter meter;
  bool is_set = true;
  std::optional<meter::Replacement> replacement = {};
  Membership membership = {};  // Its times are those of the record.
  bool is_decided = false;

  std::string record_key() const;
  std::string record_value(std::string_view by) const;
};

// Reads the members `replaced_ms`, `old_last` and `new_first`.
meter::Replacement replacement_in(const json::Object& told);
void put_replacement(Document& out, const meter::Replacement& replacement);

class MeterMarks {
 public:
  static constexpr std::size_t sites_max = 100'000, site_meters_max = 200, replacements_max = 50;
  struct OfMeter {
    std::optional<bool> makes_total;
    Membership membership;
    meter::Replacements replaced;
  };
  using OfSite = std::map<Meter, OfMeter>;

  // Takes any record of edgelog.devices, and returns whether it is about a replacement.
  bool read(json::Reader& reader, const EventView& record);
  OfSite of_site(const std::string& site) const;
  const std::map<std::string, OfSite>& by_site() const { return by_site_; }

 private:
  std::map<std::string, OfSite> by_site_;
};

// The members of all totals of a site. Between a mark and an import, the later word counts.
using TotalMembers = std::map<Meter, Membership>;
TotalMembers members_of(std::span<const ImportSummary* const> imports, const MeterMarks::OfSite& marks);

}  // namespace edgelog::ops
