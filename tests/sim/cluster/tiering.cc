#include "tests/sim/cluster/tiering.h"

#include "cloud-broker/server/tiering/tier_service.h"
#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

namespace {

// Small enough for a few seconds to see pages, merges, evictions and sweeps.
tier::Settings draw_tier_settings(Prng& random) {
  const auto size = [&](std::int64_t low, std::int64_t high) {
    return static_cast<std::uint64_t>(random.between(low, high));
  };
  tier::Settings settings;
  settings.upload_interval = milliseconds(random.between(200, 1'500));
  settings.block_bytes = size(300, 4'000);
  settings.object_bytes = size(2'000, 40'000);
  settings.object_stored_bytes = size(1'000, 20'000);
  settings.cache_bytes = size(20'000, 300'000);
  settings.page_entries = size(2, 8);
  settings.merge_period = seconds(random.between(2, 8));
  settings.read_timeout = seconds(2);
  settings.retry_pause_max = milliseconds(640);
  settings.sweep_interval = seconds(4);
  settings.scrub_period = seconds(60);
  settings.keep_deleted = seconds(2);
  return settings;
}

}  // namespace

Tiering::Tiering(ClientWorld world, TierChecker::Nodes nodes) : world_(std::move(world)) {
  const tier::Settings settings = draw_tier_settings(world_.random);
  for (const auto& node : nodes) {
    node->bucket = bucket_.port(node->machine());
    node->tier_settings = settings;
  }
  change_weather();
}

std::vector<wire::CreateTopicsRequest::Topic::Config> Tiering::topic_configs() {
  const bool by_time = world_.random.chance(2, 3);
  return {{"remote.storage.enable", "true"},
          {by_time ? "local.retention.ms" : "local.retention.bytes", std::to_string(world_.random.between(0, 1'500))}};
}

void Tiering::change_weather() {
  if (!faulty_) return;
  Prng& random = world_.random;
  world_.events.after(milliseconds(random.between(200, 5'000)), [this] { change_weather(); });
  bucket_.latency_max = milliseconds(random.chance(1, 5) ? 400 : 20);
  for (std::uint64_t& percent : bucket_.percent) percent = random.chance(1, 2) ? random.below(10) : 0;
  bucket_.set(BucketFault::stale_listing, random.below(100));
  bucket_.set(BucketFault::dead, random.chance(1, 6) ? 100 : 0);
}

void Tiering::calm() {
  faulty_ = from_start_ = false;
  bucket_.percent = {};
  bucket_.latency_max = milliseconds(5);
}

void Tiering::read(const Uuid& events) {
  if (std::exchange(partition_.topic, events) != events) fetch();
}

void Tiering::next_partition() {
  partition_.index = PartitionIndex{static_cast<std::int32_t>(world_.random.below(events_partitions))};
  next_ = checker_.log_start(partition_);
  from_start_ = !faulty_;
  const Offset committed = world_.checker.committed(partition_);
  if (faulty_ && committed > next_ && world_.random.chance(1, 2))
    next_ = Offset{world_.random.between(next_.value(), committed.value())};
}

void Tiering::fetch() {
  if (has_read_all()) return;
  wire::FetchRequest request;
  request.max_bytes = 1 << 20;
  request.min_bytes = 1;
  request.max_wait_ms = wire::Millis{static_cast<std::int32_t>(world_.random.between(0, 300))};
  request.topics.emplace_back().topic = events_topic;
  auto& wanted = request.topics.back().partitions.emplace_back();
  wanted.partition = partition_.index;
  wanted.fetch_offset = next_;
  wanted.partition_max_bytes = static_cast<std::int32_t>(world_.random.between(1, 20'000));
  caller_.call<wire::FetchResponse>(leader_, request, 11, client_timeout, [this](const wire::FetchResponse* response) {
    world_.events.after(milliseconds(world_.random.between(1, 40)),
                        [this] { world_.random.chance(1, 8) ? search() : fetch(); });
    const auto* const answer = response != nullptr ? &response->topics.at(0).partitions.at(0) : nullptr;
    if (answer != nullptr) checker_.fetched(partition_, next_, *answer);
    if (answer != nullptr && answer->error_code == wire::ErrorCode::offset_out_of_range) return next_partition();
    if (answer == nullptr || answer->error_code != wire::ErrorCode::none) {
      leader_ = (leader_ + 1) % world_.net.size();
      if (world_.random.chance(1, 20)) next_partition();  // its only replica may be down
      return;
    }
    for (Bytes rest = *answer->records; const auto batch = record::next_batch(rest);)
      next_ = record::parse_header(*batch)->next_offset();
    if (next_ < answer->high_watermark) return;
    if (from_start_) ++whole_reads_;
    next_partition();
  });
}

void Tiering::search() {
  const Checker::Batch* const some = world_.checker.batch_holding(partition_, next_);
  if (some == nullptr) return fetch();
  const std::int64_t timestamp = some->max_timestamp + world_.random.between(-3'000, 3'000);
  wire::ListOffsetsRequest request;
  request.topics.emplace_back().name = events_topic;
  auto& wanted = request.topics.back().partitions.emplace_back();
  wanted.partition_index = partition_.index;
  wanted.timestamp = timestamp;
  caller_.call<wire::ListOffsetsResponse>(leader_, request, 7, client_timeout, [this, timestamp](const auto* response) {
    world_.events.after(milliseconds(1), [this] { fetch(); });
    if (response == nullptr) return;
    const auto& answer = response->topics.at(0).partitions.at(0);
    if (answer.error_code == wire::ErrorCode::none && answer.offset >= Offset{0})
      checker_.found_by_time(partition_, timestamp, answer.offset);
  });
}

// ---- The world's part

void World::add_tiering() {
  tiering_.emplace(client_world(), nodes_);
  transactions_.emplace(client_world(), tiering_->topic_configs());
}

void World::end_tiering() {
  TierChecker& tiers = tiering_->checker();
  const auto unfinished = [&] {
    // An old disk makes the epochs leap as a restore does. If all other brokers have restarted too, none is a witness.
    for (const auto& node : nodes_)
      if (old_disk_ && node->running() && node->shard().tier().problem_text().find("--take-over") != std::string::npos)
        node->shard().tier().take_over(edgelog::broker::TakeOver::from_stopped,
                                       [](wire::ErrorCode, const std::string&) {});
    return tiers.unfinished(nodes_);
  };
  checker_.expect(pass_until(seconds(60), [&] { return tiering_->has_read_all(); }), Check::caught_up,
                  [] { return "the history cannot be read"; });
  checker_.expect(pass_until(seconds(60), [&] { return unfinished().empty(); }), Check::caught_up, unfinished);
  if (!checker_.failure.empty() || chance(1, 2)) return;
  say("the topic {} is deleted", events_topic);
  tiers.deleted_topics.insert(topics_.at(events_topic));
  wire::DeleteTopicsRequest request;
  request.topics.push_back({events_topic, {}});
  settled_ = false;
  events_deleted_ = true;
  const bool deleted = insist<wire::DeleteTopicsResponse>(request, 6, [](const auto& response) {
    const wire::ErrorCode error = response.topics.at(0).error_code;
    return error == wire::ErrorCode::none || error == wire::ErrorCode::unknown_topic_or_partition;
  });
  checker_.expect(deleted && pass_until(seconds(20), [&] { return unfinished().empty(); }), Check::caught_up,
                  unfinished);
}

}  // namespace edgelog::sim::cluster
