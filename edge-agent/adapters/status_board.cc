#include "edge-agent/adapters/status_board.h"

#include <fmt/format.h>

#include <iterator>

#include "common/base/log.h"
#include "common/fleet/subjects.h"
#include "edge-agent/adapters/clock_note.h"
#include "edge-agent/adapters/mapping_remarks.h"
#include "edge-agent/adapters/storage.h"

namespace edgelog::agent {
namespace {

constexpr const char* state_names[] = {"flowing", "fencing", "looking", "refused", "full", "waiting", "refilling"};

std::string_view state_name(std::int8_t state) {
  return state >= 0 && static_cast<std::size_t>(state) < std::size(state_names)
             ? state_names[static_cast<std::size_t>(state)]
             : "unknown";
}

}  // namespace

StatusBoard::StatusBoard(std::string agent, std::string version, Driver& driver, EventLog& log, MqttUplink& uplink)
    : agent_(std::move(agent)), version_(std::move(version)), driver_(driver), log_(log), uplink_(uplink) {
  describe();
}

void StatusBoard::counter(const char* name, const char* help, std::uint64_t (*read)(const StatusBoard&)) {
  const Figure& figure = figures_.emplace_back(read);
  metrics_.add({name, help, {}, true, [&figure] { return static_cast<double>(figure.value.value()); }});
}

void StatusBoard::gauge(const char* name, const char* help, std::uint64_t (*read)(const StatusBoard&)) {
  const Figure& figure = figures_.emplace_back(read);
  metrics_.add(name, help, figure.value);
}

// Names without the agent's: a scrape knows whom it asked.
void StatusBoard::describe() {
  using Board = const StatusBoard&;
  counter("edgelog_agent_events_taken_total", "Events stored in the local log.",
          [](Board b) { return b.driver_.core().counts().events_taken; });
  counter("edgelog_agent_repeats_total", "Duplicate messages, not stored again.",
          [](Board b) { return b.driver_.core().counts().repeats; });
  counter("edgelog_agent_out_of_order_total", "Messages out of order from devices that resend; they send them again.",
          [](Board b) { return b.driver_.core().counts().out_of_order; });
  counter("edgelog_agent_events_dropped_total", "Events dropped at a size or age limit; gap records name them.",
          [](Board b) { return b.driver_.core().counts().events_dropped; });
  counter("edgelog_agent_gaps_total", "Gap records written.", [](Board b) { return b.driver_.core().counts().gaps; });
  counter("edgelog_agent_rounds_total", "Commits to the local log.",
          [](Board b) { return b.driver_.core().counts().commits; });
  counter("edgelog_agent_rounds_failed_total", "Commits that failed: disk full.",
          [](Board b) { return b.driver_.core().counts().commits_failed; });
  counter("edgelog_agent_batches_sealed_total", "Batches encoded for sending.",
          [](Board b) { return b.driver_.core().counts().batches_sealed; });
  counter("edgelog_agent_batches_published_total", "Batches published for the first time.",
          [](Board b) { return b.driver_.core().counts().batches_published; });
  counter("edgelog_agent_batches_sent_again_total", "Publishes of batches, first ones and retries.",
          [](Board b) { return b.driver_.core().counts().batches_sent_again; });
  counter("edgelog_agent_batches_acknowledged_total", "Batches that the cloud's log has.",
          [](Board b) { return b.driver_.core().counts().batches_acknowledged; });
  counter("edgelog_agent_events_acknowledged_total", "Events that the cloud's log has.",
          [](Board b) { return b.driver_.core().counts().events_acknowledged; });
  counter("edgelog_agent_fences_total", "Fences published (docs/internals/delivery.md, rule 7).",
          [](Board b) { return b.driver_.core().counts().fences; });
  counter("edgelog_agent_looks_total", "Requests to look for unresolved batches in the cloud's log.",
          [](Board b) { return b.driver_.core().counts().looks; });
  counter("edgelog_agent_checks_total", "Requests to check that the cloud's log still has the last acknowledged batch.",
          [](Board b) { return b.driver_.core().counts().checks; });
  counter("edgelog_agent_recoveries_total", "Recoveries of unresolved batches (docs/internals/delivery.md, rule 7).",
          [](Board b) { return b.driver_.core().counts().recoveries; });
  counter("edgelog_agent_published_bytes_total", "Payload bytes handed to the uplink.",
          [](Board b) { return b.driver_.bytes_published(); });
  gauge("edgelog_agent_copies_bytes", "Size of the copies of delivered events, which refill a restored server.",
        [](Board b) { return static_cast<std::uint64_t>(b.log_.usage().copies_bytes); });
  gauge("edgelog_agent_log_bytes", "Size of the local log on disk: database without free pages, and WAL.",
        [](Board b) { return static_cast<std::uint64_t>(b.log_.usage().log_bytes); });
  gauge("edgelog_agent_written_bytes_per_day",
        "Bytes written to disk in a day, at the rate of the last 24 hours; 0 in the first minute.",
        [](Board b) { return static_cast<std::uint64_t>(b.writes_.bytes_per_day()); });
  gauge("edgelog_agent_flash", "1 if commits keep to a period, to spare flash storage.",
        [](Board b) -> std::uint64_t { return b.driver_.on_flash(); });
  gauge("edgelog_agent_disk_full", "1 while inputs wait: disk full.",
        [](Board b) -> std::uint64_t { return b.driver_.disk_full(); });
  gauge("edgelog_agent_uplink_connected", "1 while the uplink is connected.",
        [](Board b) -> std::uint64_t { return b.uplink_.connected(); });
  gauge("edgelog_agent_link_bytes_per_second", "Measured rate of the uplink; 0 until enough bytes have crossed it.",
        [](Board b) { return static_cast<std::uint64_t>(b.driver_.link().measured().bytes_per_second); });
  gauge("edgelog_agent_link_round_trip_milliseconds", "Measured round trip of the uplink.",
        [](Board b) { return static_cast<std::uint64_t>(to_millis(b.driver_.link().measured().round_trip)); });
  gauge("edgelog_agent_batches_in_flight", "Batches published and not answered.", [](Board b) {
    std::uint64_t batches = 0;
    for (const auto& stream : b.driver_.core().status()) batches += stream.in_flight;
    return batches;
  });
  gauge("edgelog_agent_backlog_events", "Events that the cloud's log has not acknowledged.", [](Board b) {
    std::int64_t events = 0;
    for (const auto& stream : b.driver_.core().status()) events += stream.state.newest - stream.state.oldest;
    return static_cast<std::uint64_t>(events);
  });
}

void StatusBoard::show(const Intake& intake, const std::string* trouble, MetricList metrics) {
  inputs_.push_back({&intake, trouble, {}});
  const MetricList::Labels labels{{"input", intake.options().input}};
  const IntakeCounts& counts = intake.counts();
  metrics.add("edgelog_agent_input_messages_total", "Messages delivered.", counts.messages, labels);
  metrics.add("edgelog_agent_input_bytes_total", "Their payload bytes.", counts.bytes, labels);
  metrics.add("edgelog_agent_input_ignored_total", "Messages that the mapping ignores.", counts.ignored, labels);
  metrics.add("edgelog_agent_input_snapshots_total", "States that a server or bridge repeats, not taken.",
              counts.snapshots, labels);
  metrics.add("edgelog_agent_input_unknown_topics_total", "Messages on topics without a rule.", counts.unknown_topics,
              labels);
  metrics.add("edgelog_agent_input_refused_total", "Messages that are no events: dead letters.", counts.refused,
              labels);
  metrics.add("edgelog_agent_input_clocks_off_total", "Events whose device time is not to be trusted.",
              counts.clocks_off, labels);
  const std::lock_guard lock(mutex_);
  input_metrics_[intake.options().input] = std::move(metrics);
}

void StatusBoard::remove(const Intake& intake) {
  const std::string& name = intake.options().input;
  std::erase_if(inputs_, [&](const Shown& shown) { return shown.intake == &intake; });
  ready_.clear("input " + name);
  ready_.note("input " + name, {});
  ready_.clear("mapping of input " + name);
  ready_.note("mapping of input " + name, {});
  const std::lock_guard lock(mutex_);
  input_metrics_.erase(name);
}

std::string StatusBoard::metrics_text() {
  MetricList all = metrics_;
  const std::lock_guard lock(mutex_);
  for (const auto& [input, metrics] : input_metrics_)
    for (const Metric& metric : metrics.all()) all.add(metric);
  return http::prometheus_text(all);
}

void StatusBoard::add(const Intake& intake, const MqttInput* mqtt) {
  if (mqtt == nullptr) return show(intake, nullptr, {});
  const MetricList::Labels labels{{"input", intake.options().input}};
  MetricList metrics;
  metrics.add("edgelog_agent_input_lost_total",
              "Messages that the MQTT server dropped for want of room, of any client.", mqtt->dropped(), labels);
  metrics.add("edgelog_agent_input_sessions_lost_total", "Sessions that the MQTT server did not keep.",
              mqtt->sessions_lost(), labels);
  show(intake, &mqtt->problem(), std::move(metrics));
  inputs_.back().subscriber = mqtt;
}

void StatusBoard::add(const Intake& intake, const HttpInput& input) {
  MetricList metrics;
  metrics.add("edgelog_agent_http_unavailable_total", "Requests answered with 503: log, disk or input is full.",
              input.turned_away(), {{"input", intake.options().input}});
  metrics.add("edgelog_agent_http_rejected_total",
              "Requests that never reached the mapping, such as those with a wrong login.", input.rejected(),
              {{"input", intake.options().input}});
  show(intake, &input.problem(), std::move(metrics));
}

void StatusBoard::add(const Intake& intake, const MqttProxy& proxy) {
  MetricList metrics;
  const MetricList::Labels labels{{"input", intake.options().input}};
  const MqttProxyCounts& counts = proxy.counts();
  metrics.add("edgelog_agent_proxy_connections", "Devices connected through the proxy.", counts.connections, labels);
  metrics.add("edgelog_agent_proxy_waiting_bytes", "Packets that wait for the server or the log.", counts.waiting_bytes,
              labels);
  metrics.add("edgelog_agent_proxy_refused_total", "Connections refused, since there were too many.", counts.refused,
              labels);
  metrics.add("edgelog_agent_proxy_denied_total", "Events that the site's MQTT server refused.", counts.denied, labels);
  metrics.add("edgelog_agent_proxy_faults_total", "Connections closed for what the device sent.", counts.faults,
              labels);
  if (const Counter* wrong = proxy.wrong_logins())
    metrics.add("edgelog_agent_proxy_wrong_logins_total", "Connections refused for a missing or wrong login.", *wrong,
                labels);
  show(intake, &proxy.problem(), std::move(metrics));
  inputs_.back().proxy = &proxy;
}

void StatusBoard::add(const MetricList& metrics) {
  for (const Metric& metric : metrics.all()) metrics_.add(metric);
}

Status StatusBoard::start(const std::string& host, std::uint16_t port) {
  http_ = std::make_unique<http::Server>(http::ServerOptions{.purpose = "admin HTTP"});
  http::serve_health(*http_, ready_);
  http_->get("/metrics",
             [this](const http::Request&) { return http::Answer{200, http::prometheus_content_type, metrics_text()}; });
  http_->get("/", [this](const http::Request&) { return http::Answer{200, "text/html; charset=utf-8", page_.load()}; });
  refresh();
  return http_->start(host, port);
}

void StatusBoard::refresh() {
  if (const auto written = bytes_written_by_process()) writes_.observe(driver_.now().now, *written);
  for (Figure& figure : figures_) figure.value.set(static_cast<std::int64_t>(figure.read(*this)));
  const auto streams = driver_.core().status();
  refresh_readiness(streams);
  page_.store(page(streams));
}

void StatusBoard::show_renewal(const std::string& trouble, const std::string& expiry) {
  ready_.report(std::string(fleet::expiry_subject), expiry);
  const bool blocks = !trouble.empty() && !uplink_.connected();
  ready_.report("certificate", blocks ? trouble : "");
  ready_.note("certificate", trouble.empty() || blocks ? std::vector<std::string>{} : std::vector{trouble});
}

void StatusBoard::show_data_in_memory(const std::string& folder) {
  const std::string note = fmt::format(
      "{} is kept in memory, so a power cut loses the events that wait there; mount "
      "a writable partition at that folder",
      folder);
  LOG(warning, "{}", note);
  ready_.note("disk", {note});
}

void StatusBoard::show_orders(const std::string& trouble, const std::string& ignored) {
  ready_.report("order", trouble);
  ready_.note("order", ignored.empty() ? std::vector<std::string>{} : std::vector{ignored});
}

void StatusBoard::refresh_readiness(const std::vector<StreamStatus>& streams) {
  ready_.report("uplink", uplink_.trouble());
  ready_.report("link", driver_.link_problem());
  ready_.report("gateway", driver_.gateway_problem());
  const std::string packets = uplink_.packet_note();
  ready_.note("link", packets.empty() ? std::vector<std::string>{} : std::vector{packets});
  const std::string crowding = driver_.streams_note();
  ready_.note("streams", crowding.empty() ? std::vector<std::string>{} : std::vector{crowding});
  const Moment now = driver_.now();
  const std::string clock = clock_note(now.wall, driver_.core().best_time(now));
  ready_.note("clock", clock.empty() ? std::vector<std::string>{} : std::vector{clock});
  if (clock_note_.empty() && !clock.empty()) LOG(warning, "{}", clock);
  clock_note_ = clock;
  ready_.report("disk", driver_.disk_full() ? "disk full: readings wait or are dropped until there is space" : "");
  for (auto& input : inputs_) {
    const std::string trouble = input.intake->trouble(), name = input.intake->options().input;
    if (input.trouble != nullptr) ready_.report("input " + name, *input.trouble);
    if (input.proxy != nullptr) ready_.note("input " + name, input.proxy->notes());
    if (input.subscriber != nullptr) ready_.note("input " + name, input.subscriber->notes());
    if (input.mapping_trouble.empty() && !trouble.empty()) LOG(warning, "input {}: {}", name, trouble);
    ready_.report("mapping of input " + name, input.mapping_trouble = trouble);
    ready_.note("mapping of input " + name, mapping_notes(*input.intake));
  }
  for (const auto& stream : streams) ready_.report("stream " + stream.state.topic, stream.waits_for);
}

std::string StatusBoard::page(const std::vector<StreamStatus>& streams) const {
  std::string out = fmt::format(
      "<!doctype html><html><head><meta charset=utf-8><meta http-equiv=refresh content=2><title>{0}</title><style>"
      "body{{font:15px system-ui,sans-serif;margin:2em;color:#222}}table{{border-collapse:collapse;margin:1em 0}}"
      "td,th{{padding:.3em .8em;border-bottom:1px solid "
      "#ddd;text-align:right}}td:first-child,th:first-child{{text-align:left}}"
      "</style></head><body><h1>edgelog agent {0}</h1><p>Version {1}. Uplink: {2}. Log: {3} KiB on disk, {4} MiB of "
      "the disk free{5}.</p>",
      http::escape_html(agent_), http::escape_html(version_),
      uplink_.trouble().empty() ? "connected" : http::escape_html(uplink_.trouble()), log_.usage().log_bytes >> 10,
      log_.usage().disk_free_bytes >> 20, driver_.disk_full() ? ", <b>disk full</b>" : "");
  if (const std::int64_t bytes = writes_.bytes_per_day(); bytes > 0)
    out += fmt::format("<p>Disk writes: {} MiB a day{}.</p>", (bytes + (1 << 20) - 1) >> 20,
                       driver_.on_flash() ? ", on flash" : "");
  out += "<table><tr><th>stream<th>backlog<th>bytes<th>acknowledged<th>taken<th>in flight<th>state</tr>";
  for (const auto& s : streams)
    fmt::format_to(std::back_inserter(out), "<tr><td>{}<td>{}<td>{}<td>{}<td>{}<td>{}<td>{}</tr>",
                   http::escape_html(s.state.topic), s.state.newest - s.state.oldest, s.state.bytes,
                   s.state.acknowledged.value(), s.state.newest.value(), s.in_flight,
                   s.waits_for.empty() ? state_name(s.state.state) : http::escape_html(s.waits_for));
  out += "</table><table><tr><th>input<th>messages<th>refused<th>snapshots<th>ignored<th>state</tr>";
  for (const auto& input : inputs_) {
    const auto& counts = input.intake->counts();
    fmt::format_to(std::back_inserter(out), "<tr><td>{}<td>{}<td>{}<td>{}<td>{}<td>{}</tr>",
                   http::escape_html(input.intake->options().input), counts.messages.value(), counts.refused.value(),
                   counts.snapshots.value(), counts.ignored.value(),
                   input.trouble == nullptr || input.trouble->empty() ? "open" : http::escape_html(*input.trouble));
  }
  out += "</table>";
  for (const auto& input : inputs_) {
    for (const std::string& note : input.proxy != nullptr ? input.proxy->notes() : std::vector<std::string>{})
      out += fmt::format("<p>Input {}: {}.</p>", http::escape_html(input.intake->options().input),
                         http::escape_html(note));
    out += mapping_html(*input.intake);
  }
  return out + "</body></html>\n";
}

}  // namespace edgelog::agent
