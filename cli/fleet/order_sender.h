#pragma once
// Signs orders, writes them to the log, and waits for what their sites report.
#include <map>
#include <span>
#include <string>
#include <vector>

#include "cli/fleet/folder.h"
#include "cli/fleet/signer.h"
#include "cli/fleet/site_log.h"

namespace edgelog::ops::cli {

struct SiteOutcome {
  std::string state;  // applied, refused, reverted, ignored, silent...
  std::string reason = {};
  std::int64_t messages = 0;
  bool stands_aside = false;  // It has reported that it cannot take part, so another site takes its place.
};
using Outcomes = std::map<std::string, SiteOutcome>;  // by agent

// By the clock, so that servers need not agree; above all that is known, in case a clock was wrong.
std::int64_t serial_after(std::int64_t seen);
// Has each document signed, and writes it to edgelog.sites under its key.
Status write_signed(Cluster& cluster, const Signer& signer, const std::vector<std::string>& keys,
                    const std::vector<std::string>& documents);
// Removes the agents' orders of this kind from the log, so that they do not get them later.
Status withdraw_orders(Cluster& cluster, fleet::Kind kind, const std::vector<std::string>& agents);
// The log has an order with a bundle, and the site has not come to an end with it.
bool has_open_order(const KnownSite& site);

struct OrderSender {
  using Sites = std::span<const PlannedSite* const>;

  Cluster& cluster;
  SiteLog& log;
  const Signer& signer;
  Duration trial, timeout;  // the second counts from the end of the first
  bool allow_loss = false;

  // The site runs this bundle, and no other order is on its way to it. A later order that has failed there is an
  // alert, which only a new order ends.
  bool is_current(const PlannedSite& site) const;
  // The log has an order with this bundle, and the site has not come to an end with it.
  bool is_under_way(const PlannedSite& site) const;

  // Leaves out those that are under way.
  Status send(Sites sites) const;
  // Has an outcome for each. `title` is for the progress.
  Result<Outcomes> await(Sites sites, const std::string& title) const;
};

}  // namespace edgelog::ops::cli
