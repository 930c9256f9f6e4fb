#pragma once
// The lines of the closing list that several stores share.
#include "erase/run/store.h"

namespace edgelog::ops::erasing {

// As the lines give a time.
std::string minute_text(std::int64_t time_ms);
// The records that readers hide stay in the log until its retention ends.
Remainder remainder_in_log(Cluster& cluster, const std::string& topic, std::int64_t events);
// For results that may be the person's.
std::string step_for_results(const std::string& topic);
// For events that have the value in another field.
std::string step_for_loose_matches(const Act& act, const std::string& topic);
// Dead letters are hidden without a request for their own topic, so whatever copies such a topic keeps them.
std::vector<std::string> unnamed_letter_topics(const Act& act);

}  // namespace edgelog::ops::erasing
