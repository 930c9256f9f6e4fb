#include "ops/model/fleet.h"

#include <fmt/core.h>

#include "common/fleet/subjects.h"
#include "common/uplink/names.h"
#include "ops/model/object.h"
#include "ops/model/reported_cause.h"

namespace edgelog::ops {
namespace {

constexpr std::int64_t behind_after_ms = 30'000, clock_tolerance_ms = 300'000;
constexpr std::size_t streams_max = 384;

std::string_view clock_state(bool trusted, std::int64_t ahead_ms) {
  if (!trusted) return "jumped";
  if (ahead_ms > clock_tolerance_ms) return "ahead";
  return ahead_ms < -clock_tolerance_ms ? "behind" : "ok";
}

Stream parse_stream(const Object& told, std::int64_t clock_ahead_ms) {
  Stream stream{{told.count("backlog"), told.count("bytes")},
                told.text("topic"),
                told.text("state"),
                told.text("waits_for"),
                told.count("newest"),
                told.count("acknowledged")};
  if (stream.backlog > 0 && told.count("oldest_ms") >= 0) stream.oldest_ms = told.count("oldest_ms") - clock_ahead_ms;
  return stream;
}

Report parse_heartbeat(json::Reader& reader, const Object& told) {
  Report report{{0, 0}};
  report.seen_ms = told.count("seen_ms");
  report.software = told.text("software");
  report.disk_free_bytes = told.count("disk_free_bytes");
  const std::int64_t clock_ahead_ms = told.count("agent_time_ms") - report.seen_ms;
  report.clock = clock_state(told.is_true("clock_trusted"), clock_ahead_ms);
  if (report.clock != "ok" && told.is_true("clock_confirmed")) report.clock = "server";
  const auto streams = told.array("streams", streams_max);
  report.streams.reserve(streams.size());
  for (const json::Value& value : streams) {
    const Stream& stream = report.streams.emplace_back(parse_stream({reader, value.raw}, clock_ahead_ms));
    add_known(report.backlog, stream.backlog);
    add_known(report.bytes, stream.bytes);
    if (stream.oldest_ms >= 0 && (report.oldest_ms < 0 || stream.oldest_ms < report.oldest_ms))
      report.oldest_ms = stream.oldest_ms;
  }
  return report;
}

// Heartbeats that tell news come at any moment, and a quiet site's figure then stands for a whole pulse. A moment or a
// few events make no rate, so they can only lower the one before.
double rate_of(std::int64_t events, std::int64_t interval_ms, double before_per_s, bool is_quiet) {
  constexpr std::int64_t interval_ms_min = 5000, quiet_interval_ms_min = 60'000, events_min = 10;
  if (interval_ms < interval_ms_min && before_per_s >= 0) return before_per_s;
  const double per_s = 1000 * static_cast<double>(events) / static_cast<double>(std::max(interval_ms, interval_ms_min));
  const bool is_scant = is_quiet && events < events_min && interval_ms < quiet_interval_ms_min;
  return is_scant ? std::clamp(before_per_s, 0.0, per_s) : per_s;
}

void add_flow_rates(Report& report, const Report& before) {
  static const Stream unheard{};
  const std::int64_t interval_ms = report.seen_ms - before.seen_ms;
  report.received_per_s = report.sent_per_s = 0;
  for (Stream& stream : report.streams) {
    const auto found = std::ranges::find(before.streams, stream.topic, &Stream::topic);
    const Stream& old = found == before.streams.end() ? unheard : *found;
    const std::int64_t received = stream.received - old.received, sent = stream.acknowledged - old.acknowledged;
    if (received < 0 || sent < 0) continue;  // the agent has a new log
    const bool is_quiet = report.pulse_ms > 0 && stream.backlog < 10;
    report.received_per_s += stream.received_per_s = rate_of(received, interval_ms, old.received_per_s, is_quiet);
    report.sent_per_s += stream.sent_per_s = rate_of(sent, interval_ms, old.sent_per_s, is_quiet);
  }
}

std::string why_waiting(const Agent& agent, const Stream& stream) {
  if (agent.health)
    for (const auto& [subject, text] : agent.health->report.problems)
      if (subject == "stream " + stream.topic && lacks_partition(text)) return fmt::format("{}: {}", subject, text);
  return fmt::format("stream {} waits for {}", stream.topic, stream.waits_for);
}

AgentState stream_state(const Stream& stream, std::int64_t seen_ms) {
  constexpr std::int64_t creation_ms = 5000;  // the first event of a new topic waits until the gateway has created it
  if (stream.state == "full") return AgentState::log_full;
  const bool waited = stream.oldest_ms >= 0 && seen_ms - stream.oldest_ms > creation_ms;
  const bool blocked = stream.state == "refused" || (stream.state == "waiting" && waited);
  return blocked ? AgentState::blocked : AgentState::online;
}

// Whether the promised heartbeat is late, or no gateway vouches for a quiet site any more.
bool is_silent(const Report& report, std::int64_t written_ms, std::int64_t now_ms, std::int64_t agents) {
  // A gateway writes 500 records a second. Allow two rounds.
  const std::int64_t late_before_ms = now_ms - 45'000 - 4 * agents;
  const std::int64_t repeated_every_ms = std::max<std::int64_t>(30'000, 10 * agents);
  return std::max(report.seen_ms, report.since_ms) < late_before_ms - report.pulse_ms ||
         (report.pulse_ms > 0 && written_ms < late_before_ms - repeated_every_ms);
}

void set_state(Agent& agent, bool silent) {
  const Report& report = *agent.report;
  if (!report.online) {
    agent.state = AgentState::offline;
  } else if (silent) {
    agent.state = AgentState::silent;
  } else if (report.seen_ms >= report.since_ms) {  // else the heartbeat is from before the outage
    agent.flow = report;
    if (agent.behind()) agent.state = AgentState::catching_up;
    for (const Stream& stream : report.streams)
      agent.state = std::max(agent.state, stream_state(stream, report.seen_ms));
  }
  if (report.throttled) agent.state = std::max(agent.state, AgentState::throttled);
}

}  // namespace

bool Agent::behind() const { return flow.oldest_ms >= 0 && report->seen_ms - flow.oldest_ms > behind_after_ms; }

std::int64_t Agent::eta_ms() const {
  if (!behind() || flow.sent_per_s <= flow.received_per_s) return unknown;
  const double eta_s = static_cast<double>(flow.backlog) / (flow.sent_per_s - flow.received_per_s);
  return static_cast<std::int64_t>(1000 * std::min(eta_s, 1e12));
}

std::vector<Agent::StuckStream> Agent::stuck_streams() const {
  std::vector<StuckStream> stuck;
  if (state < AgentState::blocked) return stuck;
  for (const Stream& stream : report->streams) {
    const AgentState own = stream_state(stream, report->seen_ms);
    if (own == AgentState::log_full)
      stuck.push_back({own, stream.topic, fmt::format("stream {} takes no more events", stream.topic)});
    else if (own == AgentState::blocked && stream.waits_for.empty())
      stuck.push_back({own, stream.topic, fmt::format("the log does not take stream {}", stream.topic)});
    else if (own == AgentState::blocked)
      stuck.push_back({own, stream.topic, why_waiting(*this, stream)});
  }
  return stuck;
}

std::string Agent::reason() const {
  for (const StuckStream& stream : stuck_streams())
    if (stream.state == state) return stream.reason;
  return "";
}

std::vector<std::string> Agent::problems() const {
  std::vector<std::string> lines;
  if (!health) return lines;
  for (const auto& [subject, text] : health->report.problems)
    if (connected() ? state < AgentState::blocked || !subject.starts_with("stream ") : subject == fleet::expiry_subject)
      lines.push_back(fmt::format("{}: {}", subject, text));
  return lines;
}

std::string Agent::failed_order() const {
  if (!health) return "";
  const fleet::OrderStatus& order = health->report.last;
  if (order.state != fleet::OrderState::refused && order.state != fleet::OrderState::reverted) return "";
  return fmt::format("bundle {} {}: {}", order.bundle, fleet::name_of(order.state), order.reason);
}

bool has_label(const fleet::Labels* labels, std::string_view wanted) {
  if (!labels) return false;
  const std::size_t equals = wanted.find('=');
  const auto found = labels->find(std::string(wanted.substr(0, equals)));
  if (found == labels->end()) return false;
  return equals == std::string_view::npos ? !found->second.empty() : found->second == wanted.substr(equals + 1);
}

void Fleet::add(const EventView& record) {
  auto found = entries_.find(record.key());
  if (found == entries_.end()) {
    if (entries_.size() >= agents_max || !uplink::valid_agent_id(record.key())) return;
    found = entries_.emplace(record.key(), Entry{}).first;
  }
  found->second.older.swap(found->second.newer);
  found->second.newer = record.value();
  found->second.written_ms = record.time_ms;
  if (!record.record.value) entries_.erase(found);
}

void Fleet::apply(Entry& entry, const std::string& value) {
  if (value.empty()) return;
  const Object told = Object::parse(reader_, value);
  if (told.value("online").kind != json::Kind::boolean) return;
  const Report none;
  const Report& before = entry.report ? *entry.report : none;
  // A site has moved to another server, and the former one has not noticed yet, or only now.
  const bool outdated = told.count("seen_ms") > 0 && told.count("seen_ms") < before.seen_ms;
  if (outdated && before.online && told.text("gateway") != before.gateway) return;
  // A gateway that has restarted knows no heartbeat of an offline agent; the last one that we know stays.
  const bool new_heartbeat = told.count("seen_ms") > 0 && told.count("seen_ms") != before.seen_ms;
  Report report = new_heartbeat ? parse_heartbeat(reader_, told) : before;
  report.online = told.is_true("online");
  report.throttled = told.is_true("throttled");
  report.link_bytes_per_s = told.count("link_bytes_per_s");
  report.link_round_trip_ms = told.count("link_round_trip_ms");
  report.since_ms = entry.report && !before.online && !report.online ? before.since_ms : told.count("since_ms");
  report.pulse_ms = std::clamp<std::int64_t>(told.count("pulse_ms"), 0, 86'400'000);
  report.gateway = told.text("gateway");
  if (before.seen_ms > 0 && before.seen_ms >= report.since_ms && report.seen_ms > before.seen_ms)
    add_flow_rates(report, before);
  entry.report = std::make_shared<const Report>(std::move(report));
}

std::vector<Agent> Fleet::agents(std::int64_t now_ms) {
  std::vector<Agent> all;
  all.reserve(entries_.size());
  for (auto& [name, entry] : entries_) {
    apply(entry, std::exchange(entry.older, {}));
    apply(entry, std::exchange(entry.newer, {}));
    if (!entry.report) continue;
    set_state(all.emplace_back(Agent{name, entry.report}),
              is_silent(*entry.report, entry.written_ms, now_ms, std::ssize(entries_)));
  }
  return all;
}

}  // namespace edgelog::ops
