#pragma once
// The newest committed batches of one partition in one leader epoch, which many readers share. It knows no rights: a
// reader still checks each event. Forgetting a batch is always safe, because the reader then asks the broker. Pure.
#include <deque>
#include <memory>
#include <set>

#include "ops/kafka/reader.h"

namespace edgelog::ops {

// Hashes of the part of a key or path before its first slash. Sites may share one.
using SiteHashes = std::set<std::size_t>;
inline std::size_t site_hash(std::string_view key) { return std::hash<std::string_view>{}(sites::site_of(key)); }

struct TailBatch {
  std::int64_t next = 0;  // the offset behind it
  SiteHashes sites;
  Buffer bytes;            // as the broker sent them, for Reader::unpack()
  bool is_import = false;  // It is not kept, or each reader would have to ask whether it was undone.
};
using TailBatches = std::vector<std::shared_ptr<const TailBatch>>;

// What one fetch has brought. Aborted batches and markers are left out.
struct TailStep {
  std::int64_t log_start = 0, next = 0;
  TailBatches batches = {};
};

// The batches of a range that may have events of some sites.
struct TailPart {
  Range range;
  TailBatches batches;
};

class Tail {
 public:
  explicit Tail(std::int64_t offset) : from_(offset), next_(offset) {}

  // The step was fetched from next().
  void append(TailStep step);
  // Forgets the oldest batches until none is deleted from the log, none is an import's, and the rest fits.
  void trim(std::size_t bytes_max);
  // Forgets all that the broker has said, but goes on from next().
  void forget();

  std::int64_t next() const { return next_; }
  // By the last step, if there is one.
  std::optional<std::int64_t> log_start() const { return log_start_; }
  // Whether it has every batch from this offset up to next().
  bool covers(std::int64_t offset) const { return log_start_ && offset >= from_; }

  // For these two, an empty list of sites stands for all.
  // Whether these sites may have an event from this offset up to next().
  bool may_have(std::int64_t offset, const SiteHashes& sites) const;
  // Returns as much of the range's beginning as it has, which may be nothing.
  TailPart part_of(Range range, const SiteHashes& sites) const;

 private:
  using Batches = std::deque<std::shared_ptr<const TailBatch>>;
  Batches::const_iterator first_at(std::int64_t offset) const;

  std::int64_t from_, next_;
  std::optional<std::int64_t> log_start_;
  Batches batches_;
  std::size_t bytes_ = 0;
  std::int64_t imports_end_ = 0;  // behind the last batch of an import
};

}  // namespace edgelog::ops
