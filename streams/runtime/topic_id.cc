#include "streams/runtime/topic_id.h"

#include "common/base/log.h"
#include "common/text/base64.h"
#include "ops/adapters/worker_login.h"
#include "ops/kafka/undeleted.h"

namespace edgelog::streams {
namespace {

Result<ops::Topic> described_topic(const KafkaSettings& kafka, const std::string& topic) {
  const auto login = TAKE(ops::worker_login(kafka.brokers, kafka.properties, milliseconds(kafka.request_ms)));
  ops::Cluster cluster(login);
  TRY(cluster.refresh(topic));
  auto found = cluster.topic(topic);
  TRY(found);
  const auto undeletion = TAKE(ops::undeletion_of(cluster, topic));
  if (!undeletion.previous_ids.empty()) found->id = undeletion.previous_ids.front();
  return found;
}

}  // namespace

std::string topic_id_of(const KafkaSettings& kafka, const std::string& topic) {
  const auto found = described_topic(kafka, topic);
  if (found) return found->id == decltype(found->id){} ? std::string() : text::base64url(found->id);
  LOG(warning,
      "cannot learn the id of topic {}: {}; the query runs, but cannot tell whether that topic was created again, so "
      "repeat any seek that preceded this start",
      topic, found.error().what);
  return {};
}

}  // namespace edgelog::streams
