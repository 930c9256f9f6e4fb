#include "cloud-broker/adapters/listener_watch.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>

#include "common/base/log.h"
#include "common/net/tls_context.h"
#include "common/text/host.h"
#include "common/text/iso8601.h"

namespace edgelog::broker {

namespace {

constexpr Duration certificate_check_interval = seconds(1);
constexpr std::int64_t expiry_warning_ms = 30LL * 86'400'000;  // or the last third of a shorter life

// Files are checked every second and before every connection, so SIGHUP only has to leave the process alive. With a
// terminal and nothing to reload, it still means that the terminal has gone.
void survive_reload_signal(bool has_tls) {
  const int terminal = ::open("/dev/tty", O_RDONLY | O_CLOEXEC);
  if (terminal >= 0) ::close(terminal);
  if (has_tls || terminal < 0) std::signal(SIGHUP, SIG_IGN);
}

}  // namespace

ListenerWatch::ListenerWatch(io::Loop& loop, const Listeners& listeners, ShardLoop& node, http::Readiness& readiness)
    : listeners_(listeners), node_(node), readiness_(readiness), alarm_(loop, [this] { check_certificates(); }) {
  for (const auto& port : listeners.ports)
    if (port.entrance.tls) loads_[port.entrance.tls.get()] = port.entrance.tls->loads();
  survive_reload_signal(!loads_.empty());
}

void ListenerWatch::list_metrics(MetricList& list) const {
  for (std::size_t index = 0; index < listeners_.ports.size(); ++index) {
    const std::string& name = listeners_.ports[index].settings.address.listener;
    list.add("edgelog_broker_listener_connections", "open connections by listener", node_.connections_at(index),
             {{"listener", name.empty() ? "(listen)" : name}});
  }
  list.add("edgelog_broker_open_listener", "1 if `listen` gives full access to clients on other machines", exposed_);
  if (!loads_.empty())
    list.add("edgelog_broker_certificate_expiry_timestamp_seconds", "when the TLS certificate in use expires",
             expiry_seconds_);
}

void ListenerWatch::start() {
  for (std::size_t index = 0; index < listeners_.ports.size(); ++index) {
    const auto& [settings, entrance] = listeners_.ports[index];
    if (!settings.address.listener.empty())
      LOG(info, "listener {}: {} on {}:{}", settings.address.listener, settings.protocol(), entrance.host,
          node_.port(index));
  }
  std::vector<std::string> notes;
  if (const auto* const open = listeners_.open(); open != nullptr && !text::is_loopback(open->entrance.host)) {
    exposed_.set(1);
    notes.push_back(fmt::format(
        "Whoever reaches {}:{} (`listen`) can read and delete everything, without a login. Add `listeners`, move the "
        "clients there, and remove `listen`.",
        open->entrance.host, node_.port()));
  }
  if (!listeners_.guarded().empty() && listeners_.superuser_password.empty())
    notes.emplace_back(
        "There is no user admin, so only users with Alter on the cluster can manage users and ACLs. "
        "Set superuser_password_file.");
  report("security", notes);
  if (!loads_.empty()) check_certificates();
  served_ = listeners_.guarded().empty();
  after_turn();
}

// While `listen` serves, this broker is ready: a rolling upgrade must be able to go on to the next one.
void ListenerWatch::after_turn() {
  if (served_) return;
  const std::string obstacle = node_.shard().listener_obstacle();
  served_ = obstacle.empty();
  const std::string text = "Connections to `listeners` are closed for now: " + obstacle + ".";
  if (served_) {
    LOG(info, "serving `listeners`");
    readiness_.clear("listeners");
    readiness_.note("listeners", {});
  } else if (listeners_.open() != nullptr) {
    readiness_.note("listeners", {text});
  } else {
    readiness_.set("listeners", text);
  }
}

void ListenerWatch::check_certificates() {
  alarm_.wake_at(io::boottime_now() + certificate_check_interval);
  std::vector<std::string> notes;
  bool reloaded = false;
  io::TlsContext::Validity first{WallMillis{0}, WallMillis{INT64_MAX}};  // to expire
  for (auto& [context, loads] : loads_) {
    if (const std::string& problem = context->reload(); !problem.empty() && notes.empty())
      notes.push_back(fmt::format("The changed TLS files are not used, the earlier ones are: {}.", problem));
    reloaded = std::exchange(loads, context->loads()) != context->loads() || reloaded;
    if (context->validity().until < first.until) first = context->validity();
  }
  const std::string until = text::format_iso8601(first.until);
  if (reloaded) LOG(info, "TLS files reloaded; the certificate is valid until {}", until);
  expiry_seconds_.set(first.until.value() / 1000);
  const std::int64_t left_ms = first.until.value() - io::wall_now().value();
  if (left_ms < std::min(expiry_warning_ms, (first.until.value() - first.from.value()) / 3))
    notes.push_back(fmt::format("The TLS certificate {} at {}. Replace its files; no restart is needed.",
                                left_ms < 0 ? "expired" : "expires", until));
  readiness_.report("tls", left_ms < 0 ? notes.back() : "");
  report("tls", notes);
}

void ListenerWatch::report(const std::string& subject, const std::vector<std::string>& notes) {
  for (const std::string& note : notes)
    if (std::ranges::count(reported_[subject], note) == 0) LOG(warning, "{}", note);
  reported_[subject] = notes;
  readiness_.note(subject, notes);
}

}  // namespace edgelog::broker
