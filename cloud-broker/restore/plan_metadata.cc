// The plan's topics, users, rights and asides.
#include <fmt/format.h>

#include <algorithm>

#include "cloud-broker/access/records.h"
#include "cloud-broker/restore/plan_parts.h"

namespace edgelog::restore {
namespace {

using broker::Topic;
using broker::TopicRecord;

// Makes the plan's records of one kind those of `newer`, including its removals.
void replace_records(Plan& plan, const tier::Snapshot& newer, bool (*is_of_kind)(Bytes key)) {
  std::vector<Buffer> removed;
  for (const auto& [key, value] : plan.metadata.records)
    if (is_of_kind(key) && !newer.records.contains(key)) removed.push_back(key);
  for (const Buffer& key : removed) ASSERT(plan.metadata.add(key, std::nullopt));
  for (const auto& [key, value] : newer.records)
    if (is_of_kind(key)) ASSERT(plan.metadata.add(key, Bytes(value)));
}

// Asides, and the notes that a generation's history was set aside.
bool is_of_asides(Bytes key) { return key.size() > 2 && tier::is_generation(key.first(2)); }

// A setting that deletes events is put back if it has become stricter, since that may be why the file is restored.
Topic merged_topic(Plan& plan, const Topic& saved, Topic topic) {
  const auto put_back = [&](const std::string& name) {
    plan.notes.push_back(fmt::format("Topic {}: {} goes back from {} to {}, as in the file.", topic.name, name,
                                     broker::config_text(topic.config, name), broker::config_text(saved.config, name)));
    topic.config.erase(name);
    if (const auto set = saved.config.find(name); set != saved.config.end()) topic.config.insert(*set);
  };
  for (const char* const name : {"retention.ms", "retention.bytes"}) {
    const std::int64_t before = broker::config_number(saved.config, name),
                       now = broker::config_number(topic.config, name);
    if (now >= 0 && (before < 0 || before > now)) put_back(name);
  }
  const auto deletes_more = [&](std::string_view policy) {
    return broker::config_holds(topic.config, "cleanup.policy", policy) &&
           !broker::config_holds(saved.config, "cleanup.policy", policy);
  };
  if (deletes_more("compact") || (deletes_more("delete") && !broker::wants_tiering(topic.config)))
    put_back("cleanup.policy");
  if (saved.partitions <= topic.partitions || saved.id != topic.id) return topic;
  Topic larger = saved;
  larger.config = std::move(topic.config);
  return larger;
}

Events events_of_topic(const Topic& topic, const Outline& file) {
  Events sum{.name = topic.name, .of_partition = false};
  for (const auto& [partition, held] : file.held) {
    if (partition.first != topic.id) continue;
    sum.count += held.end - held.start;
    if (held.append_ms >= 0 && (sum.since_ms < 0 || held.append_ms < sum.since_ms)) sum.since_ms = held.append_ms;
  }
  return sum;
}

Events events_of_topic(const Topic& topic, const Histories& histories) {
  Events sum{.name = topic.name, .of_partition = false};
  for (const auto& [partition, history] : histories) {
    if (partition.first != topic.id || history.tier.empty()) continue;
    const Events part = events_from({}, history, history.tier.start);
    sum.count += part.count;
    if (sum.since_ms < 0 || part.since_ms < sum.since_ms) sum.since_ms = part.since_ms;
  }
  return sum;
}

// Whether `newer` is the file's topic after an undelete, and has all records that the file has of it.
bool continues_topic(Sources sources, const Topic& saved, const Topic& newer) {
  if (std::ranges::count(broker::previous_ids(newer.config), saved.id) == 0) return false;
  return std::ranges::all_of(sources.file->held, [&](const auto& each) {
    const Outline::Held& held = each.second;
    if (each.first.first != saved.id || held.start == held.end) return true;
    const auto found = sources.bucket->newest.find({newer.id, each.first.second});
    return found != sources.bucket->newest.end() && found->second.losses.empty() && found->second.damage.empty() &&
           found->second.tier.start <= held.first() &&
           agreed_with_file(found->second, sources.file->heading) >= held.end;
  });
}

const char* why_topics_differ(const Topic& saved, const Topic& newer) {
  return std::ranges::count(broker::previous_ids(newer.config), saved.id) > 0
             ? "it was undeleted after the file was written, and the bucket lacks some of its events or cannot read "
               "them"
             : "it was deleted and made again after the file was written";
}

// The bucket has another topic of this name than the file.
void choose_topic(Plan& plan, Sources sources, Keep keep, const Topic& saved, const Topic& newer) {
  const Events in_file = events_of_topic(saved, *sources.file),
               in_bucket = events_of_topic(newer, sources.bucket->newest);
  if (plan.metadata.controller.is_internal(newer.name) || (keep == Keep::undecided && saved.name.starts_with("__")))
    keep = Keep::bucket;
  if (keep == Keep::undecided) plan.conflicts.push_back({why_topics_differ(saved, newer), in_file, in_bucket});
  if (keep != Keep::bucket) return;
  set_record(plan, TopicRecord{newer.name, newer});
  if (in_file.count > 0 && !saved.name.starts_with("__")) plan.left_in_file.push_back(in_file);
}

void merge_topics(Plan& plan, Sources sources, Keep keep) {
  for (const auto& [name, newer] : sources.bucket->metadata.controller.topics()) {
    const Topic* const saved = sources.file->metadata.controller.find(name);
    if (saved == nullptr)
      set_record(plan, TopicRecord{name, newer});
    else if (saved->id == newer.id || (keep != Keep::file && continues_topic(sources, *saved, newer)))
      set_record(plan, TopicRecord{name, merged_topic(plan, *saved, newer)});
    else
      choose_topic(plan, sources, keep, *saved, newer);
  }
}

void take_producer_ids(Plan& plan, const tier::Snapshot& newer) {
  const Buffer key = broker::encode(broker::ProducerIdsRecord{}).key;
  const auto next_in = [&key](const tier::Snapshot& snapshot) {
    const auto found = snapshot.records.find(key);
    if (found == snapshot.records.end()) return ProducerId{0};
    return std::get<broker::ProducerIdsRecord>(*broker::decode_metadata(key, Bytes(found->second))).next;
  };
  if (next_in(newer) > next_in(plan.metadata)) set_record(plan, broker::ProducerIdsRecord{next_in(newer)});
}

}  // namespace

void plan_metadata(Plan& plan, Sources sources, Choices choices) {
  plan.metadata = sources.file != nullptr ? sources.file->metadata : sources.bucket->metadata;
  const broker::Tiers tiers = plan.metadata.controller.tiers();
  for (const auto& [partition, latest] : tiers) set_record(plan, broker::TierRecord{partition, std::nullopt});
  if (sources.file == nullptr) return;
  if (sources.bucket == nullptr) return replace_records(plan, {}, is_of_asides);
  const std::optional<tier::Backup>& backup = sources.bucket->timeline.backup;
  if (!backup || backup->at <= sources.file->heading.at) return;

  const tier::Snapshot& newer = sources.bucket->metadata;
  replace_records(plan, newer, is_of_asides);
  take_producer_ids(plan, newer);
  for (const std::string& feature : newer.controller.features()) set_record(plan, broker::FeatureRecord{feature});
  if (!choices.as_of_file) {
    plan.reaches = backup->at;
    replace_records(plan, newer, broker::access::is_record);
    merge_topics(plan, sources, choices.keep);
  }
  for (const auto& [name, topic] : plan.metadata.controller.topics())
    if (newer.controller.find(topic.id) == nullptr && !name.starts_with("__"))
      plan.notes.push_back(fmt::format("Topic {} was deleted after the file was written, and comes BACK.", name));
}

}  // namespace edgelog::restore
