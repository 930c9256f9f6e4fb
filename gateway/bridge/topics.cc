#include "gateway/bridge/topics.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "common/base/log.h"
#include "common/fleet/records.h"
#include "common/uplink/commands.h"
#include "common/uplink/names.h"
#include "common/wire/describe_configs.h"
#include "common/wire/incremental_alter_configs.h"
#include "gateway/bridge/obstacles.h"
#include "gateway/core/errors.h"

namespace edgelog::gateway {
using wire::ErrorCode;

namespace {

constexpr std::int8_t topic_resource = 2, broker_resource = 4;
constexpr std::int32_t own_partitions = 3;
constexpr std::int32_t message_bytes_default = 1'048'588;  // Kafka's
constexpr std::size_t used_topics_max = 10'000;
constexpr Duration topic_retry_pause = seconds(1);
constexpr Duration step_timeout = seconds(15);
constexpr Duration missing_kept = seconds(60);
constexpr Duration questions_retention = seconds(86'400);

}  // namespace

Topics::Topics(TopicsConfig config, client::Client& client, Timer& timer, Events events)
    : config_(std::move(config)), client_(client), timer_(timer), events_(std::move(events)) {
  for (const auto name : {uplink::gaps_topic, uplink::dead_letter_topic})
    config_.rules.push_back({std::string(name), own_partitions});
}

void Topics::start() {
  started_ = true;
  next_ = timer_.now();
}

Instant Topics::deadline() const {
  if (!started_ || step_ != Step::resting) return never;
  return failed_ ? next_ : std::min(next_, wanted_);
}

void Topics::tick() {
  if (timer_.now() >= deadline()) begin();
}

bool Topics::fleet_exists() const {
  const auto found = client_.metadata().topics().find(uplink::fleet_topic);
  return found != client_.metadata().topics().end() && !found->second.partitions.empty();
}

void Topics::begin() {
  wanted_ = never;
  events_.began();
  step_ = Step::metadata;
  client_.refresh_metadata();
}

void Topics::metadata_changed() {
  if (step_ == Step::metadata) return create_missing();
  if (step_ != Step::resting || !started_) return;
  if (shape_now() == shape_) return;
  events_.began();
  create_missing();
}

void Topics::needed(const std::string& topic) {
  if (!demand_.note(topic, timer_.now()) || client_.metadata().topics().contains(topic)) return;
  next_ = timer_.now();
  again_ = step_ != Step::resting;
}

void Topics::needs_own(std::string_view topic) {
  if (!own_needed_.emplace(topic).second) return;
  next_ = timer_.now();
  again_ = step_ != Step::resting;
}

Topics::Shape Topics::shape_now() const {
  Shape shape;
  for (const std::string& name : listed_now()) {
    auto& epochs = shape.emplace_back(name, std::vector<LeaderEpoch>{}).second;
    for (const auto& partition : client_.metadata().topics().find(name)->second.partitions)
      epochs.push_back(partition.leader_epoch);
  }
  return shape;
}

TopicShape Topics::told_shape(const std::string& name) const {
  TopicShape shape{0, client_.metadata().brokers().size(), broker_settings_.contains(memory_of_cloud_broker)};
  const auto topic = client_.metadata().topics().find(name);
  if (topic == client_.metadata().topics().end()) return shape;
  for (const auto& partition : topic->second.partitions)
    shape.replicas = shape.replicas == 0 ? partition.replicas : std::min(shape.replicas, partition.replicas);
  return shape;
}

bool Topics::listed(const std::string& name, const client::TopicState& state) const {
  if (name == uplink::outcomes_topic) return !state.partitions.empty();
  if (events_.is_for_commands(name)) return false;
  const bool for_sites =
      uplink::valid_event_topic(name) || name == uplink::gaps_topic || name == uplink::dead_letter_topic;
  return for_sites && !state.internal && !state.partitions.empty() && allows(config_.rules, name);
}

bool Topics::is_used(const std::string& name) const {
  return names(config_.rules, name) || demand_.contains(name) || events_.in_use(name);
}

std::vector<std::string> Topics::listed_now() const {
  std::vector<std::string> out;
  for (const auto& [name, state] : client_.metadata().topics())
    if (listed(name, state)) out.push_back(name);
  return out;
}

std::vector<std::pair<std::string, std::int32_t>> Topics::missing_topics() {
  const auto& there = client_.metadata().topics();
  std::vector<std::pair<std::string, std::int32_t>> missing;
  for (const TopicRule& rule : config_.rules)
    if (rule.partitions > 0 && !there.contains(rule.pattern)) missing.emplace_back(rule.pattern, rule.partitions);
  auto event_topics = static_cast<std::size_t>(std::count_if(
      there.begin(), there.end(), [](const auto& topic) { return uplink::valid_event_topic(topic.first); }));
  for (const std::string& topic : demand_.topics(timer_.now())) {
    const auto same = [&](const auto& other) { return other.first == topic; };
    if (events_.is_for_commands(topic))
      create_errors_[topic] =
          fmt::format("topic {}: agents have events for it, but it is for commands: change their mappings", topic);
    else if (!allows(config_.rules, topic))
      create_errors_[topic] =
          fmt::format("topic {}: agents have events for it, but `topics` excludes it: add it there", topic);
    else if (there.contains(topic) || std::any_of(missing.begin(), missing.end(), same))
      continue;
    else if (config_.partitions < 1)
      create_errors_[topic] =
          fmt::format("topic {}: agents have events for it, but it does not exist: create it", topic);
    else if (event_topics++ >= config_.event_topics_max)
      create_errors_[topic] = fmt::format("topic {}: not created for agents, as there are {} topics already: create it",
                                          topic, config_.event_topics_max);
    else
      missing.emplace_back(topic, config_.partitions);
  }
  return missing;
}

std::vector<wire::CreateTopicsRequest::Topic::Config> Topics::configs_for(const std::string& name,
                                                                          wire::TopicChoice choice) const {
  // Answers may hold what devices sent, and only closed segments are deleted.
  if (name == fleet::questions_topic) choice.optional["segment.ms"] = "3600000";
  if (refused_settings_.contains(name)) choice.optional.clear();
  std::vector<wire::CreateTopicsRequest::Topic::Config> configs;
  for (const auto& [key, value] : choice.all_settings()) configs.push_back({key, value});
  return configs;
}

void Topics::create_missing() {
  step_ = Step::creating;
  create_errors_.clear();
  denied_.clear();
  const auto& there = client_.metadata().topics();
  std::vector<std::string> missing;
  ExpectedSettings wanted = expected();
  if (wanted.replication < 1 && client_.metadata().brokers().size() >= safe_replication)
    wanted.replication = safe_replication;
  // Apache Kafka's default is one replica. Our own broker's is three, or five among five brokers, whether they run or
  // not.
  const bool chosen_here = wanted.replication != config_.replication;
  const bool broker_chooses = chosen_here && broker_settings_.contains(memory_of_cloud_broker);
  wire::CreateTopicsRequest request;
  request.timeout_ms = wire::Millis{static_cast<std::int32_t>(to_millis(step_timeout))};
  const auto add = [&](const std::string& name, std::int32_t partitions, bool compacted) {
    missing.push_back(name);
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = partitions;
    topic.replication_factor = broker_chooses ? std::int16_t{-1} : wanted.replication;
    ExpectedSettings own = wanted;
    if (name == uplink::gaps_topic) own.retention = unlimited_retention;
    topic.configs = configs_for(name, settings_to_create(compacted, own));
  };
  for (const auto& [name, partitions] : missing_topics()) {
    const std::int32_t used = used_partitions_.contains(name) ? used_partitions_.at(name) : 0;
    if (const auto former = events_.former_partitions(name)) add(name, std::max({partitions, *former, used}), false);
  }
  if (!there.contains(uplink::fleet_topic)) add(std::string(uplink::fleet_topic), 1, true);
  wanted.retention = questions_retention;
  wanted.tiered = false;
  for (const std::string& name : own_needed_) {
    if (there.contains(name)) continue;
    add(name, 1, name == fleet::sites_topic);
  }
  if (!enough_brokers(missing)) return describe();
  if (chosen_here && !broker_asked_) return ask_for_broker_settings();
  const NodeId controller = client_.metadata().controller();
  client_.ask<wire::CreateTopicsResponse>(
      client_.metadata().brokers().contains(controller) ? std::optional(controller) : std::nullopt,
      client::Way::control, std::move(request), step_timeout,
      [this](ErrorCode error, wire::CreateTopicsResponse& response) {
        if (error != ErrorCode::none) return end_cycle(false);
        created(response);
      });
}

void Topics::ask_for_broker_settings() {
  const NodeId broker = client_.metadata().brokers().begin()->first;
  wire::DescribeConfigsRequest request;
  request.resources.push_back({broker_resource, std::to_string(broker.value()), judged_broker_settings()});
  const auto take = [this](ErrorCode error, wire::DescribeConfigsResponse& response) {
    if (error != ErrorCode::none) return end_cycle(false);
    for (const auto& resource : response.results)
      for (const auto& config : resource.configs)
        if (config.value) broker_settings_[config.name] = *config.value;
    broker_asked_ = true;
    create_missing();
  };
  client_.ask<wire::DescribeConfigsResponse>(broker, client::Way::control, std::move(request), step_timeout, take);
}

bool Topics::may_try_with_less(const wire::CreateTopicsResponse::Topic& refused) {
  return wire::refuses_a_setting(wire::code(refused.error_code)) && refused_settings_.insert(refused.name).second;
}

void Topics::created(const wire::CreateTopicsResponse& response) {
  bool made = false;
  const std::set<std::string> existed = std::exchange(existing_, {});
  for (const auto& topic : response.topics) {
    const bool exists = topic.error_code == ErrorCode::topic_already_exists;
    if (exists) existing_.insert(topic.name);
    if (topic.error_code == ErrorCode::none) LOG(info, "created topic {}", topic.name);
    if (topic.error_code == ErrorCode::none || (exists && !existed.contains(topic.name)) || may_try_with_less(topic))
      made = true;
    else if (exists)  // Metadata lags behind, or hides it from this user.
      create_errors_[topic.name] = fmt::format("topic {}: exists, but the log does not show it: if that lasts, {}",
                                               topic.name, denial_text("describe", topic.name));
    else if (topic.error_code == ErrorCode::topic_authorization_failed && own_needed_.contains(topic.name))
      create_errors_[topic.name] = "sites cannot report or be managed: " + denial_text("see or create", topic.name);
    else if (topic.error_code == ErrorCode::topic_authorization_failed)
      denied_.insert(topic.name);
    else
      create_errors_[topic.name] = fmt::format("topic {}: cannot create it: error {} {}", topic.name,
                                               wire::code(topic.error_code), topic.error_message.value_or(""));
  }
  if (!made) return describe();
  step_ = Step::metadata;  // with what was made
  client_.refresh_metadata();
}

// Whether there is something to create, and enough brokers for its replicas.
bool Topics::enough_brokers(const std::vector<std::string>& missing) {
  const std::size_t there = client_.metadata().brokers().size();
  const bool enough = config_.replication < 1 || there >= static_cast<std::size_t>(config_.replication);
  if (!enough)
    for (const std::string& name : missing)
      create_errors_[name] =
          fmt::format("topic {}: not created yet: {} of {} brokers are up", name, there, config_.replication);
  return enough && !missing.empty();
}

void Topics::describe() {
  step_ = Step::describing;
  const auto names = listed_now();
  const bool fresh = described_at_ != never && timer_.now() - described_at_ < config_.settings_age_max;
  const bool all =
      std::all_of(names.begin(), names.end(), [&](const auto& name) { return topic_settings_.contains(name); });
  if (fresh && all) {
    judge();
    return list_ends();
  }
  wire::DescribeConfigsRequest request;
  for (const std::string& name : names) request.resources.push_back({topic_resource, name, judged_topic_settings()});
  if (fleet_exists())
    request.resources.push_back({topic_resource, std::string(uplink::fleet_topic), judged_topic_settings()});
  const NodeId broker = client_.metadata().brokers().begin()->first;
  request.resources.push_back({broker_resource, std::to_string(broker.value()), judged_broker_settings()});
  client_.ask<wire::DescribeConfigsResponse>(broker, client::Way::control, std::move(request), step_timeout,
                                             [this](ErrorCode error, wire::DescribeConfigsResponse& response) {
                                               if (error != ErrorCode::none) return end_cycle(false);
                                               std::map<std::string, Settings> topics;
                                               Settings settings_of_broker;
                                               settings_denied_ = false;
                                               for (const auto& resource : response.results) {
                                                 settings_denied_ |= is_denied(resource.error_code);
                                                 if (resource.error_code != ErrorCode::none) continue;
                                                 Settings& settings = resource.resource_type == topic_resource
                                                                          ? topics[resource.resource_name]
                                                                          : settings_of_broker;
                                                 for (const auto& config : resource.configs)
                                                   if (config.value) settings[config.name] = *config.value;
                                               }
                                               took_settings(std::move(topics), std::move(settings_of_broker));
                                             });
}

void Topics::took_settings(std::map<std::string, Settings> topics, Settings broker) {
  topic_settings_ = std::move(topics);
  broker_settings_ = std::move(broker);
  described_at_ = timer_.now();
  keep_gaps();
  judge();
  list_ends();
}

// Gateways up to 0.6 gave the gaps the retention of the events. Any other is the operator's choice.
void Topics::keep_gaps() {
  const auto gaps = topic_settings_.find(std::string(uplink::gaps_topic));
  const std::int64_t events_ms = to_millis(expected().retention);
  if (gaps == topic_settings_.end() || std::exchange(asked_to_keep_gaps_, true)) return;
  if (events_ms < 0 || number_of(gaps->second, "retention.ms") != events_ms) return;
  wire::IncrementalAlterConfigsRequest request;
  request.resources.push_back({topic_resource, gaps->first, {{"retention.ms", 0, "-1"}}});
  const auto tell = [this](ErrorCode error, wire::IncrementalAlterConfigsResponse& response) {
    if (error != ErrorCode::none || response.topics.empty())
      asked_to_keep_gaps_ = false;
    else if (response.topics.front().error_code == ErrorCode::none)
      LOG(info, "topic {} now keeps its records without limit", uplink::gaps_topic);
    else
      LOG(warning, "gaps expire with their events: run `edgelog topic set {} --retention unlimited`",
          uplink::gaps_topic);
  };
  client_.ask<wire::IncrementalAlterConfigsResponse>(std::nullopt, client::Way::control, std::move(request),
                                                     step_timeout, tell);
}

std::vector<std::string> Topics::blocking() const {
  std::vector<std::string> reasons;
  reasons.reserve(denied_.size());
  for (const std::string& name : denied_) reasons.push_back(denial_text("see or create", name));
  for (const auto& [name, state] : client_.metadata().topics()) {
    const std::int32_t former = is_used(name) && listed(name, state) ? events_.former_partitions(name).value_or(0) : 0;
    if (former > std::ssize(state.partitions))
      reasons.push_back(
          fmt::format("topic {0} has fewer partitions than in the former log, and agents keep theirs: "
                      "run `edgelog topic set {0} --partitions {1}`",
                      name, former));
  }
  return reasons;
}

void Topics::judge() {
  std::vector<std::string> findings = blocking();
  events_.blocked(findings.empty() ? "" : findings.front());
  for (std::string& finding : judge_broker(broker_settings_)) findings.push_back(std::move(finding));
  if (settings_denied_)
    findings.emplace_back("the log hides its settings, so they are not checked: give the user the role gateway");
  for (const auto& [name, error] : create_errors_) findings.push_back(error);
  for (const auto& [name, settings] : topic_settings_) {
    // Where agents may write any topic, most may belong to others.
    if (name == uplink::outcomes_topic || (name != uplink::fleet_topic && !is_used(name))) continue;
    auto more = judge_topic(name, settings, name == uplink::fleet_topic, told_shape(name), expected());
    findings.insert(findings.end(), std::make_move_iterator(more.begin()), std::make_move_iterator(more.end()));
  }
  if (findings == findings_ && (last_known_ != never || !findings.empty())) return;
  findings_ = std::move(findings);
  if (events_.findings) events_.findings(findings_);
}

void Topics::list_ends() {
  step_ = Step::listing;
  std::vector<client::TopicPartitionName> partitions;
  shape_ = shape_now();
  for (const auto& [name, epochs] : shape_)
    for (std::size_t i = 0; i < epochs.size(); ++i)
      partitions.push_back({name, PartitionIndex{static_cast<std::int32_t>(i)}});
  if (partitions.empty()) return end_cycle(false);
  client_.list_offsets(partitions, client::latest_offset,
                       [this](const client::Client::Offsets& ends) { publish(ends); });
}

void Topics::publish(const client::Client::Offsets& ends) {
  TopicsKnown known;
  known.producer_memory_ms = producer_memory_ms();
  bool any = false;
  for (const auto& [name, epochs] : shape_) {
    const auto most = number_of(topic_settings_[name], "max.message.bytes").value_or(message_bytes_default);
    auto& topic = known.topics.emplace_back();
    topic.name = name;
    if (is_used(name) && (used_partitions_.size() < used_topics_max || used_partitions_.contains(name)))
      used_partitions_[name] = static_cast<std::int32_t>(epochs.size());
    topic.message_bytes_max = static_cast<std::int32_t>(std::min<std::int64_t>(most, config_.batch_bytes_max));
    for (std::size_t i = 0; i < epochs.size(); ++i) {
      const auto& end = ends.at({name, PartitionIndex{static_cast<std::int32_t>(i)}});
      any |= end.error == ErrorCode::none;
      topic.partitions.push_back({end.error == ErrorCode::none ? end.offset : Offset{-1}, epochs[i]});
    }
  }
  // A list without a single end says nothing that the one before did not, and its time would look fresh.
  if (!any) return end_cycle(false);
  last_known_ = timer_.now();
  keep_missing(known);
  events_.known(std::move(known));
  end_cycle(true);
  if (shape_now() != shape_) next_ = timer_.now();  // something has changed while the ends were asked for
}

void Topics::keep_missing(TopicsKnown& known) {
  std::map<std::string, Missing> seen;
  for (const auto& topic : known.topics) seen[topic.name] = {topic.partitions.size(), never};
  for (auto& [name, before] : seen_) {
    if (seen.contains(name) || events_.is_for_commands(name)) continue;
    const Instant since = before.since == never ? timer_.now() : before.since;
    if (timer_.now() - since >= missing_kept) continue;
    seen[name] = {before.partitions, since};
    known.topics.push_back({name, static_cast<std::int32_t>(config_.batch_bytes_max),
                            std::vector<uplink::TopicPartition>(before.partitions)});
  }
  seen_ = std::move(seen);
}

void Topics::end_cycle(bool good) {
  step_ = Step::resting;
  failed_ = !good;
  next_ = timer_.now() + (good ? config_.refresh : topic_retry_pause);
  if (std::exchange(again_, false)) next_ = timer_.now();
}

// Rule 8: by cloud-broker's own word; elsewhere the lesser of Kafka's expiration and the least retention.
std::int64_t Topics::producer_memory_ms() const {
  if (const auto own_word = number_of(broker_settings_, memory_of_cloud_broker)) return *own_word;
  std::int64_t memory = number_of(broker_settings_, memory_of_kafka).value_or(86'400'000);
  for (const auto& [name, settings] : topic_settings_) {
    if (name == uplink::fleet_topic) continue;
    const auto kept = number_of(settings, "retention.ms");
    if (kept && *kept >= 0) memory = std::min(memory, *kept);
  }
  return memory;
}

}  // namespace edgelog::gateway
