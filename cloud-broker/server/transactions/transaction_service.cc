#include "cloud-broker/server/transactions/transaction_service.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/wire/features.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

constexpr Duration uncertain_pause = milliseconds(5);
constexpr Duration obstacle_shown_for = seconds(60);  // after the last client that asked

}  // namespace

TransactionService::TransactionService(World& world, InternalLog& log, Replication* cluster, std::uint64_t seed,
                                       TransactionVerifier::Serve serve)
    : world_(world),
      log_(log),
      cluster_(cluster),
      gate_(world, cluster),
      calls_(world.settings.node, Prng(seed).next() / 2, call_ports()),
      verifier_(
          world, calls_, [this](const TransactionCall& call) { return verify_here(call); }, std::move(serve)),
      orphans_(world, calls_,
               [this](const PartitionId& partition, const record::TransactionMarker& marker) {
                 write_marker(partition, marker, at_.wall, [](ErrorCode) {});  // the next sweep tries again
               }),
      host_(log, transaction_topic, host_events()),
      drivers_(transaction_partitions) {
  host_.open(drivers_.size());
}

CoordinatorHost::Events TransactionService::host_events() {
  return {[this](std::size_t index) {
            drivers_[index] = std::make_unique<TransactionDriver>(world_, log_, calls_, *host_.partition(index));
          },
          [this](std::size_t index, const ReplayedRecord& record) { return drivers_[index]->replay(record, at_); },
          [this](std::size_t index) { drivers_[index]->loaded(); },
          [this](std::size_t index) { std::exchange(drivers_[index], nullptr)->unload(); }};
}

TransactionCalls::Ports TransactionService::call_ports() {
  return {[this](const TransactionCall& call) { return route(call); },
          [this](const TransactionCall& call, const TransactionCalls::Done& done) { serve(call, done); },
          [this](NodeId to, const TransactionMail& mail) { cluster_->send(to, mail); }};
}

bool TransactionService::enabled() const { return world_.controller.find(wire::transaction_topic_id) != nullptr; }

void TransactionService::enable(At at) {
  if (enabled()) return;
  const Status allowed =
      world_.controller.find(transaction_topic) == nullptr
          ? gate_.enable(wire::transactions_feature, at.wall)
          : Error{Code::exists, fmt::format("a client has created a topic named {}; delete it", transaction_topic)};
  if (!allowed) return report(allowed.error(), at.now);
  world_.metadata.perform(world_.controller.create_transaction_topic(), at.wall, [](ErrorCode, const std::string&) {});
  start(at);
}

bool TransactionService::controller_is_current(At at) {
  const NodeId controller = world_.cluster.leader(world_.metadata.partition().id()).node;
  if (controller.value() < 0) return false;
  const Status current = gate_.check(controller, wire::transactions_feature);
  if (!current) report(current.error(), at.now);
  return static_cast<bool>(current);
}

void TransactionService::report(const Error& obstacle, Instant now) {
  const std::string text = "Transactions cannot be enabled: " + obstacle.what + ".";
  if (std::exchange(obstacle_, text) != text) LOG(warning, "{}", text);
  obstacle_until_ = now + obstacle_shown_for;
}

PartitionId TransactionService::partition_of(const std::string& id) {
  return {wire::transaction_topic_id, PartitionIndex{group_partition(id, transaction_partitions)}};
}

// Called before each use of a driver, so that none outlives its leader epoch or its partition.
void TransactionService::follow_leadership(PartitionIndex index) {
  const PartitionId id{wire::transaction_topic_id, index};
  Partition* const partition = world_.store.find(id);
  const bool leads = partition != nullptr && world_.cluster.leading(id) == Leading::yes;
  host_.lead(static_cast<std::size_t>(index.value()), partition,
             leads ? std::optional(partition->leader_epoch()) : std::nullopt);
}

TransactionService::Found TransactionService::find(PartitionIndex index) {
  follow_leadership(index);
  const auto number = static_cast<std::size_t>(index.value());
  if (const ErrorCode error = host_.refusal(number); error != ErrorCode::none) return {error};
  return {ErrorCode::none, drivers_[number].get()};
}

void TransactionService::request(const Context& context, const std::string& id, transaction::Request request,
                                 TransactionDriver::Done done) {
  if (id.empty()) return done(ErrorCode::invalid_request, {});
  const Found found = find(id);
  if (found.driver == nullptr) return done(found.error, {});
  if (backups_.holds_transactions(context.at.now)) return done(ErrorCode::concurrent_transactions, {});
  found.driver->request(context, id, std::move(request), std::move(done));
}

void TransactionService::start(At at) {
  at_ = at;
  for (std::int32_t index = 0; index < transaction_partitions; ++index) follow_leadership(PartitionIndex{index});
  while (host_.load_some()) {
  }
}

bool TransactionService::end_of_turn(At at) {
  at_ = at;
  if (paused_until_ == never) return false;
  // K4: a deposed coordinator must not verify a transaction that its successor has ended.
  if (cluster_ != nullptr && !cluster_->certain()) {
    paused_until_ = at.now + uncertain_pause;
    return false;
  }
  gate_.end_of_turn(at);
  const std::int32_t partitions = enabled() ? transaction_partitions : 0;
  if (partitions > 0 || obstacle_until_ <= at.now) obstacle_.clear();
  if (partitions > 0) orphans_.advance(at.now);
  // Calls within this broker take effect in the same turn, and so share its fsync.
  do {
    calls_.exchange(at.now);
    verifier_.advance(at.now);
    restored_offsets_.advance(at);
    for (std::int32_t index = 0; index < partitions; ++index)
      if (TransactionDriver* const driver = find(PartitionIndex{index}).driver) driver->advance(at);
  } while (calls_.has_work());
  if (partitions == 0) return false;
  update_metrics();
  const bool loading = host_.loading();
  host_.load_some();
  return loading;
}

void TransactionService::update_metrics() {
  std::size_t ids = 0, open = 0;
  WallMillis oldest{INT64_MAX};
  for (std::size_t index = 0; index < drivers_.size(); ++index) {
    if (host_.refusal(index) != ErrorCode::none) continue;
    const transaction::Coordinator& coordinator = drivers_[index]->coordinator();
    ids += coordinator.entries().size();
    open += coordinator.unfinished().size();
    if (!coordinator.unfinished().empty()) oldest = std::min(oldest, *coordinator.unfinished().begin());
  }
  world_.metrics.transactional_ids.set(static_cast<std::int64_t>(ids));
  world_.metrics.open_transactions.set(static_cast<std::int64_t>(open));
  world_.metrics.oldest_transaction_start_ms.set(open > 0 ? oldest.value() : 0);
}

Instant TransactionService::deadline() const {
  Instant first = calls_.has_work() ? at_.now : std::min(calls_.deadline(), verifier_.deadline());
  first = std::min({first, orphans_.deadline(), restored_offsets_.deadline()});
  for (std::size_t index = 0; index < drivers_.size(); ++index)
    if (drivers_[index] && host_.refusal(index) == ErrorCode::none)
      first = std::min(first, drivers_[index]->deadline());
  return std::max(first, paused_until_);
}

}  // namespace edgelog::broker
