#pragma once
// What `edgelog fleet upgrade` concludes from the log: who needs a release, and what became of an order. Pure.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/fleet/order_sender.h"

namespace edgelog::ops::cli {

// The log has an upgrade order with which the site has not come to an end.
bool has_open_upgrade(const KnownSite& site);
// That order is for this release.
bool has_open_upgrade(const KnownSite& site, const fleet::Release& release);
// The site has refused this release or has gone back from it. Or it went offline in the middle of its upgrade, and a
// command has given up on it.
bool has_failed_with(const KnownSite& site, const fleet::Release& release, bool online);

// An upgrade has brought the site to this release.
bool has_taken(const KnownSite& site, const fleet::Release& release);
// For a site that had taken it: `reverted` or `called off`, if it runs or tries something else now.
std::optional<SiteOutcome> left_release(const KnownSite& site, const fleet::Release& release);

// `unchanged` or `skipped`, if the site is to get no order. `release` is the one for its processor; null: there is
// none.
std::optional<SiteOutcome> settled_without_order(const KnownSite& site, const fleet::Release* release);

// What `--withdraw` means for the site: `withdrawn`, or `under way` if that may come too late. Nothing if the site has
// no order. One that was applied goes too, or a replacement box would install it.
std::optional<SiteOutcome> withdrawal_outcome(const KnownSite& site);

// How the site's order for this release has ended; nothing while it is open.
std::optional<SiteOutcome> upgrade_outcome(const KnownSite& site, const fleet::Release& release);
// For an open order for which the command waits no longer: `under way`, or `silent`, which is a failure.
SiteOutcome overdue_upgrade(const KnownSite& site, bool online);

// The downloads that no open order names, and whose files no site runs or is to run. The newest are spared, because
// another command may be about to order them.
std::vector<fleet::StoredDownload> unused_downloads(const std::map<std::string, fleet::StoredDownload>& downloads,
                                                    const std::map<std::string, KnownSite>& sites, WallMillis now);

}  // namespace edgelog::ops::cli
