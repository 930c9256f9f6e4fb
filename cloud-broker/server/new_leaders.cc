#include "cloud-broker/server/new_leaders.h"

#include <algorithm>
#include <vector>

#include "common/wire/create_partitions.h"
#include "common/wire/create_topics.h"
#include "common/wire/decode_request.h"
#include "common/wire/header.h"

namespace edgelog::broker {

namespace {

constexpr std::size_t creations_max = 1'000;
constexpr Duration election_wait_max = seconds(5);
constexpr Duration election_poll = milliseconds(5);

// Half of the request's timeout leaves time for the response to arrive. Older versions of librdkafka send no timeout.
Duration election_wait(wire::Millis timeout) {
  return timeout.value() > 0 ? std::min(milliseconds(timeout.value() / 2), election_wait_max) : seconds(1);
}

template <class Response, class Result>
std::vector<std::string> refused_in(Bytes body, wire::Version version, std::vector<Result> Response::* results) {
  std::vector<std::string> names;
  if (Response response; wire::decode(body, version, response)) {
    for (const Result& result : response.*results)
      if (result.error_code != wire::ErrorCode::none) names.push_back(result.name);
  }
  return names;
}

std::vector<std::string> refused_topics(const wire::Api& api, wire::Version version, const Reply& reply) {
  Buffer whole;
  for (const Buffer& part : reply.parts) append(whole, part);
  Bytes body = whole;
  if (std::int32_t correlation_id = 0; !wire::take_response_header(body, api, version, correlation_id)) return {};
  return api.key == wire::create_topics_api.key ? refused_in(body, version, &wire::CreateTopicsResponse::topics)
                                                : refused_in(body, version, &wire::CreatePartitionsResponse::results);
}

}  // namespace

void NewLeaders::asked(const Context& context, Bytes body) {
  if (cluster_ == nullptr || creations_.size() >= creations_max) return;
  Creation creation{context.api, context.version, context.at.now};
  if (context.api->key == wire::create_topics_api.key) {
    wire::CreateTopicsRequest request;
    if (!wire::decode_request(body, context.version, request) || request.validate_only) return;
    for (const auto& topic : request.topics) creation.topics[topic.name] = {};
    creation.until = context.at.now + election_wait(request.timeout_ms);
  } else if (context.api->key == wire::create_partitions_api.key) {
    wire::CreatePartitionsRequest request;
    if (!wire::decode_request(body, context.version, request) || request.validate_only) return;
    for (const auto& topic : request.topics) creation.topics[topic.name] = {.partitions_min = topic.count};
    creation.until = context.at.now + election_wait(request.timeout_ms);
  } else {
    return;
  }
  creations_.emplace(std::pair{context.connection, context.ticket}, std::move(creation));
}

void NewLeaders::respond(ConnectionId connection, Ticket request, Reply reply) {
  const auto found = creations_.find({connection, request});
  if (found == creations_.end()) return clients_.respond(connection, request, std::move(reply));
  Creation& creation = found->second;
  for (const std::string& name : refused_topics(*creation.api, creation.version, reply)) creation.topics.erase(name);
  creation.reply = std::move(reply);
}

bool NewLeaders::has_leaders(const std::string& name, Progress& progress) const {
  const Topic* const topic = controller_.find(name);
  if (topic == nullptr || topic->partitions < progress.partitions_min) return false;
  for (; progress.led < topic->partitions; ++progress.led) {
    const PartitionId partition{topic->id, PartitionIndex{progress.led}};
    if (cluster_->leader(partition).node.value() < 0 || cluster_->leading(partition) == Leading::starting) return false;
  }
  return true;
}

void NewLeaders::end_of_turn(Instant now) {
  for (auto each = creations_.begin(); each != creations_.end();) {
    auto& topics = each->second.topics;
    while (each->second.reply && !topics.empty() && has_leaders(topics.begin()->first, topics.begin()->second))
      topics.erase(topics.begin());
    if (now < each->second.until && !(each->second.reply && topics.empty())) {
      ++each;
      continue;
    }
    // A response that has not come by now passes at once when it does.
    auto done = creations_.extract(each++);
    if (auto& reply = done.mapped().reply) clients_.respond(done.key().first, done.key().second, std::move(*reply));
  }
  again_ = creations_.empty() ? never : now + election_poll;
}

}  // namespace edgelog::broker
