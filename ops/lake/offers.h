#pragma once
// What lakes announce in the log: where their catalogs are, and which topics they keep for union reads.
// docs/internals/formats.md has the record. Only administrators and the role `lake` may write one.
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

inline constexpr const char* lakes_topic = "edgelog.connect.lakes";

struct KeptTopic {
  std::int64_t retention_ms = 0;               // 0 is unlimited.
  std::int64_t complete_since_ms = 0;          // The log deleted earlier events that the table never got; or 0.
  std::int64_t senders_since_ms = 0;           // Rows from before this time may lack a sender; or 0.
  std::optional<std::int64_t> oldest_ms = {};  // The earliest event_time, if it is known to be of today's topic.
  std::int64_t lost_until_ms = 0;              // It has earlier rows whose records a restore took from the log; or 0.
  std::int64_t epoch = -1;                     // The greatest leader epoch in which the table has checked a position.
  bool is_awaited = false;  // It was announced before it existed, and its table has not begun to read it.
  bool operator==(const KeptTopic&) const = default;
};

struct Offer {
  std::string lake;
  std::vector<std::string> urls;  // Each of the lake's workers may have a catalog.
  std::map<std::string, KeptTopic> topics;
  bool operator==(const Offer&) const = default;
};

// The value of the record, whose key is the lake's name.
std::string encode_offer(const Offer& offer);

// There are none for a login that may not read their topic. The cluster need not list that topic.
Result<std::vector<Offer>> read_offers(Cluster& cluster);
// The same, but such a login gets Code::denied.
Result<std::vector<Offer>> read_offers_or_denial(Cluster& cluster);
// Those that have the topic, with the most complete table first.
std::vector<Offer> offers_of(std::vector<Offer> offers, const std::string& topic);

}  // namespace edgelog::ops
