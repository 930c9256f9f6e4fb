#include "connect/worker/service.h"

#include <cstdlib>
#include <set>

#include "common/base/log.h"
#include "common/http/admin.h"
#include "common/io/process.h"
#include "common/worker/wait.h"
#include "connect/worker/applied.h"
#include "connect/worker/lake_services.h"
#include "connect/worker/slots.h"
#include "connect/worker/status_page.h"
#include "ops/adapters/worker_announcer.h"
#include "ops/pipeline/connectors.h"

namespace edgelog::connect {
namespace {

constexpr int exit_to_be_restarted = 75;  // EX_TEMPFAIL

ops::AnnounceOptions announce_options(const ConnectConfig& config) {
  return {"connect", config.announce, config.admin_endpoint.port, config.brokers, config.kafka};
}

// The connectors of one version of the settings.
class Generation {
 public:
  Generation(const ConnectConfig& own, const pipeline::Subscription& subscription)
      : own_(own),
        subscription_(subscription),
        state_(subscription.state()),
        version_(connectors_version(own, state_)),
        applied_(apply_pipeline(own, state_)),
        announcer_(announce_options(own)) {
    digest_.store(state_.digest);
  }

  Status start() {
    connectors_ = make_connectors(applied_.config, readiness_);
    lakes_.add_connectors(applied_.config, readiness_, connectors_);
    TRY(add_slot_removals(applied_, readiness_, connectors_));
    slots_ = noted_slots(own_);
    std::set<std::string> names;
    for (const auto& each : connectors_) each->list_metrics(metrics_, !names.insert(each->name()).second);
    TRY(serve_pages());
    for (const auto& connector : connectors_) connector->job().start();
    LOG(info, "connectors: {}; status page: http://{}:{}/", connectors_.size(), own_.admin_endpoint.host,
        admin_->port());
    announcer_.start([this] { return status(); });
    return Ok{};
  }

  // Call it every second. False: other connectors are due.
  bool tend() {
    for (const auto& connector : connectors_) connector->job().watch(seconds(15));
    const pipeline::Subscription::State now = subscription_.state();
    if (now.is_applied && noted_slots(own_) != slots_) return false;
    if (const std::string version = connectors_version(own_, now); version != version_) {
      // A connection that somebody is editing must not stop what runs.
      if (now.digest != digest_.load() || applied_.has_mistake || !apply_pipeline(own_, now).has_mistake) {
        digest_.store("restarting");  // `edgelog apply` must not take these jobs for those with the new connection.
        return false;
      }
      if (std::exchange(refused_version_, version) != version)
        LOG(warning, "a connection in {} is wrong; its connectors go on with the former one", own_.connections);
      has_wrong_connection_ = true;
      return true;
    }
    has_wrong_connection_ = false;
    digest_.store(now.digest);
    return true;
  }

  // Every connector survives a kill, so leaving a blocked one behind loses nothing.
  void stop(bool returns) {
    if (!returns) announcer_.ask_to_stop(false);
    std::vector<worker::Job*> jobs;
    for (const auto& connector : connectors_) jobs.push_back(&connector->job());
    // Leaving a group during a rebalance may take five seconds.
    const bool have_stopped = worker::stop_all(jobs, seconds(6));
    announcer_.ask_to_stop(returns);
    if (!have_stopped || !announcer_.stop()) std::_Exit(returns ? exit_to_be_restarted : EXIT_SUCCESS);
    admin_->stop();
  }

 private:
  std::string status() const {
    pipeline::Subscription::State now = subscription_.state();
    if (has_wrong_connection_) now.problem = "a connection is wrong; `sudo edgelog plan FOLDER` on its server says why";
    const auto connections = now.follows ? pipeline::connections_in(own_.connections) : std::vector<std::string>();
    return pipeline::with_pipeline(status_json(connectors_, applied_.stopped, announcer_.name()), now, digest_.load(),
                                   connections);
  }

  Status serve_pages() {
    http::Admin& admin = admin_.emplace(metrics_, readiness_);
    admin.get("/", [this](const http::Request&) {
      return http::Answer{200, "text/html; charset=utf-8", status_html(connectors_)};
    });
    admin.get("/status", [this](const http::Request&) { return http::Answer{200, "application/json", status()}; });
    admin.get("/lakes", [this](const http::Request&) { return http::Answer{.body = lakes_.json()}; });
    return admin.start(own_.admin_endpoint.host, own_.admin_endpoint.port);
  }

  const ConnectConfig& own_;
  const pipeline::Subscription& subscription_;
  const pipeline::Subscription::State state_;
  const std::string version_;
  const Applied applied_;
  std::string slots_, refused_version_;
  std::atomic<bool> has_wrong_connection_{false};
  http::Shared<std::string> digest_;
  http::Readiness readiness_;
  LakeServices lakes_;
  Connectors connectors_;
  MetricList metrics_;
  ops::WorkerAnnouncer announcer_;
  std::optional<http::Admin> admin_;
};

}  // namespace

int run_service(const ConnectConfig& own) {
  const io::Signals signals{SIGINT, SIGTERM};
  pipeline::Subscription subscription(
      {announce_options(own), own.pipeline_ca_file, own.data, [&own] { return own_connectors(own); }, own.file});
  subscription.start();
  for (bool returns = true; returns;) {
    Generation generation(own, subscription);
    if (const Status started = generation.start(); !started) {
      LOG(error, "{}", started.error().what);
      return EXIT_FAILURE;
    }
    do returns = signals.wait(seconds(1)) < 0;
    while (returns && generation.tend());
    LOG(info, "{}", returns ? "the pipeline has changed; restarting the connectors" : "stopping");
    generation.stop(returns);
  }
  if (!subscription.stop()) std::_Exit(EXIT_SUCCESS);
  return EXIT_SUCCESS;
}

}  // namespace edgelog::connect
