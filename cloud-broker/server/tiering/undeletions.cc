#include "cloud-broker/server/tiering/undeletions.h"

#include <fmt/format.h>

#include <algorithm>

#include "cloud-broker/server/topic_settings.h"
#include "cloud-broker/tier/drivers/catch_up.h"
#include "cloud-broker/tier/edits.h"
#include "cloud-broker/tier/keys.h"
#include "cloud-broker/tier/timeline.h"
#include "common/base/log.h"
#include "common/wire/features.h"

namespace edgelog::broker {

namespace {
constexpr Duration undeletion_outcome_lifetime = seconds(60);
constexpr std::size_t lost_text_bytes_max = 2'000;
}  // namespace

void Undeletions::tick(At at) {
  at_ = at;
  std::erase_if(jobs_, [at](const auto& each) {
    return each.second->outcome && at.now - each.second->ended_at > undeletion_outcome_lifetime;
  });
}

void Undeletions::undelete(const std::string& id, const std::string& name, const MetadataLog::Done& done) {
  using wire::ErrorCode;
  if (const auto known = jobs_.find(id); known != jobs_.end()) {
    const std::shared_ptr<Job> job = known->second;
    if (job->topic.name == name && !job->outcome)
      return done(ErrorCode::request_timed_out, "It is being brought back.");
    if (!job->outcome) return done(ErrorCode::policy_violation, "It is being brought back as " + job->topic.name + ".");
    if (job->outcome->first != ErrorCode::none) jobs_.erase(known);
    if (job->topic.name == name) return done(job->outcome->first, job->outcome->second);
  }
  if (!generations_.in_charge()) return done(ErrorCode::not_controller, {});
  if (const std::string obstacle = generations_.obstacle(bucket_.name()); !obstacle.empty())
    return done(ErrorCode::policy_violation, obstacle);
  const auto found = world_.controller.asides().find(id);
  if (found == world_.controller.asides().end() || found->second.purged || found->second.events() == 0)
    return done(ErrorCode::policy_violation, "Those events are no longer set aside.");
  MetadataDecision decision = plan_topic(found->second, name);
  if (decision.error != ErrorCode::none) return done(ErrorCode::policy_violation, decision.message);
  // A controller of 0.4 would sweep the objects that lie in the folders of the deleted topic.
  if (const Status enabled = gate_.enable(wire::undelete_feature, at_.wall); !enabled)
    return done(ErrorCode::policy_violation, enabled.error().what);

  const auto job = std::make_shared<Job>(Job{id, std::get<TopicRecord>(*decision.record), {}, generations_.term()});
  for (const Aside::Part& part : found->second.parts) job->tiers[part.index] = part.tier;
  jobs_[id] = job;
  done(ErrorCode::request_timed_out, "It is being brought back.");
  tier::for_each_index(
      static_cast<std::size_t>(job->topic.value->partitions),
      [this, job](std::size_t index, const auto& built) {
        build_partition(job, PartitionIndex{static_cast<std::int32_t>(index)}, built);
      },
      [this, job](const Status& built) {
        if (!built) return end(*job, ErrorCode::kafka_storage_error, built.error().what);
        world_.store.when_durable([this, job] { publish(job); });
      });
}

MetadataDecision Undeletions::plan_topic(const Aside& aside, const std::string& name) const {
  const TopicConfig config = undeleted_config(aside);
  TopicConfig settable = config;
  settable.erase(previous_ids_config);
  MetadataDecision decision =
      world_.controller.create({name, aside.partitions, -1, settable}, world_.metadata.fresh_id());
  if (!decision.record) return decision;
  TopicRecord::Value& topic = *std::get<TopicRecord>(*decision.record).value;
  topic.config = config;
  if (!topic.replicas.empty()) topic.assigned = topic.partitions;
  for (std::vector<NodeId>& replicas : topic.replicas)
    if (std::ranges::count(replicas, world_.settings.node) == 0) replicas.back() = world_.settings.node;
  return decision;
}

void Undeletions::build_partition(const std::shared_ptr<Job>& job, PartitionIndex index,
                                  const tier::Bucket::Done<Ok>& done) {
  const PartitionId id{job->topic.value->id, index};
  if (auto created = world_.store.create(id, settings_of(job->topic.value->config)); !created)
    return done(std::move(created).error());
  if (!job->tiers.contains(index)) return done(lead(*job, id));
  const Tier& kept = job->tiers.at(index);
  const auto is_needed = [whole = kept.whole, start = kept.start](const tier::Entry& page) {
    return page.end > start && (whole || page.base <= start);
  };
  tier::get_opened(bucket_, kept.manifest, is_needed, [this, job, id, done](Result<tier::Manifest> manifest) {
    if (!manifest) return done(manifest.error());
    Tier& own = job->tiers.at(id.index);
    own = tier::tier_from(own, *manifest, own.start);
    tier::drop_below(*manifest, own.start);
    const auto on_loss = [job, id](const tier::Entry& entry) {
      if (job->lost.size() < lost_text_bytes_max)
        job->lost += fmt::format("{}{} to {} of partition {}", job->lost.empty() ? "" : ", ", entry.base.value(),
                                 entry.end.value() - 1, id.index.value());
    };
    tier::CatchUp::start(bucket_, world_.store, {id, std::move(*manifest), own.whole, {world_.settings.node}, on_loss},
                         [this, job, id, done](const Status& built) { done(built ? lead(*job, id) : built); });
  });
}

// Readers notice a lost end only under a higher epoch than they have seen. The bucket lacks the deleted topic's last
// epochs, those of an earlier undelete too, so each undelete takes a longer step. All stay below a restore's leap.
Status Undeletions::lead(const Job& job, const PartitionId& id) {
  constexpr std::int32_t step_per_undelete = 50, step_max = 500;
  const auto undeletes = static_cast<std::int32_t>(previous_ids(job.topic.value->config).size());
  const std::int32_t step = std::min(undeletes * step_per_undelete, step_max);
  Partition* const partition = world_.store.find(id);
  if (partition == nullptr) return Error{Code::io, "a partition was removed meanwhile"};
  const LeaderEpoch epoch{std::max(partition->term(), partition->position().epoch).value() + step};
  partition->note_vote(epoch, world_.settings.node);
  partition->begin_epoch(epoch, {world_.settings.node});
  return Ok{};
}

// The order of the records keeps the objects named by one of them, wherever a crash cuts the log (T5).
void Undeletions::publish(const std::shared_ptr<Job>& job) {
  using wire::ErrorCode;
  const auto aside = world_.controller.asides().find(job->id);
  if (!generations_.in_charge() || generations_.term() != job->term) return end(*job, ErrorCode::not_controller, {});
  if (aside == world_.controller.asides().end() || aside->second.purged)
    return end(*job, ErrorCode::policy_violation, "Those events were erased meanwhile.");
  if (const MetadataDecision again = plan_topic(aside->second, job->topic.name); again.error != ErrorCode::none)
    return end(*job, ErrorCode::policy_violation, again.message);
  const Uuid id = job->topic.value->id;
  for (auto [index, kept] : job->tiers) {
    kept.folder = tier::folder_name(generations_.current().name, {id, index}, world_.metadata.partition().end());
    if (const Status written = world_.metadata.record(TierRecord{{id, index}, kept}, at_.wall); !written)
      return end(*job, ErrorCode::kafka_storage_error, written.error().what);
  }
  world_.metadata.perform({ErrorCode::none, {}, job->topic}, at_.wall, [this, job](ErrorCode error, std::string why) {
    // The next controller may commit the record of one that was deposed, so the partitions stay.
    job->outcome = {error, std::move(why)};
    if (error == ErrorCode::none && !job->lost.empty())
      job->outcome = {
          ErrorCode::kafka_storage_error,
          fmt::format(
              "topic {} is back, but lacks offsets {}, whose objects are damaged or missing. If you can put them "
              "back, undelete it again under another name",
              job->topic.name, job->lost)};
    job->ended_at = at_.now;
  });
  if (world_.controller.find(id) == nullptr && job->outcome)
    return end(*job, job->outcome->first, job->outcome->second);
  if (world_.controller.find(id) == nullptr)
    return end(*job, ErrorCode::request_timed_out, "An earlier topic of this name is still being deleted.");
  LOG(info, "bringing {} events of {} back as topic {}", aside->second.events(), aside->second.name, job->topic.name);
  if (!job->lost.empty()) return;  // It stays, since the operator may find a copy of those objects.
  // Until a take-over is complete, the record must stay, or the earlier generation would hand it down again.
  const tier::Generation& generation = generations_.current();
  const auto is_inherited = [this](const std::string& earlier) {
    return generations_.committed().has_inherited(earlier);
  };
  std::optional<Aside> used_up;
  if (!generation.borrowed.empty() || !std::ranges::all_of(generation.owned, is_inherited)) {
    used_up = aside->second;
    used_up->parts.clear();
    used_up->purged = true;
  }
  std::ignore = world_.metadata.record(AsideRecord{job->id, used_up}, at_.wall);  // or it expires by itself
}

void Undeletions::end(Job& job, wire::ErrorCode error, std::string message) {
  for (std::int32_t index = 0; index < job.topic.value->partitions; ++index)
    world_.store.remove({job.topic.value->id, PartitionIndex{index}});
  job.outcome = {error, std::move(message)};
  job.ended_at = at_.now;
}

}  // namespace edgelog::broker
