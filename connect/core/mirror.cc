#include "connect/core/mirror.h"

#include "common/base/hash.h"

namespace edgelog::connect {

bool Mirror::covers(std::string_view key) const {
  const std::uint64_t hash = fnv1a(key) * 0x9e3779b97f4a7c15;  // FNV's high bits are poor for short keys
  return hash >= first_ && hash <= last_;
}

bool Mirror::next_range() {
  if (last_ == UINT64_MAX) return false;
  first_ = last_ + 1;
  last_ = UINT64_MAX;
  entries_.clear();
  return true;
}

void Mirror::shrink() {
  while (entries_.size() > capacity_ && first_ < last_) {
    last_ = first_ + (last_ - first_) / 2;
    std::erase_if(entries_, [&](const auto& entry) { return !covers(entry.first); });
  }
}

// Two values of one key with the same hash would hide a change: one in 2^64.
void Mirror::learn(std::string_view key, std::optional<std::string_view> value, bool ours) {
  if (!covers(key)) return;
  const auto found = entries_.find(key);
  if (!value) {
    if (found != entries_.end()) entries_.erase(found);
    return;
  }
  Entry& entry = found == entries_.end() ? entries_.emplace(key, Entry{}).first->second : found->second;
  entry.hash = fnv1a(*value);
  entry.ours = ours;
  entry.holds = true;
  shrink();
}

Mirror::Row Mirror::see(std::string_view key, std::string_view value) {
  const auto found = entries_.find(key);
  Entry& entry = found == entries_.end() ? entries_.emplace(key, Entry{}).first->second : found->second;
  if (entry.seen == pass_) return Row::twice;
  entry.seen = pass_;
  const bool same = entry.holds && entry.hash == fnv1a(value);
  shrink();
  return same ? Row::same : Row::differs;
}

std::vector<std::string> Mirror::gone() const {
  std::vector<std::string> keys;
  for (const auto& [key, entry] : entries_)
    if (entry.seen != pass_ && entry.ours && entry.holds) keys.push_back(key);
  return keys;
}

}  // namespace edgelog::connect
