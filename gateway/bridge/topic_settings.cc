#include "gateway/bridge/topic_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "common/text/numbers.h"

namespace edgelog::gateway {
namespace {

constexpr std::int64_t day_ms = 86'400'000;
constexpr std::int64_t kafka_memory_max_ms = std::numeric_limits<std::int32_t>::max();  // 24.8 days
constexpr std::int64_t no_limit = std::numeric_limits<std::int64_t>::max();

const std::string* find(const SettingsMap& settings, const std::string& name) {
  const auto found = settings.find(name);
  return found == settings.end() ? nullptr : &found->second;
}

}  // namespace

std::optional<std::int64_t> number_of(const SettingsMap& settings, const std::string& name) {
  const std::string* const text = find(settings, name);
  return text ? text::to_number<std::int64_t>(*text) : std::nullopt;
}

const std::vector<std::string>& judged_topic_settings() {
  static const std::vector<std::string> names{"cleanup.policy",
                                              "compression.type",
                                              "flush.messages",
                                              "message.timestamp.type",
                                              "message.timestamp.after.max.ms",
                                              "retention.ms",
                                              "retention.bytes",
                                              "max.message.bytes",
                                              "min.insync.replicas",
                                              "unclean.leader.election.enable"};
  return names;
}

const std::vector<std::string>& judged_broker_settings() {
  static const std::vector<std::string> names{memory_of_kafka, memory_of_cloud_broker};
  return names;
}

wire::TopicChoice settings_to_create(bool compacted, const ExpectedSettings& expected) {
  wire::TopicChoice wanted{
      expected.replication,
      {{"cleanup.policy", compacted ? "compact" : "delete"}, {"message.timestamp.type", "CreateTime"}}};
  if (compacted) {
    wanted.optional["segment.ms"] = "600000";  // only closed segments are compacted
  } else {
    wanted.optional["compression.type"] = "producer";
    wanted.settings["retention.ms"] = std::to_string(to_millis(expected.retention));
    if (expected.tiered) wanted.settings["remote.storage.enable"] = "true";
    constexpr std::int64_t kafka_default = 1'048'588;
    if (expected.batch_bytes_max > kafka_default)
      wanted.settings["max.message.bytes"] = std::to_string(expected.batch_bytes_max);
  }
  // Sites write the gateway's own topics too, so all count as theirs. `expected` has counted the brokers.
  return wire::safe_topic("", std::move(wanted), 0);
}

std::vector<std::string> judge_topic(const std::string& topic, const SettingsMap& settings, bool compacted,
                                     const TopicShape& shape, const ExpectedSettings& expected) {
  std::vector<std::string> out;
  const std::size_t replicas_wanted = expected.replication > 0 ? static_cast<std::size_t>(expected.replication)
                                                               : std::min<std::size_t>(safe_replication, shape.brokers);
  if (shape.replicas > 0 && shape.replicas < replicas_wanted)
    out.push_back(fmt::format("topic {}: {} of {} replicas: what only these have is lost with them", topic,
                              shape.replicas, replicas_wanted));
  const auto expect = [&](const char* name, std::string_view wish, const char* why) {
    const std::string* const is = find(settings, name);
    if (is && *is != wish)
      out.push_back(fmt::format("topic {}: {} is {}, expected {}: {}", topic, name, *is, wish, why));
  };
  expect("cleanup.policy", compacted ? "compact" : "delete",
         compacted ? "it keeps the last state of each agent" : "compaction would take events away");
  expect("message.timestamp.type", "CreateTime", "the time of taking must stay");
  if (compacted) return out;
  // With gzip the broker repacks the zstd batches of agents up to 0.3. It keeps what recovery goes by: the producer id,
  // the sequence numbers and the records' headers.
  if (const std::string* const codec = find(settings, "compression.type"); codec != nullptr && *codec != "gzip")
    expect("compression.type", "producer", "the broker would repack every batch; gzip is accepted too");
  expect("unclean.leader.election.enable", "false", "acknowledged events could be lost");
  if (const auto ahead = number_of(settings, "message.timestamp.after.max.ms"); ahead && *ahead < no_limit)
    out.push_back(fmt::format(
        "topic {}: message.timestamp.after.max.ms is {}, expected {}: an agent whose clock runs ahead would be refused",
        topic, *ahead, no_limit));
  const bool unlimited = expected.retention == unlimited_retention;
  if (const auto kept = number_of(settings, "retention.ms");
      kept && *kept >= 0 && (unlimited || *kept < to_millis(expected.retention)))
    out.push_back(fmt::format("topic {}: retention.ms is {}, expected {}{}: outage plus reading time", topic, *kept,
                              unlimited ? "" : "at least ", to_millis(expected.retention)));
  if (const auto most = number_of(settings, "retention.bytes"); most && *most >= 0)
    out.push_back(
        fmt::format("topic {}: retention.bytes is {}, expected -1: a busy day would delete events before "
                    "retention.ms",
                    topic, *most));
  if (const auto flushed = number_of(settings, "flush.messages");
      !shape.flushes && shape.replicas > 0 && shape.replicas < std::size_t{safe_replication} && flushed && *flushed > 1)
    out.push_back(
        fmt::format("topic {}: flush.messages is {}, expected 1 with fewer than {} replicas: a power cut "
                    "could lose acknowledged events",
                    topic, *flushed, safe_replication));
  if (const auto most = number_of(settings, "max.message.bytes"); most && *most < expected.batch_bytes_max)
    out.push_back(
        fmt::format("topic {}: max.message.bytes is {}, expected at least {}", topic, *most, expected.batch_bytes_max));
  if (const auto replicas = number_of(settings, "min.insync.replicas");
      !shape.flushes && shape.replicas >= 3 && replicas && *replicas < 2)
    out.push_back(fmt::format("topic {}: min.insync.replicas is {}, expected 2: one replica alone could acknowledge",
                              topic, *replicas));
  return out;
}

std::vector<std::string> judge_broker(const SettingsMap& settings) {
  const auto memory = number_of(settings, memory_of_kafka);
  if (settings.contains(memory_of_cloud_broker) || !memory || *memory >= kafka_memory_max_ms) return {};
  return {fmt::format(
      "broker: {} is {} ({} days), at most {} is possible: what is older than half of it goes through a look",
      memory_of_kafka, *memory, *memory / day_ms, kafka_memory_max_ms)};
}

}  // namespace edgelog::gateway
