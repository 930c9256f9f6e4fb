#include "lake/reader/history.h"

#include "lake/reader/archive_state.h"
#include "lake/reader/expiry.h"
#include "lake/reader/unstored_imports.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "ops/model/happened.h"

namespace edgelog::ops {

Result<History> History::open(Cluster& cluster, const std::string& topic, lake::Selection selection, Prefer prefer,
                              QueryResults results) {
  auto archive = TAKE(Archive::open(cluster, topic, std::move(selection), prefer, results));
  MissingPeriods missing = archive.state().missing;
  const auto expired = TAKE(expired_period(cluster, archive));
  if (expired) add_missing(missing, *expired);
  const auto imports = TAKE(unstored_imports(cluster.options(), archive));
  for (const MissingPeriod& period : imports) add_missing(missing, period);
  return History(std::move(archive), std::move(missing));
}

// The log is searched by timestamps. A device's clock may be ahead of its agent's, and that of the timestamp's. A late
// record can stand anywhere behind the first one of the period, so the ranges go to the end of the log.
Result<std::vector<Range>> History::log_ranges(Cluster& cluster) const {
  const Archive::State& state = archive_.state();
  const std::int64_t lead_ms = state.selection.clock == lake::Selection::Clock::event_time ? 2 * device_lead_ms_max : 0;
  auto ranges = ranges_since(cluster, state.topic,
                             state.selection.from_ms > lead_ms ? state.selection.from_ms - lead_ms : at_start);
  if (ranges) archive_.leave_to_log(*ranges);
  return ranges;
}

Reader History::log_reader(Cluster& cluster, std::vector<sites::Tag> tags) const {
  const Archive::State& state = archive_.state();
  Reader reader(cluster);
  reader.select_sites(std::move(tags));
  reader.select_period({state.selection.from_ms, state.selection.to_ms});
  reader.share(state.taken_back);
  return reader;
}

Status History::unpack(Bytes batches, const Range& range, const Reader::Visit& visit) const {
  const Archive::State& state = archive_.state();
  return Reader::unpack(state.topic, batches, range, state.taken_back,
                        [&](const EventView& event) { return archive_.repeats(event) || visit(event); });
}

Status History::read_log(Cluster& cluster, std::vector<sites::Tag> tags, const Reader::Visit& visit) const {
  auto ranges = TAKE(log_ranges(cluster));
  Reader reader = log_reader(cluster, std::move(tags));
  bool goes_on = true;
  const Reader::Visit once = [&](const EventView& event) { return goes_on = archive_.repeats(event) || visit(event); };
  for (Range& range : ranges)
    while (goes_on && range.size() > 0) TRY(reader.read_retrying(archive_.state().topic, range, once));
  if (reader.was_overtaken())
    return Error{Code::timeout, "retention has deleted events while they were read; try again"};
  return Ok{};
}

}  // namespace edgelog::ops
