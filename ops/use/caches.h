#pragma once
// What the console remembers of meters between requests. Any thread.
#include <mutex>

#include "ops/use/lifetimes.h"
#include "ops/use/total.h"

namespace edgelog::ops::use {

template <class Value>
class Cache {
 public:
  // A key names everything but the readings on which the value depends, the reader's rights among it.
  std::optional<Value> find(const std::string& key) const {
    const std::lock_guard lock(mutex_);
    const auto found = entries_.find(key);
    return found == entries_.end() ? std::nullopt : std::optional(found->second);
  }

  void put(const std::string& key, const Value& value) {
    constexpr std::size_t entries_max = 100'000;
    const std::lock_guard lock(mutex_);
    if (entries_.size() >= entries_max) entries_.clear();
    entries_[key] = value;
  }

 private:
  mutable std::mutex mutex_;  // allow: mutex, because the threads of all requests share the figures
  std::map<std::string, Value> entries_;
};

// A building's totals of last month and this one, so that a list of thousands is read only once.
struct Months {
  struct OfTotal {
    Total last, present;
  };
  std::map<TotalId, OfTotal> totals;
  std::int64_t read_ms = 0;
  std::string missing;
};

struct KnownLifetime {
  meter::Span span;
  std::int64_t read_ms = 0;
};

struct KnownArchive {
  ArchivedMeters meters;
  std::int64_t read_ms = 0;  // when all of the history was read
};

struct Caches {
  // A pass over all of the history is repeated after so long.
  static constexpr std::int64_t history_fresh_ms = 3'600'000;

  Cache<Months> months;
  Cache<KnownLifetime> lifetimes;
  Cache<KnownArchive> archives;
};

}  // namespace edgelog::ops::use
