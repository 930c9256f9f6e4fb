#include "ops/model/describe.h"

#include <fmt/core.h>

#include "common/text/base64.h"
#include "common/text/utf8.h"
#include "ops/model/alerts.h"
#include "ops/model/format.h"
#include "ops/model/group_lag.h"
#include "ops/model/last_seen.h"
#include "ops/model/upgrades.h"

namespace edgelog::ops {
namespace {

void put_flow(Document& out, const Flow& flow) {
  out.put("backlog", flow.backlog);
  out.put("bytes", flow.bytes);
  out.put("oldest_ms", flow.oldest_ms);
  out.put_rate("received_per_s", flow.received_per_s);
  out.put_rate("sent_per_s", flow.sent_per_s);
}

void put_bytes(Document& out, const std::string& name, const std::optional<std::string>& bytes) {
  if (!bytes) return out.put_json(name, "null");
  if (text::valid_utf8(*bytes) == bytes->size()) return out.put(name, *bytes);
  out.put(name + "_base64", text::base64(as_bytes(*bytes)));
}

void put_totals(Document& out, const Snapshot& snapshot) {
  const Totals sum = totals_of(snapshot);
  out.put_object("sites", [&] {
    out.put("agents", std::ssize(snapshot.agents));
    out.put("online", sum.online);
    out.put("gateways", sum.gateways);
    out.put("backlog", sum.backlog);
    out.put("bytes", sum.backlog_bytes);
    out.put("oldest_ms", sum.oldest_ms);
  });
  out.put_object("log", [&] {
    out.put("cluster_id", snapshot.cluster_id);
    out.put("topics", sum.topics);
    out.put("partitions", sum.partitions);
    out.put("offline_partitions", sum.offline_partitions);
    out.put("events", sum.events);
    out.put("bytes", sum.bytes);
    out.put_rate("events_per_s", sum.events_per_s);
  });
  out.put_object("consumers", [&] {
    out.put("lag", sum.lag);
    out.put("lag_ms", sum.lag_ms);
    out.put("uncommitted", uncommitted_partitions(snapshot.groups));
  });
  out.put_object("devices", [&] {
    const bool known = snapshot.watch.written_ms >= 0;
    out.put("devices", known ? sum.devices : unknown);
    out.put("silent", known ? sum.silent_devices : unknown);
    out.put("low_batteries", known ? sum.low_batteries : unknown);
    out.put("destinations", snapshot.watch.destinations);
  });
  out.put_object("losses", [&] {
    out.put("lost", sum.lost);
    out.put("dead_letters", sum.dead_letters);
  });
}

}  // namespace

void describe(Document& out, const Alert& alert) {
  out.put("kind", alert.kind);
  out.put("level", alert.critical ? "critical" : "warning");
  out.put("class", class_name(class_of_fault(alert.kind)));
  out.put("title", alert.title);
  out.put("detail", alert.detail);
  out.put("remedy", alert.remedy);
  out.put("link", alert.link);
  out.put("since_ms", alert.since_ms);
  out.put("causes", alert.causes);
}

void describe(Document& out, const Snapshot& snapshot) {
  out.put_rows("alerts", snapshot.alerts, [&](const Alert& alert) { describe(out, alert); });
  constexpr std::size_t listed_max = 100;
  out.put("alarm_count", std::ssize(snapshot.alarms));
  out.put_rows("alarms", std::span(snapshot.alarms).first(std::min(snapshot.alarms.size(), listed_max)),
               [&](const auto& alarm) { describe(out, *alarm); });
  out.put("mute_count", std::ssize(snapshot.mutes));
  out.put_rows("mutes", std::span(snapshot.mutes).first(std::min(snapshot.mutes.size(), listed_max)));
  out.put_object("uncovered", [&] {
    out.put("count", snapshot.watch.uncovered_count);
    out.put_texts("sites", snapshot.watch.uncovered);
    out.put("pipeline", snapshot.watch.pipeline_uncovered);
  });
  out.put("backup_ms", snapshot.backups.newest_ms);
  put_totals(out, snapshot);
  out.put_rows("nodes", snapshot.nodes, [&](const Node& node) { describe(out, node); });
}

void describe(Document& out, const Node& node) {
  out.put("node", node.id.value());
  out.put("address", node.address);
  out.put("online", node.online);
  out.put("leaders", node.leaders);
  out.put("replicas", node.replicas);
  out.put("in_sync", node.in_sync);
  out.put("log_bytes", node.log_bytes);
  out.put("disk_free_bytes", node.disk_free_bytes);
  out.put("disk_full_in_ms", node.disk_full_in_ms);
  out.put("leaving", node.membership == "leaving");
}

void describe(Document& out, const Agent& agent) {
  const Report& report = *agent.report;
  out.put("name", agent.name);
  out.put("state", agent.state_name());
  out.put("reason", agent.reason());
  out.put("since_ms", report.since_ms);
  out.put("seen_ms", report.seen_ms > 0 ? report.seen_ms : unknown);
  out.put("last_seen_ms", last_seen_ms(agent));
  put_flow(out, agent.flow);
  out.put("eta_ms", agent.eta_ms());
  out.put("stalled", agent.stalled());
  out.put("lost", agent.lost);
  out.put("gaps", agent.gaps);
  out.put("dead_letters", agent.dead_letters);
  out.put("disk_free_bytes", report.disk_free_bytes);
  out.put("clock", report.clock);
  out.put("software", report.software);
  out.put("gateway", report.gateway);
  out.put("site", agent.site());
  out.put("claim", agent.misplaced() ? claim_text(agent) : "");
  out.put("health", agent.health_name());
  out.put_texts("problems", agent.problems());
  out.put("failed_order", agent.failed_order());
  out.put("upgrade", upgrade_text(agent));
  out.put("failed_upgrade", failed_upgrade(agent));
  out.put("bundle", agent.health ? agent.health->report.running.bundle : "");
  out.put("bundle_version", agent.health ? agent.health->report.running.digest : "");
  out.put("alarms", agent.alarms);
  out.put_texts("dangers", agent.dangers);
  out.put("devices", agent.devices);
  out.put("silent_devices", agent.silent_devices);
  out.put("low_batteries", agent.low_batteries);
  out.put("devices_silent", agent.devices_silent);
  out.put("muted_until_ms", agent.muted_until_ms);
  out.put_object("labels", [&] {
    if (!agent.labels) return;
    for (const auto& [name, value] : *agent.labels) out.put(name, value);
  });
}

void describe_fully(Document& out, const Agent& agent, const std::vector<Loss>& all_losses) {
  describe(out, agent);
  const fleet::Report unknown_health;
  const fleet::Report& health = agent.health ? agent.health->report : unknown_health;
  out.put("host", health.host);
  out.put("link_bytes_per_s", agent.report->link_bytes_per_s);
  out.put("link_round_trip_ms", agent.report->link_round_trip_ms);
  out.put("written_bytes_per_day", health.written_bytes_per_day > 0 ? health.written_bytes_per_day : unknown);
  out.put("flash", health.flash);
  out.put("managed", health.managed);
  out.put_rows("inputs", health.mappings, [&](const auto& input) {
    out.put("name", input.first);
    out.put("mapping", input.second);
  });
  out.put_rows("notes", health.notes, [&](const fleet::Remark& note) {
    out.put("subject", note.subject);
    out.put("text", note.text);
  });
  out.put_rows("streams", agent.report->streams, [&](const Stream& stream) {
    out.put("topic", stream.topic);
    out.put("state", stream.state);
    out.put("waits_for", stream.waits_for);
    put_flow(out, stream);
  });
  std::vector<Loss> own;
  for (const Loss& loss : all_losses)
    if (loss.of_agent() && loss.name == agent.name) own.push_back(loss);
  out.put_rows("losses", own);
}

void describe(Document& out, const Topic& topic) {
  out.put("name", topic.name);
  out.put("internal", topic.internal());
  out.put("partitions", std::ssize(topic.partitions));
  out.put("replicas", topic.replicas());
  out.put("offline", topic.sum(&Partition::offline));
  out.put("under_replicated", topic.sum(&Partition::under_replicated));
  out.put("events", topic.sum(&Partition::events));
  out.put("bytes", topic.sum(&Partition::bytes));
  out.put_rate("events_per_s", topic.events_per_s);
  out.put("cleanup", topic.cleanup);
  out.put("retention_ms", topic.retention_ms);
  out.put("tiered_bytes", topic.tier.bytes);
  out.put("tiered_stored_bytes", topic.tier.stored_bytes);
  out.put("not_uploaded_bytes", topic.tier.pending_bytes);
  out.put("not_uploaded_ms", topic.tier.pending_ms);
  out.put_texts("groups", topic.groups);
}

void describe_fully(Document& out, const Topic& topic) {
  describe(out, topic);
  out.put_rows("partition_list", topic.partitions, [&](const Partition& partition) {
    out.put("partition", partition.index.value());
    out.put("leader", partition.leader.value());
    out.put_json("replicas", "[" + nodes_text(partition.replicas) + "]");
    out.put_json("in_sync", "[" + nodes_text(partition.in_sync) + "]");
    out.put("start", partition.start);
    out.put("end", partition.end);
    out.put("bytes", partition.bytes);
  });
}

void describe(Document& out, const TopicSetting& setting) {
  out.put("name", setting.name);
  out.put("value", setting.value);
  out.put("overridden", setting.overridden);
}

void describe(Document& out, const Group& group) {
  out.put("name", group.name);
  out.put("state", group.state);
  out.put("type", group.type);
  out.put("assignor", group.assignor);
  out.put("members", std::ssize(group.members));
  out.put("lag", group.lag);
  out.put("uncommitted", uncommitted_partitions(group));
  out.put("lag_ms", group.lag_ms);
  out.put("expired", group.expired);
  out.put("trend", group.trend);
  out.put_texts("topics", group.topics);
}

void describe_fully(Document& out, const Group& group) {
  describe(out, group);
  out.put_rows("member_list", group.members, [&](const Member& member) {
    out.put("member", member.id);
    out.put("client", member.client);
    out.put("host", member.host);
    out.put("partitions", member.partitions);
    out.put("protocol", member.classic ? "classic" : "consumer");
  });
  out.put_rows("partition_list", group.positions, [&](const Position& position) {
    out.put("topic", position.topic);
    out.put("partition", position.partition.value());
    out.put("committed", position.committed);
    out.put("end", position.end);
    out.put("lag", position.lag);
    out.put("lag_ms", position.lag_ms);
    out.put("member", position.member);
    out.put("next_member", position.next_member);
  });
}

void describe(Document& out, const Loss& loss) {
  out.put("name", loss.name);
  out.put("kind", loss.is_gap() ? "lost" : "dead_letters");
  out.put("reporter", loss.reporter);
  out.put("topic", loss.topic);
  out.put("subject", loss.subject);
  out.put("reason", loss.reason);
  out.put("explanation", loss.explanation());
  out.put("events", loss.events);
  out.put("records", loss.records);
  out.put("first_ms", loss.first_ms);
  out.put("last_ms", loss.last_ms);
}

void describe(Document& out, const Job& job) {
  out.put("name", job.name);
  out.put("worker", job.worker);
  out.put("kind", job.kind);
  out.put("state", job.state);
  out.put("reason", job.reason);
  out.put("since_ms", job.since_ms);
  out.put_texts("inputs", job.inputs);
  out.put("output", job.output);
  out.put("sql", job.sql);
  out.put_texts("topics", job.topics);
  out.put_texts("tables", job.tables);
  out.put("window", job.window);
  out.put("watched", job.watched);
  out.put("lag", job.lag);
  out.put("records", job.records);
  out.put_rate("records_per_s", job.records_per_s);
  out.put("late", job.late);
  out.put("dead_letters", job.dead_letters);
}

void describe(Document& out, const Series& series) {
  out.put("field", series.field());
  out.put_texts("fields", {series.fields().begin(), series.fields().end()});
  out.put("is_state", series.is_state());
  out.put("step_ms", series.step_ms());
  std::string heard;
  for (const auto& [at_ms, bucket] : series.buckets())
    heard += fmt::format("{}{}", heard.empty() ? "" : ",", bucket.heard);
  out.put_json("heard", '[' + heard + ']');
  out.put_rows("points", series.buckets(), [&](const auto& point) {
    out.put("at_ms", point.first);
    out.put("count", point.second.count);
    out.put_json("mean", fmt::format("{}", point.second.mean));
    out.put_json("min", fmt::format("{}", point.second.min));
    out.put_json("max", fmt::format("{}", point.second.max));
    // A chart holds the last value of a state, of a setpoint, and before a pause.
    const auto next = series.buckets().upper_bound(point.first);
    const bool pauses = next != series.buckets().end() && next->first > point.first + series.step_ms();
    const bool is_held = pauses || series.field().find("setpoint") != std::string::npos;
    if (!series.is_state() && !(is_held && point.second.count > 1)) return;
    out.put_json("last", fmt::format("{}", point.second.last));
    out.put("last_ms", point.second.last_ms);
  });
}

void describe(Document& out, const Event& event, bool embed) {
  out.put("partition", event.partition.value());
  out.put("offset", event.offset);
  out.put("time_ms", event.time_ms);
  put_bytes(out, "key", event.key);
  if (embed && event.value)
    out.put_json("value", *event.value);
  else
    put_bytes(out, "value", event.value);
  out.put("bytes", static_cast<std::int64_t>(event.value_bytes));
  if (event.truncated) out.put("truncated", true);
  out.put_object("headers", [&] {
    std::map<std::string_view, int> seen;  // a JSON parser would keep only one member of each name
    for (const auto& [name, value] : event.headers) {
      const int count = ++seen[name];
      put_bytes(out, count == 1 ? name : fmt::format("{}#{}", name, count), value);
    }
  });
}

}  // namespace edgelog::ops
