#pragma once
// Turns changes into records. Two things need the key's previous row, which comes from the topic through a cache: large
// values that an update did not log, and keys that two rows may have. One thread.
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"
#include "connect/port/change_log.h"
#include "connect/port/row_cache.h"
#include "connect/source/outbox.h"

namespace edgelog::connect {

class ChangeWriter {
 public:
  ChangeWriter(ChangeLog& log, Outbox& outbox) : log_(log), outbox_(outbox) {}

  static bool needs_cache(const Change& change) { return change.shared_key || !change.unchanged.empty(); }
  // `cache` has the last row of each key, except for unsure ones. It is kept up to date from here on.
  void use(RowCache& cache) { cache_ = &cache; }
  RowCache* cache() const { return cache_; }
  Status write(Change change);

 private:
  Status complete(Change& change);
  // Replaces fields of `json` by those of `from`: the ones in `names`, or all. Code::invalid if it cannot.
  Status splice(std::string& json, std::string_view from, const std::vector<std::string>* names);
  Status leave(const Change& change);
  Status arrive(Change& change);
  Status set_aside(Change& change);

  ChangeLog& log_;
  Outbox& outbox_;
  RowCache* cache_ = nullptr;
  json::Reader json_;
};

}  // namespace edgelog::connect
