// edgelog-broker: joins configuration, disk, loop, shard and admin page to a process.
#include <malloc.h>
#include <unistd.h>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "cloud-broker/adapters/clock_watch.h"
#include "cloud-broker/adapters/cluster_loop.h"
#include "cloud-broker/adapters/cluster_metrics.h"
#include "cloud-broker/adapters/cluster_recover.h"
#include "cloud-broker/adapters/descriptors.h"
#include "cloud-broker/adapters/listener_watch.h"
#include "cloud-broker/adapters/metrics.h"
#include "cloud-broker/adapters/remote.h"
#include "cloud-broker/adapters/remote_check.h"
#include "cloud-broker/adapters/shard_loop.h"
#include "cloud-broker/adapters/stall_watch.h"
#include "cloud-broker/adapters/threaded_bucket.h"
#include "cloud-broker/log/reserve_disk.h"
#include "cloud-broker/server/handlers/table.h"
#include "common/base/log.h"
#include "common/config/settings.h"
#include "common/http/admin.h"
#include "common/io/posix_disk.h"
#include "common/io/process.h"

using namespace edgelog;

namespace {

constexpr int exit_failed = 1;
constexpr int exit_locked = 75;       // another process has the data directory
constexpr int exit_sync_failed = 70;  // a failed fsync: what is on disk is not what we think
constexpr Duration stop_patience = seconds(5);

struct Config {
  std::string data = "edgelog-data", admin = "127.0.0.1:9292";
  broker::ListenerConfig clients;
  std::int64_t node = 1, default_partitions = 1, offsets_partitions = 8, connections_max = 4000;
  std::int64_t user_connections_max = 0, groups_max = 10'000;
  bool auto_create_topics = true;
  config::ByteSize request_bytes_max{100 << 20}, memory_max{256 << 20}, disk_reserve{32 << 20};
  Duration idle_max = seconds(600);
  Duration session_timeout = seconds(45);
  Duration rebalance_delay = milliseconds(500), session_timeout_min = seconds(6), session_timeout_max = seconds(1800);
  Duration offsets_retention = seconds(7 * 86'400);
  broker::transaction::Settings transactions;
  broker::RemoteConfig remote;
  std::vector<std::string> cluster;
  std::string cluster_secret;
  config::ByteSize scrub_rate{4 << 20};
  std::int64_t partitions_max = 10'000;
};

using Cluster = std::optional<broker::ClusterConfig>;

void describe_listeners(config::Settings& settings, broker::ListenerConfig& config) {
  settings.add("listen", config.listen,
               "host:port for Kafka clients that may do everything, without a login; empty: 127.0.0.1:9092, or none if "
               "`listeners` is set",
               "loopback: only this machine is trusted");
  settings.add(
      "advertised", config.advertised,
      "host:port that the clients of `listen` connect to; empty: the address at which they reached this broker",
      "right unless there is a proxy or address translation between them");
  settings.add("listeners", config.listeners,
               "ports for Kafka clients that ACLs apply to, with the same names on all brokers: "
               "\"public=sasl_ssl://0.0.0.0:9093\". sasl_ssl and sasl_plaintext ask for a password, ssl for a "
               "certificate; on plaintext everybody is User:ANONYMOUS",
               "empty: there is only `listen`");
  settings.add("advertised_listeners", config.advertised_listeners,
               "host:port that the clients of a listener connect to: \"public=log1.example.org:9093\"",
               "empty: as for `advertised`");
  settings.add(
      "superuser_password_file", config.superuser_password_file,
      "file whose first line is the password of the user admin, who may do everything; the same on all brokers",
      "empty: there is no such user");
  settings.add("tls.certificate_file", config.certificate_file,
               "this broker's certificate and its chain (PEM); the TLS files are read again when they change",
               "needed for sasl_ssl and ssl");
  settings.add("tls.key_file", config.key_file, "its private key (PEM, without a passphrase)", "likewise");
  settings.add("tls.client_ca_file", config.client_ca_file,
               "the CAs that sign the certificates of clients (PEM); a client is User:SUBJECT", "needed for ssl");
}

void describe_limits(config::Settings& settings, Config& config) {
  settings
      .add("connections_max", config.connections_max,
           "maximum number of client connections; at the limit, whoever has most loses one to a newcomer with fewer",
           "64 KiB each at worst")
      .range = {1, 100'000};
  settings
      .add("user_connections_max", config.user_connections_max,
           "maximum number of connections of one user, or of one address without a login; 0: only connections_max",
           "connections that nobody else needs do no harm")
      .range = {0, 100'000};
  settings
      .add("group.groups_max", config.groups_max,
           "maximum number of groups in each partition of __consumer_offsets; one client may create half of those "
           "that others leave free",
           "80,000 in all")
      .range = {1, 1'000'000};
}

void describe_transactions(config::Settings& settings, Config& config) {
  settings.add("transaction.timeout_max", config.transactions.timeout_max,
               "longest transaction timeout that a producer may ask for",
               "Flink's default timeout; Kafka allows 15 minutes");
  settings.add("transaction.id_retention", config.transactions.id_retention,
               "time that an unused transactional id is kept", "as Kafka");
}

void describe_cluster(config::Settings& settings, Config& config) {
  settings.add("cluster", config.cluster,
               "the three to five brokers of a cluster and where each listens for the others, the same on all of them: "
               "\"1=log1:9094\", \"2=log2:9094\", \"3=log3:9094\"",
               "empty: this broker is alone");
  settings
      .add("cluster_secret", config.cluster_secret,
           "file whose first line is a secret that all brokers of the cluster share",
           "empty: the brokers are all on this machine")
      .names_files = true;
  settings
      .add("scrub_rate", config.scrub_rate,
           "bytes per second that a broker in a cluster reads to find and repair damage; 0: off",
           "a terabyte in three days")
      .range = {0, 1 << 30};
  settings
      .add("partitions_max", config.partitions_max,
           "maximum number of partitions of all topics together; set it alike on all brokers",
           "starts, stops and elections take longer with more")
      .range = {100, 100'000};
}

Result<Cluster> cluster_config(const Config& config) {
  if (config.cluster.empty()) return Cluster();
  auto read = broker::read_cluster_config(config.node, config.cluster, config.cluster_secret);
  if (!read) return std::move(read).error();
  // The controller believes what another broker says of a client.
  if (!config.clients.listeners.empty() && read->secret.empty())
    return Error{Code::invalid, "cluster_secret: a cluster with `listeners` needs one, even on one machine"};
  read->scrub_bytes_per_second = config.scrub_rate.value();
  return Cluster(std::move(*read));
}

void describe(config::Settings& settings, Config& config) {
  settings
      .add("data", config.data, "data directory; created if missing",
           "in the working directory, so that a try needs no root")
      .required = true;
  describe_listeners(settings, config.clients);
  settings
      .add("admin", config.admin, "host:port of /healthz, /readyz and /metrics",
           "loopback: requests are not authenticated")
      .required = true;
  settings.add("node", config.node, "id of this broker; cannot be changed later", "Kafka's first").range = {0,
                                                                                                            1'000'000};
  settings.add("auto_create_topics", config.auto_create_topics, "create a topic when a client first asks for it",
               "as Kafka");
  settings
      .add("default_partitions", config.default_partitions,
           "partitions of a new topic, unless the request says how many", "as Kafka")
      .range = {1, 1000};
  describe_limits(settings, config);
  settings
      .add("request_bytes_max", config.request_bytes_max,
           "maximum size of a request; a larger one closes its connection", "as Kafka")
      .range = {1024, 1 << 30};
  settings
      .add("memory_max", config.memory_max,
           "memory for partly received requests and unsent responses; at the limit large requests wait, and 25 % above "
           "it "
           "the connection that has held memory for longest is closed",
           "two of the largest requests")
      .range = {1 << 20, 1LL << 40};
  settings.add("idle_max", config.idle_max, "time without traffic after which a connection is closed", "as Kafka");
  settings
      .add("disk_reserve", config.disk_reserve, "disk space kept for deleting; with less, writes are refused",
           "deleting needs some space")
      .range = {1 << 20, 1LL << 40};
  settings.add("group.rebalance_delay", config.rebalance_delay,
               "time that a new group waits for more members before its first rebalance",
               "enough for members that start together; Kafka waits 3 s");
  settings
      .add("group.session_timeout", config.session_timeout,
           "time after which a silent member with group.protocol=consumer loses its partitions", "as Kafka")
      .range = {seconds(6).value(), seconds(1800).value()};
  settings.add("group.session_timeout_min", config.session_timeout_min,
               "shortest session timeout that a member may ask for", "as Kafka");
  settings.add("group.session_timeout_max", config.session_timeout_max,
               "longest session timeout that a member may ask for", "as Kafka");
  settings.add("group.offsets_retention", config.offsets_retention, "time that the offsets of an empty group are kept",
               "as Kafka");
  settings
      .add("group.partitions", config.offsets_partitions, "partitions of __consumer_offsets when it is created",
           "spreads groups over a few brokers; Kafka's 50 are for many")
      .range = {1, 50};
}

struct Endpoints {
  broker::Listeners clients;
  config::Endpoint admin;
};

Result<Endpoints> endpoints(const Config& config) {
  auto clients = broker::read_listeners(config.clients);
  if (!clients) return std::move(clients).error();
  auto admin = config::parse_endpoint(config.admin);
  if (!admin) return Error{Code::invalid, "admin: " + admin.error().what};
  return Endpoints{std::move(*clients), *admin};
}

broker::BrokerSettings broker_settings(const Config& config, const Endpoints& where, const Cluster& cluster) {
  broker::BrokerSettings made;
  made.node = NodeId{static_cast<std::int32_t>(config.node)};
  const auto* const open = where.clients.open();
  made.advertised_host = open != nullptr ? open->settings.address.host : "";
  made.advertised_port = open != nullptr ? open->settings.address.port : 0;
  made.listeners = where.clients.guarded();
  made.superuser_password = where.clients.superuser_password;
  if (cluster) made.controller.nodes = cluster->nodes();
  made.data_directory = std::filesystem::absolute(config.data).string();
  made.auto_create_topics = config.auto_create_topics;
  made.controller.default_partitions = static_cast<std::int32_t>(config.default_partitions);
  made.controller.partitions_max = static_cast<std::int32_t>(config.partitions_max);
  made.controller.offsets_partitions = static_cast<std::int32_t>(config.offsets_partitions);
  made.groups.initial_rebalance_delay = config.rebalance_delay;
  made.groups.consumer_session_timeout = config.session_timeout;
  made.groups.session_timeout_min = config.session_timeout_min;
  made.groups.session_timeout_max = config.session_timeout_max;
  made.groups.offsets_retention = config.offsets_retention;
  made.groups.groups_max = static_cast<std::size_t>(config.groups_max);
  made.user_connections_max = static_cast<std::size_t>(config.user_connections_max);
  made.transactions = config.transactions;
  made.tier = config.remote.tier_settings();
  return made;
}

io::TcpServerOptions server_options(const Config& config, const broker::Listeners& listeners, std::size_t connections) {
  io::TcpServerOptions options;
  options.entrances = listeners.entrances();
  options.connections_max = connections;
  options.connections_spare = 16;  // the shard must hear who comes before it can make room for an administrator
  options.frame_bytes_max = static_cast<std::size_t>(config.request_bytes_max.value());
  options.memory_bytes_max = static_cast<std::size_t>(config.memory_max.value());
  // A producer without linger sends a request per millisecond or more. It must not queue up while syncs are slow.
  options.in_flight_max = 256;
  options.idle_max = config.idle_max;
  // Behind a waiting Fetch, the reply could name a former leader. librdkafka 2.0 may then stay with that one for good.
  options.needs_fresh_reply = broker::looks_for_brokers;
  return options;
}

// Frames and responses of a few megabytes come and go. Memory that went back to the kernel would be zeroed each time.
void reuse_large_buffers() {
  mallopt(M_MMAP_THRESHOLD, 8 << 20);
  mallopt(M_TRIM_THRESHOLD, 16 << 20);
}

void warn_of_unnamed(const broker::Listeners& listeners) {
  for (const auto& port : listeners.ports) {
    const broker::Advertised& address = port.settings.address;
    if (!address.host.empty()) continue;
    const bool open = address.listener.empty();
    LOG(warning,
        "listening on all addresses without {0}: each client is told the address at which it reached "
        "this broker. Set {0} {1}HOST:PORT if clients come through a proxy or address translation{2}.",
        open ? "--advertised" : "--advertised-listeners", open ? "" : address.listener + "=",
        port.settings.tls ? ", or if the certificate lacks that address" : "");
  }
}

int fail(const char* what, const Error& error) {
  LOG(error, "{}: {}", what, error.what);
  return error.code == Code::locked ? exit_locked : exit_failed;
}

void stop_at_once(const Error& error) {
  if (error.code == Code::unsupported) _exit(fail("stopping; this broker needs an upgrade", error));
  LOG(error, "disk failure; stopping: {}", error.what);
  _exit(exit_sync_failed);
}

int run_until_stopped(io::Loop& loop, broker::ShardLoop& node) {
  int code = 0;
  loop.on_stop_signal([&] {
    LOG(info, "stopping");
    node.stop(stop_patience, [&](Status closed) {
      if (!closed) code = fail("stop", closed.error());
      loop.stop();
    });
  });
  loop.run();
  return code;
}

int serve(const Config& config, const Endpoints& where, const Cluster& cluster) {
  io::Loop loop;
  auto files = io::PosixDisk::open(config.data, [&loop](std::function<void()> work) { loop.post(std::move(work)); });
  if (!files) return fail("data directory", files.error());
  const auto reserve_bytes = static_cast<std::uint64_t>(config.disk_reserve.value());
  broker::disklog::ReserveDisk disk(**files, reserve_bytes);
  http::Readiness readiness;
  using ClockMode = broker::cluster::ClockGuard::Mode;
  broker::ClockWatch clock(loop, disk, readiness, cluster ? ClockMode::cluster : ClockMode::single);
  std::optional<broker::ClusterLoop> peers;
  if (cluster) peers.emplace(loop, disk, *cluster, where.clients, config.request_bytes_max, clock);
  const auto descriptors = broker::raise_descriptors(static_cast<std::size_t>(config.connections_max));
  broker::ShardLoop node(loop, where.clients, server_options(config, where.clients, descriptors.connections));
  auto remote = config.remote.open();
  if (!remote) return fail("start", remote.error());
  std::optional<broker::ThreadedBucket> bucket;
  if (*remote) node.use_bucket(bucket.emplace(loop, config.remote.bucket, std::move(*remote)));
  broker::StoreConfig store;
  store.open_files_max = static_cast<std::uint32_t>(descriptors.segments);
  if (peers) store.cluster_id = peers->cluster().id();
  store.free_bytes_min = reserve_bytes;
  broker::BrokerSettings settings = broker_settings(config, where, cluster);
  settings.connections_max = descriptors.connections;
  if (peers) settings.controller.reachable = [&peers](NodeId id) { return peers->cluster().member(id).has_value(); };
  store.clock_jumps = settings.groups.clock_jumps = &clock.jumps();
  if (!cluster) settings.transactions.clock_jumps = &clock.jumps();
  settings.count_skipped_time = [&clock] { clock.count_except({}); };
  node.guard_clock(std::bind_front(&broker::ClockWatch::read, &clock));
  const Status recovered = node.recover(disk, std::move(settings), store, broker::handler_table(), io::random_seed(),
                                        stop_at_once, peers ? &peers->cluster() : nullptr);
  if (!recovered) {
    const int code = fail("start", recovered.error());
    return (*files)->sync_failed() ? exit_sync_failed : code;
  }

  clock.start(node.shard().store());

  MetricList metrics;
  if (!cluster) clock.list_metrics(metrics);
  broker::list_metrics(metrics, node, (*files)->syncs());
  if (bucket) broker::list_tier_metrics(metrics, node.shard());
  if (peers) broker::list_cluster_metrics(metrics, peers->cluster());
  broker::ListenerWatch listeners(loop, where.clients, node, readiness);
  listeners.list_metrics(metrics);
  http::Admin admin(metrics, readiness);
  node.on_turn([&] {
    broker::watch_readiness(node.shard(), readiness);
    listeners.after_turn();
    if (peers) peers->report(readiness);
  });
  if (peers) peers->report(readiness);
  broker::StallWatch stalls(loop, node.shard().store(), readiness);
  if (Status listening = node.listen(); !listening) return fail("start", listening.error());
  if (Status listening = peers ? peers->listen() : Ok{}; !listening) return fail("start", listening.error());
  listeners.start();
  if (Status started = admin.start(where.admin.host, where.admin.port); !started) return fail("admin", started.error());
  LOG(info, "node {} of cluster {}: Kafka on {}:{}, admin on {}:{}, data in {}", config.node,
      node.shard().store().identity().cluster_id, where.clients.ports[0].entrance.host, node.port(), where.admin.host,
      admin.port(), config.data);

  if (!cluster) warn_of_unnamed(where.clients);

  const int code = run_until_stopped(loop, node);
  admin.stop();
  return code;
}

}  // namespace

int main(int argc, char** argv) {
  Config config;
  config::Settings settings(
      {"edgelog-broker",
       "Stores topics as durable logs and serves them to Kafka clients.",
       {"edgelog-broker --data /var/lib/edgelog --listen 0.0.0.0:9092 --advertised log.example:9092",
        "edgelog-broker --listeners public=sasl_ssl://log.example:9093 --superuser-password-file admin.password "
        "--tls-certificate-file broker.pem --tls-key-file broker.key",
        "edgelog-broker recover --config broker.toml            # after lost disks: what is left, and the choices",
        "edgelog-broker recover together --config broker.toml   # continue from the best replicas of all brokers",
        "edgelog-broker recover alone --config broker.toml      # continue from this broker's data only",
        "edgelog-broker recover alone --dry-run --config broker.toml   # say what it would lose; --yes agrees to "
        "that"}});
  describe(settings, config);
  describe_transactions(settings, config);
  describe_cluster(settings, config);
  broker::describe_remote(settings, config.remote);
  settings.check([&config]() -> Status {
    auto checked = endpoints(config);
    if (!checked) return std::move(checked).error();
    if (auto cluster = cluster_config(config); !cluster) return std::move(cluster).error();
    TRY(config.remote.open());
    return Ok{};
  });
  std::vector<const char*> arguments(argv, argv + argc);
  const auto recovery = broker::take_recovery(arguments);
  if (const auto code = settings.start(static_cast<int>(arguments.size()), arguments.data())) {
    const Status works = settings.checked() ? broker::check_remote(config.remote.bucket, config.data) : Ok{};
    if (!works) std::fprintf(stderr, "remote: %s\n", works.error().what.c_str());
    return works ? *code : config::exit_bad_config;
  }
  if (recovery) {
    const Status done =
        broker::recover(*recovery, config.data, NodeId{static_cast<std::int32_t>(config.node)}, config.remote);
    return done ? 0 : fail(config.data.c_str(), done.error());
  }
  reuse_large_buffers();
  const auto where = endpoints(config);  // its files may have changed since the check
  return where ? serve(config, *where, *cluster_config(config)) : fail("start", where.error());
}
