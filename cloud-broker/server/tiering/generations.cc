#include "cloud-broker/server/tiering/generations.h"

#include <fmt/format.h>

#include "cloud-broker/partition/leaps.h"
#include "cloud-broker/tier/keys.h"
#include "common/base/log.h"
#include "common/wire/features.h"

namespace edgelog::broker {

namespace {
constexpr Duration generation_retry_pause = milliseconds(100), continuity_interval = seconds(2);
}  // namespace

void Generations::end_of_turn(At at, bool is_current) {
  at_ = at;
  follow();
  if (cluster_ != nullptr) confirm_continuity(is_current);
  const Partition& metadata = world_.metadata.partition();
  // A controller that is cut off may have a successor, which would take its claims for those of a copy.
  const bool cut_off = cluster_ != nullptr && cluster_->cut_off();
  const bool controls = world_.cluster.leading(metadata.id()) == Leading::yes && !cut_off && !unreadable_ &&
                        world_.controller.features().contains(wire::tiered_feature);
  if (controls != is_controller_ || (controls && controller_epoch_ != metadata.leader_epoch())) {
    is_controller_ = controls;
    controller_epoch_ = metadata.leader_epoch();
    appended_ = Offset{0};
    ++term_;
  }
  if (at.now < deadline()) return;
  retry_at_ = at.now + generation_retry_pause;
  const bool is_fresh = current().epoch < LeaderEpoch{0};
  if (current().name.empty() || (!is_fresh && has_gone_back()))
    begin({});
  else
    append(current());
}

void Generations::follow() {
  Partition& metadata = world_.metadata.partition();
  const auto take = [this](const ReplayedRecord& stored) -> Status {
    const bool is_known = static_cast<bool>(committed_.add(stored.key, stored.value));
    if (!tier::is_generation(stored.key)) return Ok{};  // MetadataLog stops the broker at other unknown records.
    unreadable_ = !is_known;
    ++term_;
    return Ok{};
  };
  for (applied_ = std::max(applied_, metadata.log_start()); applied_ < metadata.committed();) {
    const auto next = log_.replay_some(metadata, applied_, metadata.committed(), take);
    if (!next) break;  // The metadata's own driver reports the damage.
    applied_ = *next;
  }
}

bool Generations::in_charge() const { return is_controller_ && applied_ >= appended_ && !needs_renewal(); }

std::string Generations::obstacle(const std::string& bucket_name) const {
  if (unreadable_) return "a newer version has changed the bucket's generation; upgrade this broker";
  if (!current().successor.empty())
    return fmt::format(
        "a restored cluster has taken over {0}. Stop this cluster; or, if that was a mistake, stop the other and "
        "delete {0}/{1} before `remote.keep_deleted` has passed",
        bucket_name, tier::successor_key(current().name, current().successor));
  const bool lacks_generation =
      current().epoch < LeaderEpoch{0} ? world_.controller.features().contains(wire::tiered_feature) : has_gone_back();
  return lacks_generation ? "the controller has yet to begin a generation in the bucket" : "";
}

// One directory that was moved, or put back from a copy, makes the epochs of all brokers leap. A process that ran
// before and after the leap proves that this is still the same cluster, and no copy of it.
void Generations::confirm_continuity(bool is_current) {
  if (current().borrowed.empty()) {
    if (is_current && current().epoch != continuous_.epoch && current().epoch >= LeaderEpoch{0} && !has_gone_back())
      continuous_ = current();
    return;
  }
  if (at_.now < report_at_ || continuous_.name.empty()) return;
  report_at_ = at_.now + continuity_interval;
  const disklog::EpochStart* const leap = last_leap(world_.metadata.partition().epochs());
  if (leap != nullptr && leap->epoch > continuous_.epoch)
    cluster_->report_continuity(continuous_.name);
  else
    continuous_ = {};  // The controller has met another cluster in the bucket, so this one may be a copy after all.
}

// A single broker's epochs also leap after a long pause, so there only a copied directory counts.
bool Generations::has_gone_back() const {
  const std::optional<Restore>& restore = world_.store.identity().last_restore;
  if (world_.settings.controller.nodes.empty()) return restore && restore->epoch > current().epoch;
  const disklog::EpochStart* const leap = last_leap(world_.metadata.partition().epochs());
  return leap != nullptr && leap->epoch > current().epoch;
}

bool Generations::needs_renewal() const {
  const disklog::EpochStart* const leap = last_leap(world_.metadata.partition().epochs());
  return current().epoch < LeaderEpoch{0} || has_gone_back() || (leap != nullptr && leap->epoch > current().epoch);
}

bool Generations::fork() { return begin(tier::fork_ending); }

bool Generations::begin(std::string_view ending) {
  const std::string name = tier::generation_name(at_.wall, prng_.next()) + std::string(ending);
  if (!append(tier::child_of(current(), name))) return false;
  LOG(info, "beginning generation {} in the bucket", name);
  return true;
}

// One batch moves all partitions into the generation, so that none uploads into the former one.
bool Generations::append(tier::Generation next) {
  // A new controller's state can lag behind the log for a turn, and moving a partition from it would undo a commit.
  if (!is_controller_ || applied_ < appended_ || !world_.metadata.current()) return false;
  Partition& metadata = world_.metadata.partition();
  next.epoch = metadata.leader_epoch();
  std::vector<TierRecord> moved;
  std::vector<LogRecord> batch;
  for (const auto& [partition, latest] : world_.controller.tiers()) {
    if (latest.folder.starts_with(tier::data_prefix(next.name))) continue;
    Tier there = latest;
    there.folder = tier::folder_name(next.name, partition, Offset{0});
    EncodedMetadata encoded = encode(MetadataRecord{moved.emplace_back(TierRecord{partition, std::move(there)})});
    batch.push_back({std::move(encoded.key), std::move(encoded.value)});
  }
  EncodedMetadata encoded = tier::encode(next);
  batch.push_back({std::move(encoded.key), std::move(encoded.value)});
  const AppendResult result = log_.append(metadata, batch, at_.wall);
  if (result.error != 0) return false;
  for (const TierRecord& record : moved) world_.controller.replay(record);
  appended_ = result.commit_at;
  return true;
}

bool Generations::note_inherited(const std::string& earlier) {
  EncodedMetadata encoded = tier::inherited_record(earlier);
  const std::vector<LogRecord> batch{{std::move(encoded.key), std::move(encoded.value)}};
  return in_charge() && log_.append(world_.metadata.partition(), batch, at_.wall).error == 0;
}

}  // namespace edgelog::broker
