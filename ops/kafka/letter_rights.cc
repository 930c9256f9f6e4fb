#include "ops/kafka/letter_rights.h"

#include "common/uplink/names.h"
#include "common/wire/fetch.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

// It has connections of its own, because the search is in the middle of an answer.
bool may_read_topic(const ClusterOptions& login, const std::string& topic) {
  constexpr wire::Version last_with_names = 12;
  Cluster cluster(login);
  if (topic.empty() || !cluster.refresh(topic)) return false;
  wire::FetchRequest request;
  request.topics.emplace_back().topic = topic;
  auto& wanted = request.topics[0].partitions.emplace_back();
  wanted.partition = PartitionIndex{0};
  wanted.fetch_offset = Offset{INT64_MAX / 2};
  wanted.partition_max_bytes = 1;
  const auto answer =
      cluster.ask<wire::FetchResponse>(cluster.leader(topic, wanted.partition), request, last_with_names);
  if (!answer || answer->topics.empty() || answer->topics[0].partitions.empty()) return false;
  const wire::ErrorCode code = answer->topics[0].partitions[0].error_code;
  return code == wire::ErrorCode::none || code == wire::ErrorCode::offset_out_of_range;
}

}  // namespace

void hide_unreadable_letters(Search& search, const ClusterOptions& login) {
  if (search.topic != uplink::dead_letter_topic) return;
  search.also = [also = search.also, login, readable = std::map<std::string, bool>()](const EventView& event) mutable {
    if (also && !also(event)) return false;
    if (event.value().find("unresolved") == std::string_view::npos) return true;
    json::Reader reader;
    const Object letter = Object::parse(reader, event.value());
    if (!letter.valid()) return false;
    if (letter.text("reason") != "unresolved") return true;
    const auto [known, fresh] = readable.try_emplace(letter.text("stream"));
    if (fresh) known->second = may_read_topic(login, known->first);
    return known->second;
  };
}

}  // namespace edgelog::ops
