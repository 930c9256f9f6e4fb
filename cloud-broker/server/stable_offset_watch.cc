#include "cloud-broker/server/stable_offset_watch.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"

namespace edgelog::broker {
namespace {

constexpr Duration stable_scan_interval = seconds(5);
constexpr Duration hanging_margin = seconds(60);  // for a coordinator to be elected and send its markers
constexpr std::size_t hanging_shown_max = 10;

}  // namespace

void StableOffsetWatch::end_of_turn(Instant now) {
  if (now < scan_at_) return;
  scan_at_ = now + stable_scan_interval;
  scan(now);
  report(now);
}

void StableOffsetWatch::scan(Instant now) {
  const auto before = std::exchange(blocked_, {});
  for (const Partition* const partition : world_.store.all()) {
    const Offset stable = partition->last_stable();
    if (stable >= partition->committed() || world_.cluster.leading(partition->id()) != Leading::yes) continue;
    const auto known = before.find(partition->id());
    const bool unmoved = known != before.end() && known->second.at == stable;
    blocked_[partition->id()] = {stable, unmoved ? known->second.since : now};
  }
}

void StableOffsetWatch::report(Instant now) {
  const auto reported = std::exchange(hanging_, {});
  Instant oldest = now;
  for (const auto& [id, blocked] : blocked_) {
    oldest = std::min(oldest, blocked.since);
    const Topic* const topic = world_.controller.find(id.topic);
    const bool hangs = blocked.since + world_.settings.transactions.timeout_max + hanging_margin <= now;
    if (!hangs || topic == nullptr || hanging_.size() == hanging_shown_max) continue;
    const std::string& text = hanging_.emplace_back(
        fmt::format("{}-{}: the transaction at offset {} has outlived its timeout and blocks read_committed consumers, "
                    "retention and compaction. Abort it if `kafka-transactions.sh find-hanging` lists it.",
                    topic->name, id.index.value(), blocked.at.value()));
    if (std::ranges::find(reported, text) == reported.end()) LOG(warning, "{}", text);
  }
  world_.metrics.stable_offset_blocked_seconds.set(to_millis(now - oldest) / 1000);
}

}  // namespace edgelog::broker
