#include "common/lake/iceberg/eras.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/bytes.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::lake {

std::string Eras::first_id_of(const Uuid& topic_id) const {
  const std::string id = text::hex(as_text(topic_id));
  const auto first = first_ids_.find(id);
  return first == first_ids_.end() ? id : first->second;
}

void Eras::follow(const Uuid& topic_id, Evidence evidence, std::int64_t newest_file_ms) {
  constexpr std::int64_t name_step_ms = 1000;  // A file's name has whole seconds.
  const std::string id = first_id_of(topic_id);
  if (empty()) topics_[0] = evidence == Evidence::other_records ? "unknown" : id;
  if (follows(topic_id)) return;
  const bool was_restored = std::ranges::any_of(topics_, [&](const auto& era) { return era.second == id; });
  if (evidence == Evidence::same_records && !was_restored)
    first_ids_[id] = topics_.rbegin()->second;
  else
    topics_[std::max(newest_file_ms, start_ms()) + name_step_ms] = id;
}

bool Eras::has_file(const Uuid& topic_id, std::int64_t stored_ms) const {
  const auto era = topics_.find(start_ms(stored_ms));
  return era != topics_.end() && era->second == first_id_of(topic_id);
}

std::int64_t Eras::start_ms(std::int64_t stored_ms) const {
  const auto later = topics_.upper_bound(stored_ms);
  return later == topics_.begin() ? 0 : std::prev(later)->first;
}

std::string Eras::text() const {
  std::string written;
  for (const auto& [start, id] : topics_) written += fmt::format("{}:{} ", start, id);
  for (const auto& [later, first] : first_ids_) written += fmt::format("{}={} ", later, first);
  return written.substr(0, written.size() - 1);
}

Eras Eras::from_text(std::string_view written) {
  Eras eras;
  for (const std::string& word : text::split(written, ' ')) {
    const std::size_t sign = word.find_first_of(":=");
    if (sign == std::string::npos) continue;
    if (word[sign] == ':')
      eras.topics_[text::number_in<std::int64_t>(word)] = word.substr(sign + 1);
    else
      eras.first_ids_[word.substr(0, sign)] = word.substr(sign + 1);
  }
  return eras;
}

}  // namespace edgelog::lake
