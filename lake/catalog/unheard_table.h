#pragma once
// The table edgelog.unheard: the periods in which a site could not hear, or of which there is no record. They stand
// apart from edgelog.gaps, whose readers count each row as a loss. It follows from the topic edgelog.sites alone.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/bucket/bucket.h"
#include "common/fleet/completeness.h"
#include "common/fleet/coverage_record.h"

namespace edgelog::catalog {

class UnheardTable {
 public:
  void take_site_record(std::string_view key, std::string_view value);
  // Stores the periods of these agents, unless they are the same as at the last call.
  Status store(bucket::Bucket& files, const fleet::Claims& agents, WallMillis now, const bucket::Limits& limits);

  struct Periods {
    std::string site;
    std::vector<fleet::CoverageRecord::Period> all;
    bool operator==(const Periods&) const = default;
  };
  using ByAgent = std::map<std::string, Periods>;

 private:
  ByAgent periods_of(const fleet::Claims& agents);

  std::map<std::string, fleet::CoverageRecord> records_;
  std::optional<ByAgent> stored_;
  WallMillis stored_at_{};
};

}  // namespace edgelog::catalog
