#include "cli/lake/requests.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/lake/lakes.h"
#include "common/text/strings.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "ops/kafka/writer.h"

namespace edgelog::ops::cli {
namespace {

// Lakes take such a key for a reply, and ignore it.
constexpr std::string_view copy_key_prefix = "copy/";

std::string id_in_hex(const Topic& topic) { return text::hex(as_text(topic.id)); }

// Unlike the last stable offsets, these lie above the events that wait behind another producer's open transaction.
Status record_high_watermarks(Cluster& cluster, lake::Request& request) {
  const auto found = TAKE(cluster.topic(request.topic));
  std::vector<Topic> topic{found};
  add_offsets(cluster, topic);
  request.ends.clear();
  for (const Partition& partition : topic[0].partitions) {
    if (partition.offline()) return Error{Code::timeout, fmt::format("a partition of {} is offline", request.topic)};
    request.ends.push_back(partition.end);
  }
  return Ok{};
}

// Of the first or the last event in the range.
Status note_landmark(Cluster& cluster, const std::string& topic, Range range, bool last, lake::Landmarks& landmarks) {
  Reader reader(cluster);
  reader.share(TakenBack());  // A lake sees the erased records too.
  const std::int32_t partition = range.partition.value();
  while (range.size() > 0 && (last || !landmarks.contains(partition)))
    TRY(reader.read_retrying(
        topic, range,
        [&](const EventView& event) {
          landmarks[partition] = {
              event.offset, static_cast<std::uint32_t>(lake::record_hash(event.time_ms, event.key(), event.value()))};
          return last;
        },
        64 << 10));
  return Ok{};
}

// Only the first record that a topic has ever had can tell a later topic: a restore may bring back older ones than
// today's.
Status note_landmarks(Cluster& cluster, const std::vector<Range>& ranges, lake::Request& request) {
  constexpr std::int64_t markers_max = 100;  // Fences and transaction markers lie between the events.
  for (const auto& [partition, from, to] : ranges) {
    const std::int64_t end = std::min(to, request.ends.at(static_cast<std::size_t>(partition.value())));
    if (from == 0)
      TRY(note_landmark(cluster, request.topic, {partition, 0, std::min(end, markers_max)}, false,
                        request.first_records));
    TRY(note_landmark(cluster, request.topic, {partition, std::max(from, end - markers_max), end}, true,
                      request.last_records));
    // Retention has emptied this partition. A log that has a record there again is a restored or a later one.
    if (end > 0 && from >= end) request.last_records[partition.value()] = {end - 1, 0};
  }
  return Ok{};
}

// A restored log may lack the topic of requests, which a lake fills again as soon as it exists.
Result<bool> may_have_requests(Cluster& cluster) {
  if (cluster.topic(lake::erasures_topic)) return true;
  std::vector<Group> groups;
  if (const Status read = read_all_groups(cluster, groups); !read)
    return Error{
        read.error().code,
        fmt::format("cannot tell whether a lake has requests to erase: {}. If there has never been a lake, run "
                    "`edgelog topic create {} --partitions 1 --compact` and try again",
                    read.error().what, lake::erasures_topic)};
  return std::ranges::any_of(groups, [](const Group& group) {
    return group.name.starts_with(lake::group_prefix) && group.name.ends_with(lake::group_suffix);
  });
}

}  // namespace

Status ErasureTopic::create() {
  if (cluster_.topic(lake::erasures_topic)) return Ok{};
  const auto created = create_topic(cluster_, {lake::erasures_topic, 1, -1, {{"cleanup.policy", "compact"}}});
  if (!created && created.error().code != Code::exists) return created.error();
  return cluster_.refresh();
}

Status ErasureTopic::catch_up() {
  const auto ranges = TAKE(ranges_since(cluster_, lake::erasures_topic, at_start));
  const auto take = [this](const EventView& event) {
    const std::string key(event.key());
    if (key.starts_with(lake::description_prefix)) {
      const std::string name = key.substr(lake::description_prefix.size());
      lakes_.erase(name);
      if (const auto description = lake::decode_description(event.value())) lakes_[name] = *description;
    } else if (key.starts_with(copy_key_prefix)) {
      const std::string name = key.substr(copy_key_prefix.size());
      copies_.erase(name);
      if (const auto words = text::split(event.value(), ' '); words.size() >= 2) copies_[name] = {words[0], words[1]};
    } else if (lake::is_reply_key(key)) {
      if (const auto answer = lake::decode_reply(event.value())) replies_[key] = *answer;
    } else {
      requests_.erase(key);
      if (const auto request = lake::decode_request(key, event.value(), WallMillis{event.time_ms}))
        requests_[key] = *request;
    }
    return true;
  };
  Reader reader(cluster_);
  Range range = ranges.at(0);
  for (range.from = std::max(range.from, next_); range.size() > 0; next_ = range.from)
    TRY(reader.read_retrying(lake::erasures_topic, range, take));
  return Ok{};
}

Status ErasureTopic::send(const std::vector<lake::Request>& requests) {
  if (requests.empty()) return Ok{};
  Writer writer(cluster_, lake::erasures_topic);
  for (const lake::Request& request : requests)
    TRY(writer.add(PartitionIndex{0}, as_bytes(request.id), as_bytes(encode(request))));
  return writer.flush();
}

const lake::Reply* ErasureTopic::reply(const std::string& id, const std::string& lake) const {
  const auto found = replies_.find(lake::reply_key(id, lake));
  return found == replies_.end() ? nullptr : &found->second;
}

Status mark_events(Cluster& cluster, lake::Request& request) {
  if (const auto topic = cluster.topic(request.topic); !topic && topic.error().code == Code::not_found) return Ok{};
  TRY(cluster.retrying([&] { return record_high_watermarks(cluster, request); }));
  auto ranges = TAKE(ranges_since(cluster, request.topic, at_start));
  ranges.resize(std::min(ranges.size(), request.ends.size()));
  // A user who may erase but not read the topic leaves no landmarks, and the lake goes by the records' times.
  const Status noted = note_landmarks(cluster, ranges, request);
  return noted || noted.error().code == Code::io ? Ok{} : noted;
}

Status repeat_erasures_as(Cluster& cluster, const DeletedHistory& history, const std::string& name) {
  const auto has_requests = may_have_requests(cluster);
  if (!has_requests || !*has_requests) return has_requests ? Status(Ok{}) : has_requests.error();
  Lakes lakes(cluster);
  TRY(lakes.find(seconds(20)));
  std::vector<lake::Request> repeated;
  for (const auto& [id, request] : lakes.topic().requests()) {
    if (request.topic != history.topic) continue;
    // A request that was made after the events had left describes other records, and would take these for a later
    // topic. Without ends, it goes by the time at which an event arrived.
    const bool saw_these_events = history.cause == "deleted" && request.made.value() < history.deleted_ms;
    if (name == history.topic && (saw_these_events || request.ends.empty())) continue;
    lake::Request& again = repeated.emplace_back(request);
    again.id = fmt::format("{:016x}", fnv1a(history.id + name, fnv1a(id)));
    again.topic = name;
    again.repeated = true;
    if (saw_these_events) continue;
    again.ends.clear();
    again.first_records = again.last_records = {};
  }
  return lakes.topic().send(repeated);
}

// A lake may be set up later, so the note is stored even if there is none yet.
Status note_copy(Cluster& cluster, const std::string& original, const std::string& name) {
  ErasureTopic erasures(cluster);
  std::string of = original;
  if (original == name) {  // An undeleted topic has a new id, and may be a copy itself.
    if (!cluster.topic(lake::erasures_topic)) return Ok{};
    TRY(erasures.catch_up());
    if (!erasures.copies().contains(name)) return Ok{};
    of = erasures.copies().at(name).original;
  }
  TRY(erasures.create());
  const auto copy = TAKE(cluster.topic(name));
  const std::string key = std::string(copy_key_prefix) + name, value = of + ' ' + id_in_hex(copy);
  Writer writer(cluster, lake::erasures_topic);
  TRY(writer.add(PartitionIndex{0}, as_bytes(key), as_bytes(value)));
  return writer.flush();
}

CopiesOfTopics copies_of(Cluster& cluster, const ErasureTopic& erasures, std::vector<std::string> topics) {
  CopiesOfTopics found;
  for (std::size_t next = 0; next < topics.size(); ++next) {
    for (const auto& [name, copy] : erasures.copies()) {
      if (copy.original != topics[next] || std::ranges::count(topics, name) > 0) continue;
      const auto present = cluster.topic(name);
      (present && id_in_hex(*present) != copy.id ? found.replaced : found.names).push_back(name);
      topics.push_back(name);
    }
  }
  return found;
}

}  // namespace edgelog::ops::cli
