#include "common/rdkafka/client.h"

#include <fmt/ranges.h>

#include <array>
#include <atomic>
#include <future>
#include <thread>

#include "common/base/log.h"
#include "common/rdkafka/remedy.h"
#include "common/rdkafka/replaced_topics.h"

namespace edgelog::rdkafka {
namespace {

void write_log(const rd_kafka_t*, int, const char* facility, const char* text) {
  LOG(debug, "librdkafka {}: {}", facility, text);
}

// Reports the first wait of this process, and then one for each minute that its clients have waited in all.
void report_throttling(rd_kafka_t* client, const char* broker, std::int32_t, int wait_ms, void*) {
  constexpr std::int64_t period_ms = 60'000;
  static std::atomic<std::int64_t> waited_ms{period_ms - 1};
  if (wait_ms <= 0) return;
  const std::int64_t before = waited_ms.fetch_add(wait_ms);
  if (before / period_ms == (before + wait_ms) / period_ms) return;
  std::array<char, 256> id{};
  std::size_t size = id.size() - 1;
  rd_kafka_conf_get(rd_kafka_conf(client), "client.id", id.data(), &size);
  LOG(warning,
      "broker {} throttles this client (id {}) because it is over a quota; waiting {:.1f} s. "
      "`edgelog quota list` shows the quotas",
      broker, id.data(), wait_ms / 1000.0);
}

}  // namespace

void DestroyClient::operator()(rd_kafka_t* client) const {
  std::promise<void> destroyed;
  const std::future<void> done = destroyed.get_future();
  std::thread thread([client, promise = std::move(destroyed)]() mutable {
    rd_kafka_destroy_flags(client, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
    promise.set_value();
  });
  done.wait_for(std::chrono::seconds(1)) == std::future_status::ready ? thread.join() : thread.detach();
}

Status check_properties(const KafkaProperties& properties) {
  const std::unique_ptr<rd_kafka_conf_t, void (*)(rd_kafka_conf_t*)> conf(rd_kafka_conf_new(), rd_kafka_conf_destroy);
  std::array<char, 512> error{};
  for (const auto& [key, value] : properties) {
    if (key == "partition.assignment.strategy" && value.find("cooperative") != std::string::npos)
      return Error{Code::invalid, fmt::format("kafka.{}: expected range or roundrobin, got {}", key, value)};
    if (key == "group.protocol" && value != "classic")
      return Error{Code::invalid, fmt::format("kafka.{}: expected classic, got {}", key, value)};
    if (key == "transactional.id")
      return Error{Code::invalid, "kafka.transactional.id: remove it; several producers cannot share one"};
    if (rd_kafka_conf_set(conf.get(), key.c_str(), value.c_str(), error.data(), error.size()) != RD_KAFKA_CONF_OK)
      return Error{Code::invalid, fmt::format("kafka.{}: {}", key, error.data())};
  }
  return Ok{};
}

void note_error(int error, const char* reason, std::string& problem) {
  LOG(debug, "kafka: {}: {}", rd_kafka_err2name(static_cast<rd_kafka_resp_err_t>(error)), reason);
  if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN && !problem.empty()) return;
  problem = with_remedy(reason);
}

Result<KafkaClient> make_client(rd_kafka_type_t type, const KafkaSettings& settings, const KafkaProperties& defaults,
                                const KafkaProperties& fixed, const KafkaCallbacks& callbacks) {
  rd_kafka_conf_t* conf = rd_kafka_conf_new();
  std::array<char, 512> error{};
  const auto set = [&](const std::string& key, const std::string& value) {
    return rd_kafka_conf_set(conf, key.c_str(), value.c_str(), error.data(), error.size()) == RD_KAFKA_CONF_OK;
  };
  bool good = set("client.id", settings.client_id) &&
              set("bootstrap.servers", fmt::format("{}", fmt::join(settings.brokers, ",")));
  const KafkaProperties workaround = survive_replaced_topics(settings);
  for (const auto* properties : {&defaults, &workaround, &settings.properties, &fixed})
    for (const auto& [key, value] : *properties) good = good && set(key, value);
  if (!good) {
    rd_kafka_conf_destroy(conf);
    return Error{Code::invalid, fmt::format("kafka: {}", error.data())};
  }
  rd_kafka_conf_set_opaque(conf, callbacks.opaque);
  watch_certificates(conf);
  rd_kafka_conf_set_log_cb(conf, write_log);
  if (callbacks.error != nullptr) rd_kafka_conf_set_error_cb(conf, callbacks.error);
  // A client without callbacks may never be polled, so its reports would pile up.
  if (callbacks.opaque != nullptr) rd_kafka_conf_set_throttle_cb(conf, report_throttling);
  if (callbacks.rebalance != nullptr) rd_kafka_conf_set_rebalance_cb(conf, callbacks.rebalance);
  if (callbacks.delivery != nullptr) rd_kafka_conf_set_dr_msg_cb(conf, callbacks.delivery);
  KafkaClient client(rd_kafka_new(type, conf, error.data(), error.size()));
  if (client) return client;
  rd_kafka_conf_destroy(conf);
  return Error{Code::invalid, fmt::format("kafka: {}", error.data())};
}

}  // namespace edgelog::rdkafka
