#include "streams/runtime/reload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <csignal>
#include <cstdlib>

#include "common/http/client.h"
#include "common/io/loop.h"
#include "common/worker/pause.h"
#include "common/worker/wait.h"
#include "ops/pipeline/readiness.h"
#include "streams/runtime/settings.h"

namespace edgelog::streams {
namespace {

constexpr Duration reload_timeout = seconds(60);  // systemd waits for 90 s.
constexpr Duration reload_settling = seconds(3);  // A query needs a moment to find that its windows have changed.

struct ReloadOutcome {
  std::int64_t reloads = 0;
  bool is_starting = false;
  std::vector<std::string> faults = {};
};

Result<ReloadOutcome> ask_service(const config::Endpoint& admin) {
  const auto body = http::fetch(admin.host, admin.port, "/queries", seconds(10));
  if (!body) return Error{Code::io, fmt::format("{}:{}: {}", admin.host, admin.port, body.error().what)};
  json::Reader reader;
  const ops::Object status = ops::Object::parse(reader, *body);
  const ops::Worker service = ops::parse_worker(reader, status, "");
  ReloadOutcome outcome{status.count("reloads")};
  if (const std::string failure = status.text("reload_error", 1024); !failure.empty())
    outcome.faults.push_back(failure);
  if (service.pipeline && !service.pipeline->problem.empty()) outcome.faults.push_back(service.pipeline->problem);
  const std::vector<json::Object> details = status.objects("queries");
  for (std::size_t i = 0; i < service.queries.size() && i < details.size(); ++i) {
    const ops::Job& query = service.queries[i];
    if (details[i].has("file_error"))
      outcome.faults.push_back(details[i].text("file_error"));
    else if (pipeline::is_starting(query))
      outcome.is_starting = true;
    else if (query.has_problem() && !pipeline::awaits_input(query) && query.reason != worker::pause_reason)
      outcome.faults.push_back(fmt::format("{}: {}", query.name, query.reason));
  }
  return outcome;
}

Status reload_service(const config::Endpoint& admin) {
  const char* const variable = std::getenv("MAINPID");
  const auto process = config::parse_integer(variable == nullptr ? "" : variable);
  if (!process || *process < 1) return Error{Code::invalid, "expected the service's process id in MAINPID"};
  const auto before = TAKE(ask_service(admin));
  if (::kill(static_cast<pid_t>(*process), SIGHUP) != 0) return Error{Code::io, "cannot signal the service"};
  const std::atomic<bool> uninterrupted{false};
  const Instant give_up = io::boottime_now() + reload_timeout;
  for (Instant settled = io::boottime_now() + reload_settling;; worker::wait_for(milliseconds(250), uninterrupted)) {
    const auto now = TAKE(ask_service(admin));
    const bool is_busy = now.reloads == before.reloads || now.is_starting;
    if (is_busy) settled = io::boottime_now() + reload_settling;
    if (io::boottime_now() < std::min(settled, give_up)) continue;
    if (!now.faults.empty()) return Error{Code::invalid, fmt::format("{}", fmt::join(now.faults, "\n"))};
    if (is_busy) return Error{Code::timeout, "some queries are still starting; see `edgelog flow`"};
    return Ok{};
  }
}

}  // namespace

int reload_command(int argc, const char* const* argv) {
  StreamsConfig config;
  if (const auto code = read_config(argc, argv, config)) return *code;
  const Status status = reload_service(config.admin);
  if (!status) fmt::print(stderr, "{}\n", status.error().what);
  return status ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace edgelog::streams
