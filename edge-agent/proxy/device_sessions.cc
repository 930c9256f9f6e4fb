#include "edge-agent/proxy/device_sessions.h"

#include <algorithm>

#include "common/mqtt/packets.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t session_overhead = 256, filter_overhead = 128;  // of memory
constexpr std::size_t session_filters_max = 256, session_filter_bytes_max = 1024;
constexpr std::size_t retained_topics_max = 1024, retained_topic_bytes_max = 256;
constexpr Duration missed_shown_for = seconds(86'400), missed_example_stays_for = seconds(3600);
constexpr std::uint8_t session_format = 1;  // docs/internals/formats.md

std::size_t memory_of(const DeviceSessions::Name& name) {
  return name.user.size() + name.client_id.size() + session_overhead;
}

std::size_t memory_of(std::string_view filter) { return filter.size() + filter_overhead; }

std::string note_key_of(const DeviceSessions::Name& name) {
  Buffer key;
  mqtt::Writer writer(key, mqtt::Version::v5);
  writer.text(name.user);
  writer.text(name.client_id);
  return std::string(as_text(key));
}

}  // namespace

// ---- storing

void DeviceSessions::restore(const InputNotes& notes, Instant now) {
  for (const auto& [key, value] : notes.values()) {
    mqtt::Reader names(as_bytes(key), mqtt::Version::v5), reader(as_bytes(value), mqtt::Version::v5);
    std::string_view user, client_id, filter;
    names.text(user);
    names.text(client_id);
    std::uint8_t format = 0;
    Session session;
    reader.number(format);
    reader.number(session.expiry_s);
    while (reader.has_tail(true)) {
      reader.text(filter);
      reader.number(session.filters[std::string(filter)]);
    }
    if (format != session_format || !names.complete() || !reader.complete()) continue;
    const Entry entry = add({std::string(user), std::string(client_id)});
    for (const auto& one : session.filters) bytes_ += memory_of(one.first);
    entry->second = std::move(session);
    leave(entry, now);
  }
}

std::string DeviceSessions::take_changes() {
  std::string entries;
  for (const Name& name : changed_) {
    Buffer value;  // an empty one deletes the note
    if (const auto entry = sessions_.find(name); entry != sessions_.end() && entry->second.expiry_s > 0) {
      mqtt::Writer writer(value, mqtt::Version::v5);
      writer.number(session_format);
      writer.number(entry->second.expiry_s);
      for (const auto& [filter, qos] : entry->second.filters) {
        writer.text(filter);
        writer.number(qos);
      }
    }
    entries += InputNotes::entry(note_key_of(name), as_text(value));
  }
  changed_.clear();
  return entries;
}

bool DeviceSessions::is_stored(std::uint64_t connection) const {
  const auto found = connected_.find(connection);
  return found != connected_.end() && found->second->second.expiry_s > 0;
}

// ---- coming and going

DeviceSessions::Entry DeviceSessions::add(const Name& name) {
  bytes_ += memory_of(name);
  return sessions_.try_emplace(name).first;
}

void DeviceSessions::remove(Entry entry) {
  detach(entry);
  if (entry->second.expiry_s > 0) changed_.insert(entry->first);
  bytes_ -= memory_of(entry->first);
  for (const auto& one : entry->second.filters) bytes_ -= memory_of(one.first);
  sessions_.erase(entry);
}

void DeviceSessions::detach(Entry entry) {
  Session& session = entry->second;
  absent_.erase(std::exchange(session.departure, 0));
  if (session.connection == 0) return;
  for (const auto& one : session.filters) unlist(session.connection, one.first);
  connected_.erase(std::exchange(session.connection, 0));
}

void DeviceSessions::leave(Entry entry, Instant now) {
  detach(entry);
  Session& session = entry->second;
  session.expires_at = session.expiry_s == mqtt::never_expires ? never : now + seconds(session.expiry_s);
  absent_.emplace(session.departure = ++departures_, entry);
}

bool DeviceSessions::make_room(std::size_t bytes) {
  for (; bytes_ + bytes > bytes_max_ && !absent_.empty(); ++crowded_out_) remove(absent_.begin()->second);
  return bytes_ + bytes <= bytes_max_;
}

bool DeviceSessions::open(const Name& name, Terms terms, Instant now) {
  ASSERT(terms.connection != 0 && !connected_.contains(terms.connection));
  Entry entry = sessions_.find(name);
  const bool resumed = entry != sessions_.end() && !terms.clean_start && entry->second.expiry_s > 0 &&
                       (entry->second.connection != 0 || now < entry->second.expires_at);
  if (!resumed) {
    if (entry != sessions_.end()) remove(entry);
    make_room(memory_of(name));  // the limit of connections bounds what does not fit
    entry = add(name);
  }
  detach(entry);
  entry->second.connection = terms.connection;
  connected_.emplace(terms.connection, entry);
  for (const auto& [filter, qos] : entry->second.filters) by_filter_[filter][terms.connection] = qos;
  set_expiry(terms.connection, terms.expiry_s);
  return resumed;
}

void DeviceSessions::set_expiry(std::uint64_t connection, std::uint32_t expiry_s) {
  const auto found = connected_.find(connection);
  if (found != connected_.end() && std::exchange(found->second->second.expiry_s, expiry_s) != expiry_s)
    changed_.insert(found->second->first);
}

void DeviceSessions::close(std::uint64_t connection, Instant now) {
  const auto found = connected_.find(connection);
  if (found == connected_.end()) return;
  const Entry entry = found->second;
  entry->second.expiry_s == 0 ? remove(entry) : leave(entry, now);
}

void DeviceSessions::expire(Instant now) {
  for (auto next = absent_.begin(); next != absent_.end();)
    if (const Entry entry = (next++)->second; now >= entry->second.expires_at) remove(entry);
  std::erase_if(retained_, [this](const auto& one) { return !connected_.contains(one.second); });
  if (missed_ && now - missed_->last_at >= missed_shown_for) missed_.reset();
}

// ---- subscriptions

bool DeviceSessions::subscribe(std::uint64_t connection, std::string_view filter, std::uint8_t qos) {
  const auto found = connected_.find(connection);
  if (found == connected_.end()) return false;
  Session& session = found->second->second;
  const auto known = session.filters.find(filter);
  if (known != session.filters.end() && known->second == qos) return true;
  if (known == session.filters.end()) {
    if (filter.size() > session_filter_bytes_max || session.filters.size() >= session_filters_max) return false;
    if (!make_room(memory_of(filter))) return false;
    bytes_ += memory_of(filter);
  }
  session.filters[std::string(filter)] = by_filter_[std::string(filter)][connection] = qos;
  if (session.expiry_s > 0) changed_.insert(found->second->first);
  return true;
}

bool DeviceSessions::unsubscribe(std::uint64_t connection, std::string_view filter) {
  const auto found = connected_.find(connection);
  if (found == connected_.end() || found->second->second.filters.erase(std::string(filter)) == 0) return false;
  unlist(connection, filter);
  bytes_ -= memory_of(filter);
  if (found->second->second.expiry_s > 0) changed_.insert(found->second->first);
  return true;
}

bool DeviceSessions::subscribes(std::uint64_t connection, std::string_view filter) const {
  const auto listed = by_filter_.find(filter);
  return listed != by_filter_.end() && listed->second.contains(connection);
}

void DeviceSessions::unlist(std::uint64_t connection, std::string_view filter) {
  const auto listed = by_filter_.find(filter);
  listed->second.erase(connection);
  if (listed->second.empty()) by_filter_.erase(listed);
}

// Walks the sorted filters as a tree: `prefix` is the part of a filter that fits the topic before `levels`.
// MQTT 5, 4.7: "a/#" is for "a" as well, and a wildcard at the front for no topic with '$'.
void DeviceSessions::match(std::string& prefix, std::string_view levels, std::vector<const Subscribers*>& found) const {
  const std::size_t size = prefix.size(), slash = levels.find('/');
  const auto take = [&](std::string_view end) {
    if (const auto listed = by_filter_.find(prefix.append(end)); listed != by_filter_.end())
      found.push_back(&listed->second);
  };
  const auto follow = [&](std::string_view level) {
    prefix.resize(size);
    if (slash == levels.npos) return take(level), take("/#");
    const auto next = by_filter_.lower_bound(prefix.append(level).append("/"));
    if (next != by_filter_.end() && next->first.starts_with(prefix)) match(prefix, levels.substr(slash + 1), found);
  };
  if (size > 0 || !levels.starts_with('$')) {
    take("#");
    follow("+");
  }
  follow(levels.substr(0, slash));
}

DeviceSessions::Subscribers DeviceSessions::subscribers_of(std::string_view topic) const {
  std::string prefix;
  std::vector<const Subscribers*> found;
  match(prefix, topic, found);
  Subscribers all;
  for (const Subscribers* some : found)
    for (const auto& [connection, qos] : *some) all[connection] = std::max(all[connection], qos);
  return all;
}

// ---- what a server would have passed on

void DeviceSessions::published(std::uint64_t connection, std::string_view topic, Instant now) {
  if (!by_filter_.empty()) note_if_missed(connection, topic, now);
}

void DeviceSessions::retained(std::uint64_t connection, std::string_view topic) {
  if (const auto known = retained_.find(topic); known != retained_.end())
    known->second = connection;
  else if (retained_.size() < retained_topics_max && topic.size() <= retained_topic_bytes_max)
    retained_.emplace(topic, connection);
}

void DeviceSessions::look_for_retained(std::string_view new_filter, Instant now) {
  const std::string_view start = new_filter.substr(0, new_filter.find_first_of("+#"));
  for (auto one = retained_.lower_bound(start); one != retained_.end() && one->first.starts_with(start); ++one)
    if (note_if_missed(one->second, one->first, now)) return;
}

bool DeviceSessions::note_if_missed(std::uint64_t publisher, std::string_view topic, Instant now) {
  if (!connected_.contains(publisher)) return false;
  std::string prefix;
  std::vector<const Subscribers*> found;
  match(prefix, topic, found);
  for (const Subscribers* some : found) {
    const auto other = std::ranges::find_if(*some, [&](const auto& one) { return one.first != publisher; });
    if (other == some->end()) continue;
    if (!missed_ || now - missed_->example_at >= missed_example_stays_for)
      missed_ = {std::string(topic), connected_.at(publisher)->first.client_id,
                 connected_.at(other->first)->first.client_id, now, now};
    missed_->last_at = now;
    return true;
  }
  return false;
}

}  // namespace edgelog::agent
