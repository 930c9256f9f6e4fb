#include "enrol/adapters/service.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <list>
#include <map>

#include "common/base/log.h"
#include "common/enrol/client.h"
#include "common/http/admin.h"
#include "common/io/loop.h"
#include "common/io/process.h"
#include "enrol/adapters/peer.h"
#include "enrol/adapters/request_handler.h"
#include "enrol/adapters/running_mosquitto.h"

namespace edgelog::enrol {
namespace {

constexpr Duration upkeep_period = seconds(3);
constexpr Duration slow_link_timeout =
    seconds(40);  // for a handshake and a request at 500 B/s with a round trip of 10 s
constexpr std::size_t service_threads = 64, service_connections_max = 4096, request_bytes_max = 16 << 10;

// Created, run and destroyed by the main thread; answer() runs on the HTTP threads.
class RunningService {
 public:
  RunningService(ServerFolder& home, const ServiceOptions& options) : home_(home), handler_(home, options.lifetime) {
    readiness_.set("mosquitto", "it has not been asked yet");
    metrics_.add("edgelog_enrol_access_applied", "1 if Mosquitto has confirmed all access rules and revocations.",
                 applied_);
    metrics_.add("edgelog_enrol_sites", "Sites that may connect.", sites_);
    metrics_.add("edgelog_enrol_unreachable_servers", "Servers whose register cannot be copied.", unreachable_);
    metrics_.add("edgelog_enrol_refusals_total", "Requests that were refused or failed.", refusals_);
  }

  Status start(const ServiceOptions& options) {
    TRY(tend_files());
    TRY(listen(options.listen, home_.ports()[0]));
    for (const std::uint16_t port : std::span(home_.ports()).subspan(1))
      if (const Status kept = listen(options.listen, port); !kept)
        LOG(warning, "{}; sites that only know this earlier port cannot renew", kept.error().what);
    TRY(admin_.start(options.admin.host, options.admin.port));
    LOG(info, "enrolment is ready at {}; admin port {}", home_.address(), admin_.port());
    return Ok{};
  }

  void upkeep() {
    const Status files = tend_files();
    readiness_.report("files", files ? "" : files.error().what);
    log_change(files_problem_, files, "files");
    const Status mosquitto = check_mosquitto();
    readiness_.report("mosquitto", mosquitto ? "" : mosquitto.error().what);
    log_change(mosquitto_problem_, mosquitto, "Mosquitto");
    applied_.set(files && mosquitto && edits_problem_.empty() ? 1 : 0);
    tend_peers();
  }

 private:
  using Handler = Result<Form> (RequestHandler::*)(const Form&);
  struct Link {
    Peer peer;
    std::string problem = {};
    std::future<Status> pulling = {};  // a server that hangs must not delay the others
  };

  Status listen(const std::string& host, std::uint16_t port) {
    http::Server& https = https_.emplace_back(http::ServerOptions{.purpose = "enrolment",
                                                                  .threads = service_threads,
                                                                  .connections_max = service_connections_max,
                                                                  .body_bytes_max = request_bytes_max,
                                                                  .client_timeout = slow_link_timeout,
                                                                  .idle_timeout = slow_link_timeout,
                                                                  .certificate_file = home_.path("service.pem"),
                                                                  .key_file = home_.path("service.pem")});
    const auto route = [&](const std::string& path, Handler handler, const http::Login& login) {
      https.post(path, [this, handler](const http::Request& request) { return answer(request, handler); }, login);
    };
    route("/v1/enrol", &RequestHandler::enrol, {});
    route("/v1/renew", &RequestHandler::renew, {});
    route("/v1/join", &RequestHandler::join, {});
    route("/v1/sync", &RequestHandler::sync, {.token = home_.server_token()});
    Status listening = https.start(host.empty() ? "::" : host, port);
    if (!listening && host.empty()) listening = https.start("0.0.0.0", port);  // no IPv6
    return listening;
  }

  http::Answer answer(const http::Request& request, Handler handler) {
    constexpr const char* type = "application/x-www-form-urlencoded";
    const auto result = (handler_.*handler)(Form::parse(request.body));
    if (result) return {200, type, result->encode()};
    const Error& error = result.error();
    const std::lock_guard lock(refusals_mutex_);
    refusals_.add();
    if (std::uint64_t suppressed = 0; refusal_log_.pass(io::boottime_now(), suppressed))
      LOG(warning, "{} from {}: {}", request.path, request.peer, error.what);
    const int status = error.code == Code::invalid ? 403 : error.code == Code::not_found ? status_misdirected : 503;
    return {status, type, Form{{"error", error.what}}.encode()};
  }

  Status tend_files() {
    return home_.locked([this](const Register& known) -> Status {
      sites_.set(
          std::ranges::count_if(known.sites(), [](const auto& site) { return site.second.current() != nullptr; }));
      for (const Server& server : known.servers())
        if (const auto mqtt = config::parse_endpoint(server.mqtt); mqtt && server.address == home_.address())
          site_port_ = mqtt->port;
      const std::string mistakes = fmt::format("{}", fmt::join(home_.review_edits(), ". "));
      readiness_.report("edits", mistakes);
      log_change(edits_problem_, mistakes.empty() ? Status(Ok{}) : Error{Code::invalid, mistakes}, "edited files");
      TRY(home_.publish(known));
      return drop_expired_bundles(home_);
    });
  }

  // The sites' port is tried only after a change, because Mosquitto logs each connection that begins no handshake.
  Status check_mosquitto() {
    const auto mosquitto = TAKE(RunningMosquitto::of_folder(home_.mosquitto_folder()));
    TRY(mosquitto.await_current(seconds(2), true));
    if (site_port_ == 0 || (site_port_ == tried_site_port_ && mosquitto_problem_.empty())) return Ok{};
    const auto listener = listener_on_port(mosquitto.conf(), site_port_);
    if (!listener || !is_listening(*listener))
      return Error{Code::io,
                   fmt::format("sites are sent to port {0}, where Mosquitto does not listen. Stop edgelog-mqtt, "
                               "run `edgelog-enrol init HOST --mqtt-port {0}`, and start it again",
                               site_port_)};
    tried_site_port_ = site_port_;
    return Ok{};
  }

  void tend_peers() {
    const auto addresses = Peer::addresses(home_);
    if (!addresses) return;  // tend_files() has reported it
    std::vector<std::string> problems;
    for (const std::string& address : *addresses) {
      Link& link = links_.try_emplace(address, Link{Peer(home_, address)}).first->second;
      if (link.pulling.valid() && link.pulling.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
        log_change(link.problem, link.pulling.get(), "copying the register of " + address);
      if (!link.pulling.valid()) link.pulling = std::async(std::launch::async, [&link] { return link.peer.pull(); });
      if (!link.problem.empty()) problems.push_back(link.problem + "; its revocations do not reach this server");
    }
    unreachable_.set(std::ssize(problems));
    readiness_.note("servers", std::move(problems));
  }

  static void log_change(std::string& problem, const Status& status, const std::string& subject) {
    const std::string now = status ? "" : status.error().what;
    if (std::exchange(problem, now) == now) return;
    if (status)
      LOG(info, "{}: works again", subject);
    else
      LOG(warning, "{}: {}; retrying", subject, now);
  }

  ServerFolder& home_;
  RequestHandler handler_;
  std::map<std::string, Link> links_;
  std::string files_problem_, edits_problem_, mosquitto_problem_;
  std::uint16_t site_port_ = 0, tried_site_port_ = 0;  // that the register gives to sites
  std::mutex refusals_mutex_;
  log::RateLimit refusal_log_{20, seconds(60)};
  Counter refusals_;
  Gauge sites_, unreachable_, applied_;
  MetricList metrics_;
  http::Readiness readiness_;
  http::Admin admin_{metrics_, readiness_};
  std::list<http::Server> https_;
};

}  // namespace

Status run_service(const std::string& folder, const ServiceOptions& options) {
  io::raise_open_files_limit();
  const io::Signals stop{SIGINT, SIGTERM};
  for (;;) {
    const auto home = TAKE(ServerFolder::open(folder));
    RunningService service(*home, options);
    // A port that is busy now may be free later, so this is a failure and no refusal.
    if (const Status started = service.start(options); !started)
      return started.error().code == Code::exists ? Error{Code::io, started.error().what} : started.error();
    do {
      service.upkeep();
      if (stop.wait(upkeep_period) >= 0) return Ok{};
    } while (!home->is_outdated());
    LOG(info, "the settings of this server have changed; starting again with them");
  }
}

}  // namespace edgelog::enrol
