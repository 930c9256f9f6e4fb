#include "cloud-broker/controller/tiers.h"

namespace edgelog::broker {

namespace {

bool is_compacted(const TopicConfig& config) { return config_holds(config, "cleanup.policy", "compact"); }

// Kafka's rule: local retention is -2 for "the same", or no longer than the whole retention.
std::optional<std::string> refuse_local_retention(const TopicConfig& config, const std::string& whole_name) {
  const std::int64_t whole = config_number(config, whole_name), local = config_number(config, "local." + whole_name);
  if (whole < 0 || local == -2 || (local >= 0 && local <= whole)) return std::nullopt;
  return "local." + whole_name + " must not exceed " + whole_name + ", which is " + std::to_string(whole) + ".";
}

}  // namespace

void apply(Tiers& tiers, const TierRecord& record) {
  if (record.value)
    tiers[record.partition] = *record.value;
  else
    tiers.erase(record.partition);
}

bool follows(const Tiers& tiers, const TierKey& partition, const Tier& next) {
  const auto latest = tiers.find(partition);
  return latest != tiers.end() && latest->second.folder == next.folder && latest->second.version + 1 == next.version;
}

bool wants_tiering(const TopicConfig& config) {
  return config_flag(config, "remote.storage.enable") && !is_compacted(config);
}

bool is_uploaded(const TopicConfig& config) {
  return is_compacted(config) || (wants_tiering(config) && !config_flag(config, "remote.log.copy.disable"));
}

// The programs that create edgelog's own topics decide about those.
TopicConfig tiered_by_default(const std::string& name, TopicConfig config) {
  if (!name.starts_with("edgelog.") && !name.starts_with("__") && !is_compacted(config))
    config.try_emplace("remote.storage.enable", "true");
  return config;
}

std::optional<std::string> refuse_tiering(const TopicConfig& before, const TopicConfig& after, TierFacts facts) {
  const bool was_set = config_flag(before, "remote.storage.enable"),
             is_set = config_flag(after, "remote.storage.enable");
  if (!facts.has_bucket && !was_set && is_set)
    return "remote.storage.enable needs a bucket. Set `url` under [remote] on every broker.";
  if (!facts.has_bucket && !facts.has_history) return std::nullopt;  // what earlier versions accepted has no effect
  if (is_compacted(after) && is_set && !(was_set && is_compacted(before)))
    return "A compacted topic cannot be tiered: remote.storage.enable needs cleanup.policy=delete.";
  if (is_compacted(after) && facts.has_history)
    return "The topic cannot be compacted while some of its records are in the bucket.";
  if (wants_tiering(before) && !is_set && !config_flag(after, "remote.log.delete.on.disable"))
    return "To stop uploading and keep the history, set remote.log.copy.disable=true. To delete the history, set "
           "remote.log.delete.on.disable=true together with remote.storage.enable=false.";
  if (!wants_tiering(after)) return std::nullopt;
  if (auto why = refuse_local_retention(after, "retention.ms")) return why;
  return refuse_local_retention(after, "retention.bytes");
}

}  // namespace edgelog::broker
