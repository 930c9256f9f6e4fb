#pragma once
// What lists and alerts say about a site's upgrade from the server.
#include <string>

#include "ops/model/fleet.h"

namespace edgelog::ops {

// The site says that its disk has no room for the download. Agents of 0.6 say so only in words.
bool lacks_room(const fleet::UpgradeStatus& status);
// Why it does not run the version of the upgrade order that the log has for it. Empty if it runs that or a later one,
// if it may yet, or if the order was withdrawn. A site that has consented but can take no upgrade counts too.
std::string failed_upgrade(const Agent& agent);
// That, or how far it is with an upgrade; empty: there is none.
std::string upgrade_text(const Agent& agent);
// Whether it takes upgrades, and with which key.
std::string upgrade_consent_text(const Agent& agent);

}  // namespace edgelog::ops
