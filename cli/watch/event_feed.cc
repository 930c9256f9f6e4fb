#include "cli/watch/event_feed.h"

#include <fmt/format.h>

#include "cli/kafka/topics.h"
#include "cli/model/losses.h"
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
  for (const json::Value& old : told.array("old", partitions_max))
    place.old.push_back(text::number_in<std::int64_t>(old.raw));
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
            fmt::format(R"({{"v":1,"topic_id":"{}","next":[{}],"old":[{}]}})", place.id, fmt::join(place.next, ","),
                        fmt::join(place.old, ",")));
  saved_ = places;
}

std::int64_t EventFeed::Lane::old_end() const {
  const auto index = static_cast<std::size_t>(range.partition.value());
  return index < place->old.size() ? place->old[index] : 0;
}

bool EventFeed::has_read_old_events(const std::string& topic) const {
  const auto found = places_.find(topic);
  if (found == places_.end()) return true;
  const Place& place = found->second;
  for (std::size_t i = 0; i < std::min(place.old.size(), place.next.size()); ++i)
    if (place.next[i] < place.old[i]) return false;
  return true;
}

// A topic that is new to us may hold years. Three weeks are enough to learn a rhythm. A small topic that appears while
// we are reading has just been created, so none of its events is old.
Status EventFeed::add_place(const Topic& topic) {
  constexpr std::int64_t history_ms = 21 * 86'400'000LL, history_offsets_max = 1'000'000;
  const auto starts = offsets_at(cluster_, topic.name, io::wall_now().value() - history_ms);
  if (!starts) return starts.error();
  Place place{text::base64url(topic.id), *starts};
  for (std::size_t i = 0; i < std::min(place.next.size(), topic.partitions.size()); ++i) {
    const Partition& partition = topic.partitions[i];
    const bool small = partition.events() <= history_offsets_max / 100;
    place.next[i] = small ? partition.start : std::max(place.next[i], partition.end - history_offsets_max);
    place.old.push_back(small && has_read_all_ ? 0 : partition.end);
  }
  places_.insert_or_assign(topic.name, std::move(place));
  return Ok{};
}

Status EventFeed::add_lanes(const Topic& topic, std::vector<Lane>& lanes) {
  Status status = Ok{};
  if (topic.sum(&Partition::offline) > 0)
    status = Error{Code::timeout, fmt::format("topic {}: a partition's leader does not answer", topic.name)};
  if (const auto known = places_.find(topic.name);
      known == places_.end() || known->second.id != text::base64url(topic.id)) {
    TRY(status);
    TRY(add_place(topic));
  }
  auto& [name, place] = *places_.find(topic.name);
  place.next.resize(topic.partitions.size());
  for (std::size_t i = 0; i < place.next.size(); ++i) {
    const Partition& partition = topic.partitions[i];
    if (partition.offline()) continue;
    place.next[i] = std::min(std::max(place.next[i], partition.start), partition.end);
    if (i < place.old.size()) place.old[i] = std::min(place.old[i], partition.end);
    if (place.next[i] < partition.end)
      lanes.push_back({&name, &place, {partition.index, place.next[i], partition.end}});
  }
  if (has_read_old_events(name)) place.old.clear();
  return status;
}

Result<bool> EventFeed::read(const Visitor& visitor) {
  std::vector<Topic> topics = cluster_.topics();
  std::erase_if(topics, [](const Topic& topic) { return !holds_site_events(topic); });
  // A topic may be missing from one listing, or hidden for a while. Reading it anew would repeat its alarms.
  constexpr std::size_t missing_topics_max = 1000;
  if (places_.size() > topics.size() + missing_topics_max)
    std::erase_if(places_, [&](const auto& entry) { return !find_named(topics, entry.first); });
  std::erase_if(refused_, [](const auto& entry) { return entry.second < io::boottime_now(); });
  add_offsets(cluster_, topics, options_.isolation == Reader::Isolation::committed);

  Status outcome = Ok{};
  const auto failed = [&](const std::string& topic, const Error& error) {
    if (error.code == Code::timeout || options_.matters(topic, error)) return void(outcome = error);
    LOG(debug, "{}; this topic is not watched", error.what);
    refused_[topic] = io::boottime_now() + seconds(60);
  };
  std::vector<Lane> lanes;
  for (const Topic& topic : topics)
    if (!refused_.contains(topic.name))
      if (const Status added = add_lanes(topic, lanes); !added) failed(topic.name, added.error());
  for (const Instant end = io::boottime_now() + options_.time_max; !lanes.empty() && io::boottime_now() < end;)
    std::erase_if(lanes, [&](Lane& lane) {
      const Status read = reader_.read_some(*lane.topic, lane.range, visitor(lane));
      lane.place->next[static_cast<std::size_t>(lane.range.partition.value())] = lane.range.from;
      if (!read) failed(*lane.topic, read.error());
      return !read || lane.range.size() == 0;
    });
  if (!outcome) return outcome.error();
  has_read_all_ = has_read_all_ || lanes.empty();
  return lanes.empty();
}

}  // namespace edgelog::cli
