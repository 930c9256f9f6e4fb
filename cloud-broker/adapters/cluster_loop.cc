#include "cloud-broker/adapters/cluster_loop.h"

#include <sys/random.h>

#include <algorithm>
#include <set>

#include "cloud-broker/cluster/proof.h"
#include "common/base/assert.h"
#include "common/config/quantity.h"
#include "common/net/tls_context.h"
#include "common/text/host.h"

namespace edgelog::broker {

namespace {

constexpr std::size_t secret_bytes_min = 16;
constexpr Duration report_interval = milliseconds(50);  // a report may look at every partition

Uuid fresh_nonce() {
  Uuid nonce;
  const ssize_t filled = getrandom(nonce.data(), nonce.size(), 0);  // never fewer for so few bytes
  ASSERT(filled == static_cast<ssize_t>(nonce.size()));
  return nonce;
}

Result<std::pair<NodeId, Address>> read_broker(const std::string& text) {
  const Error expected{Code::invalid, "cluster: \"" + text + "\": expected NODE=HOST:PORT, such as 1=log1:9192"};
  const auto equals = text.find('=');
  if (equals == std::string::npos || equals == 0 || equals > 7) return expected;
  const std::string number = text.substr(0, equals);
  if (!std::all_of(number.begin(), number.end(), [](char c) { return c >= '0' && c <= '9'; })) return expected;
  const auto endpoint = config::parse_endpoint(std::string_view(text).substr(equals + 1));
  if (!endpoint || endpoint->port == 0) return expected;
  return std::pair{NodeId{std::stoi(number)}, Address{endpoint->host, endpoint->port}};
}

const Address& own_address(const ClusterConfig& config) {
  return std::find_if(config.brokers.begin(), config.brokers.end(),
                      [&](const auto& each) { return each.first == config.node; })
      ->second;
}

cluster::Self self_of(const ClusterConfig& config, const Listeners& clients, ClockWatch& clock) {
  cluster::Self self;
  // Only an empty directory uses it. Two clusters that were formed with the same settings must not mix their logs.
  self.cluster_id =
      cluster::derive_cluster_id(config.secret, std::to_string(load_big<std::uint64_t>(fresh_nonce().data())));
  self.node = config.node;
  for (const Listeners::Port& port : clients.ports) {
    Advertised address = port.settings.address;
    // Who listens everywhere is reached by clients where the other brokers reach it.
    if (address.host.empty() || address.host == "0.0.0.0" || address.host == "::")
      address.host = own_address(config).host;
    if (&port == clients.open()) {
      self.client_host = address.host;
      self.client_port = address.port;
    } else {
      self.listeners.push_back(std::move(address));
    }
  }
  self.secret = config.secret;
  self.scrub_bytes_per_second = config.scrub_bytes_per_second;
  self.fresh_nonce = fresh_nonce;
  self.clock_jumps = &clock.jumps();
  self.count_time_except = std::bind_front(&ClockWatch::count_except, &clock);
  for (const auto& [node, address] : config.brokers)
    if (node != config.node) self.peers.emplace(node, address);
  return self;
}

// A forwarded request with what is around it.
std::size_t frame_bytes(config::ByteSize request_bytes_max) {
  constexpr std::size_t around = 1 << 20;
  return static_cast<std::size_t>(request_bytes_max.value()) + around;
}

io::TcpServerOptions server_options(const ClusterConfig& config, std::size_t frame_bytes_max) {
  io::TcpServerOptions options;
  options.entrances = {{own_address(config).host, own_address(config).port, config.key, io::Admission::by_service}};
  options.connections_max = 128;
  // Four other brokers open three connections each, perhaps from one address.
  options.strangers.connections_max = 96;
  options.strangers.connections_per_host_max = 24;
  options.frame_bytes_max = frame_bytes_max;
  options.in_flight_max = 1024;
  options.unsent_bytes_max = 16 << 20;
  return options;
}

}  // namespace

Result<ClusterConfig> read_cluster_config(std::int64_t node, const std::vector<std::string>& brokers,
                                          const std::string& secret_file) {
  ClusterConfig out{NodeId{static_cast<std::int32_t>(node)}, {}, {}};
  std::set<NodeId> nodes;
  bool local = true;
  for (const std::string& text : brokers) {
    auto broker = TAKE(read_broker(text));
    if (!nodes.insert(broker.first).second)
      return Error{Code::invalid, "cluster: two brokers have the number " + std::to_string(broker.first.value())};
    local = local && text::is_loopback(broker.second.host);
    out.brokers.push_back(std::move(broker));
  }
  std::sort(out.brokers.begin(), out.brokers.end());
  if (!nodes.contains(out.node))
    return Error{Code::invalid, "cluster: it lacks this broker, `node` " + std::to_string(node)};
  if (nodes.size() < 3 || nodes.size() > 5)
    return Error{Code::invalid, "cluster: expected three to five brokers, got " + std::to_string(nodes.size())};
  if (secret_file.empty()) {
    if (!local) return Error{Code::invalid, "cluster_secret: set it to connect to other machines"};
    return out;
  }
  auto secret = config::read_secret(secret_file);
  if (!secret) return Error{secret.error().code, "cluster_secret: " + secret.error().what};
  if (secret->size() < secret_bytes_min)
    return Error{Code::invalid, "cluster_secret: expected a first line of 16 characters or more in " + secret_file +
                                    "; `openssl rand -hex 32` makes one"};
  out.secret = std::move(*secret);
  if (!local) out.key = std::make_shared<io::TlsContext>(cluster::derive_key(out.secret));
  return out;
}

std::vector<NodeId> ClusterConfig::nodes() const {
  std::vector<NodeId> out;
  for (const auto& [each, address] : brokers) out.push_back(each);
  return out;
}

void ClusterLoop::report(http::Readiness& readiness) {
  if (timer_.now() < report_at_) return;
  report_at_ = timer_.now() + report_interval;
  readiness.report("cluster", cluster_.problem());
  readiness.note("cluster", cluster_.notes());
}

ClusterLoop::ClusterLoop(io::Loop& loop, port::Disk& disk, const ClusterConfig& config, const Listeners& clients,
                         config::ByteSize request_bytes_max, ClockWatch& clock)
    : links_(loop, {.frame_bytes_max = frame_bytes(request_bytes_max), .tls = config.key}),
      timer_(loop, [this] { cluster_.on_alarm(); }),
      server_(loop, cluster_, server_options(config, frame_bytes(request_bytes_max))),
      cluster_(self_of(config, clients, clock), {links_, server_, timer_, io::wall_now, disk},
               load_big<std::uint64_t>(fresh_nonce().data())) {}

}  // namespace edgelog::broker
