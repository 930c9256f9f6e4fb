#include "cli/kafka/declarations.h"

#include "cli/kafka/follower.h"
#include "cli/kafka/table_writer.h"
#include "common/fleet/records.h"
#include "common/uplink/commands.h"

namespace edgelog::cli {
namespace {

Status ensure_command_log(Cluster& cluster, std::string_view name, const char* timestamps) {
  if (cluster.topic(name)) return Ok{};
  NewTopic topic = durable_topic(cluster, std::string(name));
  topic.settings["message.timestamp.type"] = timestamps;
  topic.settings["message.timestamp.after.max.ms"] = std::to_string(INT64_MAX);  // A site's clock may be wrong.
  const Status created = create_topic(cluster, topic);
  return created || created.error().code != Code::exists ? created : cluster.refresh();
}

Status put_declaration(Cluster& cluster, const std::string& topic, const std::optional<std::string>& value) {
  TableWriter writer(cluster, std::string(fleet::sites_topic));
  writer.put(fleet::declaration_key(topic), value);
  return writer.flush();
}

}  // namespace

Result<std::optional<fleet::Declaration>> read_declaration(Cluster& cluster, const std::string& topic) {
  const std::string key = fleet::declaration_key(topic);
  std::optional<fleet::Declaration> found;
  const Status read = Follower(cluster, std::string(fleet::sites_topic)).read_on([&](const EventView& record) {
    if (record.key() == key) found = fleet::decode_declaration(record.value());
    return true;
  });
  if (!read) return read.error();
  return found;
}

bool holds(const fleet::Declaration& declaration, const Cluster& cluster, const std::string& topic) {
  const auto commands = cluster.topic(topic), handovers = cluster.topic(fleet::handovers_topic);
  return commands && commands->id == declaration.topic_id && handovers && handovers->id == declaration.handovers_id;
}

// Gateways read back to the longest wait and a day more, so the retention is well above that.
NewTopic durable_topic(const Cluster& cluster, std::string name, std::int16_t replicas) {
  constexpr std::int64_t retention_ms = 30 * 86'400'000LL;
  constexpr std::int16_t safe_replicas = 3;
  if (replicas < 0 && std::ssize(cluster.brokers()) >= safe_replicas) replicas = safe_replicas;
  NewTopic topic{std::move(name), 1, replicas, {{"cleanup.policy", "delete"}}};
  topic.settings["retention.ms"] = std::to_string(retention_ms);
  if (replicas >= safe_replicas)
    topic.settings["min.insync.replicas"] = "2";
  else
    topic.settings["flush.messages"] = "1";
  return topic;
}

Status declare_for_commands(Cluster& cluster, const std::string& topic, Duration wait) {
  TRY(ensure_table(cluster, std::string(fleet::sites_topic)));
  TRY(ensure_command_log(cluster, uplink::outcomes_topic, "CreateTime"));
  TRY(ensure_command_log(cluster, fleet::handovers_topic, "LogAppendTime"));
  const auto before = read_declaration(cluster, topic);
  if (!before) return before.error();
  const auto commands = cluster.topic(topic), handovers = cluster.topic(fleet::handovers_topic);
  if (!commands || !handovers) return commands ? handovers.error() : commands.error();
  if (commands->id == Uuid{})
    return Error{Code::unsupported, "commands need topic ids, which Apache Kafka has from version 2.8 on"};
  fleet::Declaration declaration{commands->id, handovers->id, wait, io::wall_now()};
  if (const auto& known = *before; known)
    declaration.since =
        holds(*known, cluster, topic) ? known->since : std::max(declaration.since, known->since + milliseconds(1));
  return put_declaration(cluster, topic, fleet::encode(declaration));
}

Status withdraw_declaration(Cluster& cluster, const std::string& topic) {
  return put_declaration(cluster, topic, std::nullopt);
}

}  // namespace edgelog::cli
