// edgelog-firmware-sim: plays thermostats and doors, or replays a recording, as devices on MQTT.
#include <fmt/core.h>

#include <cstdio>
#include <memory>
#include <optional>

#include "common/http/admin.h"
#include "firmware-sim/adapters/profile.h"

namespace edgelog::firmware {
namespace {

constexpr int exit_failed = 1;
constexpr Duration progress_period = seconds(10);

config::Program program() {
  return {
      "edgelog-firmware-sim",
      "Simulates devices that publish over MQTT: thermostats and door readers, or a replayed recording. Ends when "
      "every "
      "event is confirmed, and prints its counts as one line of JSON.",
      {"edgelog-firmware-sim --mqtt 127.0.0.1:1883 --kind plain --speed 60 --duration 10s",
       "edgelog-firmware-sim --config firmware-sim/profiles/nordwijk.toml --input day1.tsv.gz --input day2.tsv.gz"}};
}

void name_metrics(MetricList& list, const BusCounters& c) {
  list.add("edgelog_devices_made_total", "Events made.", c.made);
  list.add("edgelog_devices_confirmed_total",
           "Events delivered: confirmed by the agent, or for plain devices acknowledged by MQTT.", c.confirmed);
  list.add("edgelog_devices_lost_total", "Events that devices dropped.", c.lost);
  list.add("edgelog_devices_published_total", "MQTT messages published.", c.published);
  list.add("edgelog_devices_resent_total", "MQTT messages that were resent.", c.resent);
  list.add("edgelog_devices_notices_total", "Notices about dropped events.", c.notices);
  list.add("edgelog_devices_reboots_total", "Restarts of devices.", c.reboots);
  list.add("edgelog_devices", "Devices with at least one event.", c.devices);
  list.add("edgelog_devices_stored", "Events stored on devices, not yet delivered.", c.stored);
}

class Run {
 public:
  explicit Run(Profile& profile) : profile_(profile), drained_(loop_, [this] { end("drain time exceeded"); }) {}

  int go() {
    auto ledger = Ledger::open(profile_.ledger);
    if (!ledger) return fail(ledger.error());
    std::string password;
    if (!profile_.password_file.empty()) {
      auto secret = config::read_secret(profile_.password_file);
      if (!secret) return fail(secret.error());
      password = std::move(*secret);
    }
    if (const auto status = choose_source(); !status) return fail(status.error());
    const auto boot = static_cast<std::uint64_t>(profile_.boot > 0 ? profile_.boot : io::wall_now().value());
    bus_.emplace(loop_, bus_config(profile_, password, boot), *source_, *ledger, [this] { end({}); });
    if (const auto status = serve(); !status) return fail(status.error());
    loop_.on_stop_signal([this] { end("stopped"); });
    if (profile_.drain.value() > 0) drained_.wake_at(io::boottime_now() + profile_.fleet.duration + profile_.drain);
    bus_->start();
    progress_.wake_at(io::boottime_now() + progress_period);
    loop_.run();
    return report(*ledger);
  }

 private:
  Status choose_source() {
    if (profile_.input.empty()) {
      FleetConfig fleet = profile_.fleet;
      if (profile_.real_clock) fleet.real_begin = io::wall_now();
      source_ = std::make_unique<Fleet>(fleet);
      return Ok{};
    }
    auto replay = Replay::open(profile_.replay);
    if (!replay) return std::move(replay).error();
    replay_ = replay->get();
    source_ = std::move(*replay);
    return Ok{};
  }

  Status serve() {
    if (profile_.admin.empty()) return Ok{};
    name_metrics(metrics_, bus_->counters());
    const auto endpoint = config::parse_endpoint(profile_.admin);
    if (!endpoint) return endpoint.error();
    http_.emplace(metrics_, readiness_);
    return http_->start(endpoint->host, endpoint->port);
  }

  std::uint64_t open_events() const {
    const auto& c = bus_->counters();
    return c.made.value() - c.confirmed.value() - c.lost.value();
  }

  // Says for whom the devices wait, when nothing was confirmed for a while.
  void tell_progress() {
    const std::uint64_t confirmed = bus_->counters().confirmed.value();
    if (open_events() > 0 && confirmed == confirmed_before_)
      LOG(warning, "{} events are not confirmed yet; waiting for {}", open_events(),
          profile_.kind == "ring" ? fmt::format("an agent that reads {} (--kind plain needs none)", profile_.topic)
                                  : "the MQTT server at " + profile_.mqtt);
    confirmed_before_ = confirmed;
    progress_.wake_at(io::boottime_now() + progress_period);
  }

  void end(std::string why) {
    why_ = std::move(why);
    loop_.stop();
  }

  int report(Ledger& ledger) {
    const auto& c = bus_->counters();
    const std::uint64_t open = open_events();
    fmt::print(
        "{{\"made\":{},\"confirmed\":{},\"lost\":{},\"open\":{},\"published\":{},\"resent\":{},\"notices\":{}}}\n",
        c.made.value(), c.confirmed.value(), c.lost.value(), open, c.published.value(), c.resent.value(),
        c.notices.value());
    std::fflush(stdout);
    http_.reset();
    if (const auto status = ledger.flush(); !status) return fail(status.error());
    if (replay_ != nullptr && replay_->failure()) return fail(*replay_->failure());
    if (!why_.empty()) LOG(warning, "{}: {} events are not confirmed", why_, open);
    bus_.reset();
    return open == 0 || why_ == "stopped" ? 0 : exit_failed;
  }

  static int fail(const Error& error) {
    LOG(error, "{}", error.what);
    return exit_failed;
  }

  Profile& profile_;
  io::Loop loop_;
  std::unique_ptr<EventSource> source_;
  const Replay* replay_ = nullptr;
  std::optional<Bus> bus_;
  MetricList metrics_;
  http::Readiness readiness_;
  std::optional<http::Admin> http_;
  io::Alarm drained_;
  io::Alarm progress_{loop_, [this] { tell_progress(); }};
  std::uint64_t confirmed_before_ = 0;
  std::string why_;
};

}  // namespace
}  // namespace edgelog::firmware

int main(int argc, char** argv) {
  using namespace edgelog;
  firmware::Profile profile;
  config::Settings settings(firmware::program());
  firmware::describe(settings, profile);
  if (const auto code = settings.start(argc, argv)) return *code;
  firmware::Run run(profile);
  return run.go();
}
