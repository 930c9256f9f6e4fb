#include "lake/writer/succession.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/bytes.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::lake {
namespace {

constexpr std::size_t earlier_topics_max = 20;

Uuid take_topic_id(std::string_view& line) {
  Uuid id{};
  const std::string bytes = text::from_hex(text::take_until(line, '\t')).value_or("");
  if (bytes.size() == id.size()) std::ranges::copy(as_bytes(bytes), id.begin());
  return id;
}

TablePositions positions_in(std::string_view line) {
  TablePositions positions;
  while (!line.empty()) {
    std::string_view words = text::take_until(line, '\t');
    Position& at = positions[text::number_in<std::int32_t>(text::take_until(words, ' '))];
    for (std::int64_t* const number : {&at.next, &at.last, &at.epoch})
      *number = text::number_in<std::int64_t>(text::take_until(words, ' '));
    at.hash = text::number_in<std::uint64_t>(text::take_until(words, ' '));
    at.lost_reads = words;
  }
  return positions;
}

// Whether the positions either fit the log for certain, or stop the table until a person decides.
Result<bool> can_be_compared(SideReader& log, const std::string& topic, const TablePositions& positions) {
  const auto facts = TAKE(log.facts(topic, positions));
  return std::ranges::any_of(positions, [&](const auto& at) {
    const auto in_log = facts.find(at.first);
    return in_log != facts.end() &&
           (in_log->second.same_record == true ||
            resume({at.second.next, at.second.last}, in_log->second).kind == Resumption::replaced);
  });
}

}  // namespace

Result<bool> was_brought_back(SideReader& log, const std::string& topic) {
  const auto ends = TAKE(log.ends(topic));
  TablePositions at_creation;
  for (const auto& [partition, range] : ends) at_creation[partition].epoch = 0;
  const auto facts = TAKE(log.facts(topic, at_creation));
  return std::ranges::any_of(facts, [](const auto& partition) { return partition.second.fork > 0; });
}

Status Succession::load() {
  auto object = bucket_.get(key(), {}, limits_);
  if (object.failed_with(bucket::Kind::missing)) return Ok{};
  if (!object) return object.error();
  stored_ = std::move(object->bytes);
  std::string_view lines = stored_;
  if (text::take_until(lines, '\n') != heading_) return Ok{};  // The table was rebuilt.
  followed_.topic_id = take_topic_id(lines);
  followed_.cluster_id = text::take_until(lines, '\n');
  while (!lines.empty()) {
    std::string_view line = text::take_until(lines, '\n');
    const Uuid id = take_topic_id(line);
    earlier_.push_back({id, positions_in(line)});
  }
  return Ok{};
}

Status Succession::store() {
  std::string lines =
      fmt::format("{}\n{}\t{}\n", heading_, text::hex(as_text(followed_.topic_id)), followed_.cluster_id);
  for (const Place& place : earlier_) {
    lines += text::hex(as_text(place.topic_id));
    for (const auto& [partition, at] : place.positions)
      lines += fmt::format("\t{} {} {} {} {} {}", partition, at.next, at.last, at.epoch, at.hash, at.lost_reads);
    lines += '\n';
  }
  if (lines != stored_) TRY(bucket_.put(key(), lines, {}, limits_));
  stored_ = std::move(lines);
  return Ok{};
}

bool Succession::describes(const Progress& progress) const {
  return !followed_.cluster_id.empty() && !progress.is_stopped && progress.eras.follows(followed_.topic_id);
}

void Succession::forget(const Uuid& topic_id) {
  std::erase_if(earlier_, [&](const Place& place) { return place.topic_id == topic_id; });
}

// Only ids count here. Equal records prove nothing, since a corrected import may end with the same row.
std::optional<Succession::Place> Succession::known_place(const TopicIdentity& present, const Progress& progress) const {
  std::vector<Uuid> ids = present.previous_ids;
  ids.push_back(present.topic_id);
  for (; !ids.empty(); ids.pop_back()) {
    if (progress.eras.follows(ids.back())) return Place{ids.back(), progress.positions};
    for (const Place& place : earlier_)
      if (progress.eras.are_one_topic(place.topic_id, ids.back())) return place;
  }
  return std::nullopt;
}

// Another cluster may be an empty server that is about to be restored. Its events would then be stored twice.
Result<std::optional<Succession::Place>> Succession::place_in(const TopicIdentity& present, SideReader& log,
                                                              const Progress& progress) const {
  if (auto known = known_place(present, progress)) return known;
  const std::optional<Place> undecided, from_start = Place{present.topic_id, {}};
  if (!describes(progress)) return undecided;
  const auto is_old = TAKE(was_brought_back(log, topic_));
  if (!is_old || !present.previous_ids.empty())
    return present.cluster_id == followed_.cluster_id ? from_start : undecided;
  // An unknown topic must not inherit positions unchecked, or readers would skip its records below them.
  const auto is_checked = TAKE(can_be_compared(log, topic_, progress.positions));
  return is_checked ? undecided : from_start;
}

Result<bool> Succession::turn_to(const TopicIdentity& present, SideReader& log, Progress& progress,
                                 std::int64_t newest_file_ms) {
  if (progress.eras.empty() || progress.eras.follows(present.topic_id)) return false;
  const auto found = TAKE(place_in(present, log, progress));
  const std::optional<Place>& place = found;
  if (!place) return false;
  if (progress.eras.follows(place->topic_id)) {
    progress.eras.follow(present.topic_id, Eras::Evidence::same_records, newest_file_ms);
    return false;
  }
  if (describes(progress)) {
    forget(followed_.topic_id);
    earlier_.insert(earlier_.begin(), {followed_.topic_id, progress.positions});
    earlier_.resize(std::min(earlier_.size(), earlier_topics_max));
    TRY(store());
  }
  forget(place->topic_id);
  progress.positions = place->positions;
  progress.eras.follow(place->topic_id, Eras::Evidence::other_records, newest_file_ms);
  progress.eras.follow(present.topic_id, Eras::Evidence::same_records, newest_file_ms);
  return true;
}

Status Succession::confirm(const TopicIdentity& present) {
  followed_ = present;
  forget(present.topic_id);
  return store();
}

}  // namespace edgelog::lake
