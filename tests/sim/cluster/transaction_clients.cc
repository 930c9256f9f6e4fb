#include "tests/sim/cluster/transaction_clients.h"

#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

using wire::ErrorCode;

TransactionClients::TransactionClients(ClientWorld world, Configs tiering)
    : world_(std::move(world)), tiering_(std::move(tiering)) {
  create_topics();
}

void TransactionClients::create_topics() {
  wire::CreateTopicsRequest request;
  request.topics.push_back({ledger_places[0].topic, 2, 3, {}, tiering_});
  request.topics.back().configs.push_back({"segment.bytes", tiering_.empty() ? "4000" : "600"});
  request.topics.push_back({ledger_places[compacted_place].topic, 1, 3, {}, {}});
  request.topics.back().configs = {{"cleanup.policy", "compact"},
                                   {"segment.bytes", std::to_string(world_.random.between(200, 1'000))},
                                   {"min.cleanable.dirty.ratio", "0.01"},
                                   {"delete.retention.ms", "0"}};
  caller_.call<wire::CreateTopicsResponse>(some_broker(), request, 7, client_timeout,
                                           [this](const auto*) { find_topics(); });
}

void TransactionClients::find_topics() {
  wire::MetadataRequest request;
  request.topics = {{{}, ledger_places[0].topic}, {{}, ledger_places[compacted_place].topic}};
  const auto found = [this](const wire::MetadataResponse* response) {
    for (std::size_t i = 0; response != nullptr && i < response->topics.size(); ++i)
      if (const auto& topic = response->topics[i]; topic.error_code == ErrorCode::none)
        topics_[*topic.name] = topic.topic_id;
    if (topics_.size() < 2) return world_.events.after(milliseconds(100), [this] { create_topics(); });
    for (const char* const id : {"teller", "cashier"})
      transactors_.push_back(std::make_unique<Transactor>(world_, ledger_, id));
    for (std::size_t place = 0; place < consumers_.size(); ++place) consume(place);
  };
  caller_.call<wire::MetadataResponse>(some_broker(), request, 12, client_timeout, found);
}

void TransactionClients::consume(std::size_t place) {
  Consumer& consumer = consumers_[place];
  if (place == compacted_place && !stopped_ && world_.random.chance(1, 10)) consumer.next = Offset{0};
  // What it read from a disk it must read from the bucket, too.
  if (place == 0 && !tiering_.empty() && !stopped_ && world_.random.chance(1, 15)) {
    consumer.next = Offset{0};
    consumer.visible.clear();
  }
  wire::FetchRequest request;
  request.isolation_level = 1;
  request.max_bytes = 1 << 20;
  request.topics.emplace_back().topic = ledger_places[place].topic;
  auto& wanted = request.topics.back().partitions.emplace_back();
  wanted.partition = ledger_places[place].index;
  wanted.fetch_offset = consumer.next;
  wanted.partition_max_bytes = static_cast<std::int32_t>(world_.random.between(1, 3'000));
  if (stopped_) {  // It catches up as a real consumer would; in crumbs, a long history would outlast the deadline.
    wanted.partition_max_bytes = request.max_bytes;
    request.min_bytes = 1;
    request.max_wait_ms = wire::Millis{500};
  }
  const auto answered = [this, place, &consumer](const wire::FetchResponse* response) {
    world_.events.after(milliseconds(world_.random.between(1, stopped_ ? 60 : 250)), [this, place] { consume(place); });
    if (response != nullptr && response->topics.at(0).partitions.at(0).error_code == ErrorCode::none)
      consumed(place, response->topics[0].partitions[0]);
    else
      consumer.leader = (consumer.leader + 1) % world_.net.size();
  };
  caller_.call<wire::FetchResponse>(consumer.leader, request, 11, client_timeout, answered);
}

void TransactionClients::consumed(std::size_t place, const wire::FetchResponse::Topic::Partition& answer) {
  Consumer& consumer = consumers_[place];
  world_.checker.expect(answer.last_stable_offset >= consumer.stable, Check::stable, [&] {
    return fmt::format("place {}: from {} to {}", place, consumer.stable.value(), answer.last_stable_offset.value());
  });
  consumer.stable = answer.last_stable_offset;
  consumer.next = ledger_.read(*answer.records, *answer.aborted_transactions, consumer.next, consumer.visible);
  if (place == trimmed_place && !stopped_ && world_.random.chance(1, 20)) trim();
}

// Deletes what the consumer has read, so that copies of the log begin in the middle of transactions.
void TransactionClients::trim() {
  const Consumer& consumer = consumers_[trimmed_place];
  const LedgerPlace& place = ledger_places[trimmed_place];
  // The checker reads a log only between turns, so the consumer of a busy broker can be ahead of it.
  const Offset checked = world_.checker.committed({topics_.at(place.topic), place.index});
  world_.checker.deleting({topics_.at(place.topic), place.index}, std::min(consumer.next, checked));
  wire::DeleteRecordsRequest request;
  request.topics.push_back({place.topic, {{place.index, std::min(consumer.next, checked)}}});
  caller_.call<wire::DeleteRecordsResponse>(consumer.leader, request, 2, client_timeout, [](const auto*) {});
}

std::uint64_t TransactionClients::commits() const {
  std::uint64_t sum = 0;
  for (const auto& each : transactors_) sum += each->commits();
  return sum;
}

void TransactionClients::stop() {
  stopped_ = true;
  for (const auto& each : transactors_) each->stop();
}

edgelog::broker::Partition* TransactionClients::replica(Node& node, std::size_t place) const {
  return node.shard().store().find({topics_.at(ledger_places[place].topic), ledger_places[place].index});
}

std::string TransactionClients::unfinished(Nodes nodes) const {
  for (const auto& node : nodes) {
    if (!node->running()) return "a broker is down";
    const int id = node->id().value();
    if (node->shard().metrics().open_transactions.value() > 0) return fmt::format("at coordinator {}", id);
    for (const auto* const partition : node->shard().store().all())
      if (partition->last_stable() != partition->committed())
        return fmt::format("broker {}, {} from offset {}", id,
                           edgelog::broker::disklog::partition_path(partition->id()), partition->last_stable().value());
    for (std::size_t place = 0; place < consumers_.size(); ++place) {
      const auto* const partition = replica(*node, place);
      if (partition != nullptr && partition->committed() != consumers_[place].next)
        return fmt::format("the consumer of place {} is not at the end of broker {}", place, id);
    }
  }
  return {};
}

void TransactionClients::check_outcome(Nodes nodes) {
  for (std::size_t place = 0; place < consumers_.size(); ++place) {
    const Ledger::Visible* const whole = place != compacted_place ? &consumers_[place].visible : nullptr;
    if (whole != nullptr) ledger_.check_complete(*whole);
    for (const auto& node : nodes)
      if (auto* const partition = replica(*node, place)) ledger_.check_replica(*partition, whole);
  }
}

}  // namespace edgelog::sim::cluster
