#include "lake/iceberg/eras.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/bytes.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::lake {
namespace {

constexpr std::int64_t name_step_ms = 1000;  // A file's name has whole seconds.
constexpr std::size_t lost_rows_max = 2'000;

LostRows lost_rows_in(std::string_view word) {
  const auto next = [&word] { return text::number_in<std::int64_t>(text::take_until(word, ',')); };
  return {next(), next(), next(), next(), next(), next(), next()};
}

}  // namespace

std::int64_t LostRows::last_epoch_before() const {
  const bool has_leapt = noticed_in_epoch - read_in_epoch >= restore_leap_min;
  return read_in_epoch + (has_leapt ? restore_leap_min - 1 : 0);
}

std::string Eras::first_id_of(const Uuid& topic_id) const {
  const std::string id = text::hex(as_text(topic_id));
  const auto first = first_ids_.find(id);
  return first == first_ids_.end() ? id : first->second;
}

void Eras::follow(const Uuid& topic_id, Evidence evidence, std::int64_t newest_file_ms) {
  const std::string id = first_id_of(topic_id);
  if (empty()) topics_[0] = evidence == Evidence::other_records ? "unknown" : id;
  if (follows(topic_id)) return;
  if (evidence == Evidence::same_records && !knows(topic_id))
    first_ids_[id] = topics_.rbegin()->second;
  else
    topics_[std::max(newest_file_ms, start_ms()) + name_step_ms] = id;
}

bool Eras::knows(const Uuid& topic_id) const {
  const std::string id = first_id_of(topic_id);
  return std::ranges::any_of(topics_, [&](const auto& era) { return era.second == id; });
}

void Eras::follow_move(const Uuid& former_id, const Uuid& topic_id) {
  const std::string first = first_id_of(former_id), id = first_id_of(topic_id);
  for (auto& [start, topic] : topics_)
    if (topic == id) topic = first;
  first_ids_[id] = first;
  for (LostRows& lost : lost_)
    if (lost.partition >= 0 && has_file(topic_id, lost.stored_before_ms))
      lost.read_in_epoch = lost.noticed_in_epoch = no_epoch;
}

bool Eras::has_moved(const Uuid& topic_id) const {
  return std::ranges::count(lost_rows(topic_id), no_epoch, &LostRows::read_in_epoch) > 0;
}

void Eras::note_restore(LostRows lost, std::int64_t newest_file_ms) {
  lost.stored_before_ms = std::max(newest_file_ms + name_step_ms, start_ms());
  note_loss(lost);
}

void Eras::note_loss(const LostRows& lost) {
  if (lost_.size() >= lost_rows_max) lost_.erase(lost_.begin());
  lost_.push_back(lost);
}

std::vector<LostRows> Eras::lost_rows(const Uuid& topic_id) const {
  std::vector<LostRows> of_topic = lost_;
  std::erase_if(of_topic, [&](const LostRows& lost) { return !has_file(topic_id, lost.stored_before_ms); });
  return of_topic;
}

bool Eras::has_file(const Uuid& topic_id, std::int64_t stored_ms) const {
  const auto later = topics_.upper_bound(stored_ms);
  return later != topics_.begin() && std::prev(later)->second == first_id_of(topic_id);
}

std::int64_t Eras::start_ms(std::int64_t stored_ms) const {
  const auto later = topics_.upper_bound(stored_ms);
  std::int64_t start = later == topics_.begin() ? 0 : std::prev(later)->first;
  for (const LostRows& lost : lost_)
    if (lost.stored_before_ms <= stored_ms) start = std::max(start, lost.stored_before_ms);
  return start;
}

std::string Eras::text() const {
  std::string written;
  for (const auto& [start, id] : topics_) written += fmt::format("{}:{} ", start, id);
  for (const auto& [later, first] : first_ids_) written += fmt::format("{}={} ", later, first);
  for (const LostRows& lost : lost_)
    written += fmt::format("{},{},{},{},{},{},{} ", lost.partition, lost.from, lost.to, lost.read_in_epoch,
                           lost.noticed_in_epoch, lost.noticed_ms, lost.stored_before_ms);
  return written.substr(0, written.size() - 1);
}

Eras Eras::from_text(std::string_view written) {
  Eras eras;
  for (const std::string& word : text::split(written, ' ')) {
    const std::size_t sign = word.find_first_of(":=,");
    if (sign == std::string::npos) continue;
    if (word[sign] == ',')
      eras.lost_.push_back(lost_rows_in(word));
    else if (word[sign] == ':')
      eras.topics_[text::number_in<std::int64_t>(word)] = word.substr(sign + 1);
    else
      eras.first_ids_[word.substr(0, sign)] = word.substr(sign + 1);
  }
  return eras;
}

}  // namespace edgelog::lake
