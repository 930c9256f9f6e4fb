#pragma once
// Chooses the replicas and settings of every topic that our programs create, so that an acknowledged record is safe on
// Apache Kafka too (docs/reference/protocol.md, "Apache Kafka as the log"). Pure.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace edgelog::wire {

inline constexpr std::int16_t safe_replicas = 3;  // One may be away, and two are in sync.

struct TopicChoice {
  std::int16_t replicas = -1;  // -1: the cluster's default
  std::map<std::string, std::string> settings = {};
  // The topic is safe without these. Hosted services forbid some, and older brokers do not know all.
  std::map<std::string, std::string> optional = {};

  std::map<std::string, std::string> all_settings() const {
    std::map<std::string, std::string> all = settings;
    all.insert(optional.begin(), optional.end());
    return all;
  }
};

// Adds what `wanted` leaves open. Apache Kafka's default is one replica, which acknowledges from memory.
inline TopicChoice safe_topic(std::string_view name, TopicChoice wanted, std::size_t brokers) {
  if (wanted.replicas < 1 && brokers >= std::size_t{safe_replicas}) wanted.replicas = safe_replicas;
  // Where the cluster chooses the replicas, it may choose one, and could then never have two in sync.
  if (wanted.replicas >= safe_replicas)
    wanted.settings.emplace("min.insync.replicas", "2");
  else
    wanted.settings.emplace("flush.messages", "1");
  const auto policy = wanted.settings.find("cleanup.policy");
  const bool is_table = policy != wanted.settings.end() && policy->second == "compact";
  if (!is_table && !name.starts_with("edgelog."))  // A site's clock may be ahead.
    wanted.optional.emplace("message.timestamp.after.max.ms", std::to_string(INT64_MAX));
  return wanted;
}

// Whether a CreateTopics error says that the cluster does not take one of the settings: INVALID_CONFIG or
// POLICY_VIOLATION. The caller then tries without the optional ones, and gives up after that.
constexpr bool refuses_a_setting(int error_code) { return error_code == 40 || error_code == 44; }

}  // namespace edgelog::wire
