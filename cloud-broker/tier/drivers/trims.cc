#include "cloud-broker/tier/drivers/trims.h"

#include <fmt/format.h>

#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/tier/drivers/lookups.h"

namespace edgelog::broker::tier {

namespace {

constexpr std::size_t checks_running_max = 8;
constexpr int check_failures_tolerated = 2;  // a sweep may take a manifest that this broker believes to be the latest

// The end of the last segment that is unwanted and in the bucket.
Offset trimmable_end(Partition& partition, const Tier& tier, Offset unwanted) {
  const Offset limit = std::min({unwanted, agreed_end(tier, partition.epochs()), partition.last_stable()});
  Offset end = partition.local_start();
  for (const Segment& segment : partition.log().segments()) {
    if (segment.info.end > limit) break;
    end = std::max(end, segment.info.end);
  }
  return end;
}

}  // namespace

void Trims::tick(bool crowded) {
  std::erase_if(checks_, [this](const auto& each) {
    return !each.second.running &&
           (environment_.tier(each.first) == nullptr || !environment_.whole_replica(each.first));
  });
  for (const auto& [key, tier] : environment_.tiers) {
    Partition* const partition = tier.whole || tier.empty() ? nullptr : environment_.whole_replica(id_of(key));
    if (partition == nullptr || !partition->settings().tiered) continue;
    const PartitionLog& log = partition->log();
    const Offset wanted = trimmable_end(*partition, tier, log.unwanted_end(environment_.wall, crowded));
    const auto earlier = checks_.find(partition->id());
    if (earlier != checks_.end() && (earlier->second.running || earlier->second.retry_at > environment_.now)) continue;
    if (wanted <= std::max(partition->local_start(), log.released())) {
      checks_.erase(partition->id());
      partition->log().release_below(log.released());  // its segments may have waited for a snapshot
    } else if (running_ < checks_running_max) {
      check(partition->id(), tier, wanted);
    }
  }
}

void Trims::check(const PartitionId& id, const Tier& tier, Offset wanted) {
  ++running_;
  checks_[id].running = true;
  const Partition& replica = *environment_.whole_replica(id);
  const Offset from = std::max(replica.local_start(), replica.log_start());
  const auto is_dropped = [from, wanted](const Entry& entry) { return entry.end > from && entry.base < wanted; };
  const auto done = [this, id, tier, wanted](const Status& outcome) { ended(id, tier, wanted, outcome); };
  get_opened(environment_.bucket, tier.manifest, is_dropped, [this, id, is_dropped, done](Result<Manifest> manifest) {
    if (!manifest) return done(manifest.error());
    const auto objects = std::make_shared<std::vector<Entry>>(std::move(manifest->entries));
    std::erase_if(*objects, std::not_fn(is_dropped));
    for_each_index(
        objects->size(),
        [this, id, objects](std::size_t index, const auto& checked) { check_object(id, (*objects)[index], checked); },
        done);
  });
}

void Trims::check_object(const PartitionId& id, const Entry& object, const Bucket::Done<Ok>& done) {
  if (object.page) return done(Error{Code::not_found, object.key + " is missing or damaged"});
  environment_.bucket.get(object.key, footer_range(object), [this, id, object, done](const Result<Buffer>& stored) {
    const auto footer = stored ? decode_footer(object, *stored) : Result<Footer>(stored.error());
    if (footer) return done(Ok{});
    const Partition* const leader = environment_.led_replica(id);
    const bool is_lost = is_damage(footer.error()) && checks_.at(id).failures + 1 >= damage_confirmations;
    if (is_lost && leader != nullptr) uploads_.repair(id, std::max(object.base, leader->log_start()));
    done(footer.error());
  });
}

void Trims::ended(const PartitionId& id, const Tier& tier, Offset wanted, const Status& outcome) {
  --running_;
  Check& check = checks_.at(id);
  if (!outcome) {
    check = {false, check.failures + 1, environment_.retry_time(check.failures + 1), outcome.error().what};
    return;
  }
  checks_.erase(id);
  Partition* const partition = environment_.whole_replica(id);
  const Tier* const latest = environment_.tier(id);
  if (partition == nullptr || latest == nullptr || latest->folder != tier.folder) return;
  const Offset end = trimmable_end(*partition, tier, wanted);
  ASSERT(end <= std::max(tier.end, partition->local_start()));  // T1
  partition->log().release_below(end);
}

std::string Trims::problem() const {
  for (const auto& [id, check] : checks_)
    if (check.failures > check_failures_tolerated)
      return fmt::format(
          "This broker keeps old records of {} on its disk, since it cannot find them in the bucket: {}. All brokers "
          "need the same `url` under [remote]. If an object is lost, make this broker the partition's leader.",
          environment_.name(id), check.failure);
  return {};
}

}  // namespace edgelog::broker::tier
