#include "ops/kafka/coverage.h"

#include "common/uplink/names.h"
#include "ops/kafka/reader.h"
#include "ops/kafka/topics.h"
#include "ops/model/coverage_ledger.h"

namespace edgelog::ops {
namespace {

// Reads on from `next`, or from the topic's start if that is empty.
Status read_into_ledger(Cluster& cluster, std::string_view name, Offsets& next, CoverageLedger& ledger,
                        void (CoverageLedger::*add)(const EventView&)) {
  const std::string topic(name);
  if (!cluster.topic(topic)) return Ok{};
  const auto starts = TAKE(offsets_at(cluster, topic, at_start));
  const auto ends = TAKE(offsets_at(cluster, topic, at_end));
  next.resize(std::min(starts.size(), ends.size()));
  Reader reader(cluster);
  const auto visit = [&](const EventView& record) {
    (ledger.*add)(record);
    return true;
  };
  for (std::size_t i = 0; i < next.size(); ++i) {
    if (name == uplink::gaps_topic && starts[i] > 0) ledger.note_expired_gaps();
    Range range{PartitionIndex{static_cast<std::int32_t>(i)}, std::max(next[i], starts[i]), ends[i]};
    while (range.size() > 0) TRY(reader.read_retrying(topic, range, visit));
    next[i] = range.from;
  }
  return Ok{};
}

}  // namespace

Result<Coverage> read_coverage(Cluster& cluster, const Building& site, TimeSpan asked) {
  CoverageLedger ledger(site, asked);
  Offsets reports, heartbeats, gaps;
  TRY(read_into_ledger(cluster, fleet::sites_topic, reports, ledger, &CoverageLedger::add_site_record));
  TRY(read_into_ledger(cluster, uplink::fleet_topic, heartbeats, ledger, &CoverageLedger::add_heartbeat));
  TRY(read_into_ledger(cluster, fleet::sites_topic, reports, ledger, &CoverageLedger::add_site_record));
  TRY(read_into_ledger(cluster, uplink::gaps_topic, gaps, ledger, &CoverageLedger::add_gap));
  if (!cluster.topic(uplink::gaps_topic)) ledger.note_expired_gaps();
  return ledger.coverage();
}

}  // namespace edgelog::ops
