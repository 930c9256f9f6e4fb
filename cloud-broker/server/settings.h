#pragma once
// What a shard is told by its configuration. main.cc has the table with units and reasons.
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cloud-broker/controller/controller.h"
#include "cloud-broker/group/types.h"
#include "cloud-broker/server/caller.h"
#include "cloud-broker/tier/settings.h"
#include "cloud-broker/transaction/settings.h"
#include "common/base/ids.h"

namespace edgelog::broker {

// One of the setting `listeners`. Without SASL, a client is known by its certificate, or is User:ANONYMOUS.
struct ListenerSettings {
  Advertised address;
  bool tls = false, sasl = false;
  std::string_view protocol() const {
    return sasl ? (tls ? "SASL_SSL" : "SASL_PLAINTEXT") : (tls ? "SSL" : "PLAINTEXT");
  }
};

struct BrokerSettings {
  NodeId node{1};
  std::string advertised_host = "127.0.0.1";  // empty: where the client reached the broker
  std::int32_t advertised_port = 9092;        // of `listen`, like the host; 0 without it
  std::vector<ListenerSettings> listeners;
  std::string superuser_password;       // empty: there is no user `admin`
  std::string data_directory = "data";  // as clients are told
  bool auto_create_topics = true;
  std::size_t connections_max = 4000;
  std::size_t user_connections_max = 0;        // of one user, or of one address without a login; 0: no limit of its own
  std::int32_t fetch_bytes_max = 57'671'680;   // of one Fetch response: Kafka's fetch.max.bytes on the broker
  std::int32_t produce_waiting_max = 100'000;  // unanswered Produce requests of all clients
  std::int32_t fetch_waiting_max = 100'000;    // parked Fetch requests
  std::size_t plain_bytes_max = 256u << 20;    // of one batch once decompressed
  std::int64_t agent_producer_memory_ms = 7'776'000'000;  // how long the store remembers an agent's id: 90 days
  std::function<void()> count_skipped_time =
      {};  // makes all time count towards ages (docs/internals/decisions/retention.md)
  std::function<bool()> has_third_of_disk_free = {};  // Without it, retention waits for no lake.
  ControllerSettings controller;
  group::Settings groups;
  transaction::Settings transactions;
  tier::Settings tier;
};

}  // namespace edgelog::broker
