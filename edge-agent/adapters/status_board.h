#pragma once
// What the agent shows on its admin port: metrics, readiness and a page. The loop's thread refreshes it; the
// HTTP threads read copies.
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "common/http/admin.h"
#include "edge-agent/adapters/inputs/http_input.h"
#include "edge-agent/adapters/inputs/mqtt_input.h"
#include "edge-agent/adapters/inputs/mqtt_proxy.h"
#include "edge-agent/adapters/mqtt_uplink.h"
#include "edge-agent/agent/write_meter.h"

namespace edgelog::agent {

class StatusBoard {
 public:
  StatusBoard(std::string agent, std::string version, Driver& driver, EventLog& log, MqttUplink& uplink);
  void add(const Intake& intake, const MqttInput* mqtt);  // `mqtt`: null for other inputs
  void add(const Intake& intake, const MqttProxy& proxy);
  void add(const Intake& intake, const HttpInput& input);
  void add(const MetricList& metrics);  // before start()
  void remove(const Intake& intake);
  // Binds the admin port.
  Status start(const std::string& host, std::uint16_t port);
  std::uint16_t port() const { return http_->port(); }
  void refresh();
  const http::Readiness& readiness() const { return ready_; }
  const WriteMeter& writes() const { return writes_; }
  // Why the certificate is not renewed. That makes the agent unready only while it has no uplink, or once
  // there is a sentence about the `expiry`.
  void show_renewal(const std::string& trouble, const std::string& expiry);
  void show_doubled_inputs(const std::vector<std::string>& notes) { ready_.note("inputs", notes); }
  void show_data_in_memory(const std::string& folder);
  // Why the site does not run what was ordered, and why it has ignored an order.
  void show_orders(const std::string& trouble, const std::string& ignored);
  void show_changed_keys(const std::string& problem) { ready_.report("keys", problem); }
  void show_commands(const std::string& trouble) { ready_.report("commands", trouble); }
  void show_waiting_commands(const std::string& note) {
    ready_.note("receiver", note.empty() ? std::vector<std::string>{} : std::vector{note});
  }

 private:
  struct Figure {
    explicit Figure(std::uint64_t (*from)(const StatusBoard&)) : read(from) {}
    Gauge value;
    std::uint64_t (*read)(const StatusBoard&);
  };
  struct Shown {
    const Intake* intake;
    const std::string* trouble;   // null: never any
    std::string mapping_trouble;  // as it was logged
    const MqttProxy* proxy = nullptr;
    const MqttInput* subscriber = nullptr;
  };
  void counter(const char* name, const char* help, std::uint64_t (*read)(const StatusBoard&));
  void gauge(const char* name, const char* help, std::uint64_t (*read)(const StatusBoard&));
  void describe();
  void show(const Intake& intake, const std::string* trouble, MetricList metrics);
  std::string metrics_text();  // on an HTTP thread
  void refresh_readiness(const std::vector<StreamStatus>& streams);
  std::string page(const std::vector<StreamStatus>& streams) const;

  std::string agent_, version_;
  std::string clock_note_;  // as it was told last
  Driver& driver_;
  EventLog& log_;
  MqttUplink& uplink_;
  WriteMeter writes_;
  std::deque<Figure> figures_;
  std::vector<Shown> inputs_;
  MetricList metrics_;
  std::mutex mutex_;  // guards the next one, and keeps an input alive while its counters are read
  std::map<std::string, MetricList> input_metrics_;
  http::Readiness ready_;
  http::Shared<std::string> page_;
  std::unique_ptr<http::Server> http_;
};

}  // namespace edgelog::agent
