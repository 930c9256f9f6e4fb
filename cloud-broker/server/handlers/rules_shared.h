#pragma once
// Most requests list topics with partitions, and most responses give an error for each partition. Kafka's schemas
// name those fields in several ways.
#include "cloud-broker/server/handlers/guard.h"

namespace edgelog::broker::rules {

auto& name_in(auto& topic) {
  if constexpr (requires { topic.name; })
    return topic.name;
  else
    return topic.topic;
}

auto& partitions_in(auto& topic) {
  if constexpr (requires { topic.partitions; })
    return topic.partitions;
  else if constexpr (requires { topic.partition_indexes; })
    return topic.partition_indexes;
  else
    return topic.partition_result;
}

auto& index_in(auto& partition) {
  if constexpr (requires { partition.partition_index; })
    return partition.partition_index;
  else if constexpr (requires { partition.partition; })
    return partition.partition;
  else if constexpr (requires { partition.partition_id; })
    return partition.partition_id;
  else if constexpr (requires { partition.index; })
    return partition.index;
  else
    return partition;
}

// The answer for a topic whose partitions all have `error`, and no offsets.
template <class Answer>
Answer failed_topic(const auto& topic, ErrorCode error) {
  Answer answer;
  name_in(answer) = name_in(topic);
  for (const auto& wanted : partitions_in(topic)) {
    auto& out = partitions_in(answer).emplace_back();
    index_in(out) = index_in(wanted);
    out.error_code = error;
    if constexpr (requires { out.base_offset; }) out.base_offset = Offset{-1};
    if constexpr (requires { out.high_watermark; }) out.high_watermark = Offset{-1};
    if constexpr (requires { out.low_watermark; }) out.low_watermark = Offset{-1};
    if constexpr (requires { out.committed_offset; }) out.committed_offset = Offset{-1};
    if constexpr (requires { out.metadata; }) out.metadata = "";
    if constexpr (requires { out.records; }) out.records = Bytes{};
  }
  return answer;
}

template <class Answer>
void fail_topics(const auto& topics, ErrorCode error, std::vector<Answer>& answers) {
  for (const auto& topic : topics) answers.push_back(failed_topic<Answer>(topic, error));
}

// Answers with the same error for every partition.
template <class Response>
bool refuse_partitions(Guard& guard, const auto& topics, Resource denied) {
  Response response;
  fail_topics(topics, denial_of(denied), response.topics);
  return guard.refuse(std::move(response));
}

// Answers with one error for the whole request.
template <class Response>
bool refuse_request(Guard& guard, Resource denied, Response response = {}) {
  response.error_code = denial_of(denied);
  if constexpr (requires { response.error_message; }) response.error_message = denial_text(denied);
  return guard.refuse(std::move(response));
}

// A `denial` for Guard::filter(): the caller needs `operation` on the topic.
template <class Answer>
auto topic_denial(Guard& guard, Operation operation) {
  return [&guard, operation](const auto& topic) -> std::optional<Answer> {
    if (guard.demands(operation, Resource::topic, name_in(topic))) return std::nullopt;
    return failed_topic<Answer>(topic, ErrorCode::topic_authorization_failed);
  };
}

template <class Response>
bool filter_topics(Guard& guard, auto& topics, Operation operation) {
  return guard.filter(topics, &Response::topics, topic_denial<typename Response::Topic>(guard, operation));
}

}  // namespace edgelog::broker::rules
