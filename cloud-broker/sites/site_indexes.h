#pragma once
// The indexes of sites of all partitions of a store. It builds them in the background, and reads by them. README.md has
// the invariants. Shard thread only.
#include <functional>
#include <memory>
#include <optional>

#include "cloud-broker/partition/store.h"
#include "common/sites/selection.h"

namespace edgelog::broker {

class SiteIndexes {
 public:
  SiteIndexes(port::Disk& disk, Store& store);
  ~SiteIndexes();

  struct Selected {
    // Below its `next`, the sites have no other batches. Nothing: the index cannot tell, so read every batch.
    std::optional<ReadResult> found;
    bool waits = false;  // Ask again when `loaded` is called.
  };
  // Reads from `from` up to the selection's end, which is at most the committed offset. With an empty `loaded`, it
  // blocks on the disk and never `waits`.
  Selected read(Partition& partition, const sites::Selection& selection, Offset from, std::size_t bytes_max,
                const std::function<void()>& loaded);

  // Call it at deadline(), and at least every few seconds.
  void tick(Instant now);
  Instant deadline() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace edgelog::broker
