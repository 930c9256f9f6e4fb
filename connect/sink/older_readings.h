#pragma once
// With rows = "latest", a reading that arrives late does not replace a newer one. That holds only if both times are
// certain, and the newer one is not in the future. Tombstones, results of queries and records that have only a
// timestamp count in the order of the log.
#include "connect/port/table_store.h"
#include "connect/sink/record_time.h"

namespace edgelog::connect {

// Whether the sink fills the table's `event_time`.
bool has_event_time(const TableRules& rules);

// Removes the records that would be skipped if they were written one by one. It asks the table only if there may be
// any. If they come `again`, their times alone decide, as those of replayed events do.
Outcome drop_older_readings(TableStore& store, const LogReader& reader, const std::string& table,
                            const std::vector<Column>& columns, const TableRules& rules,
                            std::vector<const Record*>& records, bool again);

// Whether a record would be skipped after those that `times` has noted, in the order of the log.
bool is_older_than_noted(const LogReader& reader, const Record& record, const StoredTimes& times);
void note_reading(const LogReader& reader, const Record& record, StoredTimes& times);

}  // namespace edgelog::connect
