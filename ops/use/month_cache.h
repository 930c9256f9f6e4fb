#pragma once
// The buildings' totals of last month and this one, so that a list of thousands is read only once. Any thread.
#include <mutex>

#include "ops/use/use.h"

namespace edgelog::ops::use {

struct Months {
  struct OfField {
    Total last, present;
  };
  std::map<std::string, OfField, std::less<>> fields;
  std::int64_t read_ms = 0;
  std::string missing;
};

class MonthCache {
 public:
  // A key names everything but the readings on which the figures depend, the reader's rights among it.
  std::optional<Months> find(const std::string& key) const {
    const std::lock_guard lock(mutex_);
    const auto found = entries_.find(key);
    return found == entries_.end() ? std::nullopt : std::optional(found->second);
  }

  void put(const std::string& key, const Months& months) {
    constexpr std::size_t entries_max = 100'000;
    const std::lock_guard lock(mutex_);
    if (entries_.size() >= entries_max) entries_.clear();
    entries_[key] = months;
  }

 private:
  mutable std::mutex mutex_;  // allow: mutex, because the threads of all requests share the figures
  std::map<std::string, Months> entries_;
};

}  // namespace edgelog::ops::use
