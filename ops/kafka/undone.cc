#include "ops/kafka/undone.h"

#include "common/json/builder.h"
#include "common/text/numbers.h"
#include "common/uplink/imported.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

// Asking for the topic by name would be a refusal in the audit trail for as long as nothing is undone.
Status visit_undone_topic(ClusterOptions login, const Reader::Visit& visit) {
  login.shows = {};
  Cluster cluster(std::move(login));
  TRY(cluster.refresh());
  return Follower(cluster, undone_topic).read_on(visit);
}

}  // namespace

Result<std::set<ProducerId>> read_undone(const ClusterOptions& login) {
  std::set<ProducerId> undone;
  const Status read = visit_undone_topic(login, [&undone](const EventView& record) {
    if (const auto id = text::to_number<std::int64_t>(record.key())) undone.emplace(*id);
    return true;
  });
  if (!read) return Error{read.error().code, "cannot tell which imports were undone: " + read.error().what};
  return undone;
}

Status mark_undone(Cluster& cluster, ProducerId import, const ImportedPeriod& period) {
  ASSERT(uplink::is_import_producer_id(import));
  TRY(ensure_table(cluster, undone_topic));
  TableWriter writer(cluster, undone_topic);
  json::Builder value;
  value.integer("v", 1).text("topic", period.topic).integer("from_ms", period.from_ms).integer("to_ms", period.to_ms);
  writer.put(std::to_string(import.value()), value.json());
  return writer.flush();
}

Result<std::int64_t> read_expiry_mark(const ClusterOptions& login, const std::string& topic) {
  const std::string key = expiry_mark_prefix + topic;
  std::int64_t until_ms = 0;
  json::Reader reader;
  const Status read = visit_undone_topic(login, [&](const EventView& record) {
    if (record.key() == key) until_ms = Object::parse(reader, record.value()).count("until_ms");
    return true;
  });
  if (!read) return Error{read.error().code, "cannot tell what retention has deleted: " + read.error().what};
  return std::max<std::int64_t>(until_ms, 0);
}

Status write_expiry_mark(Cluster& cluster, const std::string& topic, std::int64_t until_ms) {
  TRY(ensure_table(cluster, undone_topic));
  TableWriter writer(cluster, undone_topic);
  writer.put(expiry_mark_prefix + topic, json::Builder().integer("v", 1).integer("until_ms", until_ms).json());
  return writer.flush();
}

}  // namespace edgelog::ops
