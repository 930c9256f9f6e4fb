#include "cloud-broker/restore/plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "cloud-broker/restore/plan_parts.h"
#include "cloud-broker/tier/inheritance.h"
#include "common/text/iso8601.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::restore {
namespace {

// A restore from a file keeps the file's time, so that the time since then does not count towards retention.
void plan_heading(Plan& plan, Sources sources) {
  const tier::Backup* const backup =
      sources.bucket != nullptr && sources.bucket->timeline.backup ? &*sources.bucket->timeline.backup : nullptr;
  ASSERT(sources.file != nullptr || backup != nullptr);
  plan.heading = sources.file != nullptr
                     ? sources.file->heading
                     : Heading{backup->at, backup->cluster_id, backup->nodes, backup->epoch, backup->skipped};
  plan.reaches = plan.heading.at;
  if (backup != nullptr) plan.heading.epoch = std::max(plan.heading.epoch, backup->epoch);
  if (sources.bucket == nullptr) return;
  for (const Histories* const histories : {&sources.bucket->newest, &sources.bucket->of_file})
    for (const auto& [partition, history] : *histories)
      plan.heading.epoch = std::max(plan.heading.epoch, history.tier.epoch);
}

tier::Generation plan_generation(Sources sources, Choices choices, const std::string& name) {
  const tier::Generation parent = sources.file != nullptr ? sources.file->metadata.generation : tier::Generation{};
  if (sources.bucket == nullptr) return parent.name.empty() ? parent : tier::Generation{name};
  const FoundGeneration& timeline = sources.bucket->timeline;
  tier::Generation next = tier::child_of(timeline.backup ? timeline.backup->generation : parent, name);
  if (!parent.name.empty() && !next.descends_from(parent.name))
    next.borrowed.insert(next.borrowed.begin(), parent.name);
  borrow_heirs(next, sources.bucket->generations);
  if (choices.take_over) tier::take_over(next);
  return next;
}

// A topic with a history must be tiered, whatever was set last.
void keep_tiered(Plan& plan, broker::Topic topic) {
  for (std::int32_t index = 0; index < topic.partitions && !broker::wants_tiering(topic.config); ++index) {
    const PartitionPlan& partition = plan.partitions.at({topic.id, PartitionIndex{index}});
    if (!partition.history || partition.history->tier.whole || partition.history_end <= partition.start) continue;
    topic.config["remote.storage.enable"] = "true";
    topic.config.erase("remote.log.delete.on.disable");
    topic.config.erase("cleanup.policy");
    set_record(plan, broker::TopicRecord{topic.name, topic});
    plan.notes.push_back(fmt::format("Topic {} is tiered again, since its history comes back.", topic.name));
  }
}

bool is_back(const Plan& plan, Sources sources, const Uuid& topic, const broker::Aside::Part& part) {
  const auto found = plan.partitions.find({topic, part.index});
  if (found == plan.partitions.end()) return false;
  const PartitionPlan& made = found->second;
  if (!made.history || made.history->tier.manifest != part.tier.manifest) return false;
  // After an earlier restore, the file may have other events at the same offsets.
  if (made.source == PartitionPlan::Source::file &&
      agreed_with_file(*made.history, sources.file->heading) < part.tier.end)
    return false;
  return made.start <= part.tier.start && made.end >= part.tier.end;
}

// A topic that comes back with all that was set aside of it is no longer deleted. An empty record stays until the
// take-over is complete, or the earlier generation would hand the old one down again.
void drop_restored_asides(Plan& plan, Sources sources) {
  const broker::Asides asides = plan.metadata.controller.asides();
  for (const auto& [id, aside] : asides) {
    const auto has_returned = [&, topic = aside.topic](const auto& part) {
      return is_back(plan, sources, topic, part);
    };
    if (aside.cause > broker::Aside::Cause::tiering_off || !std::ranges::all_of(aside.parts, has_returned)) continue;
    broker::Aside used_up = aside;
    used_up.parts.clear();
    used_up.purged = true;
    set_record(plan, broker::AsideRecord{id, used_up});
  }
}

void name_asides(Plan& plan) {
  for (const auto& [id, aside] : plan.metadata.controller.asides())
    if (!aside.purged && aside.events() > 0 && !aside.name.starts_with("__"))
      plan.notes.push_back(fmt::format(
          "{0} events of {1} are set aside, and are deleted after `remote.keep_deleted`. Until then: edgelog topic "
          "undelete {1} --id {2} --as NAME",
          aside.events(), aside.name, id));
}

// The history of a topic that was deleted and undeleted since may lie in the folders of its successor (T5).
void keep_successors_folders(Plan& plan, broker::Topic topic, const Findings& bucket) {
  const broker::Topic* const successor = bucket.metadata.controller.find(topic.name);
  if (successor == nullptr || successor->id == topic.id ||
      std::ranges::count(broker::previous_ids(successor->config), topic.id) == 0)
    return;
  topic.config[broker::previous_ids_config] =
      successor->config.at(broker::previous_ids_config) + "," + broker::disklog::hex(successor->id);
  set_record(plan, broker::TopicRecord{topic.name, topic});
}

void name_what_is_left(Plan& plan, const Findings& bucket, const Outline* file) {
  for (const Histories* const histories : {&bucket.newest, &bucket.unknown}) {
    for (const auto& [partition, history] : *histories) {
      if (plan.partitions.contains(partition) || history.tier.empty()) continue;
      const std::string name = partition_name(bucket.metadata.controller, partition);
      if (!name.starts_with("__")) plan.left_in_bucket.push_back(events_from(name, history, history.tier.start));
    }
  }
  // An heir of the timeline, if --generation chose an earlier one or its metadata is lost. Its folders were not read.
  const tier::Generation& continued =
      bucket.timeline.backup ? bucket.timeline.backup->generation : file->metadata.generation;
  for (const FoundGeneration& other : bucket.generations) {
    const bool has_run = other.backup || !other.damage.empty();
    if (!has_run || continued.descends_from(other.name) || !plan.metadata.generation.descends_from(other.name))
      continue;
    const std::string until = other.backup ? " that ran until " + text::format_iso8601(other.backup->at) : "";
    plan.left_in_bucket.push_back({"all topics of a later cluster" + until, -1, -1, false});
    if (!other.backup)
      plan.notes.push_back(
          fmt::format("A later cluster continued this history, but its metadata is damaged: {}.", other.damage));
  }
  if (!bucket.timeline.damage.empty())
    plan.notes.push_back(fmt::format(
        "The newest copy of the metadata is damaged ({}). Topics, users and rights are older: repeat later changes.",
        bucket.timeline.damage));
  for (const FoundGeneration& other : bucket.generations)
    if (other.backup && other.backup->at > plan.reaches && other.name != bucket.timeline.name &&
        std::ranges::count(other.backup->generation.borrowed, bucket.timeline.name) > 0)
      plan.notes.push_back(
          fmt::format("A restored cluster ran until {}, and is left out as a rehearsal since it never took over. If it "
                      "was in real use, pass --generation {}.",
                      text::format_iso8601(other.backup->at), other.name));
}

}  // namespace

std::string partition_name(const broker::Controller& controller, const broker::TierKey& partition) {
  const broker::Topic* const topic = controller.find(partition.first);
  const std::string name = topic != nullptr                                ? topic->name
                           : partition.first == wire::transaction_topic_id ? broker::transaction_topic
                                                                           : tier::unknown_topic_name(partition.first);
  return fmt::format("{}-{}", name, partition.second.value());
}

Events events_from(std::string name, const History& history, Offset from) {
  const auto& entries = history.manifest.entries;
  const auto first = std::ranges::upper_bound(entries, from, {}, &tier::Entry::end);
  return {std::move(name), std::max<std::int64_t>(0, history.tier.end - std::max(from, history.tier.start)),
          first != entries.end() ? first->first_append_ms : -1};
}

void set_record(Plan& plan, const broker::MetadataRecord& record) {
  const broker::EncodedMetadata encoded = broker::encode(record);
  const Status added =
      plan.metadata.add(encoded.key, encoded.value ? std::optional(Bytes(*encoded.value)) : std::nullopt);
  ASSERT(added);
}

std::int64_t Plan::downloaded_bytes() const {
  std::uint64_t sum = 0;
  for (const auto& [key, partition] : partitions) {
    const bool is_whole = partition.source == PartitionPlan::Source::bucket && partition.history->tier.whole;
    if (!is_whole && partition.source != PartitionPlan::Source::file_and_later) continue;
    for (const tier::Entry& entry : partition.history->manifest.entries)
      sum += is_whole || entry.end > partition.history->settled_end ? entry.bytes : 0;
  }
  return static_cast<std::int64_t>(sum);
}

Plan make_plan(Sources sources, Choices choices, const std::string& generation) {
  Plan plan;
  plan_heading(plan, sources);
  plan_metadata(plan, sources, choices);
  plan.metadata.generation = plan_generation(sources, choices, generation);
  const std::map<std::string, broker::Topic> topics = plan.metadata.controller.topics();
  for (const auto& [name, topic] : topics) {
    for (std::int32_t index = 0; index < topic.partitions; ++index)
      plan_partition(plan, sources, choices, {topic.id, PartitionIndex{index}});
    keep_tiered(plan, topic);
    if (sources.bucket != nullptr) keep_successors_folders(plan, *plan.metadata.controller.find(name), *sources.bucket);
  }
  drop_restored_asides(plan, sources);
  name_asides(plan);
  if (sources.file == nullptr) plan.heading.at = plan.reaches;
  if (sources.bucket != nullptr) name_what_is_left(plan, *sources.bucket, sources.file);
  return plan;
}

}  // namespace edgelog::restore
