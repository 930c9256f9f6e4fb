// Clients: whoever they ask, and whatever dies, they go on by themselves.
#include <algorithm>

#include "tests/sim/cluster/world.h"
#include "tests/support/batches.h"

namespace edgelog::sim::cluster {

using wire::ErrorCode;

namespace {
constexpr std::size_t window = 5;  // the broker knows a producer's last batches, as many as may be in flight
}  // namespace

void World::make_clients() {
  admin_ = std::make_unique<Caller>(events_, net_, random_);
  const auto producers = transactions_ ? 1 : random_.between(1, 3);
  for (int i = 0; i < producers; ++i) {
    producers_.push_back(std::make_unique<Producer>());
    producers_.back()->caller = std::make_unique<Caller>(events_, net_, random_);
    auto& lanes = producers_.back()->lanes;
    lanes.resize(events_partitions + 1);
    for (int each = 0; each < events_partitions; ++each) {
      lanes[static_cast<std::size_t>(each)].topic = events_topic;
      lanes[static_cast<std::size_t>(each)].partition = PartitionIndex{each};
    }
    lanes.back().topic = latest_topic;
  }
  const auto committers = transactions_ ? 1 : random_.between(1, 3);
  for (int i = 0; i < committers; ++i) {
    committers_.push_back(std::make_unique<Committer>());
    committers_.back()->caller = std::make_unique<Caller>(events_, net_, random_);
    committers_.back()->group = fmt::format("group{}", i);
  }
  mover_ = std::make_unique<Caller>(events_, net_, random_);
  if (weather(Fault::move)) move();
  if (weather(Fault::deletion)) delete_records();
  administer();
  for (auto& each : producers_) produce(*each);
  for (auto& each : committers_) commit(*each);
}

// ---- topics

void World::administer() {
  events_.after(between(5, 300), [this] { administer(); });
  if (administering_) return;
  if (!topics_.contains(events_topic)) {
    // What is deleted leaves the disk with its segment.
    const auto segment_bytes = std::to_string(chance(1, 3) ? 1'000'000'000 : random_.between(25'000, 50'000));
    std::vector<Config> configs = tiering_ ? tiering_->topic_configs() : std::vector<Config>{};
    configs.push_back({"segment.bytes", segment_bytes});
    if (tiering_ && chance(1, 3)) configs.push_back({"retention.ms", std::to_string(random_.between(4'000, 20'000))});
    return make_topic(events_topic, events_partitions, std::move(configs));
  }
  if (tiering_) tiering_->read(topics_.at(events_topic));
  if (!topics_.contains(latest_topic)) return make_latest();
  if (!ending_ && !transactions_ && chance(1, 8)) ++wanted_topics_;
  const std::string next = fmt::format("topic{}", wanted_topics_);
  if (topics_.contains(next)) return look_at_topics(some_broker());
  make_topic(next, 1);
}

void World::make_topic(const std::string& name, int partitions, std::vector<Config> configs) {
  administering_ = true;
  wire::CreateTopicsRequest request;
  request.topics.push_back(
      {name, partitions, name == events_topic ? replicas_ : std::int16_t{3}, {}, std::move(configs)});
  admin_->call<wire::CreateTopicsResponse>(some_broker(), request, 7, client_timeout,
                                           [this, name](const wire::CreateTopicsResponse* response) {
                                             administering_ = false;
                                             if (response == nullptr) return;
                                             const auto& topic = response->topics.at(0);
                                             say("create {}: error {}", name, static_cast<int>(topic.error_code));
                                             if (topic.error_code == ErrorCode::none) topics_[name] = topic.topic_id;
                                             if (topic.error_code == ErrorCode::topic_already_exists) find_topic(name);
                                           });
}

// It was made by a request whose answer was lost.
void World::find_topic(const std::string& name) {
  administering_ = true;
  wire::MetadataRequest request;
  request.topics.emplace().push_back({{}, name});
  admin_->call<wire::MetadataResponse>(some_broker(), request, 12, client_timeout,
                                       [this, name](const wire::MetadataResponse* response) {
                                         administering_ = false;
                                         if (response == nullptr) return;
                                         const auto& topic = response->topics.at(0);
                                         if (topic.error_code == ErrorCode::none) topics_[name] = topic.topic_id;
                                       });
}

// Where a broker has heard of a topic depends on when it was reachable; but what the controller has told stays.
void World::look_at_topics(int broker) {
  administering_ = true;
  wire::MetadataRequest request;
  admin_->call<wire::MetadataResponse>(
      broker, request, 12, client_timeout,
      [this, broker, known = topics_, settled = settled_](const wire::MetadataResponse* response) {
        administering_ = false;
        if (response == nullptr || !settled) return;
        for (const auto& [name, id] : known) {
          if (name == events_topic && events_deleted_) continue;  // The deletion may have overtaken this request.
          const bool there = std::any_of(response->topics.begin(), response->topics.end(),
                                         [&name = name](const auto& topic) { return topic.name == name; });
          checker_.expect(there, Check::topics,
                          [&] { return fmt::format("broker {} does not know {}", broker + 1, name); });
        }
      });
}

// ---- producers

void World::produce(Producer& producer) {
  events_.after(between(1, 40), [this, &producer] { produce(producer); });
  if (!topics_.contains(events_topic) || producer.asking) return;
  if (events_.now() < silent_until_) return;
  if (producer.id == no_producer) {
    producer.asking = true;
    return producer.caller->call<wire::InitProducerIdResponse>(
        some_broker(), wire::InitProducerIdRequest(), 4, client_timeout,
        [&producer](const wire::InitProducerIdResponse* response) {
          producer.asking = false;
          if (response != nullptr && response->error_code == ErrorCode::none) producer.id = response->producer_id;
        });
  }
  Lane& lane = producer.lanes[random_.below(producer.lanes.size())];
  if (!topics_.contains(lane.topic)) return;
  if (lane.leader < 0) return ask_for_leader(producer, lane);
  const bool in_flight = std::any_of(lane.open.begin(), lane.open.end(), [](const auto& b) { return b.in_flight; });
  const bool failed = std::any_of(lane.open.begin(), lane.open.end(), [](const auto& b) { return b.failed; });
  if (failed && in_flight) return;
  if (failed) {  // in their order, all of them
    for (auto& batch : lane.open) send(producer, lane, batch);
    return;
  }
  // Of a producer that is new to it a broker takes any beginning, so the first batch must arrive before the second.
  const std::size_t open_max = lane.begun ? window : 1;
  if (ending_ || events_.now() < quiet_until_ || lane.open.size() >= open_max) return;
  Lane::Batch& batch = lane.open.emplace_back();
  batch.bytes = next_batch(producer, lane);
  batch.crc = record::parse_header(batch.bytes)->crc;
  send(producer, lane, batch);
}

Buffer World::next_batch(Producer& producer, Lane& lane) {
  if (lane.topic == latest_topic) return next_latest(producer, lane);
  testing::BatchSpec spec;
  spec.producer = producer.id;
  spec.epoch = 0;
  spec.sequence = lane.next;
  spec.records = static_cast<int>(random_.between(1, 4));
  spec.timestamp = 1'700'000'000'000 + to_millis(events_.now() - Instant{});
  spec.value =
      fmt::format("producer {}, partition {}, number {} ", producer.id.value(), lane.partition.value(), lane.next);
  spec.value.append(static_cast<std::size_t>(random_.between(0, chance(1, 10) ? 5000 : 100)), '.');
  lane.next += spec.records;
  return make_batch(spec);
}

void World::ask_for_leader(Producer& producer, Lane& lane) {
  if (std::exchange(lane.asking, true)) return;
  wire::MetadataRequest request;
  request.topics.emplace().push_back({{}, lane.topic});
  producer.caller->call<wire::MetadataResponse>(
      some_broker(), request, 9, client_timeout, [&lane](const wire::MetadataResponse* response) {
        lane.asking = false;
        if (response == nullptr || response->topics.at(0).error_code != ErrorCode::none) return;
        for (const auto& each : response->topics.at(0).partitions)
          if (each.partition_index == lane.partition && each.leader_id.value() > 0)
            lane.leader = each.leader_id.value() - 1;
      });
}

void World::send(Producer& producer, Lane& lane, Lane::Batch& batch) {
  batch.in_flight = true;
  batch.failed = false;
  wire::ProduceRequest request;
  request.timeout_ms = wire::Millis{2'000};
  auto& topic = request.topics.emplace_back();
  topic.name = lane.topic;
  topic.partitions.push_back({lane.partition, Bytes(batch.bytes)});
  producer.caller->call<wire::ProduceResponse>(
      lane.leader, request, 9, client_timeout,
      [this, &producer, &lane, crc = batch.crc](const wire::ProduceResponse* response) {
        answered(producer, lane, crc, response);
      });
}

void World::answered(const Producer& producer, Lane& lane, std::uint32_t crc, const wire::ProduceResponse* response) {
  const auto batch = std::find_if(lane.open.begin(), lane.open.end(), [&](const auto& b) { return b.crc == crc; });
  if (batch == lane.open.end()) return;
  batch->in_flight = false;
  const auto* const told = response != nullptr ? &response->topics.at(0).partitions.at(0) : nullptr;
  const ErrorCode error = told != nullptr ? told->error_code : ErrorCode::network_exception;
  if (error == ErrorCode::none) {
    if (told->base_offset.value() >= 0)
      checker_.acknowledged({topics_.at(lane.topic), lane.partition}, told->base_offset, crc);
    lane.begun = true;
    lane.open.erase(batch);
    return;
  }
  say("producer {}, {}-{}: error {} from broker {}", producer.id.value(), lane.topic, lane.partition.value(),
      static_cast<int>(error), lane.leader + 1);
  batch->failed = true;
  lane.leader = -1;
  const bool first = batch == lane.open.begin();
  const bool without_cause = error == ErrorCode::out_of_order_sequence_number && first;
  const bool understood = error != ErrorCode::unknown_server_error && error != ErrorCode::corrupt_message &&
                          error != ErrorCode::unknown_producer_id && error != ErrorCode::invalid_producer_epoch;
  checker_.expect(!without_cause && understood, Check::once, [&] {
    return fmt::format("producer {}, {}-{}: refused with error {}", producer.id.value(), lane.topic,
                       lane.partition.value(), static_cast<int>(error));
  });
}

bool World::drained() const {
  return std::all_of(producers_.begin(), producers_.end(), [](const auto& producer) {
    return std::all_of(producer->lanes.begin(), producer->lanes.end(), [](const Lane& l) { return l.open.empty(); });
  });
}

}  // namespace edgelog::sim::cluster
