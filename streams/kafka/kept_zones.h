#pragma once
// The zones in which a query has counted its sites' days, in the topic edgelog.tables.QUERY. Each is committed with the
// first record of its site.
#include "streams/kafka/publisher.h"
#include "streams/query/site_clocks.h"

namespace edgelog::streams {

// A topic that does not exist, or that the login may not see, has none.
Result<ZoneLabels> read_kept_zones(const Assignment& task, const std::atomic<bool>& stop);
// With the next commit. False if the login may not use the topic.
Result<bool> send_kept_zones(const ZoneLabels& zones, Publisher& publisher);

}  // namespace edgelog::streams
