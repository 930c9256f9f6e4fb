#pragma once
// Finds the tags and the times of a batch. It reads keys and headers, and no value. One thread.
#include <string_view>
#include <vector>

#include "cloud-broker/sites/time_spans.h"
#include "common/record/batch.h"

namespace edgelog::broker::site_index {

class BatchTags {
 public:
  explicit BatchTags(record::Scratch& scratch) : scratch_(scratch) {}

  // Adds the times of the batch's records to `times`, and returns its tags. Null: the readers of all sites get the
  // batch, because it ends a transaction, cannot be unpacked, or has so many sites that the index would be large.
  const std::vector<sites::Tag>* find(Bytes batch, const record::BatchHeader& header, TimeSpans& times);
  // Of all batches so far.
  std::size_t unpacked_bytes() const { return unpacked_bytes_; }

 private:
  void note_key(std::string_view key);

  record::Scratch& scratch_;
  std::size_t unpacked_bytes_ = 0;
  // Of the present batch.
  std::vector<std::string_view> paths_;  // one for each first part of its keys
  std::vector<sites::Tag> tags_;
};

}  // namespace edgelog::broker::site_index
