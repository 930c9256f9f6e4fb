#include "gateway/core/fair_shares.h"

namespace edgelog::gateway {
namespace {

constexpr Duration share_wait_max = seconds(3);  // agents send a batch again after about 5 s
// An agent that was refused waits up to 75 s before it tries again. It must not lose its rate for that time.
constexpr Duration agent_backoff_max = seconds(80);
constexpr Duration share_sweep_period = seconds(5);
// A door's event does not queue behind its own site's flood. Such batches may use a tenth of the rate.
constexpr std::int64_t small_batch_bytes_max = 2 << 10, small_burst_bytes = 16 << 10, small_part = 10;

}  // namespace

FairShares::Site& FairShares::site_of(const std::string& agent) {
  if (const auto known = sites_.find(agent); known != sites_.end()) return known->second;
  const auto named = rates_.named.find(agent);
  const ByteRate rate = named != rates_.named.end() ? named->second : rates_.usual;
  const ByteRate small{.per_second = rate.per_second / small_part, .burst = small_burst_bytes};
  return sites_.emplace(agent, Site{TokenBucket(rate), TokenBucket(small)}).first->second;
}

std::optional<Instant> FairShares::admit(Instant now, const std::string& agent, const Batch& batch) {
  Site& site = site_of(agent);
  Duration wait = site.all.debt(now);
  if (wait > Duration{0} && batch.alone && batch.bytes <= small_batch_bytes_max &&
      site.small.debt(now) == Duration{0}) {
    site.small.spend(now, batch.bytes);
    wait = Duration{0};
  }
  if (wait > Duration{0}) {
    if (site.throttled_until == never) {
      changes_.push_back({agent, true});
      metrics_.throttled.set(metrics_.throttled.value() + 1);
    }
    site.throttled_until = now + agent_backoff_max;
    if (wait > share_wait_max || !batch.may_wait) {
      site.all.save_for(agent_backoff_max);
      metrics_.refused.add();
      return std::nullopt;
    }
    metrics_.delayed.add();
  }
  site.all.spend(now, batch.bytes);
  return now + wait;
}

void FairShares::tick(Instant now) {
  if (now < sweep_at_) return;
  sweep_at_ = now + share_sweep_period;
  for (auto& [agent, site] : sites_) {
    if (site.throttled_until > now) continue;
    site.throttled_until = never;
    changes_.push_back({agent, false});
    metrics_.throttled.set(metrics_.throttled.value() - 1);
  }
  std::erase_if(sites_,
                [now](const auto& each) { return each.second.throttled_until == never && each.second.all.full(now); });
}

}  // namespace edgelog::gateway
