#include "watch/event_feed.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "common/text/base64.h"
#include "common/text/numbers.h"
#include "ops/kafka/undeleted.h"
#include "ops/model/losses.h"
#include "ops/model/object.h"

namespace edgelog::ops::watch {
namespace {

constexpr std::string_view place_prefix = "read/";
// A topic that is new to us may hold years. Three weeks are enough to learn a rhythm.
constexpr std::int64_t history_ms = 21 * 86'400'000LL, history_offsets_max = 1'000'000;
// A healthy bucket answers within this time, so that the events stay in order.
constexpr Duration read_ahead_after = seconds(1);

bool holds_site_events(const Topic& topic) { return !topic.internal() && !is_dead_letter_topic(topic.name); }
bool holds_site_events_or_letters(const Topic& topic) {
  return holds_site_events(topic) || topic.name == "edgelog.dead-letters";
}

std::string place_text(const EventFeed::Place& place) {
  std::vector<std::string> ahead;
  for (const auto& [index, span] : place.ahead) ahead.push_back(fmt::format("{},{},{}", index, span.from, span.to));
  return fmt::format(R"({{"v":1,"topic_id":"{}","next":[{}],"old":[{}]{}}})", place.id, fmt::join(place.next, ","),
                     fmt::join(place.old, ","),
                     ahead.empty() ? "" : fmt::format(R"(,"ahead":[{}])", fmt::join(ahead, ",")));
}

bool is_past_old_events(const EventFeed::Place& place) {
  for (std::size_t i = 0; i < std::min(place.old.size(), place.next.size()); ++i)
    if (place.next[i] < place.old[i]) return false;
  return true;
}

// New events take the offsets of those that did not come back.
EventFeed::Place place_after_undelete(EventFeed::Place place, const Topic& topic, const Offsets& ends) {
  place.id = text::base64url(topic.id);
  for (Offsets* offsets : {&place.next, &place.old})
    for (std::size_t i = 0; i < std::min(offsets->size(), ends.size()); ++i)
      (*offsets)[i] = std::min((*offsets)[i], ends[i]);
  std::erase_if(place.ahead,
                [&](const auto& entry) { return entry.first >= ends.size() || entry.second.to > ends[entry.first]; });
  return place;
}

}  // namespace

EventFeed::EventFeed(Cluster& cluster, Options options)
    : cluster_(cluster),
      options_(std::move(options)),
      topics_(cluster, {.committed_only = options_.isolation == Reader::Isolation::committed,
                        .wants = options_.dead_letters ? holds_site_events_or_letters : holds_site_events}) {
  reader_.skip_copies();
  if (options_.urgent) reader_.share(TakenBack());  // No alarm waits for the list of what was erased.
}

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
  std::vector<std::int64_t> ahead;
  for (const json::Value& each : told.array("ahead", 3 * partitions_max))
    ahead.push_back(text::number_in<std::int64_t>(each.raw));
  for (std::size_t i = 0; i + 2 < ahead.size(); i += 3)
    place.ahead[static_cast<std::size_t>(ahead[i])] = {ahead[i + 1], ahead[i + 2]};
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
      write(std::string(place_prefix) + topic, place_text(place));
  saved_ = places;
}

std::int64_t EventFeed::Lane::old_end() const {
  const auto index = static_cast<std::size_t>(range.partition.value());
  return index < place->old.size() ? place->old[index] : 0;
}

// As long as the bucket has delivered nothing, only the events on the disk have been visited, and they are complete.
bool EventFeed::has_read_old_events(const std::string& topic) const {
  const auto found = places_.find(topic);
  if (found == places_.end()) return true;
  const Place& place = found->second;
  for (std::size_t i = 0; i < place.next.size(); ++i) {
    const std::int64_t old_end = i < place.old.size() ? place.old[i] : 0;
    const auto ahead = place.ahead.find(i);
    const std::int64_t ahead_end = ahead == place.ahead.end() ? 0 : ahead->second.to;
    const auto wait = waits_.find({topic, i});
    const bool only_ahead = wait != waits_.end() && wait->second.first == place.next[i];
    if (only_ahead ? ahead_end < old_end : place.next[i] < std::max(old_end, ahead_end)) return false;
  }
  return true;
}

// An undeleted topic has a new id, and perhaps a new name, but its events have raised their alarms already. If its
// place is gone, as when the old name is in use again, nothing shows that they were all read. It is then read like a
// new topic, since a repeated alarm does less harm than a missed one.
Status EventFeed::find_place(const Topic& topic) {
  const bool has_run = has_read_all_ || !saved_.empty() || places_.contains(topic.name);
  const auto undeletion = TAKE(has_run ? undeletion_of(cluster_, topic.name) : Result<Undeletion>(Undeletion{}));
  const auto former = std::ranges::find_if(places_, [&](const auto& entry) {
    return !undeletion.ends.empty() && entry.second.id == text::base64url(undeletion.previous_ids.back());
  });
  if (former == places_.end())
    add_place(topic);
  else
    places_.insert_or_assign(topic.name, place_after_undelete(former->second, topic, undeletion.ends));
  return Ok{};
}

// A small topic that appears while we are reading has just been created, so none of its events is old.
void EventFeed::add_place(const Topic& topic) {
  Place place{text::base64url(topic.id)};
  for (const Partition& partition : topic.partitions) {
    const bool small = partition.events() <= history_offsets_max / 100;
    waits_.erase({topic.name, place.next.size()});
    place.next.push_back(small ? std::max<std::int64_t>(0, partition.start) : unknown);
    place.old.push_back(small && has_read_all_ ? 0 : partition.end);
  }
  places_.insert_or_assign(topic.name, std::move(place));
}

Status EventFeed::find_beginnings(std::vector<Topic> topics) {
  std::erase_if(topics, [this](const Topic& topic) {
    return !places_.contains(topic.name) || std::ranges::count(places_.at(topic.name).next, unknown) == 0;
  });
  const Status searched = move_starts_to(cluster_, topics, io::wall_now().value() - history_ms);
  Status status = Ok{};
  for (const Topic& topic : topics) {
    Place& place = places_.at(topic.name);
    for (std::size_t i = 0; i < std::min({place.next.size(), place.old.size(), topic.partitions.size()}); ++i) {
      const Partition& partition = topic.partitions[i];
      if (place.next[i] != unknown) continue;
      if (partition.start >= 0) {
        place.next[i] = std::clamp(partition.start, place.old[i] - history_offsets_max, place.old[i]);
        continue;
      }
      status = searched;
      if (const auto on_disk = disk_start(cluster_, topic.name, partition.index))
        note_wait(topic.name, i, std::max(*on_disk, place.old[i] - history_offsets_max));
    }
  }
  return status;
}

void EventFeed::note_wait(const std::string& topic, std::size_t index, std::int64_t bucket_end) {
  const Wait wait{io::boottime_now(), places_.at(topic).next.at(index)};
  waits_.try_emplace({topic, index}, wait).first->second.bucket_end = bucket_end;
}

void EventFeed::add_lanes(const std::string& topic, Place& place, const Partition& partition,
                          std::vector<Lane>& lanes) {
  const auto index = static_cast<std::size_t>(partition.index.value());
  std::int64_t& next = place.next[index];
  if (next != unknown) next = std::min(std::max(next, partition.start), partition.end);
  if (index < place.old.size()) place.old[index] = std::min(place.old[index], partition.end);
  Span seen = place.ahead.contains(index) ? place.ahead.at(index) : Span{};
  if (next >= seen.to || seen.to > partition.end) {  // or the log went back
    place.ahead.erase(index);
    seen = {};
  }
  std::int64_t end = partition.end;
  if (const auto wait = waits_.find({topic, index}); wait != waits_.end()) {
    const std::int64_t on_disk = std::min(wait->second.bucket_end, end);
    if (next >= on_disk) {
      waits_.erase(wait);
    } else if (options_.urgent && io::boottime_now() - wait->second.since >= read_ahead_after) {
      if (seen.to < on_disk) seen = {on_disk, on_disk};
      Span& ahead = place.ahead[index] = seen;
      if (ahead.to < end) lanes.push_back({&topic, &place, {partition.index, ahead.to, end}, &ahead.to});
      end = ahead.to;
    }
  }
  if (next != unknown && next < end) lanes.push_back({&topic, &place, {partition.index, next, end}, &next, seen});
}

Status EventFeed::read_lane(Lane& lane, const Visitor& visitor) {
  Status read = reader_.read_some(*lane.topic, lane.range, visitor(lane));
  *lane.next = lane.range.from;
  if (const auto bucket_end = reader_.bucket_end())
    note_wait(*lane.topic, static_cast<std::size_t>(lane.range.partition.value()), *bucket_end);
  return read;
}

Status EventFeed::refresh() {
  return cluster_.retrying([this] { return topics_.refresh(); });
}

void EventFeed::find_ends() {
  for (const std::size_t at : topics_.poll()) unfinished_.insert(topics_.all()[at].name);
}

bool EventFeed::has_place(const Topic& topic) const {
  const auto found = places_.find(topic.name);
  return found != places_.end() && found->second.id == text::base64url(topic.id);
}

// Such a topic needs nothing until its offsets change.
bool EventFeed::is_finished(const Topic& topic) const {
  if (!has_place(topic) || topic.sum(&Partition::offline) > 0) return false;
  const Place& place = places_.at(topic.name);
  const auto wait = waits_.lower_bound({topic.name, 0});
  if (wait != waits_.end() && wait->first.first == topic.name) return false;
  return place.old.empty() && place.ahead.empty() &&
         std::ranges::equal(place.next, topic.partitions, {}, {}, &Partition::end);
}

std::vector<Topic> EventFeed::unfinished_topics() {
  std::vector<Topic> topics;
  std::erase_if(unfinished_, [&](const std::string& name) {
    const Topic* const topic = find_named(topics_.all(), name);
    if (topic == nullptr || is_finished(*topic)) return true;
    topics.push_back(*topic);
    return false;
  });
  return topics;
}

void EventFeed::forget_missing_topics() {
  // A topic may be missing from one listing, or hidden for a while. Reading it again would repeat its alarms.
  constexpr std::size_t missing_topics_max = 1000;
  const std::vector<Topic>& topics = topics_.all();
  if (places_.size() > topics.size() + missing_topics_max)
    std::erase_if(places_, [&](const auto& entry) { return !find_named(topics, entry.first); });
  std::erase_if(waits_, [&](const auto& entry) { return !find_named(topics, entry.first.first); });
}

Result<bool> EventFeed::read(const Visitor& visitor) {
  forget_missing_topics();
  std::erase_if(refused_, [](const auto& entry) { return entry.second < io::boottime_now(); });
  std::vector<Topic> topics = unfinished_topics();

  Status outcome = Ok{};
  const auto failed = [&](const std::string& topic, const Error& error) {
    if (error.code == Code::timeout || options_.matters(topic, error)) return void(outcome = error);
    LOG(debug, "{}; this topic is not watched", error.what);
    refused_[topic] = io::boottime_now() + seconds(60);
  };
  std::erase_if(topics, [this](const Topic& topic) { return refused_.contains(topic.name); });
  for (const Topic& topic : topics) {
    if (topic.sum(&Partition::offline) > 0)
      failed(topic.name, {Code::timeout, fmt::format("topic {}: a partition's leader does not answer", topic.name)});
    else if (const Status placed = has_place(topic) ? Status(Ok{}) : find_place(topic); !placed)
      failed(topic.name, placed.error());
  }
  std::erase_if(topics, [this](const Topic& topic) { return !has_place(topic); });
  if (const Status found = find_beginnings(topics); !found) outcome = found;
  std::vector<Lane> lanes;
  for (const Topic& topic : topics) {
    auto& [name, place] = *places_.find(topic.name);
    place.next.resize(topic.partitions.size());
    for (const Partition& partition : topic.partitions)
      if (!partition.offline()) add_lanes(name, place, partition, lanes);
    if (is_past_old_events(place)) place.old.clear();
  }
  reader_.wait_for_bucket_until(io::boottime_now() + milliseconds(options_.urgent ? 0 : 500));
  for (const Instant end = io::boottime_now() + options_.time_max; !lanes.empty() && io::boottime_now() < end;)
    std::erase_if(lanes, [&](Lane& lane) {
      const Status read = read_lane(lane, visitor);
      if (!read) failed(*lane.topic, read.error());
      return !read || lane.range.size() == 0;
    });
  if (!outcome) topics_.forget();
  TRY(outcome);
  has_read_all_ = has_read_all_ || lanes.empty();
  return lanes.empty();
}

}  // namespace edgelog::ops::watch
