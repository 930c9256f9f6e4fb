#include "cloud-broker/controller/controller.h"

#include <algorithm>
#include <set>

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

constexpr std::size_t topic_name_max = 249;  // Kafka: leaves room for a directory's suffix

MetadataDecision refuse(ErrorCode error, std::string message) { return {error, std::move(message), std::nullopt}; }

bool topic_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

// Kafka's metrics write '.' as '_': names that differ only so would be one there, and tools rely on it.
std::string collision_key(std::string name) {
  std::replace(name.begin(), name.end(), '.', '_');
  return name;
}

std::vector<std::string> split(const std::string& list) {
  std::vector<std::string> items;
  for (std::size_t at = 0; at < list.size();) {
    const std::size_t comma = std::min(list.find(',', at), list.size());
    items.push_back(list.substr(at, comma - at));
    at = comma + 1;
  }
  return items;
}

std::string join(const std::vector<std::string>& items) {
  std::string list;
  for (const auto& item : items) list += (list.empty() ? "" : ",") + item;
  return list;
}

std::string change_list(const std::string& list, const ConfigChange& change) {
  std::vector<std::string> items = split(list);
  for (const std::string& item : split(*change.value)) {
    const auto at = std::find(items.begin(), items.end(), item);
    if (change.op == ConfigOp::append && at == items.end()) items.push_back(item);
    if (change.op == ConfigOp::subtract && at != items.end()) items.erase(at);
  }
  return join(items);
}

}  // namespace

std::optional<std::string> refuse_topic_name(const std::string& name) {
  if (name.empty()) return "the empty string is not allowed";
  if (name == "." || name == "..") return "'.' or '..' is not allowed";
  if (name.size() > topic_name_max) return "the length of a name may be 249 at most";
  if (!std::all_of(name.begin(), name.end(), topic_character)) {
    return "only ASCII letters, digits, '.', '_' and '-' are allowed";
  }
  return std::nullopt;
}

MetadataDecision Controller::create(const NewTopic& wanted, const Uuid& fresh) const {
  if (const auto why = refuse_topic_name(wanted.name)) {
    return refuse(ErrorCode::invalid_topic, "Topic name is invalid: " + *why);
  }
  if (find(wanted.name) != nullptr)
    return refuse(ErrorCode::topic_already_exists, "Topic '" + wanted.name + "' already exists.");
  if (is_internal(wanted.name))
    return refuse(ErrorCode::invalid_topic, "An internal topic cannot be created by clients.");
  if (const auto other = collisions_.find(collision_key(wanted.name)); other != collisions_.end()) {
    return refuse(ErrorCode::invalid_topic,
                  "Topic '" + wanted.name + "' collides with existing topic: " + other->second);
  }
  if (const auto why = refuse_config(wanted.config)) return refuse(ErrorCode::invalid_config, *why);
  if (const auto why = refuse_tiering({}, wanted.config, {settings_.has_bucket}))
    return refuse(ErrorCode::invalid_config, *why);
  const std::int32_t partitions = wanted.partitions == -1 ? settings_.default_partitions : wanted.partitions;
  const std::size_t brokers = std::max<std::size_t>(1, staying().size());
  if (wanted.replication_factor != -1 &&
      (wanted.replication_factor < 1 || static_cast<std::size_t>(wanted.replication_factor) > brokers)) {
    return refuse(ErrorCode::invalid_replication_factor,
                  "Replication factor: " + std::to_string(wanted.replication_factor) +
                      " larger than available brokers: " + std::to_string(brokers) + ", or below 1.");
  }
  if (partitions < 1)
    return refuse(ErrorCode::invalid_partitions, "Number of partitions must be larger than 0, or -1 for the default.");
  if (static_cast<std::int32_t>(topics_.size()) >= settings_.topics_max ||
      partitions_ + partitions > settings_.partitions_max) {
    return refuse(ErrorCode::policy_violation, "This broker keeps " + std::to_string(settings_.topics_max) +
                                                   " topics and " + std::to_string(settings_.partitions_max) +
                                                   " partitions at most.");
  }
  const Replicas replicas =
      wanted.replicas.empty() ? place(fresh, 0, partitions, wanted.replication_factor) : wanted.replicas;
  return {ErrorCode::none,
          {},
          TopicRecord{wanted.name, TopicRecord::Value{fresh, partitions, wanted.config,
                                                      settings_.nodes.empty() ? Replicas{} : replicas}}};
}

// Records count only while they leave a cluster. The survivor of a recovery may grow one with the same numbers.
Membership Controller::membership(NodeId node) const {
  const auto found = departures_.find(node);
  if (found == departures_.end()) return Membership::member;
  const auto members =
      std::ranges::count_if(settings_.nodes, [this](NodeId each) { return !departures_.contains(each); });
  return static_cast<std::size_t>(members) >= cluster_brokers_min ? found->second : Membership::member;
}

std::vector<NodeId> Controller::brokers_up_to(Membership last) const {
  std::vector<NodeId> nodes = settings_.nodes;
  std::erase_if(nodes, [&](NodeId node) { return membership(node) > last; });
  return nodes;
}

// At least `copies` brokers for new partitions. One that has not joined cannot vote in them, so it comes last (C5).
std::vector<NodeId> Controller::candidates(std::size_t copies) const {
  std::vector<NodeId> joined, others;
  for (const NodeId node : staying()) (!settings_.joined || settings_.joined(node) ? joined : others).push_back(node);
  std::vector<NodeId> reachable = joined;
  if (settings_.reachable) std::erase_if(reachable, std::not_fn(settings_.reachable));
  if (reachable.size() >= copies) return reachable;
  for (const NodeId node : others)
    if (joined.size() < copies) joined.push_back(node);
  return joined;
}

Replicas Controller::place(const Uuid& id, std::int32_t first, std::int32_t count, std::int16_t factor) const {
  const std::size_t brokers = staying().size();
  if (brokers == 0) return {};
  const std::size_t usual_factor = brokers < 5 ? 3 : 5;  // survives as many failures as the controller
  const std::size_t copies = std::min(factor > 0 ? static_cast<std::size_t>(factor) : usual_factor, brokers);
  const std::vector<NodeId> nodes = candidates(copies);
  const std::size_t from = load_big<std::uint32_t>(id.data()) + static_cast<std::size_t>(first);
  Replicas placed(static_cast<std::size_t>(count));
  for (std::size_t i = 0; i < placed.size(); ++i)
    for (std::size_t copy = 0; copy < copies; ++copy) placed[i].push_back(nodes[(from + i + copy) % nodes.size()]);
  return placed;
}

std::vector<TopicRecord> Controller::place_all() const {
  std::vector<TopicRecord> out;
  for (const auto& [name, topic] : topics_) {
    if (settings_.nodes.empty() || !topic.replicas.empty()) continue;
    out.push_back({name, TopicRecord::Value{topic.id, topic.partitions, topic.config,
                                            place(topic.id, 0, topic.partitions, -1), topic.partitions}});
  }
  return out;
}

std::vector<TopicRecord> Controller::settle(const std::vector<Settled>& reports) const {
  std::map<std::string, TopicRecord::Value> changed;
  for (const Settled& report : reports) {
    const Topic* const topic = find(report.topic);
    if (topic == nullptr || change_under_way(*topic, report.index) != report.change) continue;
    auto& next = changed.try_emplace(topic->name, *topic).first->second;
    broker::settle(next, report.index, report.change);
  }
  std::vector<TopicRecord> records;
  for (auto& [name, value] : changed) records.push_back({name, std::move(value)});
  return records;
}

MetadataDecision Controller::create_offsets_topic(const Uuid& fresh) const {
  if (find(offsets_topic) != nullptr) return refuse(ErrorCode::topic_already_exists, {});
  // Group metadata may hold many members' subscriptions in one record.
  const TopicConfig config{
      {"cleanup.policy", "compact"}, {"segment.bytes", "104857600"}, {"max.message.bytes", "67108864"}};
  const std::int32_t count = settings_.offsets_partitions;
  return {ErrorCode::none,
          {},
          TopicRecord{offsets_topic, TopicRecord::Value{fresh, count, config, place(fresh, 0, count, -1)}}};
}

MetadataDecision Controller::create_transaction_topic() const {
  if (find(transaction_topic) != nullptr) return refuse(ErrorCode::topic_already_exists, {});
  // Small segments, since a new coordinator reads all that is not compacted.
  const TopicConfig config{{"cleanup.policy", "compact"}, {"segment.bytes", "16777216"}};
  const Uuid& id = wire::transaction_topic_id;
  const TopicRecord::Value topic{id, transaction_partitions, config, place(id, 0, transaction_partitions, -1)};
  return {ErrorCode::none, {}, TopicRecord{transaction_topic, topic}};
}

bool Controller::is_internal(const std::string& topic) const {
  if (topic != transaction_topic) return topic == offsets_topic || topic == metadata_topic;
  // Earlier versions let clients create a topic of this name. It stays theirs.
  const Topic* const existing = find(topic);
  return existing == nullptr || existing->id == wire::transaction_topic_id;
}

MetadataDecision Controller::remove(const std::string& name) const {
  if (find(name) == nullptr)
    return refuse(ErrorCode::unknown_topic_or_partition, "This server does not host this topic.");
  if (is_internal(name)) return refuse(ErrorCode::invalid_topic, "An internal topic cannot be deleted.");
  return {ErrorCode::none, {}, TopicRecord{name, std::nullopt}};
}

MetadataDecision Controller::add_partitions(const std::string& name, std::int32_t count, const Replicas& chosen) const {
  const Topic* topic = find(name);
  if (topic == nullptr) return refuse(ErrorCode::unknown_topic_or_partition, "This server does not host this topic.");
  if (is_internal(name))
    return refuse(ErrorCode::invalid_topic, "Groups are placed by the count of this topic's partitions.");
  if (count == topic->partitions) {
    return refuse(ErrorCode::invalid_partitions, "Topic already has " + std::to_string(count) + " partition(s).");
  }
  if (count < topic->partitions) {
    return refuse(ErrorCode::invalid_partitions, "The topic " + name + " currently has " +
                                                     std::to_string(topic->partitions) + " partition(s); " +
                                                     std::to_string(count) + " would not be an increase.");
  }
  if (partitions_ + count - topic->partitions > settings_.partitions_max) {
    return refuse(ErrorCode::policy_violation,
                  "This broker keeps " + std::to_string(settings_.partitions_max) + " partitions at most.");
  }
  TopicRecord::Value next = *topic;
  if (!next.replicas.empty()) {
    const auto factor = static_cast<std::int16_t>(wanted_voters(next, PartitionIndex{0}).size());
    const Replicas added =
        chosen.empty() ? place(topic->id, topic->partitions, count - topic->partitions, factor) : chosen;
    next.replicas.insert(next.replicas.end(), added.begin(), added.end());
  }
  next.partitions = count;
  return {ErrorCode::none, {}, TopicRecord{name, std::move(next)}};
}

bool Controller::has_history(const Topic& topic) const {
  const auto first = tiers_.lower_bound({topic.id, PartitionIndex{0}});
  return first != tiers_.end() && first->first.first == topic.id && !first->second.whole;
}

MetadataDecision Controller::with_config(const Topic& topic, TopicConfig config) const {
  config.erase(previous_ids_config);
  if (const auto why = refuse_config(config)) return refuse(ErrorCode::invalid_config, *why);
  // The sweep would delete the history of an undeleted topic that has lost this setting.
  if (const auto ids = topic.config.find(previous_ids_config); ids != topic.config.end()) config.insert(*ids);
  if (const auto why = refuse_tiering(topic.config, config, {settings_.has_bucket, has_history(topic)}))
    return refuse(ErrorCode::invalid_config, *why);
  TopicRecord::Value next = topic;
  next.config = std::move(config);
  return {ErrorCode::none, {}, TopicRecord{topic.name, std::move(next)}};
}

MetadataDecision Controller::refuse_alteration(const std::string& name) const {
  if (name.empty()) return refuse(ErrorCode::invalid_request, "Default topic resources are not allowed.");
  if (const auto why = refuse_topic_name(name)) {
    return refuse(ErrorCode::invalid_topic, "Topic name is invalid: " + *why);
  }
  return {};
}

MetadataDecision Controller::replace_config(const std::string& name, const TopicConfig& config) const {
  if (MetadataDecision bad = refuse_alteration(name); bad.error != ErrorCode::none) return bad;
  for (const auto& [key, value] : config) {
    if (find_topic_config(key) == nullptr && key != previous_ids_config) {
      return refuse(ErrorCode::invalid_config, "Unknown topic config name: " + key);
    }
  }
  const Topic* topic = find(name);
  if (topic == nullptr)
    return refuse(ErrorCode::unknown_topic_or_partition, "The topic '" + name + "' does not exist.");
  return with_config(*topic, config);
}

MetadataDecision Controller::alter(const std::string& name, const std::vector<ConfigChange>& changes) const {
  if (MetadataDecision bad = refuse_alteration(name); bad.error != ErrorCode::none) return bad;
  std::set<std::string_view> named;
  for (const ConfigChange& change : changes) {
    if (!named.insert(change.name).second) return refuse(ErrorCode::invalid_request, "Duplicate " + change.name);
    if (change.op != ConfigOp::remove && find_topic_config(change.name) == nullptr) {
      return refuse(ErrorCode::invalid_config, "Unknown topic config name: " + change.name);
    }
  }
  const Topic* topic = find(name);
  TopicConfig config = topic != nullptr ? topic->config : TopicConfig{};  // bad values are said first
  config.erase(previous_ids_config);                                      // with_config() keeps it
  for (const ConfigChange& change : changes) {
    const ConfigRow* row = find_topic_config(change.name);
    if (change.op == ConfigOp::remove) {
      config.erase(change.name);
      continue;
    }
    if (!change.value) return refuse(ErrorCode::invalid_request, "Null value for " + change.name);
    if (change.op == ConfigOp::set) {
      config[change.name] = *change.value;
      continue;
    }
    if (row->type != ConfigType::list) return refuse(ErrorCode::invalid_config, change.name + " is not a list");
    const auto set = config.find(change.name);
    config[change.name] = change_list(set != config.end() ? set->second : std::string(row->fallback), change);
  }
  for (const auto& [key, value] : config) {
    if (const auto why = refuse_config(key, value)) return refuse(ErrorCode::invalid_config, *why);
  }
  if (topic == nullptr)
    return refuse(ErrorCode::unknown_topic_or_partition, "The topic '" + name + "' does not exist.");
  return with_config(*topic, std::move(config));
}

std::optional<ProducerId> Controller::take_producer_id() {
  if (next_id_ >= claimed_) return std::nullopt;
  const ProducerId id = next_id_;
  next_id_ = ProducerId{id.value() + 1};
  return id;
}

MetadataRecord Controller::claim_producer_ids() const {
  return ProducerIdsRecord{ProducerId{claimed_.value() + settings_.producer_id_block}};
}

void Controller::replay(const MetadataRecord& record) {
  if (std::holds_alternative<AccessRecord>(record)) return;
  if (const auto* tier = std::get_if<TierRecord>(&record)) {
    apply(tiers_, *tier);
    if (!has_tiers(tier->partition.first)) deleted_.erase(tier->partition.first);
    return;
  }
  if (const auto* aside = std::get_if<AsideRecord>(&record))
    return aside->value ? void(asides_[aside->id] = *aside->value) : void(asides_.erase(aside->id));
  if (const auto* feature = std::get_if<FeatureRecord>(&record)) return void(features_.insert(feature->name));
  if (const auto* broker = std::get_if<BrokerRecord>(&record)) {
    departures_[broker->node] = broker->membership;
    if (broker->membership == Membership::member) departures_.erase(broker->node);
    return;
  }
  if (const auto* ids = std::get_if<ProducerIdsRecord>(&record)) {
    next_id_ = std::max(next_id_, claimed_);
    claimed_ = ids->next;
    return;
  }
  const auto& topic = std::get<TopicRecord>(record);
  if (const auto old = topics_.find(topic.name); old != topics_.end()) {
    const Uuid& id = old->second.id;
    if ((!topic.value || topic.value->id != id) && has_tiers(id)) deleted_[id] = old->second;
    partitions_ -= old->second.partitions;
    names_.erase(old->second.id);
    collisions_.erase(collision_key(topic.name));
    topics_.erase(old);
  }
  if (!topic.value) return;
  topics_[topic.name] = {*topic.value, topic.name};
  names_[topic.value->id] = topic.name;
  collisions_[collision_key(topic.name)] = topic.name;
  partitions_ += topic.value->partitions;
}

bool Controller::has_tiers(const Uuid& topic) const {
  const auto first = tiers_.lower_bound({topic, PartitionIndex{0}});
  return first != tiers_.end() && first->first.first == topic;
}

const Topic* Controller::find_even_deleted(const Uuid& id) const {
  if (const Topic* const topic = find(id)) return topic;
  const auto found = deleted_.find(id);
  return found != deleted_.end() ? &found->second : nullptr;
}

const Topic* Controller::find(const std::string& name) const {
  const auto at = topics_.find(name);
  return at == topics_.end() ? nullptr : &at->second;
}

const Topic* Controller::find(const Uuid& id) const {
  const auto at = names_.find(id);
  return at == names_.end() ? nullptr : find(at->second);
}

}  // namespace edgelog::broker
