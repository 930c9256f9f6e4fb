#pragma once
// A request for a topic of results deletes each one with the value whose window overlaps its period, or looks back into
// it. If a flat or a card has changed hands there, that would take the other holder's result too.
#include "cli/lake/lakes.h"

namespace edgelog::ops::erasing {

// Takes the requests of an erasure before they are sent; `named` are the topics that the user has named. Where events
// with the value stay in such a window, it ends the request for the results before that window, which its query then
// computes again. It leaves the windows that are still open to their query too, and all of them if events with the
// value stay in another of its inputs. Returns a sentence for each topic in which that is impossible.
Result<std::vector<std::string>> spare_shared_windows(Cluster& cluster, const cli::Lakes& lakes,
                                                      const std::vector<std::string>& named,
                                                      std::vector<lake::Request>& requests);
// Whether a query that writes the topic, or one before it, has previous().
bool uses_previous(Cluster& cluster, const cli::Lakes& lakes, const std::string& topic);

}  // namespace edgelog::ops::erasing
