#pragma once
// Only a sole owner deletes (T8). A controller renews a claim in the bucket in each interval, and then lists the claims
// of others. Pure.
//
//   GENERATION/backups/0-claim-UNTIL-HOLDER-WRITES_TO
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/base/time.h"

namespace edgelog::broker::tier {

struct Claim {
  std::string generation;  // whose history is claimed
  WallMillis until;        // by its holder's clock
  std::string holder;      // random for each process
  std::string writes_to;   // the generation of its holder
};
std::string claim_key(const Claim& claim);
std::optional<Claim> parse_claim(std::string_view key);

// A claim outlasts one renewal that fails.
constexpr Duration claim_duration(Duration interval) { return Duration{interval.value() * 5 / 2 + seconds(3).value()}; }
inline constexpr Duration claim_interval_max = seconds(60);
// A deposed controller that is cut off may renew its claim for so long after its successor's election.
inline constexpr Duration controller_overlap_max = seconds(2);
// The latest time until which one of the claims holds, or 0. A claim from a clock that is far ahead does not count.
WallMillis claimed_until(std::span<const Claim> claims, WallMillis wall);

// What a controller has seen of the claims of other processes. Whether it may delete depends only on its own
// monotonic clock.
class OtherClaims {
 public:
  explicit OtherClaims(Duration duration) : duration_(duration) {}

  // Takes a listing that was requested at `asked`, after this controller's own claim was stored.
  void observe(std::span<const Claim> others, Instant asked, WallMillis wall);
  // Whether a recent listing shows that all others have been silent for a claim's duration.
  bool is_sole_owner(Instant now) const;
  // The generations to which other running clusters write. A predecessor's last claim makes no rival.
  std::set<std::string> rivals() const;
  bool has_lapsed(const Claim& claim) const;

 private:
  struct Holder {
    Claim latest;
    Instant first_seen, silent_at;
    WallMillis first_seen_wall;
    int renewals = 0;  // that no predecessor can have written
  };

  const Duration duration_;
  std::map<std::string, Holder> holders_;
  std::optional<Instant> observed_;
};

}  // namespace edgelog::broker::tier
