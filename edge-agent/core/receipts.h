#pragma once
// The newest idempotency keys, or the newest identities of one input, in 16 bytes each: a queue, and a hash table whose
// chains run through it from new to old. A chain ends where it leaves the queue, so a key expires without being
// unlinked.
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <vector>

#include "edge-agent/core/effects.h"

namespace edgelog::agent {

class Receipts {
 public:
  explicit Receipts(std::int64_t capacity) : capacity_(capacity) {}
  void open(ReceiptRows& rows);  // moves them here

  // The hash of the content that was stored under `key`.
  std::optional<std::uint32_t> find(std::uint64_t key) const;
  void add(Receipt receipt);
  // Appends the row operation for everything added since the last call. `input`: whose identities these are.
  void collect(std::vector<Op>& ops, std::optional<std::string_view> input = {});

 private:
  struct Entry {
    std::uint64_t key;
    std::uint32_t content;
    std::uint32_t older;  // distance to the next entry of the chain
  };
  std::int64_t first() const { return end_ - static_cast<std::int64_t>(entries_.size()); }
  void index(Receipt receipt);

  std::int64_t capacity_;
  std::int64_t end_ = 0;  // number of the next entry
  std::deque<Entry> entries_;
  std::vector<std::int64_t> newest_;  // by bucket; allocated with the first key
  std::vector<Receipt> unwritten_;
};

}  // namespace edgelog::agent
