#include "cloud-broker/server/shard.h"

#include <algorithm>
#include <array>
#include <deque>
#include <utility>

#include "cloud-broker/server/audit_trail.h"
#include "cloud-broker/server/client_limits.h"
#include "cloud-broker/server/consumer_service.h"
#include "cloud-broker/server/lake_waits.h"
#include "cloud-broker/server/new_leaders.h"
#include "cloud-broker/server/removals.h"
#include "cloud-broker/server/sessions.h"
#include "cloud-broker/server/stable_offset_watch.h"
#include "cloud-broker/server/throttles.h"
#include "cloud-broker/server/tiering/tier_service.h"
#include "cloud-broker/server/transactions/transaction_service.h"
#include "cloud-broker/server/unserved_requests.h"
#include "cloud-broker/sites/site_indexes.h"
#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/wire/alter_configs.h"
#include "common/wire/alter_partition_reassignments.h"
#include "common/wire/api_versions.h"
#include "common/wire/create_partitions.h"
#include "common/wire/create_topics.h"
#include "common/wire/delete_topics.h"
#include "common/wire/describe_cluster.h"
#include "common/wire/find_coordinator.h"
#include "common/wire/header.h"
#include "common/wire/incremental_alter_configs.h"
#include "common/wire/list_partition_reassignments.h"
#include "common/wire/metadata.h"

namespace edgelog::broker {

namespace {
constexpr std::size_t waits_max = 100'000;
constexpr std::size_t shard_held_max = 10'000;
constexpr Duration held_pause = milliseconds(5);

// Requests that change the cluster's metadata. What others may have to create is passed on by their handlers.
bool decided_by_controller(std::int16_t api) {
  constexpr std::array keys{wire::create_topics_api.key,
                            wire::delete_topics_api.key,
                            wire::create_partitions_api.key,
                            wire::alter_configs_api.key,
                            wire::incremental_alter_configs_api.key,
                            wire::alter_partition_reassignments_api.key,
                            wire::list_partition_reassignments_api.key};
  return std::find(keys.begin(), keys.end(), api) != keys.end();
}
}  // namespace

bool looks_for_brokers(Bytes request) {
  if (request.size() < sizeof(std::int16_t)) return false;
  const auto api = load_big<std::int16_t>(request.data());
  return api == wire::metadata_api.key || api == wire::find_coordinator_api.key ||
         api == wire::describe_cluster_api.key;
}

struct Shard::State {
  State(ShardPorts with, BrokerSettings given, std::span<const Route> served, std::uint64_t seed)
      : ports(std::move(with)),
        settings(std::move(given)),
        routes(served),
        prng(seed),
        controller(controller_settings()) {}

  ControllerSettings controller_settings() const {
    ControllerSettings made = settings.controller;
    made.joined = [this](NodeId node) { return metadata->votes(node); };
    made.has_bucket = ports.bucket != nullptr;
    return made;
  }

  // What needs the store comes once it is open.
  void assemble() {
    metadata.emplace(
        *store, waits, log, controller, prng,
        [this](const Topic& topic) {
          for (std::int32_t index = 0; index < topic.partitions; ++index)
            fetches.removed({topic.id, PartitionIndex{index}});
          groups->topic_removed(at, topic);
        },
        [this](const std::string& name) { return groups->remains_of(name); });
    if (ports.cluster != nullptr) metadata->join(replica_hooks());
    groups.emplace(*store, waits, log, controller, *metadata, metrics, prng, settings.groups, leads());
    world.emplace(World{settings, routes, *store, controller, *metadata, *groups, waits, produces, fetches, replies,
                        metrics, scratch, compressor, view(), forwarding, elections, deletions, audit});
    stable_offsets.emplace(*world);
    const AccessLog::Events changes{[this] { sessions->close_outdated(); }, [this] { fetches.answer_all(); },  // A7
                                    [this] { throttles.quotas_changed(); }};
    world->throttles = &throttles;
    world->site_indexes = &site_indexes.emplace(ports.disk, *store);
    world->limits = &limits.emplace(*world);
    world->access = &access.emplace(*world, log, ports.cluster, changes);
    world->trail = &trail.emplace(*world, ports.cluster, ports.audit_spool, at);
    world->consumers = &consumers.emplace(*world, ports.cluster);
    world->removals = &removals.emplace(*world, ports.cluster);
    sessions.emplace(*world, ports.clients, ports.offload);
  }

  // Begins a call, with the cluster's time of day instead of this machine's.
  At enter(At own) {
    if (joined) own.wall = ports.cluster->agreed_time(own.now, own.wall);
    return at = own;
  }

  // K26. Outdated metadata would erase offsets that are in use.
  void load_groups() {
    const bool current = metadata->current() && (ports.cluster == nullptr || ports.cluster->has_all_metadata());
    knew_topics = knew_topics || current;
    if (knew_topics && groups->load_some(at)) ports.turn_soon();
    if (current) groups->remove_orphans(at);
  }

  const ClusterView& view() {
    if (ports.cluster != nullptr) return *ports.cluster;
    return lone.emplace(settings, *store);
  }

  ReplicaHooks replica_hooks() {
    return {[this](const Topic& topic, PartitionIndex index) { return keeps_copy(topic, index, settings.node); },
            [this](const Topic& topic, Partition& partition) {
              const PartitionIndex index = partition.id().index;
              const Replication::Placement placement{wanted_voters(topic, index), founded(topic, index),
                                                     change_under_way(topic, index)};
              if (joined)
                ports.cluster->open(partition, placement);
              else
                to_open.emplace_back(&partition, placement);
            },
            [this](const PartitionId& partition) { ports.cluster->remove(partition); },
            [this](const PartitionId& partition) { return ports.cluster->may_drop_copy(partition); },
            [this](const PartitionId& partition) { ports.cluster->drop_copy(partition); },
            [this] { groups->leading_changed(at); }};
  }

  GroupService::Leads leads() const {
    if (ports.cluster == nullptr) return {};
    return [cluster = ports.cluster](const PartitionId& partition) -> std::optional<LeaderEpoch> {
      if (cluster->leading(partition) != Leading::yes) return std::nullopt;
      return cluster->leader(partition).epoch;
    };
  }

  ShardPorts ports;
  BrokerSettings settings;
  const std::span<const Route> routes;
  Prng prng;
  At at{};  // of the present call
  BrokerMetrics metrics;
  Audit audit{metrics};
  Throttles throttles{at, metrics, ports.pause};
  UnservedRequests unserved;
  CommitWaits waits;
  Controller controller;
  NewLeaders new_leaders{ports.clients, controller, ports.cluster};
  Forwarding forwarding{new_leaders};
  Replies replies{forwarding, metrics};
  Produces produces{waits, replies};
  Fetches fetches;
  Elections elections{replies, ports.cluster};
  Deletions deletions{replies, ports.cluster};
  InternalLog log;
  record::Scratch scratch;
  record::Compressor compressor;
  std::unique_ptr<Store> store;
  std::optional<SiteIndexes> site_indexes;
  std::optional<MetadataLog> metadata;
  std::optional<GroupService> groups;
  std::optional<LoneBroker> lone;
  std::optional<World> world;
  std::optional<AccessLog> access;
  std::optional<AuditTrail> trail;
  std::optional<Removals> removals;
  std::optional<ConsumerService> consumers;
  std::optional<ClientLimits> limits;
  std::optional<TierService> tier;
  std::optional<Sessions> sessions;
  std::optional<TransactionService> transactions;
  std::optional<StableOffsetWatch> stable_offsets;
  std::optional<LakeWaits> lake_waits;
  // Requests that came while this broker could not know whether it still leads: a process that was stopped, or cut off,
  // would refuse what the new leader has, or tell old offsets.
  struct Held {
    ConnectionId connection;
    Ticket ticket;
    std::shared_ptr<const Caller> caller;
    Buffer frame;
  };
  std::deque<Held> held;
  Instant held_until = never;
  bool knew_topics = false;  // the metadata has been current since the start
  bool joined = false;       // the cluster
  std::vector<std::pair<Partition*, Replication::Placement>> to_open = {};  // once it is
};

Shard::Shard(ShardPorts ports, BrokerSettings settings, std::span<const Route> routes, std::uint64_t seed)
    : state_(std::make_unique<State>(std::move(ports), std::move(settings), routes, seed)) {}

Shard::~Shard() = default;

Result<std::unique_ptr<Shard>> Shard::start(ShardPorts ports, BrokerSettings settings, StoreConfig config,
                                            std::span<const Route> routes, std::uint64_t seed, At at) {
  std::unique_ptr<Shard> shard(new Shard(std::move(ports), std::move(settings), routes, seed));
  State& state = *shard->state_;
  state.at = at;
  config.node = state.settings.node;
  store_big(config.fresh.data(), state.prng.next());
  store_big(config.fresh.data() + sizeof(std::uint64_t), state.prng.next());
  Replication* const cluster = state.ports.cluster;
  config.replicated = cluster != nullptr;
  StoreEvents events;
  events.on_committed = [raw = shard.get()](std::span<Partition* const> partitions) { raw->committed(partitions); };
  if (cluster != nullptr) {
    events.on_flushed = [cluster](std::span<Partition* const> partitions) { cluster->flushed(partitions); };
    events.on_written = [cluster](std::span<Partition* const> partitions) { cluster->written(partitions); };
    events.on_start_flushed = [cluster](std::span<Partition* const> partitions) { cluster->start_flushed(partitions); };
  }
  events.on_fatal = [&state](const Error& error) { state.ports.fatal(error); };
  auto store = Store::open(state.ports.disk, config, std::move(events), at.now);
  if (!store) return std::move(store).error();
  state.store = std::move(*store);
  state.assemble();
  const auto resume = [raw = shard.get()](ConnectionId connection, Ticket ticket, MutableBytes frame) {
    if (auto caller = raw->state_->sessions->caller(connection))
      raw->serve(raw->state_->at, connection, ticket, std::move(caller), frame);
  };
  state.world->transactions = &state.transactions.emplace(*state.world, state.log, cluster, seed, resume);
  state.world->tier =
      &state.tier.emplace(*state.world, state.log, cluster, state.ports.bucket, ~seed, state.ports.turn_soon);
  TRY(state.metadata->start(at.wall));
  if (cluster != nullptr) TRY(shard->join_cluster());
  state.access->advance();
  if (state.access->failure()) return *state.access->failure();
  state.groups->start(at);
  state.transactions->start(at);
  state.world->lake_waits = &state.lake_waits.emplace(*state.world, cluster);
  state.metrics.topics.set(static_cast<std::int64_t>(state.controller.topics().size()));
  state.ports.turn_soon();
  return shard;
}

Status Shard::join_cluster() {
  State& state = *state_;
  Replication::Events events;
  events.committed = [this](std::span<Partition* const> partitions) { committed(partitions); };
  events.leading_changed = [this](const PartitionId& partition) { leading_changed(partition); };
  events.forwarded = [&state](const Caller& caller, Bytes frame, Replication::Answer answer) {
    state.forwarding.take(caller, frame, std::move(answer));
  };
  events.settled = [&state](const std::vector<Settled>& reports) { state.metadata->settled(reports, state.at.wall); };
  events.old_copy = [&state](const PartitionId& partition) { state.metadata->renew_copy(partition); };
  events.transactions = [&state](NodeId from, const TransactionMail& mail) {
    state.transactions->receive(from, mail);
    state.ports.turn_soon();
  };
  events.uploaded = [&state](const PartitionId& partition, const Tier& next) {
    state.tier->uploaded(partition, next);
    state.ports.turn_soon();
  };
  events.continuity_confirmed = [&state](const std::string& generation) {
    state.tier->continuity_confirmed(generation);
    state.ports.turn_soon();
  };
  events.caught_up_with_bucket = [&state](const PartitionId& partition, const tier::Replacement& replacement) {
    return state.tier->is_caught_up(partition, replacement);
  };
  events.name = [&state](const PartitionId& partition) -> std::string {
    if (partition.topic == metadata_topic_id) return metadata_topic;
    const Topic* const topic = state.controller.find(partition.topic);
    return topic != nullptr ? topic->name + "-" + std::to_string(partition.index.value())
                            : disklog::partition_name(partition);
  };
  events.turn_soon = [&state] { state.ports.turn_soon(); };
  const PartitionId metadata = state.metadata->partition().id();
  state.forwarding.start(
      *state.ports.cluster, metadata,
      [this](ConnectionId connection, Ticket ticket, std::shared_ptr<const Caller> caller, MutableBytes frame) {
        serve(state_->at, connection, ticket, std::move(caller), frame);
      });
  TRY(state.ports.cluster->start(*state.store, state.metadata->partition(), std::move(events)));
  state.joined = true;
  for (const auto& [partition, placement] : std::exchange(state.to_open, {}))
    state.ports.cluster->open(*partition, placement);
  return Ok{};
}

void Shard::leading_changed(const PartitionId& partition) {
  State& state = *state_;
  const Leading leading = state.ports.cluster->leading(partition);
  if (leading == Leading::no) {
    state.waits.deposed(partition, state.ports.cluster->alone());
    // Who waits for data is told to go elsewhere once there is somewhere to go.
    if (state.ports.cluster->leader(partition).node.value() >= 0) state.fetches.removed(partition);
  }
  if (partition == state.metadata->partition().id()) {
    state.metadata->lead(leading == Leading::yes);
    state.ports.turn_soon();  // The services have had their part of this turn.
  }
  const Topic* const offsets = state.controller.find(offsets_topic);
  if (offsets != nullptr && offsets->id == partition.topic) state.groups->leading_changed(state.at);
}

void Shard::opened(ConnectionId connection, const std::string& peer_host, const std::string& listener) {
  state_->sessions->opened(connection, peer_host, listener);
}

void Shard::closed(ConnectionId connection) {
  state_->sessions->closed(connection);
  std::erase_if(state_->held, [&](const auto& each) { return each.connection == connection; });
  state_->fetches.closed(connection);
  state_->transactions->verifier().closed(connection);
}

void Shard::refuse(const Context& context, const char* why) {
  LOG(debug, "connection {}: closed: {}", context.connection.value(), why);
  state_->ports.clients.close(context.connection);
}

void Shard::request(At at, ConnectionId connection, Ticket ticket, MutableBytes frame) {
  State& state = *state_;
  at = state.enter(at);
  std::shared_ptr<const Caller> caller = state.sessions->admit(at, connection, ticket, frame);
  if (!caller) return state.ports.turn_soon();
  const Replication* const cluster = state.ports.cluster;
  if (cluster == nullptr || (state.held.empty() && cluster->certain()))
    return serve(at, connection, ticket, std::move(caller), frame);
  if (state.held.size() >= shard_held_max) return state.forwarding.close(connection);
  state.held.push_back({connection, ticket, std::move(caller), Buffer(frame.begin(), frame.end())});
  state.held_until = std::min(state.held_until, at.now + held_pause);
  state.ports.turn_soon();
}

void Shard::serve_held(At at) {
  State& state = *state_;
  if (state.held.empty() || state.held_until > at.now) return;
  state.held_until = at.now + held_pause;
  while (!state.held.empty() && state.ports.cluster->certain()) {
    State::Held next = std::move(state.held.front());
    state.held.pop_front();
    serve(at, next.connection, next.ticket, std::move(next.caller), next.frame);
  }
}

void Shard::serve(At at, ConnectionId connection, Ticket ticket, std::shared_ptr<const Caller> caller,
                  MutableBytes frame) {
  State& state = *state_;
  state.at = at;
  if (state.transactions->verifier().holds_back(connection, ticket, frame)) return;
  Context context;
  context.connection = connection;
  context.ticket = ticket;
  context.at = at;
  context.frame = frame;
  context.caller = std::move(caller);

  // Where the disk stands still: what answers hold is bounded, whoever asks.
  if (state.waits.waiting() >= waits_max) return refuse(context, "too many answers wait for the disk");
  Bytes body = frame;
  wire::RequestHeader header;
  const wire::HeaderStatus status = wire::take_request_header(body, header);
  if (status == wire::HeaderStatus::malformed) {
    state.metrics.malformed.add();
    return refuse(context, "malformed request header");
  }
  if (status == wire::HeaderStatus::good && header.api_key == wire::backup_api.key) {
    context.api = &wire::backup_api;
    context.correlation_id = header.correlation_id;
    return state.transactions->backups().serve(context, body);
  }
  const auto route = std::find_if(state.routes.begin(), state.routes.end(),
                                  [&](const Route& each) { return each.api->key == header.api_key; });
  const bool versions = header.api_key == wire::api_versions_api.key;
  if (status == wire::HeaderStatus::unknown_api || route == state.routes.end() ||
      (status == wire::HeaderStatus::unknown_version && !versions)) {
    state.metrics.unsupported.add();
    if (const auto line = state.unserved.report(at.now, *context.caller, frame)) LOG(warning, "{}", *line);
    return refuse(context, "API or version that is not served");
  }
  context.api = route->api;
  context.version = header.api_version;
  context.correlation_id = header.correlation_id;
  context.client_id = std::move(header.client_id).value_or("");
  state.metrics.requests[static_cast<std::size_t>(header.api_key)].add();
  // Otherwise it might ask this broker again and again, which knows of no leader.
  if (state.ports.cluster != nullptr && looks_for_brokers(frame) && state.ports.cluster->cut_off())
    return refuse(context, "this broker is cut off: others know more");
  if (!Forwarding::is_forwarded(context.connection)) state.new_leaders.asked(context, body);
  if (state.ports.cluster != nullptr && decided_by_controller(header.api_key) &&
      state.ports.cluster->leading(state.metadata->partition().id()) != Leading::yes) {
    state.forwarding.pass_on(context);
  } else {
    route->handle(*state.world, context, body);
  }
  state.ports.turn_soon();
}

void Shard::committed(std::span<Partition* const> partitions) {
  State& state = *state_;
  if (!state.world) return;  // still recovering
  const bool metadata = std::any_of(partitions.begin(), partitions.end(),
                                    [&](const Partition* each) { return each == &state.metadata->partition(); });
  if (metadata) state.access->advance();
  if (metadata && state.ports.cluster != nullptr) {
    state.metadata->advanced();
    state.groups->leading_changed(state.at);  // the topic of offsets may have been created
  }
  for (const Partition* partition : partitions) {
    state.waits.advanced(*partition);
    state.fetches.advanced(*partition);
  }
  state.ports.turn_soon();
}

void Shard::end_of_turn(At at) {
  State& state = *state_;
  at = state.enter(at);
  serve_held(at);
  if (const auto& unsupported = state.metadata->unsupported()) return state.ports.fatal(*unsupported);
  state.metadata->end_of_turn(at.wall);
  if (state.metadata->remove_some()) state.store->when_durable(state.ports.turn_soon);
  state.removals->end_of_turn(at);
  state.load_groups();
  if (state.transactions->end_of_turn(at)) state.ports.turn_soon();
  state.access->end_of_turn(at);
  if (const auto& failure = state.access->failure()) return state.ports.fatal(*failure);
  state.trail->end_of_turn(at);
  state.tier->end_of_turn(at);
  state.stable_offsets->end_of_turn(at.now);
  state.lake_waits->end_of_turn(at.now);
  state.elections.end_of_turn(at.now);
  state.deletions.end_of_turn(at.now);
  if (state.ports.cluster != nullptr) {
    state.forwarding.end_of_turn(at.now);
    state.ports.cluster->end_of_turn();
    state.new_leaders.end_of_turn(at.now);
  }
  state.store->end_of_turn();
  state.metrics.topics.set(static_cast<std::int64_t>(state.controller.topics().size()));
  state.groups->count();
  state.metrics.parked_fetches.set(static_cast<std::int64_t>(state.fetches.waiting()));
  state.metrics.waiting_produces.set(static_cast<std::int64_t>(state.produces.waiting()));
}

void Shard::wake(At at) {
  State& state = *state_;
  at = state.enter(at);
  if (state.store->deadline() <= at.now) state.store->tick(at.now, at.wall);
  if (state.groups->deadline() <= at.now) state.groups->tick(at);
  state.produces.tick(at.now, state.ports.cluster != nullptr && state.ports.cluster->alone());
  state.fetches.tick(at.now);
  state.consumers->tick(at.now);
  state.sessions->tick(at.now);
  state.throttles.tick();
  state.limits->tick(at.now);
  state.site_indexes->tick(at.now);
  state.ports.turn_soon();
}

Instant Shard::deadline() const {
  const State& state = *state_;
  return std::min(
      {state.store->deadline(), state.groups->deadline(), state.consumers->deadline(), state.produces.deadline(),
       state.fetches.deadline(), state.forwarding.deadline(), state.elections.deadline(), state.deletions.deadline(),
       state.transactions->deadline(), state.tier->deadline(), state.stable_offsets->deadline(),
       state.sessions->deadline(), state.new_leaders.deadline(), state.trail->deadline(), state.throttles.deadline(),
       state.limits->deadline(), state.site_indexes->deadline(), state.held.empty() ? never : state.held_until});
}

void Shard::bound_to(std::uint16_t port, const std::string& listener) {
  if (listener.empty() && state_->settings.advertised_port == 0) state_->settings.advertised_port = port;
  for (ListenerSettings& each : state_->settings.listeners)
    if (each.address.listener == listener && each.address.port == 0) each.address.port = port;
}

void Shard::leave(std::function<void()> done) {
  if (state_->ports.cluster == nullptr) return done();
  state_->ports.cluster->leave(std::move(done));
}
void Shard::drain() {
  state_->transactions->stop();
  state_->trail->stop();
  for (const State::Held& each : std::exchange(state_->held, {})) state_->forwarding.close(each.connection);
  state_->fetches.answer_all();
}
bool Shard::idle() const { return state_->waits.waiting() == 0; }
void Shard::close(std::function<void(Status)> done) {
  state_->transactions->stop();
  state_->access->stop();
  state_->trail->stop();
  state_->tier->stop();
  state_->metadata->stop();
  if (state_->ports.cluster != nullptr) state_->ports.cluster->stop();
  state_->store->close(std::move(done));
}
std::vector<std::string> Shard::notes() const {
  std::vector<std::string> all = state_->stable_offsets->hanging();
  if (const std::string& obstacle = state_->transactions->obstacle(); !obstacle.empty()) all.push_back(obstacle);
  if (const std::string& obstacle = state_->consumers->obstacle(); !obstacle.empty()) all.push_back(obstacle);
  return all;
}

std::vector<std::string> Shard::unreadable_coordinators() const {
  std::vector<std::string> all = state_->groups->unreadable_partitions();
  for (std::string& name : state_->transactions->unreadable_partitions()) all.push_back(std::move(name));
  return all;
}

std::vector<std::string> Shard::limit_notes() const { return state_->limits->notes(); }

std::string Shard::listener_obstacle() const { return state_->access->open() ? "" : state_->access->obstacle(); }

TierService& Shard::tier() { return *state_->tier; }
Store& Shard::store() { return *state_->store; }
const BrokerMetrics& Shard::metrics() const { return state_->metrics; }

}  // namespace edgelog::broker
