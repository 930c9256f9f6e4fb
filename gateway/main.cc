// edgelog-gateway: joins settings, adapters and the bridge.
#include <fmt/ranges.h>

#include <cstdlib>
#include <functional>
#include <optional>
#include <utility>

#include "common/base/log.h"
#include "common/http/admin.h"
#include "common/io/process.h"
#include "common/net/tcp_client.h"
#include "gateway/adapters/metrics.h"
#include "gateway/adapters/mqtt_uplink.h"
#include "gateway/adapters/settings.h"

using namespace edgelog;

namespace {

gateway::Bridge::Events to_readiness(http::Readiness& readiness) {
  gateway::Bridge::Events events;
  events.state = std::bind_front(&http::Readiness::report, &readiness);
  events.findings = [&readiness](const std::vector<std::string>& findings) {
    readiness.note("settings", findings);
    for (const std::string& finding : findings) LOG(warning, "{}", finding);
  };
  return events;
}

// A client of one log, with its connections and its timer.
class LogClient {
 public:
  // `access` hears why TLS or the login fails, and an empty text when they work again.
  LogClient(io::Loop& loop, const std::vector<Address>& brokers, const io::KafkaSecurity& security,
            std::function<void(const std::string&)> access)
      : links_(loop, {.tls = io::make_tls(security.tls)}),
        timer_(loop, [this] { client_.on_alarm(); }),
        client_(options(brokers, security, std::move(access)), links_, timer_, io::random_seed()) {}
  client::Client& client() { return client_; }

 private:
  static client::ClientOptions options(const std::vector<Address>& brokers, const io::KafkaSecurity& security,
                                       std::function<void(const std::string&)> access) {
    for (const std::string& warning : security.warnings) LOG(warning, "{}", warning);
    client::ClientOptions options;
    options.bootstrap = brokers;
    options.link.client_id = "edgelog-gateway";
    options.link.login = security.login;
    options.link.access = [access = std::move(access), shown = std::string()](const std::string& trouble) mutable {
      if (std::exchange(shown, trouble) != trouble) access(trouble);
    };
    return options;
  }

  io::TcpClient links_;
  io::LoopTimer timer_;
  client::Client client_;
};

}  // namespace

int main(int argc, char** argv) {
  gateway::GatewayConfig config;
  if (const auto code = gateway::read_config(argc, argv, config)) return *code;
  const std::uint64_t seed = io::random_seed();
  config.mqtt_options.client_id = fmt::format("gateway-{:016x}", seed);

  config.bridge.name = config.mqtt_options.client_id;
  config.bridge.group = config.group;

  io::Loop loop;
  http::Readiness readiness;
  const gateway::Bridge::Events events = to_readiness(readiness);
  LogClient current(loop, config.bootstrap, config.security, std::bind_front(events.state, "access"));
  std::optional<LogClient> former;
  if (!config.former_bootstrap.empty())
    former.emplace(loop, config.former_bootstrap, config.former_security,
                   std::bind_front(events.state, "access to the former log"));
  gateway::Bridge* bridge_alarm = nullptr;
  io::LoopTimer bridge_timer(loop, [&] { bridge_alarm->on_alarm(); });
  gateway::MqttUplink uplink(loop, config.mqtt_options);
  gateway::Bridge bridge(
      config.bridge,
      {current.client(), uplink, bridge_timer, [] { return io::wall_now(); }, former ? &former->client() : nullptr},
      events, seed);
  bridge_alarm = &bridge;

  MetricList metrics;
  gateway::list_metrics(bridge, current.client(), metrics);
  http::Admin admin(metrics, readiness);
  if (const auto status = admin.start(config.admin_endpoint.host, config.admin_endpoint.port); !status) {
    LOG(error, "{}", status.error().what);
    return EXIT_FAILURE;
  }
  loop.on_stop_signal([&] { bridge.stop([&] { loop.stop(); }); });
  bridge.start();
  uplink.start(bridge);
  LOG(info, "gateway {}: brokers {}, mqtt {}, admin port {}", config.mqtt_options.client_id,
      fmt::join(config.brokers, ","), config.mqtt, admin.port());
  loop.run();
  LOG(info, "stopping");
  uplink.stop();
  admin.stop();
  return EXIT_SUCCESS;
}
