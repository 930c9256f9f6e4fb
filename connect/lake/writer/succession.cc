#include "connect/lake/writer/succession.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/bytes.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "connect/lake/tables/arrivals.h"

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

// Whether a restore or an undelete has given the topic records. Equal records prove nothing: somebody may have
// imported a corrected file whose last row is the same.
Result<bool> was_brought_back(SideReader& log, const std::string& topic) {
  const auto ends = log.ends(topic);
  if (!ends) return ends.error();
  TablePositions at_creation;
  for (const auto& [partition, range] : *ends) at_creation[partition].epoch = 0;
  const auto facts = log.facts(topic, at_creation);
  if (!facts) return facts.error();
  return std::ranges::any_of(*facts, [](const auto& partition) { return partition.second.fork > 0; });
}

// The table then waits for a person.
Result<bool> is_replaced(SideReader& log, const std::string& topic, const TablePositions& positions) {
  const auto facts = log.facts(topic, positions);
  if (!facts) return facts.error();
  return std::ranges::any_of(positions, [&](const auto& at) {
    return facts->contains(at.first) && resume(at.second, facts->at(at.first)).kind == Resumption::replaced;
  });
}

}  // namespace

Status Succession::load() {
  auto object = bucket_.get(key(), {}, limits_);
  if (object.failed_with(bucket::Kind::missing)) return Ok{};
  if (!object) return object.error();
  stored_ = std::move(object->bytes);
  std::string_view lines = stored_;
  if (text::take_until(lines, '\n') != heading()) return Ok{};  // The table was rebuilt.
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
      fmt::format("{}\n{}\t{}\n", heading(), text::hex(as_text(followed_.topic_id)), followed_.cluster_id);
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

// Whether the last record that came back, in some partition, has its row among those of that topic.
Result<bool> Succession::has_rows_of_log(const Place& place, SideReader& log) const {
  constexpr std::int64_t markers_max = 100;
  const auto facts = log.facts(topic_, place.positions);
  if (!facts) return facts.error();
  SideReader::Spans spans;
  for (const auto& [partition, in_log] : *facts)
    if (const std::int64_t end = std::min(in_log.fork, in_log.end); end > in_log.first)
      spans[partition] = {std::max(in_log.first, end - markers_max), end};
  OffsetByPartition offsets;
  std::map<std::int32_t, std::int64_t> arrivals_ms;
  TRY(log.read(topic_, spans, [&](std::int32_t partition, const rdkafka::Record& record) {
    offsets[partition] = record.offset;
    arrivals_ms[partition] = record.at_ms;
  }));
  for (const auto& row : offsets) {
    const auto stored_ms = earliest_arrival_ms(table_, {row}, place.topic_id);
    if (!stored_ms) return stored_ms.error();
    if (*stored_ms == arrivals_ms.at(row.first)) return true;
  }
  return false;
}

// An undeleted topic has a new id, and lacks what was not uploaded, which may be the records that the table read last.
// If nothing shows which topic it was, it must not inherit positions: readers would skip its records below them.
Result<std::optional<Succession::Place>> Succession::find_undeleted(const Uuid& new_id, SideReader& log,
                                                                    const Progress& progress) const {
  std::vector<Place> places = earlier_, with_rows;
  places.push_back({followed_.topic_id, progress.positions});
  for (const Place& place : places) {
    const auto facts = log.facts(topic_, place.positions);
    if (!facts) return facts.error();
    if (std::ranges::any_of(*facts, [](const auto& partition) { return partition.second.same_record == true; }))
      return std::optional(place);
    const auto has_rows = has_rows_of_log(place, log);
    if (!has_rows) return has_rows.error();
    if (*has_rows) with_rows.push_back(place);
  }
  if (with_rows.size() == 1) return std::optional(with_rows[0]);
  const auto stops = is_replaced(log, topic_, progress.positions);
  if (!stops) return stops.error();
  return *stops ? std::optional<Place>() : Place{new_id, {}};
}

// Another cluster may be an empty server that is about to be restored. Its events would then be stored twice.
Result<std::optional<Succession::Place>> Succession::place_in(const TopicIdentity& present, SideReader& log,
                                                              const Progress& progress) const {
  const auto restored = std::ranges::find(earlier_, present.topic_id, &Place::topic_id);
  if (restored != earlier_.end()) return std::optional(*restored);
  if (!describes(progress)) return std::optional<Place>();
  const auto is_old = was_brought_back(log, topic_);
  if (!is_old) return is_old.error();
  if (*is_old) return find_undeleted(present.topic_id, log, progress);
  if (present.cluster_id != followed_.cluster_id) return std::optional<Place>();
  return std::optional(Place{present.topic_id, {}});
}

Result<bool> Succession::turn_to(const TopicIdentity& present, SideReader& log, Progress& progress,
                                 std::int64_t newest_file_ms) {
  if (progress.eras.empty() || progress.eras.follows(present.topic_id)) return false;
  const auto found = place_in(present, log, progress);
  if (!found) return found.error();
  const std::optional<Place>& place = *found;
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
