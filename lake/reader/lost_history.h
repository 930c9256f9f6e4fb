#pragma once
// Compares what tables hold by their announcements, and so finds history that no lake has any more. Erasure, undo and
// expiry leave a table the same table, so they lose nothing. Pure.
#include "lake/iceberg/holes.h"
#include "lake/iceberg/manifest.h"
#include "lake/iceberg/metadata.h"
#include "lake/reader/offers.h"

namespace edgelog::ops {

// Returns `announced` with the figures of this version of the table. Only the files of that topic count.
KeptTopic describe_table(KeptTopic announced, const lake::Metadata& table,
                         const std::vector<const lake::DataFile*>& files, const Uuid& topic_id);

// What would be lost with the table, which must have a row. The log has every event from `log_from_ms` on.
LostHistory history_of(const KeptTopic& kept, std::int64_t log_from_ms = 0, std::int64_t now_ms = 0);
// Whether the table has all of that history, or has erased or expired it.
bool covers(const KeptTopic& kept, const LostHistory& history);
bool is_covered(const std::vector<Offer>& offers, const std::string& topic, const LostHistory& history);
// Whether another table has taken the place of the announced one, and lacks some of its history.
bool has_lost_history(const KeptTopic& announced, const KeptTopic& present, const lake::Metadata& table);

// The loss as readers name it, or nothing if a lake covers it or its rows would have expired by now. It is only
// possible if a table begins as early.
std::optional<lake::Hole> hole_of(const LostHistory& lost, const std::vector<Offer>& offers, const std::string& topic,
                                  std::int64_t now_ms);

}  // namespace edgelog::ops
