#pragma once
// What lakes announce in the log: where their catalogs are, and which topics they keep for union reads.
// docs/internals/formats.md has the record. Only administrators and the role `lake` may write one.
#include "lake/reader/query_results.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

inline constexpr const char* lakes_topic = "edgelog.connect.lakes";
// The key under which `edgelog migrate` describes the cluster that this one continues. No lake's name has a slash.
inline constexpr const char* former_cluster_key = "/former";

// What a table had when it was lost; see lost_history.h. The first members are those of its KeptTopic.
struct LostHistory {
  std::string table = {}, topic_id = {};
  std::int64_t from_ms = 0, until_ms = 0;  // The log had every event from the second on.
  std::int64_t noticed_ms = 0, complete_since_ms = 0, retention_ms = 0;
  bool has_former_log = false;  // It had rows of offsets that the present log has given out again.
  bool operator==(const LostHistory&) const = default;
};

struct FormerTopic {
  Uuid id{};
  std::vector<std::int64_t> ends = {};  // By partition.
  bool operator==(const FormerTopic&) const = default;
};

struct KeptTopic {
  std::int64_t retention_ms = 0;               // 0 is unlimited.
  std::int64_t complete_since_ms = 0;          // The log deleted earlier events that the table never got; or 0.
  std::int64_t senders_since_ms = 0;           // Rows from before this time may lack a sender; or 0.
  std::optional<std::int64_t> oldest_ms = {};  // The earliest event_time, if it is known to be of today's topic.
  std::int64_t lost_until_ms = 0;              // It has earlier rows whose records a restore took from the log; or 0.
  std::int64_t epoch = -1;                     // The greatest leader epoch in which the table has checked a position.
  bool is_awaited = false;  // It was announced before it existed, and its table has not begun to read it.
  // The table's uuid, and the first id of the topic, if the table follows that. Version 0.8 announces neither.
  std::string table = {}, topic_id = {};
  std::optional<LostHistory> lost = {};
  std::optional<FormerTopic> former = {};  // Only under former_cluster_key.
  bool has_results = false;                // A query has written to the topic.
  bool operator==(const KeptTopic&) const = default;
};

// With an earlier loss, it names one period that spans both.
void add_loss(KeptTopic& kept, const LostHistory& lost);

struct Offer {
  std::string lake;
  std::vector<std::string> urls;  // Each of the lake's workers may have a catalog. Without any, it only names losses.
  std::map<std::string, KeptTopic> topics;
  bool is_withdrawn = false;  // Its server has left the cluster, so its worker must not announce it again.
  bool operator==(const Offer&) const = default;
};

// Each replaces the record of its lake.
Status write_offers(Cluster& cluster, const std::vector<Offer>& offers);

// There are none for a login that may not read their topic. The cluster need not list that topic.
Result<std::vector<Offer>> read_offers(Cluster& cluster);
// The same, but such a login gets Code::denied.
Result<std::vector<Offer>> read_offers_or_denial(Cluster& cluster);
// Those that have a catalog and the topic, with the most complete table first.
std::vector<Offer> offers_of(std::vector<Offer> offers, const std::string& topic,
                             QueryResults results = QueryResults::left_out);

}  // namespace edgelog::ops
