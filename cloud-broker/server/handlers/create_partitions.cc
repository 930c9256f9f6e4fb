// CreatePartitions (37), versions 0-3. `count` is the new total. Answered once durable.
// Refuses per topic: 29, 3, 17 (internal), 37 (not more than there are), 39 (assigned to a broker that is not
// there), 42 (named twice), 44, 56.
#include "common/wire/create_partitions.h"

#include <map>
#include <utility>

#include "cloud-broker/server/audit_trail.h"
#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

using wire::CreatePartitionsRequest;
using wire::CreatePartitionsResponse;
using wire::ErrorCode;

MetadataDecision decide(const World& world, const CreatePartitionsRequest::Topic& topic, bool twice) {
  if (twice) return {ErrorCode::invalid_request, "Duplicate topic in request.", {}};
  MetadataDecision decision = world.controller.add_partitions(topic.name, topic.count);
  if (decision.error != ErrorCode::none || !topic.assignments) return decision;
  if (topic.assignments->size() !=
      static_cast<std::size_t>(topic.count - world.controller.find(topic.name)->partitions))
    return {ErrorCode::invalid_replica_assignment, "One assignment per new partition is needed.", {}};
  Replicas chosen;
  for (const auto& each : *topic.assignments) {
    if (Refusal bad = check_replicas(each.broker_ids, brokers_of(world)); bad.error != ErrorCode::none)
      return {bad.error, std::move(bad.message), {}};
    chosen.push_back(each.broker_ids);
  }
  return world.controller.add_partitions(topic.name, topic.count, chosen);
}

}  // namespace

void handle_create_partitions(World& world, const Context& context, const wire::CreatePartitionsRequest& request) {
  std::map<std::string, int> named;
  for (const auto& topic : request.topics) ++named[topic.name];
  const auto collected = collect<CreatePartitionsResponse>(world, context);
  collected->response.results.reserve(named.size());
  for (const auto& topic : request.topics) {
    const int times = std::exchange(named[topic.name], 0);
    if (times == 0) continue;  // it was answered where it was named first
    const std::size_t i = collected->response.results.size();
    collected->response.results.emplace_back().name = topic.name;
    MetadataDecision decision = decide(world, topic, times > 1);
    if (request.validate_only) decision.record.reset();
    collected->expect();
    world.trail->perform(context, std::move(decision), [collected, i](ErrorCode error, std::string why) {
      collected->response.results[i].error_code = error;
      collected->response.results[i].error_message = text_or_null(std::move(why));
      collected->arrive();
    });
  }
  collected->arrive();
}

}  // namespace edgelog::broker
