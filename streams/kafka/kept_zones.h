#pragma once
// The zones in which a query has counted its sites' days, in the topic edgelog.tables.QUERY. Each is committed with the
// first record of its site.
#include "streams/kafka/publisher.h"
#include "streams/query/site_clocks.h"

namespace edgelog::streams {

// Fills `kept` and `former`. A new query keeps only what `edgelog migrate` has brought along. A topic that does not
// exist, or that the login may not see, has none.
Status read_kept_zones(const Assignment& task, bool is_new, SiteClocks::Start& start, const std::atomic<bool>& stop);
// With the next commit, once Publisher::open_tables_topic() has allowed it.
Status send_kept_zones(const ZoneLabels& zones, Publisher& publisher);

}  // namespace edgelog::streams
