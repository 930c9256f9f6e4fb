#include "cli/watch/event_feed.h"

#include <fmt/format.h>

#include "cli/kafka/topics.h"
#include "cli/model/object.h"
#include "common/base/log.h"
#include "common/text/base64.h"
#include "common/text/numbers.h"

namespace edgelog::cli {
namespace {

constexpr std::string_view place_prefix = "read/";

bool holds_site_events(const Topic& topic) { return !topic.internal() && !is_dead_letter_topic(topic.name); }

}  // namespace

void EventFeed::load(const EventView& record) {
  constexpr std::size_t partitions_max = 100'000;
  if (!record.key().starts_with(place_prefix)) return;
  const std::string topic(record.key().substr(place_prefix.size()));
  const Object told = Object::parse(json_, record.value());
  Place place{told.text("topic_id")};
  for (const json::Value& next : told.array("next", partitions_max))
    place.next.push_back(text::number_in<std::int64_t>(next.raw));
  for (Places* places : {&places_, &saved_}) {
    places->erase(topic);
    if (told.valid()) places->emplace(topic, place);
  }
}

void EventFeed::save(const Places& places, const Tracker::Write& write) {
  for (const auto& [topic, place] : saved_)
    if (!places.contains(topic)) write(std::string(place_prefix) + topic, std::nullopt);
  for (const auto& [topic, place] : places)
    if (const auto old = saved_.find(topic); old == saved_.end() || old->second != place)
      write(std::string(place_prefix) + topic,
            fmt::format(R"({{"v":1,"topic_id":"{}","next":[{}]}})", place.id, fmt::join(place.next, ",")));
  saved_ = places;
}

// A topic that is new to us may hold years. Three weeks are enough to learn a rhythm.
Status EventFeed::add_lanes(const Topic& topic, std::vector<Lane>& lanes) {
  constexpr std::int64_t history_ms = 21 * 86'400'000LL, history_offsets_max = 1'000'000;
  if (topic.sum(&Partition::offline) > 0)
    return Error{Code::timeout, fmt::format("topic {}: a partition's leader does not answer", topic.name)};
  const std::string id = text::base64url(topic.id);
  auto found = places_.find(topic.name);
  if (found == places_.end() || found->second.id != id) {
    auto starts = offsets_at(cluster_, topic.name, io::wall_now().value() - history_ms);
    if (!starts) return starts.error();
    for (std::size_t i = 0; i < std::min(starts->size(), topic.partitions.size()); ++i) {
      const Partition& partition = topic.partitions[i];
      const bool small = partition.events() <= history_offsets_max / 100;
      (*starts)[i] = small ? partition.start : std::max((*starts)[i], partition.end - history_offsets_max);
    }
    found = places_.insert_or_assign(topic.name, Place{id, *starts}).first;
  }
  std::vector<std::int64_t>& next = found->second.next;
  next.resize(topic.partitions.size());
  for (std::size_t i = 0; i < next.size(); ++i) {
    const Partition& partition = topic.partitions[i];
    next[i] = std::min(std::max(next[i], partition.start), partition.end);
    if (next[i] < partition.end) lanes.push_back({&found->first, {partition.index, next[i], partition.end}, &next[i]});
  }
  return Ok{};
}

Status EventFeed::read_lane(Lane& lane, Tracker& tracker) {
  const std::uint32_t source = registry_.source_number({*lane.topic, lane.range.partition});
  Status status = reader_.read_some(*lane.topic, lane.range, [&](const EventView& event) {
    tracker.add(event, source);
    events_.add();
    return true;
  });
  *lane.next = lane.range.from;
  return status;
}

Result<bool> EventFeed::read(Tracker& tracker) {
  std::vector<Topic> topics = cluster_.topics();
  std::erase_if(topics, [](const Topic& topic) { return !holds_site_events(topic); });
  std::erase_if(places_, [&](const auto& entry) { return !find_named(topics, entry.first); });
  std::erase_if(refused_, [](const auto& entry) { return entry.second < io::boottime_now(); });
  add_offsets(cluster_, topics);

  // A login may be kept from some topics. That is a fault only where it would make known devices fall silent.
  Status outcome = Ok{};
  const auto failed = [&](const std::string& topic, const Error& error) {
    if (error.code == Code::timeout || registry_.has_devices_in(topic)) return void(outcome = error);
    LOG(debug, "{}; the devices of this topic are not watched", error.what);
    refused_[topic] = io::boottime_now() + seconds(60);
  };
  std::vector<Lane> lanes;
  for (const Topic& topic : topics)
    if (!refused_.contains(topic.name))
      if (const Status added = add_lanes(topic, lanes); !added) failed(topic.name, added.error());
  for (const Instant end = io::boottime_now() + seconds(3); !lanes.empty() && io::boottime_now() < end;)
    std::erase_if(lanes, [&](Lane& lane) {
      const Status read = read_lane(lane, tracker);
      if (!read) failed(*lane.topic, read.error());
      return !read || lane.range.size() == 0;
    });
  if (!outcome) return outcome.error();
  return lanes.empty();
}

}  // namespace edgelog::cli
