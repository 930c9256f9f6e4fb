// edgelog-connect: joins settings, connectors and the status page.
#include <csignal>
#include <cstdlib>

#include "common/base/log.h"
#include "common/http/admin.h"
#include "common/io/loop.h"
#include "connect/worker/connectors.h"
#include "connect/worker/settings.h"
#include "connect/worker/status_page.h"
#include "connect/worker/trial.h"

using namespace edgelog;

int main(int argc, char** argv) {
  connect::ConnectConfig config;
  if (const auto code = connect::read_config(argc, argv, config)) return *code;
  std::signal(SIGPIPE, SIG_IGN);
  if (config.checks) return connect::try_config(config);

  http::Readiness readiness;
  const connect::Connectors connectors = connect::make_connectors(config, readiness);
  MetricList metrics;
  for (const auto& connector : connectors) connector->list_metrics(metrics);
  http::Admin admin(metrics, readiness);
  admin.get("/", [&](const http::Request&) {
    return http::Answer{200, "text/html; charset=utf-8", connect::status_html(connectors)};
  });
  admin.get("/status", [&](const http::Request&) {
    return http::Answer{200, "application/json", connect::status_json(connectors)};
  });
  if (const auto status = admin.start(config.admin_endpoint.host, config.admin_endpoint.port); !status) {
    LOG(error, "{}", status.error().what);
    return EXIT_FAILURE;
  }
  io::Loop loop;
  loop.on_stop_signal([&] { loop.stop(); });
  for (const auto& connector : connectors) connector->job().start();
  LOG(info, "connectors: {}; status page: http://{}:{}/", connectors.size(), config.admin_endpoint.host, admin.port());
  loop.run();

  LOG(info, "stopping");
  std::vector<worker::Job*> jobs;
  for (const auto& connector : connectors) jobs.push_back(&connector->job());
  // Every connector survives a kill, so leaving a blocked one behind loses nothing.
  if (!worker::stop_all(jobs, seconds(4))) std::_Exit(EXIT_SUCCESS);
  admin.stop();
  return EXIT_SUCCESS;
}
